package partition

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

const self model.NodeID = 1

// node is a Set whose metadata images come from the test.
type node struct {
	t     testing.TB
	fs    vfs.FS
	disk  *storage.Disk
	set   *Set
	image *meta.Image
	stop  func()

	rolesMu sync.Mutex
	roles   []RoleChange
}

// newNode opens a set. Its disk does not sync before startDisk.
func newNode(t testing.TB, fs vfs.FS) *node {
	t.Helper()
	n := &node{t: t, fs: fs, image: new(meta.Image), stop: func() {}}
	logger := slog.New(slog.NewTextHandler(t.Output(), nil))
	require.NoError(t, vfs.MkdirAllSynced(fs, "data"))
	n.disk = storage.NewDisk(storage.DiskOptions{FS: fs, Dir: "data", Logger: logger, Failed: func(err error) { n.set.Fail(err) }})
	n.set = NewSet(Options{
		Node: self, FS: fs, Dir: "data", Disk: n.disk, Directories: []Directory{{Path: "data", Name: "/data", Disk: n.disk}},
		Logger: logger, LagMax: 30 * time.Second,
		RoleChanged: func(c RoleChange) {
			n.rolesMu.Lock()
			defer n.rolesMu.Unlock()
			n.roles = append(n.roles, c)
		},
	})
	// Not Load: images here start from scratch, and normal epochs would be of a later one.
	require.NoError(t, n.set.Dirs.scan())
	return n
}

func (n *node) startDisk() {
	n.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = n.disk.Run(ctx) })
	running.Go(func() { n.set.normalEpochs.run(ctx) })
	n.stop = func() { cancel(); running.Wait() }
	n.t.Cleanup(n.stop)
}

// apply moves the image on by some records.
func (n *node) apply(records ...meta.Record) {
	n.t.Helper()
	next, delta, err := n.image.Apply(records, n.image.Index+1)
	require.NoError(n.t, err)
	n.image = next
	n.set.Apply(delta, next)
}

var topicID = model.UUID{1}

// create makes topic t with one partition of these replicas, led by the first.
func (n *node) create(replicas ...model.NodeID) *Partition {
	n.t.Helper()
	n.apply(
		&meta.TopicRecord{ID: topicID, Name: "t"},
		&meta.PartitionRecord{Topic: topicID, Replicas: replicas, ISR: replicas, Leader: replicas[0]},
	)
	return n.partition()
}

func (n *node) partition() *Partition {
	n.t.Helper()
	p := n.set.Get(model.TopicPartition{Topic: "t"})
	if p == nil {
		n.t.Fatal("the partition is not open")
	}
	return p
}

func batch(values ...string) []byte {
	b := record.NewBuilder(record.BuildOptions{})
	for _, v := range values {
		b.Append(model.TimestampOf(time.Now()), nil, []byte(v))
	}
	return b.Build()
}

func (n *node) append(p *Partition, acks Acks, values ...string) Pending {
	n.t.Helper()
	pending, err := p.Append(batch(values...), Append{Acks: acks, Epoch: model.NoLeaderEpoch})
	require.NoError(n.t, err)
	return pending
}

// wait waits for an append, with a limit that only a failing test reaches.
func (n *node) wait(p *Pending) error {
	ctx, cancel := context.WithTimeout(n.t.Context(), 10*time.Second)
	defer cancel()
	return p.Wait(ctx)
}

// produce appends a batch and waits for its acknowledgement.
func (n *node) produce(p *Partition, acks Acks, values ...string) {
	n.t.Helper()
	pending := n.append(p, acks, values...)
	require.NoError(n.t, n.wait(&pending))
}
