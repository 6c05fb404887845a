package mirror

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
)

func TestVerifyNamesEachPartitionThatIsNotEqual(t *testing.T) {
	r := &mirrorjob.VerifyResult{Partitions: []mirrorjob.VerifiedPartition{
		{Topic: "a", From: 2, To: 5, OnlyHere: 1},
		{Topic: "a", Partition: 1, To: 4, OnlyAtSource: 2},
		{Topic: "b", To: 9, Difference: "the values differ"},
		{Topic: "b", Partition: 1, Error: "the source has no such partition"},
		{Topic: "c", From: 3, To: 8, Note: "offsets 0 to 3 are only here"},
	}}
	var out strings.Builder
	require.NoError(t, (&cli.Env{Out: &out}).Print(r, func(p *cli.Page) { verifyPage(p, r) }))
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{
		"a 2 7 0 B equal", "b-0 at offset 9: the values differ", "b-1 from offset 0 on: the source has no such partition",
		"still has: 3.", "c 1 5 0 B equal in part", "c-0 from offset 3 to 8; offsets 0 to 3 are only here",
		"equal: 2, equal in part: 1, different: 1, not compared: 1.",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, &out)
		}
	}
}
