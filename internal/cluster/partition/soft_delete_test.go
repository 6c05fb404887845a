package partition

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (n *node) undelete(leader model.NodeID) {
	n.t.Helper()
	n.apply(&meta.UndeleteTopicRecord{ID: topicID, Epochs: []model.LeaderEpoch{1}},
		&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: leader})
}

func (n *node) commit(values ...string) {
	n.t.Helper()
	n.produce(n.partition(), AcksAll, values...)
}

// Goal: a power loss at any step keeps an undeleted log's start and end. Method: a topic is deleted,
// another with a longer log takes its name and is deleted, and the first comes back. The disk is
// copied as a crash would leave it before each change, and a node starts on each copy.
func TestUndeleteSurvivesACrashAtEveryStep(t *testing.T) {
	var mu sync.Mutex
	var crashes []*vfs.Mem
	mem, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 2))
	n := newNode(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		mu.Lock()
		defer mu.Unlock()
		if crashes != nil && op.Kind.Changes() {
			crashes = append(crashes, mem.Crash(), mem.Clone(), mem.CrashClone(rng, vfs.CrashOptions{NameLoss: 0.5, DataLoss: 0.5}))
		}
		return nil
	}))
	n.startDisk()
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	p := n.create(self)
	n.commit("a", "b")
	require.NoError(t, errors.Join(p.log().AdvanceStart(1), n.disk.AdvanceRecoveryPoints()))
	n.commit("c")
	mu.Lock()
	crashes = []*vfs.Mem{}
	mu.Unlock()

	other := model.UUID{2}
	n.apply(&meta.SoftDeleteTopicRecord{ID: topicID})
	n.apply(&meta.TopicRecord{ID: other, Name: "t"}, &meta.PartitionRecord{Topic: other, Partition: p.State().Partition})
	n.commit("1", "2", "3", "4", "5")
	require.NoError(t, n.disk.AdvanceRecoveryPoints())
	n.apply(&meta.SoftDeleteTopicRecord{ID: other})
	n.undelete(self)
	if n.set.Dirs.SoftDeletedBytes("/data") == 0 {
		t.Error("the other topic's space is not counted")
	}
	undeleted := n.image
	n.apply(&meta.PurgeTopicRecord{ID: other})
	n.stop()

	for i, disk := range append(crashes, mem.Crash()) {
		after := newNode(t, disk)
		require.NoError(t, after.set.normalEpochs.load(after.set.Dirs.heldPartitions))
		first := []*meta.Image{undeleted, n.image}[i%2]
		after.set.Apply(meta.Diff(nil, first), first)
		after.set.Apply(meta.Diff(first, n.image), n.image)
		got, deleted := after.partition().Offsets(), after.set.Dirs.SoftDeletedBytes("/data")
		if got.Start != 1 || got.End != 3 || deleted != 0 {
			t.Fatalf("crash %d of %d: %+v, and %d bytes are soft-deleted", i, len(crashes), got, deleted)
		}
	}
}

func TestSoftDeletingALogThatCannotBeOpenedStopsNothing(t *testing.T) {
	before := newNode(t, vfs.NewMem())
	before.apply(&meta.VersionRecord{Version: meta.Newest})
	before.create(self)
	n := newNode(t, vfs.NewFaulty(before.fs, func(op vfs.Op) error {
		if op.Kind == vfs.OpOpenReadWrite {
			return fs.ErrPermission
		}
		return nil
	}))
	n.image = before.image
	n.apply(&meta.SoftDeleteTopicRecord{ID: topicID})
	if err := n.disk.Err(); err != nil || n.set.Dirs.SoftDeletedBytes("/data") == 0 {
		t.Errorf("the log is not soft-deleted: %v", err)
	}
}

func TestAReplicaThatWasRemovedByHandDoesNotComeBackEmpty(t *testing.T) {
	testRemovedByHand(t, "")
	testRemovedByHand(t, "/00000000000000000000.log")
}

func testRemovedByHand(t *testing.T, file string) {
	n := newNode(t, vfs.NewMem())
	n.startDisk()
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	name := n.create(self).Name()
	n.commit("a")
	both := []model.NodeID{self, 2}
	n.apply(&meta.ReplicasChangeRecord{Topic: topicID, Replicas: both}, &meta.PartitionChangeRecord{Topic: topicID, ISR: both},
		&meta.SoftDeleteTopicRecord{ID: topicID})
	entries, err := n.fs.ReadDir("data")
	for _, e := range entries {
		if strings.HasSuffix(e.Name, "-kept") {
			err = n.fs.RemoveAll("data/" + e.Name + file)
		}
	}
	n.undelete(model.NoNode)
	if err != nil || n.set.Get(name) != nil || !errors.Is(n.set.Offline(name), errReplicaMissing) {
		t.Fatalf("%v, offline: %v", err, n.set.Offline(name))
	}
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, ISR: both[1:], Elect: true, Leader: 2})
	if n.set.Get(name) == nil || n.set.Dirs.SoftDeletedBytes("/data") != 0 {
		t.Errorf("outside the ISR the replica is not created again: %v", n.set.Offline(name))
	}
}

// A mirror creates a topic again with the id that it has at the source.
func TestAPurgedTopicLeavesNoEpochForItsID(t *testing.T) {
	before := newNode(t, vfs.NewMem())
	before.startDisk()
	before.apply(&meta.VersionRecord{Version: meta.Newest})
	before.create(self)
	before.commit("a")
	before.apply(&meta.SoftDeleteTopicRecord{ID: topicID})
	before.apply(&meta.PurgeTopicRecord{ID: topicID})
	before.stop()

	n := newNode(t, before.fs)
	require.NoError(t, n.set.normalEpochs.load(n.set.Dirs.heldPartitions))
	n.image = before.image
	n.set.Apply(meta.Diff(nil, n.image), n.image)
	n.startDisk()
	n.create(self)
	if losses := n.set.table.troubled(); len(losses) > 0 {
		t.Errorf("the new partition counts as lost: %+v", losses)
	}
}

// A node that was down while a topic was deleted and purged still has its log, when a mirror creates it again.
func TestAMirrorsNewCopyDoesNotInheritAnOldLog(t *testing.T) {
	before := newNode(t, vfs.NewMem())
	before.startDisk()
	before.apply(&meta.VersionRecord{Version: meta.Newest})
	without := before.image
	before.create(self)
	before.commit("a")
	before.stop()

	n := newNode(t, before.fs)
	require.NoError(t, n.set.normalEpochs.load(n.set.Dirs.heldPartitions))
	n.image = without
	n.set.Apply(meta.Diff(nil, n.image), n.image)
	n.startDisk()
	only := []model.NodeID{self}
	n.apply(&meta.TopicRecord{ID: topicID, Name: "t"},
		&meta.PartitionRecord{Topic: topicID, Replicas: only, ISR: only, Leader: self},
		phase(model.MirrorFollowing))
	if end := n.partition().log().EndOffset(); end != 0 {
		t.Errorf("the new copy ends at %d", end)
	}
}
