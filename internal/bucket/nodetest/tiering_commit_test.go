package nodetest_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// bareNode is a copier and its partitions, in memory. It is its own controller.
type bareNode struct {
	t          *testing.T
	store      *memstore.Store
	partitions *partition.Set
	copier     *tiering.Copier
	folder     *tiering.Folder
	stop       func()

	mu    sync.Mutex
	image *meta.Image
	// unanswered is how many more commits time out. They are kept in late, and not carried out.
	unanswered int
	late       []controller.Command
}

// startBare starts a node that leads the partitions of a tiered topic.
func startBare(t *testing.T, partitions model.Partition) *bareNode {
	n, fs := &bareNode{t: t, store: memstore.New(), image: new(meta.Image)}, vfs.NewMem()
	logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	require.NoError(t, vfs.MkdirAllSynced(fs, "data"))
	disk := storage.NewDisk(storage.DiskOptions{FS: fs, Dir: "data", Logger: logger, Failed: func(err error) { t.Error(err) }})
	bucket := tier.New(tier.Options{Store: n.store})
	n.partitions = partition.NewSet(partition.Options{
		Node: 1, FS: fs, Dir: "data", Disk: disk, Directories: []partition.Directory{{Path: "data", Name: "/data", Disk: disk}},
		Logger: logger, LagMax: time.Minute, Metadata: n, Bucket: bucket, RoleChanged: func(partition.RoleChange) {},
		Maintenance: partition.Maintenance{RetentionInterval: time.Hour},
	})
	require.NoError(t, n.partitions.Load())
	n.folder = tiering.NewFolder(tiering.FolderOptions{
		Node: 1, Store: n.store, Image: n.current, Metadata: n, NewestPoint: noPoint, CheckInterval: time.Hour, Logger: logger,
	})
	n.copier = tiering.New(tiering.Options{
		Node: 1, Partitions: n.partitions, Bucket: bucket, Folder: n.folder, Metadata: n,
		RetentionInterval: time.Hour, Logger: logger,
	})
	id, self := model.UUID{1}, []model.NodeID{1}
	records := []meta.Record{
		&meta.VersionRecord{Version: meta.Newest}, &meta.TopicRecord{ID: id, Name: tieredTopic},
		&meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: tieredTopic}, Name: "remote.storage.enable", Value: "true"},
	}
	for p := range partitions {
		records = append(records, &meta.PartitionRecord{Topic: id, Index: p, Replicas: self, ISR: self, Leader: 1})
	}
	require.NoError(t, n.applyLocked(records))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, run := range []func(context.Context) error{disk.Run, n.partitions.Run, n.folder.Run, n.copier.Run} {
		running.Go(func() { _ = run(ctx) })
	}
	n.stop = func() { cancel(); running.Wait() }
	t.Cleanup(n.stop)
	return n
}

func (n *bareNode) current() *meta.Image {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.image
}

func (n *bareNode) applyLocked(records []meta.Record) error {
	image, delta, err := n.image.Apply(records, n.image.Index+1)
	if err == nil {
		n.partitions.Apply(delta, image)
		n.copier.Apply(delta, image)
		n.image = image
	}
	return err
}

func (n *bareNode) Newest(context.Context) (*meta.Image, error) { return n.current(), nil }

func (n *bareNode) Submit(_ context.Context, command controller.Command) (any, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, commits := command.(controller.CommitRemoteLogs); commits && n.unanswered > 0 {
		n.unanswered, n.late = n.unanswered-1, append(n.late, command)
		return nil, errors.New("no answer")
	}
	records, result, err := command.Decide(n.image, controller.Env{})
	return result, errors.Join(err, n.applyLocked(records))
}

// leaveUnanswered sets unanswered, and returns the commands that have had no answer so far.
func (n *bareNode) leaveUnanswered(commits int) (late []controller.Command) {
	n.mu.Lock()
	defer n.mu.Unlock()
	late, n.late, n.unanswered = n.late, nil, commits
	return late
}

// write appends a record to each partition.
func (n *bareNode) write() {
	for p := range n.partitions.All() {
		b := record.NewBuilder(record.BuildOptions{})
		b.Append(model.TimestampOf(time.Now()), nil, []byte("value"))
		pending, err := p.Append(b.Build(), partition.Append{Acks: partition.AcksAll, Epoch: model.NoLeaderEpoch})
		require.NoError(n.t, err)
		require.NoError(n.t, pending.Wait(n.t.Context()))
	}
}

func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// A commit without an answer is sent again. Whichever of them takes effect, and however late, nothing is uploaded twice.
func TestACommitWithoutAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startBare(t, 1)
		deliver := func(late []controller.Command) {
			for _, command := range late {
				_, err := n.Submit(t.Context(), command)
				require.NoError(t, err)
			}
			pass(time.Minute)
		}
		want := func(copies int) {
			t.Helper()
			remote, keys, stats := n.current().Topics.ByName(tieredTopic).RemoteOf(0), n.store.Keys(), n.copier.Stats()
			const markerAndStamp = 2
			if int(remote.Generation) != copies || int(remote.End) != copies || len(keys) != markerAndStamp+2*copies || stats.Failing > 0 {
				t.Fatalf("after %d copies: %+v, %v, %+v", copies, remote, keys, stats)
			}
		}
		n.leaveUnanswered(2)
		n.write()
		pass(time.Minute)
		want(1)
		duplicates := n.leaveUnanswered(1 << 30)
		n.write()
		pass(6*time.Hour + time.Minute)
		deliver(n.leaveUnanswered(0)[:1])
		want(2)
		deliver(duplicates)
		want(2)
	})
}

func TestTheCopierStopsAtOnceWhilePartitionsWaitForTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startBare(t, 50)
		n.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if isLogWrite(call) {
				return memstore.Hang
			}
			return memstore.None
		})
		n.write()
		pass(time.Minute)
		began := time.Now()
		n.stop()
		if took := time.Since(began); took > 0 {
			t.Errorf("it took %s", took)
		}
	})
}
