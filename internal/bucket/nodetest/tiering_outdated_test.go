package nodetest_test

import (
	"errors"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// mount is a store that a test can replace.
type mount struct{ objstore.Store }

// putPoint writes the next restore point, without committing it.
func (h *history) putPoint() string {
	key := point.NewName(h.folder(), h.image.Load().Bucket.Generation, 1).Key
	require.NoError(h.t, h.options.Store.Put(h.t.Context(), key, []byte("point")))
	return key
}

// goOn checks the folder and raises its generation, with or without a restore point.
func (h *history) goOn(points bool) {
	h.t.Helper()
	h.expect(nil)
	if points {
		h.commitPoint(h.putPoint())
	} else {
		require.NoError(h.t, h.Advance(h.t.Context()))
	}
}

// withOlderCopy returns a cluster, its store, and a copy of that from two generations ago.
func withOlderCopy(t *testing.T, points bool) (h *history, m *mount, current, older *memstore.Store) {
	current = memstore.New()
	m = &mount{current}
	h = newHistory(t, m)
	h.goOn(points)
	older = current.Clone()
	h.goOn(points)
	h.goOn(points)
	return h, m, current, older
}

func TestAnOlderCopyOfTheBucketIsInDoubt(t *testing.T) {
	for _, c := range []struct{ points, restart bool }{{true, false}, {true, true}, {false, false}} {
		h, m, current, older := withOlderCopy(t, c.points)
		m.Store = older
		if c.restart {
			h.restart()
		}
		h.expect(tiering.ErrOutdated)
		if _, err := h.ID(t.Context()); !errors.Is(err, tiering.ErrOutdated) {
			t.Errorf("an upload gets %v", err)
		}
		m.Store = current
		h.expect(nil)

		other := h.clone()
		other.options.Image = h.image.Load
		other.restart()
		other.expect(nil)
		m.Store = older
		other.expect(tiering.ErrOutdated)
		require.NoError(t, h.Reclaim(t.Context(), false))
		other.expect(nil)
		h.goOn(c.points)
	}
}

func TestACopyFromBeforeTheFirstPointIsAnOlderCopy(t *testing.T) {
	current := memstore.New()
	m := &mount{current}
	h := newHistory(t, m)
	older := current.Clone()
	h.goOn(true)
	h.goOn(true)
	m.Store = older
	h.restart()
	h.expect(tiering.ErrOutdated)
}

func TestAPointThatIsUnderWayDoesNotHideAnOlderCopy(t *testing.T) {
	h, m, _, older := withOlderCopy(t, true)
	h.expect(nil)
	m.Store = older
	h.commitPoint(h.putPoint())
	h.expect(tiering.ErrOutdated)
}

func TestALostPointOrStampIsNoOlderCopy(t *testing.T) {
	for _, c := range []struct{ points, losesPoint bool }{{true, true}, {true, false}, {false, false}} {
		h, _, store, _ := withOlderCopy(t, c.points)
		for _, listing := range []memstore.Fault{memstore.None, memstore.None, memstore.Stale} {
			store.SetHook(always(listing))
			h.expect(nil)
			bucket := h.image.Load().Bucket
			key := tiering.OwnerPrefix(bucket.ID) + tierpolicy.StampName(bucket.Generation, bucket.Newest.Key)
			if c.losesPoint {
				key = bucket.Newest.Key
			}
			require.NoError(t, store.Delete(t.Context(), []string{key}))
			h.expect(nil)
			h.restart()
			h.goOn(c.points)
			store.Settle()
			h.goOn(c.points)
		}
	}
}

func TestNothingIsEvictedIntoAnOlderCopyAfterARestart(t *testing.T) {
	for name, lag := range map[string]string{"with points": "100", "without points": "-1"} {
		virtual.Run(t, name, func(t *testing.T) {
			f, disk, setting := newTiered(t), vfs.NewMem(), "remote.storage.lag.max.ms="+lag
			f.start(disk, setting)
			f.create(1, 1, "local.retention.ms=1")
			f.produce(1)
			f.awaitEvicted()
			current, older := f.store, f.store.Clone()
			for copied := f.node.Image().Bucket.Generation; f.node.Image().Bucket.Generation < copied+3; {
				f.produce(1)
				f.awaitEvicted()
			}
			f.node.Stop()
			f.store = older
			f.start(disk, setting)
			evicted := f.remote().LocalStart
			f.produce(1)
			f.awaitMessage("is an older copy")
			if start := f.remote().LocalStart; start != evicted {
				t.Fatalf("the records below %d are evicted", start)
			}
			f.node.Stop()
			f.store = current
			f.start(disk, setting)
			f.awaitEvicted()
			f.checkRecords(0)
		})
	}
}
