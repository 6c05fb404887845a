package nodetest_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestASourceThatIsCopiedInPart(t *testing.T) {
	own, origin := memstore.New(), memstore.New()
	for store, keys := range map[*memstore.Store][]string{own: {"f/a", "f/c"}, origin: {"f/b", "f/c", "f/d"}} {
		for _, key := range keys {
			require.NoError(t, store.Put(t.Context(), key, []byte(key)))
		}
	}
	store := tiering.SourceStore(own, meta.BucketSource{ID: "f"}, func(string) (objstore.Store, error) { return origin, nil })
	var read []string
	for entry, err := range store.List(t.Context(), "f/") {
		require.NoError(t, err)
		data, err := store.GetAll(t.Context(), entry.Key, 10)
		require.NoError(t, err)
		read = append(read, string(data))
	}
	if !slices.Equal(read, []string{"f/a", "f/b", "f/c", "f/d"}) || store.Delete(t.Context(), read) == nil {
		t.Errorf("read %v, and the origin has %v", read, origin.Keys())
	}
	origin.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.Fail })
	require.NoError(t, store.Get(t.Context(), "f/c", 0, make([]byte, 1)))
	if _, err := store.GetAll(t.Context(), "f/b", 10); err == nil || errors.Is(err, objstore.ErrNotFound) {
		t.Errorf("with the origin down: %v", err)
	}
}
