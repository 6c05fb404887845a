package sweep

import (
	"errors"
	"flag"
	"io"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

var (
	every   = flag.Uint64("sweep.every", defaultEvery(), "run one of so many cases; 1: all")
	seed    = flag.Uint64("sweep.seed", 1, "chooses the sample, the damaged bytes, and what a power loss takes")
	match   = flag.String("sweep.match", "", "run all cases whose names match this regular expression, and no others")
	showLog = flag.Bool("sweep.log", false, "print the nodes' logs for a case that fails")
)

func defaultEvery() uint64 {
	if require.Long() {
		return 1
	}
	return 100
}

// inBubble runs nodes in virtual time.
func inBubble(t *testing.T, run func(log io.Writer) error) (err error) {
	t.Helper()
	var log logtest.Buffer
	synctest.Test(t, func(*testing.T) { err = run(&log) })
	if err != nil && !errors.Is(err, ErrNoTarget) && *showLog {
		t.Log(log.String())
	}
	return err
}

// chosen reports whether a case is run. Every sample has those in always: the mistakes that operators make most readily.
func chosen[C interface {
	comparable
	String() string
}](c C, always []C) bool {
	if *match != "" {
		return regexp.MustCompile(*match).MatchString(c.String())
	}
	return SeedOf(c, *seed+1)%*every == 0 || slices.Contains(always, c)
}

// Whatever happens to one file or directory of one node, no acknowledged record is lost, and no aborted one is served.
func TestSweep(t *testing.T) {
	pasts := map[int]*Past{}
	for _, nodes := range []int{1, 3} {
		require.NoError(t, inBubble(t, func(log io.Writer) (err error) {
			pasts[nodes], err = NewPast(nodes, log)
			return err
		}))
	}
	always := []Case{
		{Setting{Leader, false, true}, "plain-0", Missing}, {Setting{Leader, false, true}, wholeDisk, Outdated},
		{Setting{Follower, false, false}, wholeDisk, Outdated}, {Setting{Leader, true, true}, "transactional-0/#1.log", Missing},
		{Setting{Single, false, true}, "transactional-0/#0.txnindex", Missing}, {Setting{Single, false, true}, "__transaction_state-0", Outdated},
		{Setting{Single, true, true}, ".journal", Missing},
	}
	var listed, ran, absent int
	for _, s := range Settings() {
		past := pasts[3]
		if s.Role == Single {
			past = pasts[1]
		}
		var cases []Case
		require.NoError(t, inBubble(t, func(log io.Writer) (err error) {
			cases, err = past.Cases(s, log)
			return err
		}))
		listed += len(cases)
		for _, c := range slices.DeleteFunc(cases, func(c Case) bool { return !chosen(c, always) }) {
			switch err := inBubble(t, func(log io.Writer) error { return past.Run(c, SeedOf(c, *seed), log) }); {
			case errors.Is(err, ErrNoTarget):
				absent++
				continue
			case err != nil:
				t.Errorf("%s: %v", c, err)
			}
			ran++
		}
	}
	t.Logf("ran %d of %d cases; the targets of %d more did not exist", ran, listed, absent)
	if ran == 0 || *match == "" && absent > ran/4 {
		t.Error("too few cases have run")
	}
}
