package partition

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/vfs"
)

func (n *node) undelete(leader model.NodeID) {
	n.t.Helper()
	n.apply(&meta.UndeleteTopicRecord{ID: topicID, Epochs: []model.LeaderEpoch{1}},
		&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: leader})
}

func (n *node) commit(values ...string) {
	n.t.Helper()
	pending := n.append(n.partition(), AcksAll, values...)
	if err := n.wait(&pending); err != nil {
		n.t.Fatal(err)
	}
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
	if err := errors.Join(p.log().AdvanceStart(1), n.disk.Checkpoint()); err != nil {
		t.Fatal(err)
	}
	n.commit("c")
	mu.Lock()
	crashes = []*vfs.Mem{}
	mu.Unlock()

	other := model.UUID{2}
	n.apply(&meta.KeepTopicRecord{ID: topicID})
	n.apply(&meta.TopicRecord{ID: other, Name: "t"}, &meta.PartitionRecord{Topic: other, Partition: p.State().Partition})
	n.commit("1", "2", "3", "4", "5")
	if err := n.disk.Checkpoint(); err != nil {
		t.Fatal(err)
	}
	n.apply(&meta.KeepTopicRecord{ID: other})
	n.undelete(self)
	if n.set.KeptBytes("/data") == 0 {
		t.Error("the other topic's space is not counted")
	}
	undeleted := n.image
	n.apply(&meta.PurgeTopicRecord{ID: other})
	n.stop()

	for i, disk := range append(crashes, mem.Crash()) {
		after := newNode(t, disk)
		if err := after.set.normals.load(); err != nil {
			t.Fatal(err)
		}
		first := []*meta.Image{undeleted, n.image}[i%2]
		after.set.Apply(meta.Diff(nil, first), first)
		after.set.Apply(meta.Diff(first, n.image), n.image)
		if got, kept := after.partition().Offsets(), after.set.KeptBytes("/data"); got.Start != 1 || got.End != 3 || kept != 0 {
			t.Fatalf("crash %d of %d: %+v, and %d bytes are kept", i, len(crashes), got, kept)
		}
	}
}

func TestKeepingALogThatCannotBeOpenedStopsNothing(t *testing.T) {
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
	n.apply(&meta.KeepTopicRecord{ID: topicID})
	if err := n.disk.Err(); err != nil || n.set.KeptBytes("/data") == 0 {
		t.Errorf("it is not kept: %v", err)
	}
}

func TestACopyThatWasRemovedByHandDoesNotComeBackEmpty(t *testing.T) {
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
	n.apply(&meta.ReplicasChangeRecord{Topic: topicID, Replicas: both}, &meta.PartitionChangeRecord{Topic: topicID, ISR: both}, &meta.KeepTopicRecord{ID: topicID})
	entries, err := n.fs.ReadDir("data")
	for _, e := range entries {
		if strings.HasSuffix(e.Name, "-kept") {
			err = n.fs.RemoveAll("data/" + e.Name + file)
		}
	}
	n.undelete(model.NoNode)
	if err != nil || n.set.Get(name) != nil || !errors.Is(n.set.Offline(name), errCopyMissing) {
		t.Fatalf("%v, offline: %v", err, n.set.Offline(name))
	}
	n.apply(&meta.PartitionChangeRecord{Topic: topicID, ISR: both[1:], Elect: true, Leader: 2})
	if n.set.Get(name) == nil || n.set.KeptBytes("/data") != 0 {
		t.Errorf("out of the in-sync set it does not begin anew: %v", n.set.Offline(name))
	}
}
