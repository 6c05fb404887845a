package partition

import (
	"errors"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func topicRecords(id byte, name string, like meta.Partition) []meta.Record {
	return []meta.Record{&meta.TopicRecord{ID: model.UUID{id}, Name: name}, &meta.PartitionRecord{Topic: model.UUID{id}, Partition: like}}
}

// Topics whose names differ only in case come to a disk that ignores it: later, together, and by an undelete. The
// second of each pair is offline, and the first keeps its directory.
func TestTopicsNeverShareADirectory(t *testing.T) {
	n := newNode(t, vfs.NewWindowsMem())
	n.startDisk()
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	like := n.create(self).State().Partition
	n.commit("a")
	wantOffline := func(topic string) {
		t.Helper()
		if err := n.set.Offline(model.TopicPartition{Topic: topic}); !errors.Is(err, storage.ErrNameTaken) || n.disk.Err() != nil {
			t.Fatalf("%s is offline for %v; the disk has %v", topic, err, n.disk.Err())
		}
	}

	n.apply(topicRecords(2, "T", like)...)
	wantOffline("T")
	n.apply(&meta.PartitionChangeRecord{Topic: model.UUID{2}, Elect: true, Leader: self})
	wantOffline("T")
	if id, err := storage.ReadTopicID(n.fs, "/data/t-0"); err != nil || id != topicID {
		t.Fatalf("the directory of t belongs to %s, %v", id, err)
	}
	n.commit("b")

	n.apply(append(topicRecords(3, "u", like), topicRecords(4, "U", like)...)...)
	if n.set.Get(model.TopicPartition{Topic: "u"}) != nil {
		wantOffline("U")
	} else {
		wantOffline("u")
	}

	n.apply(&meta.SoftDeleteTopicRecord{ID: topicID})
	n.apply(&meta.PartitionChangeRecord{Topic: model.UUID{2}, Elect: true, Leader: self})
	require.NoError(t, n.set.Offline(model.TopicPartition{Topic: "T"}))
	n.undelete(self)
	wantOffline("t")
}

func TestNamesThatDifferInCaseAreRefusedOnlyWhereTheDiskIgnoresIt(t *testing.T) {
	n := newNode(t, vfs.NewWindowsMem())
	n.create(self)
	require.NoError(t, n.set.Dirs.NewTopicCheck(n.image)("T")) // it has seen only an empty directory
	again := newNode(t, n.fs)
	check := again.set.Dirs.NewTopicCheck(n.image)
	for i, name := range []string{"t", "T", "new", "New", "__consumer_offsets", "__Transaction_State"} {
		if err := check(name); (err != nil) != (i%2 == 1) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestATopicWithADevicesNameIsSoftDeletedOnWindows(t *testing.T) {
	n := newNode(t, vfs.NewWindowsMem())
	n.startDisk()
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	n.apply(topicRecords(2, "aux", n.create(self).State().Partition)...)
	n.apply(&meta.SoftDeleteTopicRecord{ID: model.UUID{2}})
	require.NoError(t, n.disk.Err())
}

// A node that was down applies both undeletes at once.
func TestTopicsThatDifferInCaseAreUndeletedTogether(t *testing.T) {
	n := newNode(t, vfs.NewWindowsMem())
	n.set.Dirs.ignoresCase.Store(true) // the empty directory has not shown it
	n.startDisk()
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	like := n.create(self).State().Partition
	var undeletes []meta.Record
	for i, name := range []string{"u", "U"} {
		id := model.UUID{byte(2 + i)}
		n.apply(topicRecords(id[0], name, like)...)
		n.apply(&meta.SoftDeleteTopicRecord{ID: id})
		undeletes = append(undeletes, &meta.UndeleteTopicRecord{ID: id, Epochs: []model.LeaderEpoch{1}})
	}
	n.apply(undeletes...)
	require.NoError(t, n.disk.Err())
	lower, upper := n.set.Offline(model.TopicPartition{Topic: "u"}), n.set.Offline(model.TopicPartition{Topic: "U"})
	if (lower == nil) == (upper == nil) || !errors.Is(errors.Join(lower, upper), storage.ErrNameTaken) {
		t.Errorf("u is offline for %v, and U for %v", lower, upper)
	}
}

// A node that was down applies the deletion and the creation at once.
func TestADeletedTopicLeavesItsNameToAnotherSpelling(t *testing.T) {
	for _, deletion := range []meta.Record{&meta.SoftDeleteTopicRecord{ID: topicID}, &meta.RemoveTopicRecord{ID: topicID}} {
		n := newNode(t, vfs.NewWindowsMem())
		n.set.Dirs.ignoresCase.Store(true) // the empty directory has not shown it
		n.startDisk()
		n.apply(&meta.VersionRecord{Version: meta.Newest})
		like := n.create(self).State().Partition
		n.apply(append([]meta.Record{deletion}, topicRecords(2, "T", like)...)...)
		require.NoError(t, n.set.Offline(model.TopicPartition{Topic: "T"}))
	}
}
