package sweep

import (
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// Whatever happens to one kind of object, only records that were in those objects alone are lost, and they are named.
func TestBucketSweep(t *testing.T) {
	var past *BucketPast
	var cases []BucketCase
	require.NoError(t, inBubble(t, func(log io.Writer) (err error) {
		past, err = NewBucketPast(log)
		return err
	}))
	require.NoError(t, inBubble(t, func(log io.Writer) (err error) {
		cases, err = past.Cases(log)
		return err
	}))
	always := []BucketCase{
		{false, wholeBucket, Missing}, {false, "plain.data,middle", Flipped}, {true, "plain.data,middle", Missing},
		{true, "plain.root,all", Missing}, {true, "plain.page,all", Shortened}, {false, "tails/#,all", Missing},
	}
	var ran, absent int
	for _, c := range cases {
		if !chosen(c, always) {
			continue
		}
		switch err := inBubble(t, func(log io.Writer) error { return past.Run(c, SeedOf(c, *seed), log) }); {
		case errors.Is(err, ErrNoTarget):
			absent++
			continue
		case err != nil:
			t.Errorf("%s: %v", c, err)
		}
		ran++
	}
	t.Logf("ran %d of %d cases; the targets of %d more did not exist", ran, len(cases), absent)
	for _, c := range always {
		if !slices.Contains(cases, c) {
			t.Errorf("the bucket has no case %s", c)
		}
	}
	if *match == "" && absent > ran/4 {
		t.Error("too few cases have run")
	}
}
