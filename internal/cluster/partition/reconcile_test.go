package partition

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// restarted returns a node on the disk of one that has stopped, and gives it an image as its first.
func restarted(t *testing.T, before *node, image *meta.Image) *node {
	t.Helper()
	n := newNode(t, before.fs)
	require.NoError(t, n.set.normalEpochs.load(n.set.Dirs.heldPartitions))
	n.image = image
	n.set.Apply(meta.Diff(nil, image), image)
	return n
}

// stoppedWithRecords returns a stopped node that has a record of a topic, and its image from before the topic was created.
func stoppedWithRecords(t *testing.T, topic string) (n *node, without *meta.Image) {
	t.Helper()
	n = newNode(t, vfs.NewMem())
	n.startDisk()
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	without = n.image
	n.topic(topic, 1, 1)
	n.produce(n.set.Get(model.TopicPartition{Topic: topic}), AcksAll, "private")
	require.NoError(t, n.set.Close())
	n.stop()
	return n, without
}

func (n *node) exists(path string) bool {
	_, err := n.fs.Stat(path)
	return err == nil
}

func TestATopicThatWasDeletedDuringAnAbsenceIsShownAndExpires(t *testing.T) {
	for _, topic := range []string{"t", strings.Repeat("n", 249)} {
		before, without := stoppedWithRecords(t, topic)
		n := restarted(t, restarted(t, before, without), without) // the second start finds it by its name
		n.topic(topic, 200, 1)
		if p := n.set.Get(model.TopicPartition{Topic: topic}); p == nil || p.Offsets().End != 0 {
			t.Fatalf("the new topic of that name: %v", n.set.Offline(model.TopicPartition{Topic: topic}))
		}
		n.set.Asides.removeExpired(time.Now().AddDate(0, 0, 6))
		alarms := n.set.Alarms()
		if len(alarms) != 1 || alarms[0].Kind.Fault() || !n.exists(alarms[0].Path) || len(filepath.Base(alarms[0].Path)) > 255 {
			t.Fatalf("alarms: %+v", alarms)
		}
		n.set.Asides.removeExpired(time.Now().AddDate(0, 0, 8))
		if n.exists(alarms[0].Path) || len(n.set.Alarms()) > 0 {
			t.Error("the records have not expired")
		}
	}
}

func TestWhatOperatorsAndEarlierReleasesHaveLeftNeverExpires(t *testing.T) {
	before, _ := stoppedWithRecords(t, "t")
	kept := []string{"copy-0", "t-0.AAAAAAAAAAAAAAAAA-1234-stray", "t-0.AAAAAAAAAAAAAAAAAAAAAA-damaged", storage.MirroredAsideDir}
	for _, name := range append(kept, "backup-2024") {
		require.NoError(t, before.fs.MkdirAll("data/"+name))
	}
	require.NoError(t, storage.WriteTopicID(before.fs, "data/copy-0", topicID))
	require.NoError(t, vfs.WriteFile(before.fs, "data/copy-0/00000000000000000000.log", batch("a")))
	n := restarted(t, before, before.image)
	n.set.Asides.removeExpired(time.Now().AddDate(10, 0, 0))
	alarms := n.set.Alarms()
	for _, name := range kept {
		if !n.exists("data/"+name) || !slices.ContainsFunc(alarms, func(a nodeinfo.Alarm) bool { return filepath.Base(a.Path) == name }) {
			t.Errorf("%s is removed or not shown: %+v", name, alarms)
		}
	}
	if len(alarms) != len(kept) || !n.exists("data/backup-2024") || n.partition().Offsets().End != 1 || !n.set.normalEpochs.has(n.partition().id()) {
		t.Errorf("another directory or the original is affected: %+v", alarms)
	}
}

func TestTheLogsOfAnUnfinishedRestoreAreNotCalledSetAside(t *testing.T) {
	before, _ := stoppedWithRecords(t, "t")
	require.NoError(t, before.fs.MkdirAll("data/built-0"))
	require.NoError(t, storage.WriteTopicID(before.fs, "data/built-0", topicID))
	require.NoError(t, vfs.WriteFile(before.fs, "data/built-0/00000000000000000000.log", batch("a")))
	n := restarted(t, before, before.image)
	restoring := *n.image
	restoring.Bucket.Restore.Attempt = 1
	if len(n.set.Alarms()) != 1 {
		t.Fatalf("without a restore: %+v", n.set.Alarms())
	}
	if alarms := restarted(t, n, &restoring).set.Alarms(); len(alarms) > 0 {
		t.Errorf("during a restore: %+v", alarms)
	}
}

func TestDeletingATopicRemovesItsOfflineLog(t *testing.T) {
	before, _ := stoppedWithRecords(t, "t")
	require.NoError(t, vfs.WriteFile(before.fs, "data/t-0/00000000000000000000.log", []byte("no batch")))
	n := restarted(t, before, before.image)
	if n.set.Offline(model.TopicPartition{Topic: "t"}) == nil {
		t.Fatal("the damaged log is in service")
	}
	n.apply(&meta.RemoveTopicRecord{ID: topicID})
	if n.exists("data/t-0") || len(n.set.Alarms()) > 0 || n.set.Offline(model.TopicPartition{Topic: "t"}) != nil {
		t.Errorf("the log or its alarm is left: %+v", n.set.Alarms())
	}
}

func TestADamagedCopyExpiresOnlyOnceItsReplicaIsInSync(t *testing.T) {
	n := newNode(t, vfs.NewMem())
	p := n.create(2, self)
	damaged := n.disk.NewAside(p.name, storage.AsideDamaged)
	unreplayed := n.disk.NewAside(p.name, storage.AsideUnreplayed)
	require.NoError(t, errors.Join(n.fs.MkdirAll(damaged.Path), n.fs.MkdirAll(unreplayed.Path)))
	for _, isr := range [][]model.NodeID{{2}, {2, self}} {
		n.apply(&meta.PartitionChangeRecord{Topic: topicID, ISR: isr})
		n.set.Asides.removeExpired(time.Now().AddDate(0, 0, 8))
		for _, path := range []string{damaged.Path, unreplayed.Path} {
			if n.exists(path) != (len(isr) == 1) {
				t.Errorf("with the ISR %v, %s exists: %t", isr, path, n.exists(path))
			}
		}
	}
}

func TestALogThatCouldNotBeOpenedIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cause atomic.Pointer[error]
		cause.Store(new(errors.New("no descriptors")))
		n := newNode(t, vfs.NewFaulty(vfs.NewMem(), func(op vfs.Op) error {
			if strings.Contains(op.Name, "t-0/partition.metadata") {
				return *cause.Load()
			}
			return nil
		}))
		n.topic("t", 1, 1)
		var tries atomic.Int64
		go n.set.RetryOffline(t.Context(), func(names []model.TopicPartition) {
			tries.Add(1)
			changed := meta.TopicChange{Topic: n.image.Topics.ByID(topicID), Partitions: []model.Partition{names[0].Partition}}
			n.set.Apply(meta.Delta{Changed: []meta.TopicChange{changed}}, n.image)
		})
		<-time.After(time.Minute)
		if n.set.Offline(model.TopicPartition{Topic: "t"}) == nil {
			t.Fatal("the log is open")
		}
		cause.Store(new(error))
		<-time.After(time.Minute)
		enough := tries.Load()
		<-time.After(time.Minute)
		if !n.partition().State().Leading || tries.Load() != enough {
			t.Errorf("%d tries, and %d a minute earlier", tries.Load(), enough)
		}
	})
}
