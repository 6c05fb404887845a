package service

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestLagIsTrueOrUnknown(t *testing.T) {
	id, now := model.TopicID{1}, time.UnixMilli(10_000)
	image, err := meta.Build(&meta.TopicRecord{ID: id, Name: "t"})
	require.NoError(t, err)
	f := func(start model.Offset, complete int32, log relay.Bounds, want string) {
		t.Helper()
		state := sharestate.State{Topic: id, Start: start, Complete: complete}
		records, age := lagOf(now, image, &group.Progress{States: []sharestate.Result{{State: state}}}, []relay.Bounds{log}).Total().Format()
		if records+" "+age != want {
			t.Errorf("got %s %s, want %s", records, age, want)
		}
	}
	f(4, 0, relay.Bounds{End: 10, Unread: 5, Since: 8500}, "5 1.5s")
	f(4, 3, relay.Bounds{End: 10, Unread: 5, Since: 8500}, "3 1.5s")
	f(4, 0, relay.Bounds{End: 10, Unread: 6, Since: 99_000}, "6 0s") // the producer's clock is ahead
	f(4, 0, relay.Bounds{End: 10, Unread: 6, Since: -1}, "6 -")
	f(12, 0, relay.Bounds{End: 10, Since: -1}, "0 0s")
	f(4, 0, relay.Bounds{Start: -1, End: -1}, "- -")
	f(uncommitted, 0, relay.Bounds{Start: 3, End: 10, Unread: 7, Since: 8500}, "7 1.5s")
	f(uncommitted, 0, relay.Bounds{Start: -1, End: -1}, "- -")
}

// Three records wait, and all others of a million are finished.
func TestFinishedRecordsBehindWaitingOnesAreNeitherLagNorLost(t *testing.T) {
	id := model.TopicID{1}
	image, err := meta.Build(&meta.TopicRecord{ID: id, Name: "t"})
	require.NoError(t, err)
	states := []sharestate.Result{{Topic: id, Complete: 999_997, Waiting: 3}}
	for start, deleted := range map[model.Offset]int64{0: 0, 500_000: 3} {
		p := lagOf(time.Now(), image, &group.Progress{States: states}, []relay.Bounds{{Start: start, End: 1e6, Unread: int64(1e6 - start)}})[0]
		if *p.Records != 3 || p.Waiting != 3 || p.Deleted != deleted {
			t.Errorf("with the log from %d: lag %d, %+v", start, *p.Records, p)
		}
	}
}

func TestPartitionsWithoutAnOffsetAreBounded(t *testing.T) {
	topic := &meta.Topic{ID: model.TopicID{1}, Partitions: make([]meta.Partition, 3)}
	committed := sharestate.Result{Topic: topic.ID, Partition: 1}
	groups, errs := []group.Progress{
		{Consumed: []*meta.Topic{topic}},
		{Consumed: []*meta.Topic{topic}, Members: 1, States: []sharestate.Result{committed}},
		{Consumed: []*meta.Topic{topic}, ID: "ann's"},
	}, make([]error, 3)
	addUncommitted(groups, errs, 4, acl.Set{}.With([]acl.Binding{
		{Type: acl.Group, Name: "ann", Pattern: acl.Prefixed, Principal: "User:ann", Host: "*", Operation: acl.Read, Permission: acl.Allow},
	}, nil))
	if errs[0] == nil || errs[1] != nil || errs[2] != nil || len(groups[1].States) != 3 {
		t.Errorf("got %v, %+v", errs, groups)
	}
}
