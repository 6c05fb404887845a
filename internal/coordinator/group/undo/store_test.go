package undo

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

func apply(t *testing.T, s *Store, o coordinator.Outcome) {
	t.Helper()
	for _, r := range o.Records {
		require.NoError(t, s.Replay(r))
	}
	if o.Then != nil {
		apply(t, s, o.Then())
	}
}

func change(at int, reason Reason, metadataBytes int) Change {
	return Change{
		At: time.UnixMilli(int64(at)), Reason: reason, Before: map[PartitionID]Offset{{}: {Metadata: strings.Repeat("m", metadataBytes)}},
	}
}

func TestAGroupKeepsItsNewestChangesAndItsDeletedTopics(t *testing.T) {
	s := new(Store)
	apply(t, s, s.Save("g", change(0, TopicDeleted, 0), acl.Set{}))
	for i := range changesMax + 3 {
		apply(t, s, s.Save("g", change(i, Set, 0), acl.Set{}))
	}
	if list := s.Of("g"); len(list) != changesMax+1 || list[0].Number != 1 || list[1].Number != 5 {
		t.Errorf("%d changes, the first are %+v and %+v", len(list), list[0], list[1])
	}
}

func TestABusyGroupPushesOutOnlyItsOwn(t *testing.T) {
	s := new(Store)
	apply(t, s, s.Save("quiet", change(0, Set, 0), acl.Set{}))
	for i := range 20 {
		apply(t, s, s.Save("busy", change(i+1, Set, bytesMax/10), acl.Set{}))
		if s.bytes > bytesMax {
			t.Fatalf("%d bytes", s.bytes)
		}
	}
	if busy := s.Of("busy"); len(s.Of("quiet")) != 1 || busy[len(busy)-1].Number != 20 {
		t.Errorf("%v remain", s.groups)
	}
	apply(t, s, coordinator.Outcome{Records: s.Expire(time.Unix(1, 0).Add(Retention))})
	if s.bytes != 0 || len(s.groups) != 0 {
		t.Errorf("%d bytes are left of %v", s.bytes, s.Groups())
	}
}

func TestATenantWithManyGroupsPushesOutOnlyItsOwn(t *testing.T) {
	const allowed = 100 << 10
	var all atomic.Int64
	s := &Store{Allowance: coordinator.NewAllowance(&all, allowed)}
	acls := acl.Set{}.With([]acl.Binding{
		{Type: acl.Group, Name: "ann-", Pattern: acl.Prefixed, Principal: "User:ann", Host: "*", Operation: acl.Read, Permission: acl.Allow},
	}, nil)
	apply(t, s, s.Save("quiet", change(0, GroupDeleted, 0), acls))
	for i := range 200 {
		apply(t, s, s.Save(fmt.Sprint("ann-", i), change(i+1, GroupDeleted, 0), acls))
	}
	if len(s.Of("quiet")) != 1 || len(s.Of("ann-199")) != 1 || s.bytes > allowed || all.Load() != int64(s.bytes) {
		t.Errorf("%v remain, with %d bytes, of which %d are counted", s.Groups(), s.bytes, all.Load())
	}
}

// A rejected record leaves the store empty, and so does an accepted one followed by its tombstone.
func FuzzReplay(f *testing.F) {
	for _, reason := range []Reason{Deleted, reasonsEnd} {
		r := new(change(1, reason, 3)).records("g")[0]
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		s := new(Store)
		if r := (coordinator.Record{Key: key, Value: value}); s.Replay(r) == nil {
			apply(t, s, coordinator.Outcome{Records: []coordinator.Record{r, {Key: key}}})
		}
		if s.bytes != 0 || len(s.groups) != 0 {
			t.Errorf("%d bytes are left of %v", s.bytes, s.Groups())
		}
	})
}
