package restorepoint

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAFailedDeletionHoldsUpTheLogsOnlyIfItIsOfPoints(t *testing.T) {
	expired := point.NewName("own", 1, 1)
	for _, key := range []string{expired.NewTailKey(), expired.Key} {
		f := newSweepFixture(t, false)
		require.NoError(t, f.Put(t.Context(), key, nil))
		f.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpDelete && !strings.Contains(call.Key, "/logs/") {
				return memstore.Fail
			}
			return memstore.None
		})
		if err := f.run(t); !errors.Is(err, memstore.ErrInjected) {
			t.Errorf("with %s: %v", key, err)
		}
		kept := []string{key}
		if key == expired.Key {
			kept = append(kept, f.own...)
		}
		f.want(t, f.needed, f.source, kept)
	}
}
