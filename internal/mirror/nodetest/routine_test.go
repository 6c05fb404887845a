package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (s *sites) remove(topics ...string) {
	s.source.t.Helper()
	_, err := s.source.DeleteTopics(s.source.ctx, topics...)
	require.NoError(s.source.t, err)
}

// awaitStatus waits until the mirror's topics have these causes of halts, and so many topics are left out and set aside.
func (s *sites) awaitStatus(causes map[string]model.HaltCause, leftOut, setAside int) {
	s.target.t.Helper()
	require.Eventually(s.target.t, func() error {
		m, err := mirrors.Client{Cluster: s.target.Cluster}.Status(s.target.ctx, mirrorName)
		if err != nil {
			return err
		}
		ok := len(m.Topics) == len(causes) && len(m.LeftOutTopics()) == leftOut && len(m.SetAside) == setAside && len(m.Errors) == 0
		for _, t := range m.Topics {
			ok = ok && t.Partitions[0].Cause == causes[t.Name] && t.Partitions[0].Error == ""
		}
		return unless(ok, fmt.Sprintf("the status is %+v", m))
	})
}

func (s *sites) wantValues(topic string, want ...string) {
	s.target.t.Helper()
	if got := valuesOf(sideOf(s.target.t, s.targetNode.Options()).read(topic)[0]); !slices.Equal(got, want) {
		s.target.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func TestADeletedTopicIsKeptAndARecreatedOneIsCopiedAnew(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "deleted", "recreated")
		old := s.targetNode.Image().Topics.ByName("recreated").ID
		s.remove("deleted", "recreated")
		s.source.kafka.CreateTopic("recreated", 1, 1)
		sideOf(t, s.sourceNode.Options()).kafka.Write("recreated", "x", "y")
		s.awaitStatus(map[string]model.HaltCause{"deleted": model.HaltDeleted, "recreated": model.NotHalted}, 0, 1)
		s.target.awaitCheckpoint(s.targetNode, "recreated", 2)
		s.wantValues("deleted", "a")
		s.wantValues("recreated", "x", "y")
		if s.targetNode.Image().SoftDeleted.ByID(old) == nil {
			t.Error("the old copy cannot be undeleted")
		}
		r, err := mirrors.Client{Cluster: s.target.Cluster}.Verify(s.target.ctx, mirrorName, mirrorjob.Verify{})
		require.NoError(t, err)
		if len(r.Partitions) != 1 || !r.Partitions[0].Equal() || !slices.Equal(r.Deleted, []string{"deleted"}) {
			t.Errorf("verify returns %+v", r)
		}
		s.target.mustFailover(mirrorjob.Failover{Topics: []string{"recreated"}, Accept: loss.Consent{"all"}})
		require.NoError(t, mirrors.Client{Cluster: s.target.Cluster}.Delete(s.target.ctx, mirrorName, mirrorjob.Delete{}))
		s.target.kafka.Write("deleted", "here")
		s.wantValues("deleted", "a", "here")
	})
}

func TestACopyThatCannotBeUndeletedIsNotReplaced(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "t")
		grace := func(ms string) {
			_, err := s.target.AlterBrokerConfigs(s.target.ctx, []kadm.AlterConfig{{Name: "delete.topic.grace.ms", Value: &ms}})
			require.NoError(t, err)
		}
		grace("0")
		s.remove("t")
		s.source.kafka.CreateTopic("t", 1, 1)
		s.awaitStatus(map[string]model.HaltCause{"t": model.HaltRecreated}, 1, 0)
		s.wantValues("t", "a")
		grace("3600000")
		s.awaitStatus(map[string]model.HaltCause{"t": model.NotHalted}, 0, 1)
	})
}

func TestATopicThatWasPromotedAndDeletedIsMissedOnlyIfTheSourceRecreatesIt(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "gone", "other")
		admin := mirrors.Client{Cluster: s.target.Cluster}
		_, err := admin.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{Topics: []string{"gone"}})
		require.NoError(t, err)
		_, err = s.target.DeleteTopics(s.target.ctx, "gone")
		require.NoError(t, err)
		require.Eventually(t, func() error {
			m, err := admin.Status(s.target.ctx, mirrorName)
			return errors.Join(err, unless(err != nil || len(m.LeftOut) == 1, "the status does not list the topic"))
		})
		<-time.After(time.Minute) // longer than checkpoints wait for a topic
		if late := note.LatePartitions.Of(s.targetNode.Image().Mirrors.ByName(mirrorName)); late != "" {
			t.Errorf("the checkpoint misses the topic: %s", late)
		}
		s.awaitStatus(map[string]model.HaltCause{"other": model.NotHalted}, 0, 0)
		s.remove("gone")
		s.source.kafka.CreateTopic("gone", 1, 1)
		s.awaitStatus(map[string]model.HaltCause{"other": model.NotHalted}, 1, 0)
	})
}

// The source has no other topic. Only the restart tells the accident from a deletion, and during a pause only the source's
// soft-deleted topics do.
func TestASourceThatComesBackEmptyHasDeletedNothing(t *testing.T) {
	for _, c := range []struct{ wiped, paused bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		virtual.Run(t, fmt.Sprintf("%+v", c), func(t *testing.T) {
			s := newSites(t)
			blank := virtual.CopyDir(t, vfs.NewMem(), s.sourceNode.Disk, virtual.Dir) // it has the cluster's id
			var node atomic.Pointer[virtual.Node]
			node.Store(s.sourceNode)
			s.dialSource = func(ctx context.Context, address string) (net.Conn, error) { return node.Load().Dial(ctx, address) }
			s.source.kafka.CreateTopic("t", 1, 1)
			s.source.kafka.Write("t", "a")
			s.startTarget(t, slog.DiscardHandler)
			s.target.mirror(s.sourceNode.Addr, noSchemas)
			s.target.awaitCheckpoint(s.targetNode, "t", 1)
			pause := func(paused bool) {
				require.NoError(t, mirrors.Client{Cluster: s.target.Cluster}.Update(s.target.ctx, mirrorName, mirrorjob.Update{Paused: &paused}, nil))
				<-time.After(time.Second) // the loops restart
			}
			pause(c.paused)
			want := model.HaltDeleted
			if c.wiped {
				s.sourceNode.Stop()
				empty := virtual.Start(t, broker.Options{FS: blank}, small()...)
				sideOf(t, empty.Options()).kafka.CreateTopic("t", 1, 1)
				node.Store(empty)
				want = model.HaltEmptied
			} else {
				s.remove("t")
			}
			pause(false)
			s.awaitStatus(map[string]model.HaltCause{"t": want}, 0, 0)
			s.wantValues("t", "a")
		})
	}
}

// A copy of the new topic would make the source look as if it had only recreated the other one.
func TestAJobCopiesNothingFromAnEmptiedSourceBeforeTheLoop(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		blank := virtual.CopyDir(t, vfs.NewMem(), s.sourceNode.Disk, virtual.Dir)
		var node atomic.Pointer[virtual.Node]
		node.Store(s.sourceNode)
		s.dialSource = func(ctx context.Context, address string) (net.Conn, error) { return node.Load().Dial(ctx, address) }
		s.source.kafka.CreateTopic("t", 1, 1)
		s.source.kafka.Write("t", "a")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.IntervalMs = 10_000 })
		s.target.awaitEnd("t", 0, 1)
		s.sourceNode.Stop()
		empty := virtual.Start(t, broker.Options{FS: blank}, small()...)
		refilled := sideOf(t, empty.Options())
		refilled.kafka.CreateTopic("t", 1, 1)
		refilled.kafka.CreateTopic("new", 1, 1)
		node.Store(empty)
		_, _ = mirrors.Client{Cluster: s.target.Cluster}.Verify(s.target.ctx, mirrorName, mirrorjob.Verify{}) // only its effects matter
		<-time.After(10 * time.Second)
		s.awaitStatus(map[string]model.HaltCause{"t": model.HaltEmptied, "new": model.NotHalted}, 0, 0)
		s.wantValues("t", "a")
	})
}

type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func TestAnIdleMirrorIsQuietAndStillFollows(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const partitions, seconds = 300, 10
		s := newSites(t)
		var read atomic.Int64
		s.dialSource = func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := s.sourceNode.Dial(ctx, address)
			return countedConn{conn, &read}, err
		}
		s.source.kafka.CreateTopic("t", partitions, 1)
		s.source.kafka.Write("t", "a")
		var offsets kadm.Offsets
		for p := range int32(partitions) {
			offsets.AddOffset("t", p, 0, -1)
		}
		require.Eventually(t, func() error { return s.source.CommitAllOffsets(s.source.ctx, "g", offsets) })
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, func(spec *model.MirrorSpec) { spec.IntervalMs = 0 })
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		<-time.After(5 * time.Second)
		before := read.Load()
		<-time.After(seconds * time.Second)
		if rate := (read.Load() - before) / seconds; rate > 34*partitions {
			t.Errorf("the source sends %d bytes a second", rate)
		}
		s.source.commit("g", "t", 1)
		s.source.kafka.CreateTopic("new", 1, 1)
		<-time.After(1500 * time.Millisecond) // one interval, and the round
		require.NoError(t, errors.Join(unless(s.targetNode.Image().Topics.ByName("new") != nil, "the topic is late"),
			unless(s.target.committed("g", "t", 0).At == 1, "the commit is late")))
	})
}
