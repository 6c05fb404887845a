package partition

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAppendIsAcknowledgedAndVisibleOnlyOnceSynced(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	for _, acks := range []Acks{AcksLeader, AcksAll} {
		pending := n.append(p, acks, "v")
		if done, _ := pending.TryWait(); done {
			t.Fatalf("acks=%d was acknowledged before a sync", acks)
		}
	}
	if o := p.Offsets(); o.HighWatermark != 0 || o.End != 2 {
		t.Fatalf("before the sync the high watermark is %d of %d", o.HighWatermark, o.End)
	}
	read, err := p.Read(Read{MaxBytes: 1 << 20, MinOneBatch: true, Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch})
	if err != nil || len(read.Batches) != 0 {
		t.Fatalf("a consumer sees %d bytes that are not committed (%v)", len(read.Batches), err)
	}
	pending := n.append(p, AcksAll, "v")
	n.startDisk()
	require.NoError(t, n.wait(&pending))
	if o := p.Offsets(); o.HighWatermark != 3 {
		t.Fatalf("after the sync the high watermark is %d", o.HighWatermark)
	}
}

func TestAnOnlyReplicaShowsWhatItHasAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, vfs.NewMem())
		n.apply(&meta.RegisterBrokerRecord{ID: self, Epoch: 1})
		p := n.create(self)
		go n.disk.Run(t.Context()) // it syncs the record, but the new leader's epoch is not saved yet
		pending := n.append(p, AcksLeader, "v")
		time.Sleep(time.Second)
		if done, _ := pending.TryWait(); done {
			t.Fatalf("the record is acknowledged, and the high watermark is %d", p.Offsets().HighWatermark)
		}
		go n.set.normalEpochs.run(t.Context())
		require.NoError(t, n.wait(&pending))
	})
}

func TestAppendWithoutAcksWaitsForNothing(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	pending := n.append(n.create(self), AcksNone, "v")
	if done, err := pending.TryWait(); !done || err != nil {
		t.Fatalf("done %v, %v", done, err)
	}
}

func TestCoordinatorSeesTheLogEndBeforeItIsCommitted(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	n.append(p, AcksAll, "v")
	read, err := p.Read(Read{MaxBytes: 1 << 20, Isolation: ReadLogEnd, Epoch: model.NoLeaderEpoch, LastEpoch: model.NoLeaderEpoch})
	if err != nil || len(read.Batches) == 0 {
		t.Fatalf("read %d bytes, %v", len(read.Batches), err)
	}
}

func TestAcksAllBelowMinInsyncIsRefusedAndAppendsNothing(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self, 2, 3)
	n.apply(
		&meta.PartitionChangeRecord{Topic: topicID, ISR: []model.NodeID{self}},
		topicSetting("min.insync.replicas", "2"),
	)
	if _, err := p.Append(batch("v"), Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch}); !errors.Is(err, ErrNotEnoughReplicas) {
		t.Fatalf("got %v", err)
	}
	if end := p.Offsets().End; end != 0 {
		t.Fatalf("the log ends at %d", end)
	}
}

// min.insync.replicas above the number of replicas means all of them, as in
// Kafka: nothing could be written otherwise, ever.
func TestMinInsyncIsAtMostTheNumberOfReplicas(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	n.startDisk()
	p := n.create(self)
	n.apply(topicSetting("min.insync.replicas", "2"))
	n.produce(p, AcksAll, "v")
	if mark := p.Offsets().HighWatermark; mark != 1 {
		t.Fatalf("the high watermark is %d", mark)
	}
}

// flush.messages lets records be acknowledged before they are synced, from when
// it is set and until it is deleted.
func TestFlushMessagesCountsWhileItIsSet(t *testing.T) {
	var syncs atomic.Int64
	n := newNode(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncData && strings.HasSuffix(op.Name, ".log") {
			syncs.Add(1)
		}
		return nil
	}))
	n.startDisk()
	p := n.create(self)
	f := func(flushMessages string, wantSync bool) {
		t.Helper()
		n.apply(topicSetting("flush.messages", flushMessages))
		before := syncs.Load()
		n.produce(p, AcksAll, "v")
		if synced := syncs.Load() > before; synced != wantSync {
			t.Errorf("flush.messages=%s: synced before it was acknowledged: %v, want %v", flushMessages, synced, wantSync)
		}
	}
	f("1", true)
	f("1000", false)
	f("1", true)
	f("1000", false)
}

// A record may wait for its acknowledgement while flush.messages is taken back. It has to be
// synced and acknowledged then, rather than wait for the producer's timeout.
func TestRecordsWrittenBeforeFlushMessagesIsTakenBackAreSynced(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	n.apply(topicSetting("flush.messages", "1000"))
	pending := n.append(p, AcksAll, "v")
	n.apply(topicSetting("flush.messages", "1"))
	n.startDisk()
	require.NoError(t, n.wait(&pending))
}

// With two replicas in sync, the leader's disk alone commits nothing.
func TestHighWatermarkWaitsForTheQuorum(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	n.startDisk()
	for _, id := range []model.NodeID{self, 2} { // acks=1 would wait for a follower that is down to leave the ISR
		n.apply(&meta.RegisterBrokerRecord{ID: id, Epoch: 1})
	}
	p := n.create(self, 2)
	n.produce(p, AcksLeader, "v")
	if mark := p.Offsets().HighWatermark; mark != 0 {
		t.Fatalf("the high watermark is %d", mark)
	}
}

func TestLosingTheLeadershipFailsWaiters(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self, 2)
	pending := n.append(p, AcksAll, "v")
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: 2})
	if done, err := pending.TryWait(); !done || !errors.Is(err, ErrNotLeader) {
		t.Fatalf("done %v, %v", done, err)
	}
	if _, err := p.Append(batch("v"), Append{Acks: AcksLeader, Epoch: model.NoLeaderEpoch}); !errors.Is(err, ErrNotLeader) {
		t.Fatalf("an append to a follower: %v", err)
	}
	want := []RoleChange{{Name: p.Name(), Leading: true}, {Name: p.Name(), Epoch: 1}}
	if len(n.roles) != 2 || n.roles[0] != want[0] || n.roles[1] != want[1] {
		t.Fatalf("told of %v, want %v", n.roles, want)
	}
}

func TestLeaderEpochsOfCallersAreChecked(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self, 2)
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: model.NoNode})
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: self})
	f := func(known model.LeaderEpoch, want error) {
		t.Helper()
		if err := p.CheckLeader(known); !errors.Is(err, want) {
			t.Errorf("epoch %d: got %v, want %v", known, err, want)
		}
	}
	f(1, ErrFencedLeaderEpoch)
	f(2, nil)
	f(model.NoLeaderEpoch, nil)
	f(3, ErrUnknownLeaderEpoch)
}

func TestFailedSyncFailsWaitersAndEverythingAfter(t *testing.T) {
	broken := errors.New("input/output error")
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncData && strings.HasSuffix(op.Name, ".log") {
			return broken
		}
		return nil
	})
	n := newNode(t, fs)
	p := n.create(self)
	pending := n.append(p, AcksAll, "v")
	n.startDisk()
	if err := n.wait(&pending); !errors.Is(err, storage.ErrFenced) {
		t.Fatalf("the append that was to be synced: %v", err)
	}
	if _, err := p.Append(batch("v"), Append{Acks: AcksAll, Epoch: model.NoLeaderEpoch}); !errors.Is(err, storage.ErrFenced) {
		t.Fatalf("an append afterwards: %v", err)
	}
	if _, err := p.Lookup().LatestOffset(model.NoLeaderEpoch, ReadUncommitted); !errors.Is(err, storage.ErrFenced) {
		t.Fatalf("LatestOffset afterwards: %v", err)
	}
}

func TestWatchIsSignalledWhenTheHighWatermarkMoves(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	w := NewWatch()
	p.Watch(w)
	n.append(p, AcksAll, "v")
	select {
	case <-w.C():
		t.Fatal("signalled by what is not committed")
	default:
	}
	n.startDisk()
	<-w.C()
	n.produce(p, AcksAll, "v")
	if changed := w.Changed(nil); len(changed) != 1 || changed[0] != p {
		t.Fatalf("one Watch reports %d changes", len(changed))
	}
	p.Watch(w)
	p.Unwatch(w)
	n.produce(p, AcksAll, "v")
	select {
	case <-w.C():
		t.Fatal("signalled after Unwatch")
	default:
	}
}

// A fetch session reads only the partitions that have reported a change. So a client that fetches after its
// acknowledgement would miss its own record, if the report came second.
func TestWatchIsSignalledBeforeTheProducerIsAcknowledged(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p, w := n.create(self), NewWatch()
	p.Watch(w)
	n.append(p, AcksAll, "v")
	producer := &waiter{end: 1, done: make(chan error)} // unbuffered, so the partition stops at the acknowledgement
	p.mu.Lock()
	p.mu.committed.add(producer)
	p.mu.Unlock()
	n.startDisk()
	select {
	case <-w.C():
	case <-time.After(30 * time.Second):
		t.Error("the watch is not signalled until the producer has its acknowledgement")
	}
	require.NoError(t, <-producer.done)
}

// Acknowledged records survive a loss of power right after the first start: the names of new
// directories have to be durable too.
func TestPartitionSurvivesARestart(t *testing.T) {
	mem := vfs.NewMem()
	n := newNode(t, mem)
	n.startDisk()
	n.produce(n.create(self), AcksAll, "a", "b")
	require.NoError(t, n.set.Close())
	n.stop()
	again := newNode(t, mem.Crash())
	again.startDisk()
	p := again.create(self)
	require.NoError(t, p.WaitCommitted(t.Context(), 2))
	if o := p.Offsets(); o.HighWatermark != 2 || o.End != 2 {
		t.Fatalf("after the restart: %+v", o)
	}
}

// A topic's directory may be there when another of the same name is created: the
// process died between the deletion's commit and the directory's removal.
func TestDirectoryOfAnEarlierTopicIsSetAside(t *testing.T) {
	mem := vfs.NewMem()
	n := newNode(t, mem)
	n.startDisk()
	n.produce(n.create(self), AcksAll, "old")
	n.stop()
	again := newNode(t, mem.Crash())
	again.topic("t", 2, 1)
	if o := again.partition().Offsets(); o.End != 0 {
		t.Fatalf("the new topic begins with %d records of the old", o.End)
	}
	entries, err := again.fs.ReadDir("data")
	require.NoError(t, err)
	stray := 0
	for _, e := range entries {
		if strings.HasSuffix(e.Name, "-stray") {
			stray++
		}
	}
	if stray != 1 {
		t.Errorf("%d directories were set aside: %v", stray, entries)
	}
}

func TestPartitionThatCannotBeOpenedIsOfflineAndLeavesOthersAlone(t *testing.T) {
	fs := vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
		if op.Kind == vfs.OpMkdirAll && op.Name == "data/t-0" {
			return errors.New("permission denied")
		}
		return nil
	})
	n := newNode(t, fs)
	one := meta.Partition{Replicas: []model.NodeID{self}, ISR: []model.NodeID{self}, Leader: self}
	n.apply(&meta.TopicRecord{ID: topicID, Name: "t"},
		&meta.PartitionRecord{Topic: topicID, Index: 0, Partition: one}, &meta.PartitionRecord{Topic: topicID, Index: 1, Partition: one})
	bad, good := model.TopicPartition{Topic: "t"}, model.TopicPartition{Topic: "t", Partition: 1}
	if n.set.Get(bad) != nil || !errors.Is(n.set.Offline(bad), ErrOffline) {
		t.Errorf("t-0: %v, %v", n.set.Get(bad), n.set.Offline(bad))
	}
	if n.set.Get(good) == nil || n.set.Offline(good) != nil {
		t.Errorf("t-1: %v, %v", n.set.Get(good), n.set.Offline(good))
	}
}

func TestDeletedPartitionFailsWaiters(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(self)
	pending := n.append(p, AcksAll, "v")
	n.apply(&meta.RemoveTopicRecord{ID: topicID})
	if done, err := pending.TryWait(); !done || !errors.Is(err, ErrClosed) {
		t.Fatalf("done %v, %v", done, err)
	}
	if n.set.Get(p.Name()) != nil {
		t.Error("the partition is still there")
	}
}
