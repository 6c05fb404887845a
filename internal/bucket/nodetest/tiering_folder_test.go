package nodetest_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func noPoint(context.Context, objstore.Store, string) (int64, error) { return 0, nil }

// history is a cluster's metadata, with the Folder of its node 1.
type history struct {
	*tiering.Folder
	t       *testing.T
	image   atomic.Pointer[meta.Image]
	options tiering.FolderOptions
}

// newHistory returns a cluster that has created its folder.
func newHistory(t *testing.T, store objstore.Store) *history {
	h := startHistory(t, store, new(meta.Image))
	h.apply(&meta.VersionRecord{Version: meta.Newest})
	_, err := h.ID(t.Context())
	require.NoError(t, err)
	return h
}

func startHistory(t *testing.T, store objstore.Store, image *meta.Image) *history {
	h := &history{t: t}
	h.image.Store(image)
	h.options = tiering.FolderOptions{
		Node: 1, Store: store, URL: "s3://b", Image: h.image.Load, Metadata: h, NewestPoint: noPoint, CheckInterval: time.Minute,
		PointGeneration: restorepoint.GenerationOf, Logger: slog.New(slog.DiscardHandler),
	}
	h.restart()
	return h
}

func (h *history) restart()        { h.Folder = tiering.NewFolder(h.options) }
func (h *history) clone() *history { return startHistory(h.t, h.options.Store, h.image.Load()) }
func (h *history) folder() string  { return h.image.Load().Bucket.ID }

func (h *history) apply(records ...meta.Record) {
	image, _, err := h.image.Load().Apply(records, h.image.Load().Index+1)
	require.NoError(h.t, err)
	h.image.Store(image)
}

func (h *history) Newest(context.Context) (*meta.Image, error) { return h.image.Load(), nil }

func (h *history) Submit(_ context.Context, command controller.Command) (any, error) {
	records, result, err := command.Decide(h.image.Load(), controller.Env{})
	h.apply(records...)
	return result, err
}

// commitPoint commits and stamps a restore point, without a check.
func (h *history) commitPoint(key string) {
	next := h.image.Load().Bucket
	next.Generation++
	next.Newest.Key = key
	h.apply(&meta.BucketRecord{Bucket: next})
	require.NoError(h.t, h.Stamp(h.t.Context()))
}

// expect checks the result of ConfirmAll, and that it is the node's doubt.
func (h *history) expect(want error) error {
	h.t.Helper()
	err := h.ConfirmAll(h.t.Context())
	if _, doubt := h.Doubt(); !errors.Is(err, want) || !errors.Is(doubt, want) {
		h.t.Fatalf("the check says %v, and the doubt is %v; want %v", err, doubt, want)
	}
	return err
}

// writeOnce refuses overwrites and deletions.
type writeOnce struct{ objstore.Store }

func (writeOnce) Delete(context.Context, []string) error { return objstore.ErrImmutable }

func (s writeOnce) Put(ctx context.Context, key string, data []byte) error {
	if s.Get(ctx, key, 0, make([]byte, 1)) == nil {
		return objstore.ErrImmutable
	}
	return s.Store.Put(ctx, key, data)
}

func always(fault memstore.Fault) memstore.Hook {
	return func(context.Context, memstore.Call) memstore.Fault { return fault }
}

func TestACloneStopsBothUntilOneReclaims(t *testing.T) {
	store := memstore.New()
	original := newHistory(t, writeOnce{store})
	clone := original.clone()
	for range 100 { // more stamps than a check reads
		require.NoError(t, original.Advance(t.Context()))
	}
	original.expect(nil)
	advice := clone.expect(tiering.ErrShared).Error()
	if !strings.Contains(advice, "chronik cluster restore --from s3://b --folder="+clone.folder()) || strings.Contains(advice, "delete") {
		t.Errorf("the advice is: %s", advice)
	}
	if err := clone.Reclaim(t.Context(), false); !errors.Is(err, tiering.ErrBehind) {
		t.Fatalf("an old snapshot reclaims the folder: %v", err)
	}
	original.expect(tiering.ErrShared)

	store.SetHook(always(memstore.Stale))
	original.expect(tiering.ErrShared)
	store.SetHook(nil)
	for range 200 {
		require.NoError(t, clone.Advance(t.Context()))
	}
	clone.restart()
	clone.expect(tiering.ErrShared)

	require.NoError(t, original.Reclaim(t.Context(), true))
	clone.restart()
	clone.expect(tiering.ErrShared)
	original.expect(nil)
}

func TestClonesThatCommitAtOnceAreNoticed(t *testing.T) {
	a := newHistory(t, memstore.New())
	b := a.clone()
	a.commitPoint("a")
	b.commitPoint("b")
	a.commitPoint("a2")
	a.expect(tiering.ErrShared)
	b.expect(tiering.ErrShared)
}

func TestOneHistoryRaisesNoDoubt(t *testing.T) { synctest.Test(t, testOneHistoryRaisesNoDoubt) }

func testOneHistoryRaisesNoDoubt(t *testing.T) {
	store := memstore.New()
	h := newHistory(t, store)
	lagging := h.clone()
	store.SetHook(always(memstore.Late))
	if h.Advance(t.Context()) == nil {
		t.Fatal("a failed stamp is not reported")
	}
	store.SetHook(nil)
	h.commitPoint("p")
	store.Settle()
	store.SetHook(func(context.Context, memstore.Call) memstore.Fault { store.SetHook(nil); return memstore.WrongBytes })
	h.expect(nil)

	lagging.options.Metadata = h
	lagging.restart()
	lagging.expect(nil)

	h.recoverQuorum()
	h.expect(nil)
	h.commitPoint("q")
	h.expect(nil)
}

func TestAFenceStopsTheOldCluster(t *testing.T) {
	for _, store := range []objstore.Store{memstore.New().View(always(memstore.Stale)), writeOnce{memstore.New()}} {
		h := newHistory(t, store)
		for range 2 {
			require.NoError(t, tiering.WriteFence(t.Context(), store, h.folder(), "heir"))
		}
		h.expect(tiering.ErrTakenOver)
		h.restart()
		_, upload := h.ID(t.Context())
		if reclaim := h.Reclaim(t.Context(), true); !errors.Is(upload, tiering.ErrTakenOver) || !errors.Is(reclaim, tiering.ErrTakenOver) {
			t.Errorf("an upload gets %v, and a reclaim %v", upload, reclaim)
		}
	}
}

func TestAnIdleNodeWatchesItsFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		h := newHistory(t, store)
		go h.Run(t.Context())
		for range 100 {
			require.NoError(t, h.Advance(t.Context()))
		}
		pass(2 * time.Minute)
		if n := len(store.Keys()); n > 64 {
			t.Errorf("%d objects are kept", n)
		}
		require.NoError(t, store.Delete(t.Context(), []string{tiering.MarkerKey(h.folder())}))
		pass(2 * time.Minute)
		if _, err := h.Doubt(); !errors.Is(err, tiering.ErrNoMarker) {
			t.Fatalf("the doubt is %v", err)
		}
		require.NoError(t, h.clone().Reclaim(t.Context(), false)) // as on another node
		pass(10 * time.Second)
		_, err := h.Doubt()
		require.NoError(t, err)
	})
}

// Those who call during a check must not get its result, and share the next one.
func TestCallersShareAFreshCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		h := newHistory(t, store)
		var requests atomic.Int64
		proceed := make(chan struct{})
		store.SetHook(func(context.Context, memstore.Call) memstore.Fault { requests.Add(1); <-proceed; return memstore.None })
		var callers sync.WaitGroup
		for range 10 {
			callers.Go(func() { h.expect(nil) })
			synctest.Wait()
		}
		close(proceed)
		callers.Wait()
		if n := requests.Load(); n != 4 {
			t.Errorf("%d requests, want those of two checks", n)
		}
	})
}

func TestAllNodesMustSeeTheSameStore(t *testing.T) { synctest.Test(t, testAllNodesMustSeeTheSameStore) }

func testAllNodesMustSeeTheSameStore(t *testing.T) {
	store := memstore.New()
	h := newHistory(t, store)
	h.apply(&meta.RegisterBrokerRecord{ID: 2, Epoch: 1})
	var handle func(context.Context, []byte) ([]byte, error)
	h.options.Ask = func(ctx context.Context, _ model.NodeID, body []byte) ([]byte, error) { return handle(ctx, body) }
	h.restart()
	nodeWith := func(s objstore.Store) *tiering.Folder { return startHistory(t, s, h.image.Load()).Folder }
	for _, other := range []*tiering.Folder{nil, nodeWith(memstore.New()), nodeWith(store.Clone())} {
		handle = other.Handle
		h.expect(tiering.ErrStoresDiffer)
		if h.Confirm(t.Context()) == nil {
			t.Error("Confirm ignores a known difference")
		}
		handle = nodeWith(store).Handle
		h.expect(nil)
	}
}

func TestOnlyAMinorityOfTheNodesMayLackTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for others, want := range map[string]string{
			"denied": "", "same denied": "", "same unmounted": "", "same unconfigured": "", "same same denied unmounted": "",
			"denied denied": "does not confirm", "denied unmounted": "do not see the same", "unmounted unmounted": "do not see the same",
			"same copy": "do not see the same",
		} {
			store := memstore.New()
			h := newHistory(t, store)
			stores := map[string]objstore.Store{
				"same": store, "denied": store.View(always(memstore.Fail)), "unmounted": memstore.New(), "copy": store.Clone(),
			}
			nodes := make(map[model.NodeID]*tiering.Folder)
			for i, kind := range strings.Fields(others) {
				id := model.NodeID(2 + i)
				h.apply(&meta.RegisterBrokerRecord{ID: id, Epoch: 1})
				if stores[kind] != nil {
					nodes[id] = startHistory(t, stores[kind], h.image.Load()).Folder
				}
			}
			h.options.Ask = func(ctx context.Context, id model.NodeID, body []byte) ([]byte, error) {
				return nodes[id].Handle(ctx, body)
			}
			h.restart()
			if err := h.ConfirmAll(t.Context()); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("with other nodes %q the check says %v, want %q", others, err, want)
			}
		}
	})
}

func (h *history) recoverQuorum() {
	recovered := h.image.Load().Bucket
	recovered.Generation += tierpolicy.ReclaimGap
	h.apply(&meta.BucketRecord{Bucket: recovered})
}

func TestARecoveredCopyAndItsOriginalStopEachOther(t *testing.T) {
	for first := range 2 { // which of the two goes on first
		for winner := range 2 {
			original := newHistory(t, memstore.New())
			original.commitPoint("p")
			both := []*history{original, original.clone()}
			both[1].recoverQuorum()
			both[first].expect(nil)
			both[first].commitPoint("q")
			both[1-first].expect(tiering.ErrShared)
			both[first].expect(tiering.ErrShared)
			if err := both[1-first].Reclaim(t.Context(), false); !errors.Is(err, tiering.ErrBehind) {
				t.Fatalf("the later state is given up: %v", err)
			}
			require.NoError(t, both[winner].Reclaim(t.Context(), true))
			both[1-winner].expect(tiering.ErrShared)
			both[winner].expect(nil)
		}
	}
}
