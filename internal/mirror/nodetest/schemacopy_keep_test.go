package nodetest_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/require"
)

// resolved returns the text of an id, followed by those that it refers to.
func (r testRegistry) resolved(id int32) string {
	r.Helper()
	s, err := rest.Get[rest.Schema](r.ctx, r.transport, fmt.Sprint("/schemas/ids/", id))
	require.NoError(r, err)
	for _, reference := range s.References {
		target, err := rest.Get[rest.Schema](r.ctx, r.transport, fmt.Sprint("/subjects/", reference.Subject, "/versions/", reference.Version, "?deleted=true"))
		require.NoError(r, err)
		s.Text += r.resolved(target.ID)
	}
	return s.Text
}

// replicate writes one change of each plan, as if each round ended in a crash, and calls check after it.
func (r testRegistry) replicate(source []stored.Entry, check func()) {
	r.Helper()
	for range 100 {
		plan := schemacopy.Compare(source, r.all(), schemacopy.Replicate)
		if len(plan.Changes) == 0 && len(plan.Problems) == 0 {
			return
		}
		plan.Changes = plan.Changes[:min(len(plan.Changes), 1)]
		require.NoError(r, plan.Write(r.ctx, schemacopy.Writing{Target: r.transport}))
		if len(plan.Problems) > 0 {
			r.Fatal(plan.Problems)
		}
		check()
	}
	r.Fatal("the plans do not end")
}

func TestAReplicaKeepsTheMeaningOfEachID(t *testing.T) {
	t.Parallel()
	first, second := startRegistry(t), startRegistry(t) // a chain
	for _, r := range []testRegistry{first, second} {
		lock := stored.Entry{Kind: stored.KindFollowed, Followed: "a test"}
		require.NoError(t, schemacopy.Send(r.ctx, r.transport, stored.Import{Entries: []stored.Entry{lock}}, false))
	}
	meanings := map[int32]string{}
	follow := func(added map[int32]string, source ...stored.Entry) {
		t.Helper()
		source = append(source, stored.Entry{Kind: stored.KindHighestID, HighestID: 9})
		stored.Sort(source)
		for _, r := range []testRegistry{first, second} {
			check := func() {
				for id, want := range meanings {
					wantSame(t, r.resolved(id), want)
				}
			}
			r.replicate(source, check)
			for id, want := range added {
				wantSame(t, r.resolved(id), want)
			}
			if plan := schemacopy.Compare(source, r.all(), schemacopy.Merge); plan.Own > 0 {
				t.Errorf("%d versions are the replica's own", plan.Own)
			}
			source = r.all()
		}
		maps.Copy(meanings, added)
	}
	base := schemaVersion("base", 1, 1, "B")
	original := []stored.Entry{base, schemaVersion("a", 1, 2, "A", "base"), schemaVersion("twin", 1, 2, "A", "base"), schemaVersion("top", 1, 3, "T", "a")}
	follow(map[int32]string{1: "B", 2: "AB", 3: "TAB"}, slices.Clone(original)...)
	follow(nil, base)
	follow(map[int32]string{4: "C", 5: "DC"}, schemaVersion("base", 1, 4, "C"), schemaVersion("a", 1, 5, "D", "base"))
	follow(nil, slices.Clone(original)...) // the operator imports them again
	follow(map[int32]string{6: "E"}, schemaVersion("base", 1, 6, "E"))
	wantSame(t, second.all(), first.all())
}
