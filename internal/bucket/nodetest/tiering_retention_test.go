package nodetest_test

import (
	"context"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// retention.bytes counts each record once, also on a new leader (KAFKA-20732), and the longest retention.ms deletes nothing
// (KAFKA-17995).
func TestTotalRetentionCoversBothTiers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "retention.ms="+strconv.Itoa(math.MaxInt64), "local.retention.bytes=1000000")
		f.produce(35)
		f.await("the eviction of two segments", func() bool { return f.remote().LocalStart == 20 })
		f.node.Stop()
		f.start(f.node.Disk)
		f.alter("retention.bytes=2500000")
		f.await("the end of expired objects", func() bool { return f.remote().Start >= 9 })
		if start := f.logStart(); start > 10 {
			t.Fatalf("the log starts at %d, and so has less than retention.bytes", start)
		}
	})
}

// With the store down nothing is evicted (Redpanda 29674), failed uploads do not count (KAFKA-17062), and total retention
// goes on (KAFKA-19952). Copying then resumes at the log start (Redpanda 8945).
func TestTotalRetentionGoesOnWithoutTheStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "local.retention.ms=1")
		f.produce(4)
		f.await("an empty log", func() bool { return slices.Equal(f.segments(f.node), []int{4}) && f.remote().LocalStart == 4 })
		f.breakStore(memstore.LoseAnswer)
		f.produce(25)
		f.await("the warning", func() bool { return f.log.Count("Copying to the object store fails") > 0 })
		if remote := f.remote(); remote.LocalStart != 4 || remote.End != 4 {
			t.Fatalf("the remote log is %+v", remote)
		}
		f.alter("retention.bytes=1400000")
		f.await("the removal of a segment", func() bool { return slices.Equal(f.segments(f.node), []int{14, 24}) })
		f.await("the end of the remote log", func() bool { return !f.remote().Exists() })
		f.checkRecords(14)

		f.alter("retention.bytes=-1")
		f.breakStore(memstore.None)
		f.awaitEvicted()
		f.checkRemote(14)
		f.await("the recovery", func() bool { return f.log.Count("Copying to the object store works again") == 1 })
		if n := f.log.Count("Copying to the object store fails"); n != 1 {
			t.Errorf("the outage was logged %d times", n)
		}
	})
}

// Deleted records leave the manifest: whole objects at once, the rest within the interval. The start never goes back
// (Redpanda 27952).
func TestDeletedRecordsAreTrimmed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		f.start(vfs.NewMem(), "remote.log.copy.interval.ms=200")
		f.create(1, 1, "local.retention.ms=1")
		f.produce(9)
		f.awaitEvicted()
		for _, start := range []int{4, 5, 6} {
			f.deleteRecords(int64(start))
			f.await("the trim", func() bool { return int(f.remote().Start) == start })
			f.checkRemote(start)
		}
		f.checkRecords(6)
	})
}

// The sweep can remove an upload only once its generation is over, so that ends even if nothing is left to copy.
func TestAnAbandonedUploadEndsItsGeneration(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t)
		f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if isLogWrite(call) {
				return memstore.LoseAnswer
			}
			return memstore.None
		})
		f.produce(1)
		f.await("an upload", func() bool { return len(f.store.Keys()) > 1 })
		f.deleteRecords(1)
		f.await("the next generation", func() bool { return f.remote().Generation == 1 })
	})
}

// startAtThreeAsAnOldRelease raises the log's start as release 0.3 did: in the log-start file alone, and without a manifest.
func startAtThreeAsAnOldRelease(t *testing.T, disk vfs.FS) {
	t.Helper()
	require.NoError(t, disk.Remove(tieredLogDir+"/"+storage.ManifestFile))
	require.NoError(t, vfs.WriteFileAtomically(disk, virtual.Dir+"/log-start-offset-checkpoint", []byte("0\n1\n"+tieredTopic+" 0 3\n")))
}

// Below metadata.version 32 only the log had its start.
func TestTheStartOfAnOldLogIsCommittedFirst(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t, "remote.storage.enable=false", "local.retention.ms=1")
		f.produce(5)
		f.node.Stop()
		startAtThreeAsAnOldRelease(t, f.node.Disk)
		f.start(f.node.Disk)
		f.alter("remote.storage.enable=true")
		f.awaitEvicted()
		f.checkRemote(3)
		f.checkRecords(3)
	})
}

// shrinkingDisk has a gibibyte. While short is set it has little free space, unless the first segment of t is gone.
type shrinkingDisk struct {
	vfs.FS
	short atomic.Bool
}

func (d *shrinkingDisk) Usage(string) (vfs.Usage, error) {
	usage := vfs.Usage{TotalBytes: 1 << 30, FreeBytes: 1 << 29}
	if d.short.Load() && len(virtual.Glob(d.FS, tieredLogDir+"/00000000000000000000.log*")) > 0 {
		usage.FreeBytes = 100 << 20
	}
	return usage, nil
}

func TestAFullDiskEvictsBeforeItPurges(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, disk := newTiered(t), &shrinkingDisk{FS: vfs.NewMem()}
		f.start(disk, "log.dir.reserve.bytes=-1")
		f.create(1, 1)
		f.client.CreateTopic("deleted", 1, 1)
		_, err := f.admin.DeleteTopic(f.ctx(), "deleted")
		require.NoError(t, err)
		f.produce(12)
		f.await("a copy of the first segment", func() bool { return f.remote().End >= 10 })
		disk.short.Store(true)
		f.await("the eviction", func() bool {
			f.produce(1) // a write has the space checked
			return f.log.Count("leave it before their local retention is over") == 1
		})
		if f.remote().LocalStart < 10 || f.node.Image().SoftDeleted.Len() != 1 {
			t.Fatalf("the local start is %d, and %d topics are soft-deleted", f.remote().LocalStart, f.node.Image().SoftDeleted.Len())
		}
		f.checkRecords(0)
	})
}

// A replica may have kept a later start from then than the leader that began the copy.
func TestAHoleAfterTheRemoteLogIsReported(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t)
		f.produce(1)
		f.await("a copy", func() bool { return f.remote().End == 1 })
		f.breakStore(memstore.Fail)
		f.produce(11)
		f.node.Stop()
		startAtThreeAsAnOldRelease(t, f.node.Disk)
		f.breakStore(memstore.None)
		f.start(f.node.Disk)
		f.await("the warning", func() bool { return f.log.Count("delete the records below 3") > 0 })
		f.deleteRecords(3)
		f.await("a new copy", func() bool { return f.remote().Start == 3 && f.remote().End >= 10 })
	})
}
