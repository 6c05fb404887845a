package undo

import (
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
)

func apply(t *testing.T, s *Store, o coordinator.Outcome) {
	t.Helper()
	for _, r := range o.Records {
		if err := s.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	if o.Then != nil {
		apply(t, s, o.Then())
	}
}

func change(at int, reason Reason, metadataBytes int) Change {
	return Change{At: time.UnixMilli(int64(at)), Reason: reason, Before: map[Place]Offset{{}: {Metadata: strings.Repeat("m", metadataBytes)}}}
}

func TestAGroupKeepsItsNewestChangesAndItsDeletedTopics(t *testing.T) {
	s := new(Store)
	apply(t, s, s.Keep("g", change(0, TopicDeleted, 0)))
	for i := range changesMax + 3 {
		apply(t, s, s.Keep("g", change(i, Set, 0)))
	}
	if list := s.Of("g"); len(list) != changesMax+1 || list[0].Number != 1 || list[1].Number != 5 {
		t.Errorf("%d changes, the first are %+v and %+v", len(list), list[0], list[1])
	}
}

func TestABusyGroupPushesOutOnlyItsOwn(t *testing.T) {
	s := new(Store)
	apply(t, s, s.Keep("quiet", change(0, Set, 0)))
	for i := range 20 {
		if apply(t, s, s.Keep("busy", change(i+1, Set, bytesMax/10))); s.bytes > bytesMax {
			t.Fatalf("%d bytes", s.bytes)
		}
	}
	if busy := s.Of("busy"); len(s.Of("quiet")) != 1 || busy[len(busy)-1].Number != 20 {
		t.Errorf("left are %v", s.groups)
	}
	if apply(t, s, coordinator.Outcome{Records: s.Expire(time.Unix(1, 0).Add(Retention))}); s.bytes != 0 || len(s.groups) != 0 {
		t.Errorf("%d bytes are left of %v", s.bytes, s.Groups())
	}
}

// A record is refused without a trace, or its tombstone leaves none.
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
