package partition

import (
	"fmt"
	"log/slog"

	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// newDisksNode is newNode with log directories a and b, and none of them the data directory.
func newDisksNode(t testing.TB, fs vfs.FS) *node {
	t.Helper()
	n := newNode(t, fs)
	logger := slog.New(slog.NewTextHandler(t.Output(), nil))
	o := n.set.options
	o.Directories, o.RoleChanged = nil, nil // n.roles is of one partition
	for _, dir := range []string{"a", "b"} {
		require.NoError(t, vfs.MkdirAllSynced(fs, dir))
		disk := storage.NewDisk(storage.DiskOptions{FS: fs, Dir: dir, Logger: logger, Failed: func(err error) { n.set.Fail(err) }})
		o.Directories = append(o.Directories, Directory{Path: dir, Name: "/" + dir, Disk: disk})
	}
	n.set = NewSet(o)
	return n
}

// topic makes a topic of so many partitions.
func (n *node) topic(name string, id byte, partitions int) {
	n.t.Helper()
	records := []meta.Record{&meta.TopicRecord{ID: model.UUID{id}, Name: name}}
	for i := range partitions {
		records = append(records, &meta.PartitionRecord{Topic: model.UUID{id}, Index: model.Partition(i),
			Replicas: []model.NodeID{self}, ISR: []model.NodeID{self}, Leader: self})
	}
	n.apply(records...)
}

// directoriesWith returns the names of the partition directories in dir.
func directoriesWith(t testing.TB, fs vfs.FS, dir string) (names []string) {
	t.Helper()
	entries, err := fs.ReadDir(dir)
	require.NoError(t, err)
	for _, e := range entries {
		if _, ok := storage.ParsePartitionDir(e.Name); ok {
			names = append(names, e.Name)
		}
	}
	return names
}

func TestNewPartitionsGoWhereThereAreFewest(t *testing.T) {
	fs := vfs.NewMem()
	n := newDisksNode(t, fs)
	for i := range 3 {
		require.NoError(t, vfs.MkdirAllSynced(fs, fmt.Sprintf("a/old-%d", i)))
	}
	require.NoError(t, n.set.Load())
	n.topic("t", 1, 5)
	if a, b := directoriesWith(t, fs, "a"), directoriesWith(t, fs, "b"); len(a) != 4 || len(b) != 4 {
		t.Fatalf("a has %v, b has %v", a, b)
	}
	// What is deleted makes room.
	for _, p := range directoriesWith(t, fs, "b") {
		name, _ := storage.ParsePartitionDir(p)
		id, away := model.UUID{1}, []model.NodeID{2}
		n.apply(&meta.ReplicasChangeRecord{Topic: id, Index: name.Partition, Replicas: []model.NodeID{2, self}},
			&meta.PartitionChangeRecord{Topic: id, Index: name.Partition, ISR: away, Elect: true, Leader: 2},
			&meta.ReplicasChangeRecord{Topic: id, Index: name.Partition, Replicas: away})
	}
	n.topic("u", 2, 3)
	if b := directoriesWith(t, fs, "b"); strings.Join(b, " ") != "u-0 u-1 u-2" {
		t.Errorf("b has %v", b)
	}
}

// A partition is opened in its directory, even if another has fewer partitions. One that could
// not be opened is not created again elsewhere.
func TestPartitionStaysInItsDirectory(t *testing.T) {
	mem := vfs.NewMem()
	n := newDisksNode(t, mem)
	n.topic("t", 1, 4)
	before := fmt.Sprint(directoriesWith(t, mem, "a"), directoriesWith(t, mem, "b"))
	require.NoError(t, n.set.Close())
	fail := true
	again := newDisksNode(t, vfs.NewFaulty(mem, func(op vfs.Op) error {
		if fail && strings.HasSuffix(op.Name, "t-1/leader-epoch-checkpoint") {
			return fmt.Errorf("no descriptors")
		}
		return nil
	}))
	require.NoError(t, again.set.Load())
	again.topic("t", 1, 4)
	fail = false
	again.set.Apply(meta.Diff(nil, again.image), again.image)
	if after := fmt.Sprint(directoriesWith(t, mem, "a"), directoriesWith(t, mem, "b")); after != before {
		t.Errorf("partitions in %s, before in %s", after, before)
	}
}

func TestPartitionInTwoDirectoriesStopsTheStart(t *testing.T) {
	for _, same := range []bool{true, false} {
		fs := vfs.NewMem()
		n := newDisksNode(t, fs)
		for i, dir := range []string{"a/t-0", "b/t-0"} {
			id := model.UUID{1}
			if !same {
				id[1] = byte(i)
			}
			require.NoError(t, vfs.MkdirAllSynced(fs, dir))
			require.NoError(t, storage.WriteTopicID(fs, dir, id))
		}
		err := n.set.Load()
		if same {
			if err == nil || !strings.Contains(err.Error(), "t-0 is in both /a and /b") {
				t.Errorf("loaded: %v", err)
			}
			continue
		}
		require.NoError(t, err)
		n.topic("t", 1, 1)
		if a, b := directoriesWith(t, fs, "a"), directoriesWith(t, fs, "b"); len(a) != 1 || len(b) > 1 {
			t.Errorf("a has %v, b has %v", a, b)
		}
		if p := n.set.Get(model.TopicPartition{Topic: "t"}); p == nil || p.Directory() != "/a" {
			t.Errorf("opened: %v", p)
		}
	}
}
