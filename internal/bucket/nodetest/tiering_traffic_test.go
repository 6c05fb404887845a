package nodetest_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// traffic counts the bytes that reach a store with checksums.
type traffic struct {
	*tiered
	up, down  atomic.Int64
	copiesCan atomic.Bool
}

// startCounted starts one broker that writes restore points, and a topic whose segments have so many bytes.
func startCounted(t *testing.T, segmentBytes string, settings ...string) *traffic {
	f := &traffic{tiered: newTiered(t)}
	f.copiesCan.Store(true)
	f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
		switch {
		case call.Op != objstore.OpPut:
			f.down.Add(int64(call.Bytes))
		case strings.Contains(call.Key, "/logs/") && !f.copiesCan.Load():
			return memstore.Hang
		default:
			f.up.Add(int64(call.Bytes))
		}
		return memstore.None
	})
	settings = append([]string{"remote.storage.object.bytes=4000000", "remote.storage.lag.max.ms=1000"}, settings...)
	f.node = virtual.Start(t, broker.Options{Logger: f.logger(), Store: memstore.WithChecksums{Store: f.store}, FS: vfs.NewMem()},
		nodeSettings(settings...)...)
	f.connect(f.node.Client)
	f.create(1, 1, "segment.bytes="+segmentBytes)
	return f
}

// produceSteadily writes a record every 100 ms, and calls check after each.
func (f *traffic) produceSteadily(records int, check func()) {
	for range records {
		f.produce(1)
		require.NoError(f.t, retry.Sleep(f.ctx(), 100*time.Millisecond))
		check()
	}
}

func (f *traffic) checkLag() {
	if newest := f.node.Image().Bucket.Newest; newest.Key != "" && time.Since(newest.Time.Time()) > 550*time.Millisecond {
		f.t.Fatalf("the newest restore point is %s old", time.Since(newest.Time.Time()))
	}
}

func TestASteadyLoadIsUploadedOnceAndHardlyDownloaded(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startCounted(t, "3000000")
		f.produceSteadily(150, f.checkLag)
		f.alter("local.retention.ms=1")
		f.awaitEvicted()
		produced := float64(f.produced * valueBytes)
		if up, down := float64(f.up.Load())/produced, float64(f.down.Load())/produced; up > 1.2 || down > 0.1 {
			t.Errorf("each byte costs %.2f up and %.2f down", up, down)
		}
		f.checkRemote(0)
	})
}

func TestCopiesThatHangDelayNoRestorePoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startCounted(t, "3000000")
		f.copiesCan.Store(false)
		f.produceSteadily(30, f.checkLag)
	})
}

func TestTheLimitsCoverTailsAndChecks(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const limit = 100_000
		f := startCounted(t, "1048576", "remote.log.manager.copy.max.bytes.per.second=100000", "remote.log.manager.fetch.max.bytes.per.second=100000")
		keepsTo := func(bytes *atomic.Int64, until func() bool) {
			t.Helper()
			began, before := time.Now(), bytes.Load()
			f.await("the end of the transfers", func() bool {
				if moved := bytes.Load() - before; float64(moved) > limit*(time.Since(began).Seconds()+1.5) {
					t.Fatalf("%d bytes in %s", moved, time.Since(began))
				}
				return until()
			})
		}
		f.produce(1)
		f.await("the first copy", func() bool { return f.remote().End == 1 })
		f.produce(10)
		keepsTo(&f.up, func() bool { return f.remote().End >= 10 })
		f.alter("local.retention.ms=1")
		keepsTo(&f.down, func() bool { return f.remote().LocalStart >= 10 })
	})
}

func TestAChangedObjectKeepsItsRecordsOnDiskDespiteChecksums(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startCounted(t, "1048576", "remote.storage.object.bytes=220000", "remote.storage.lag.max.ms=-1")
		f.copyFirstSegment()
		object := f.objectAt(7)
		data, err := f.store.GetAll(f.ctx(), object.Key, object.Size)
		require.NoError(t, err)
		data[100] ^= 1
		require.NoError(t, f.store.Put(f.ctx(), object.Key, data))
		f.alter("local.retention.ms=1")
		f.awaitEvicted()
		f.checkRemote(0)
	})
}
