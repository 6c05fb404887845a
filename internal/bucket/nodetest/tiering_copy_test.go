package nodetest_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// Every replica removes what is copied, also the active segment of a quiet partition. The log start stays through a restart
// and a change of leader (KAFKA-15351).
func TestCopiedRecordsLeaveAllDisks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		c := virtual.StartCluster(t, f.logger(), f.store, nodeSettings()...)
		f.node = c.Nodes[0]
		f.connect(c.Client)
		f.create(1, 3, "local.retention.ms=1")
		f.produce(25)
		f.awaitEvicted()
		for _, node := range c.Nodes {
			f.await("an empty log", func() bool { return slices.Equal(f.segments(node), []int{25}) })
		}
		f.checkRecords(0)

		leader := int(f.topic().Partitions[0].Leader)
		c.Stop(leader)
		c.Start(leader)
		f.node = c.Nodes[leader-1]
		f.connect(c.Client)
		f.produce(3)
		f.awaitEvicted()
		f.checkRecords(0)
		epochs := f.remote().Epochs
		if !slices.ContainsFunc(epochs, func(e model.EpochStart) bool { return e.Start == 25 }) || epochs[0].Start != 0 {
			t.Errorf("epochs %v", epochs)
		}
	})
}

// Whatever becomes of single requests, the objects form one chain (KAFKA-16890).
func TestCopyingSurvivesFailuresOfTheStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		var calls atomic.Int64
		faults := []memstore.Fault{memstore.Fail, 0, 0, memstore.LoseAnswer, 0, memstore.Late, 0, 0, memstore.WrongBytes, 0, 0}
		f.store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return faults[int(calls.Add(1)-1)%len(faults)] })
		f.start(vfs.NewMem())
		f.create(1, 1, "local.retention.ms=1")
		f.produce(25)
		f.awaitEvicted()
		f.store.Settle()
		f.breakStore(memstore.None)
		f.checkRemote(0)
		f.checkRecords(0)
	})
}

// A leader is replaced while its upload hangs. What it uploads afterwards changes nothing.
func TestAStaleLeaderCommitsNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		hanging, release, released := make(chan string, 1), make(chan struct{}), new(atomic.Bool)
		f.store.SetHook(func(ctx context.Context, call memstore.Call) memstore.Fault {
			if isLogWrite(call) && !released.Swap(true) {
				hanging <- call.Key
				select {
				case <-release:
				case <-ctx.Done():
					return memstore.LoseAnswer
				}
			}
			return memstore.None
		})
		c := virtual.StartCluster(t, f.logger(), f.store, nodeSettings()...)
		f.node = c.Nodes[0]
		f.connect(c.Client)
		f.create(1, 1, "local.retention.ms=1")
		f.produce(3)
		stale := <-hanging

		var move kadm.AlterPartitionAssignmentsReq
		move.Assign(tieredTopic, 0, []int32{int32(f.topic().Partitions[0].Leader)%3 + 1})
		_, err := f.admin.AlterPartitionAssignments(f.ctx(), move)
		require.NoError(t, err)
		f.awaitEvicted()
		close(release)
		f.await("the stale upload", func() bool { return slices.Contains(f.store.Keys(), stale) })
		f.produce(1)
		f.awaitEvicted()
		f.checkRemote(0)
		for key, err := range f.bucket().Keys(f.ctx(), f.remote()) {
			if err != nil || key == stale {
				t.Fatalf("the manifest has %s: %v", key, err)
			}
		}
	})
}

// An upload that hangs holds up only its own partition (Aiven 820).
func TestPartitionsDoNotWaitForEachOther(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const partitions = 40
		f := newTiered(t)
		f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if name, ok := tier.ParseKey(call.Key); ok && name.Partition == 0 {
				return memstore.Hang
			}
			return memstore.None
		})
		f.start(vfs.NewMem(), "remote.log.manager.copier.thread.pool.size=2")
		f.create(partitions, 1)
		var records []*kgo.Record
		for p := range int32(partitions) {
			records = append(records, &kgo.Record{Partition: p})
		}
		f.client.Send(records...)
		for p := model.Partition(1); p < partitions; p++ {
			f.await("a copy", func() bool { return f.topic().RemoteOf(p).End == 1 })
		}
	})
}

func TestCopyingStopsAtAnOpenTransaction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "local.retention.ms=1")
		f.produce(2)
		producer := f.node.Client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic(tieredTopic), kgo.TransactionTimeout(5*time.Minute))
		require.NoError(t, producer.BeginTransaction())
		producer.Send(kgo.StringRecord("aborted"))
		f.produced++
		f.produce(12)
		f.await("the decided records", func() bool { return f.remote().End >= 2 })
		if end := f.remote().End; end != 2 {
			t.Fatalf("copied up to %d", end)
		}
		require.NoError(t, producer.EndTransaction(f.ctx(), kgo.TryAbort))
		f.produced++
		f.awaitEvicted()
		f.await("a copy of the coordinator's topic", func() bool {
			return f.node.Image().Topics.ByName("__transaction_state").RemoteOf(0).Compacted
		})
	})
}

func TestTheQuotaHoldsCopyingBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "local.retention.ms=1")
		f.alterBrokers("remote.log.manager.copy.max.bytes.per.second=1")
		f.produce(12)
		if f.remote().Exists() {
			t.Fatal("copied at a byte a second")
		}
		f.alterBrokers("remote.log.manager.copy.max.bytes.per.second=1000000000")
		f.awaitEvicted()
	})
}

func TestDelayedCopyingTakesOnlySegmentsBeyondTheLag(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "remote.copy.lag.ms=3600000", "remote.copy.lag.bytes=1000000")
		f.produce(25)
		f.await("the first segment", func() bool { return f.remote().End >= 10 })
		if end := f.remote().End; end != 10 {
			t.Fatalf("copied up to %d", end)
		}
	})
}

func TestALogThatIsWholeOnDiskReplacesALostManifest(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t)
		f.produce(1)
		f.await("a copy", func() bool { return f.remote().Exists() })
		require.NoError(t, f.store.Delete(f.ctx(), []string{f.remote().Manifest}))
		f.produce(11)
		f.await("a new copy", func() bool { return f.remote().End >= 10 })
		if offsets := f.remoteOffsets(f.remote()); offsets[0] != 0 {
			t.Fatalf("the store has the offsets %v", offsets)
		}
	})
}

// Until then the disks have the only records that can be read.
func TestNothingIsEvictedWhileALostManifestIsReplaced(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t)
		f.produce(11)
		f.await("a copy", func() bool { return f.remote().End >= 10 })
		id := f.topic().ID
		var rewriting atomic.Bool
		f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			name, _ := tier.ParseKey(call.Key)
			switch {
			case name.Topic != id:
				return memstore.None
			case isLogWrite(call):
				rewriting.Store(true)
				return memstore.Fail
			}
			return memstore.WrongBytes
		})
		f.produce(10)
		f.await("the rewrite", rewriting.Load)
		f.alter("local.retention.ms=1")
		f.awaitLocalRetention()
		if start := f.remote().LocalStart; start != 0 {
			t.Fatalf("the local start is %d", start)
		}
		f.breakStore(memstore.None)
		f.awaitEvicted()
		f.checkRecords(0)
	})
}

// A node that was given another store must not commit what the others cannot read.
func TestANodeWithAnotherStoreCopiesNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t)
		f.produce(1)
		f.await("a copy", func() bool { return f.remote().Exists() })
		f.node.Stop()
		f.store = memstore.New()
		f.start(f.node.Disk)
		f.produce(12)
		f.await("the warning", func() bool { return f.log.Count("it is not the one that this cluster uses") > 0 })
		if keys := f.store.Keys(); len(keys) > 0 || f.remote().End != 1 {
			t.Fatalf("wrote %v", keys)
		}
	})
}

func TestCopyingGoesOnAfterAMoveAndAnUndelete(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, dirs := newTiered(t), []string{"/a", "/b"}
		f.start(vfs.NewMem(), "log.dirs="+strings.Join(dirs, ","))
		f.create(1, 1, "local.retention.ms=1")
		f.produce(4)
		hasLog := func(dir string) bool { _, err := f.node.Disk.Stat(dir + "/t-0"); return err == nil }
		if hasLog(dirs[1]) {
			slices.Reverse(dirs)
		}
		var move kadm.AlterReplicaLogDirsReq
		move.Add(dirs[1], kadm.TopicsSet{tieredTopic: {0: {}}})
		_, err := f.admin.AlterAllReplicaLogDirs(f.ctx(), move)
		require.NoError(t, err)
		f.produce(8)
		f.await("the move", func() bool { return !hasLog(dirs[0]) })
		f.awaitEvicted()
		id := f.topic().ID
		_, err = f.admin.DeleteTopic(f.ctx(), tieredTopic)
		require.NoError(t, err)
		require.NoError(t, client.Undelete(f.ctx(), f.client, tieredTopic, id.String()))
		f.connect(f.node.Client)
		f.produce(2)
		f.awaitEvicted()
		f.checkRecords(0)
	})
}
