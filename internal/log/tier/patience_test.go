package tier

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestRepairsFinishOnAStoreThatFailsEveryOtherRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDamaged(t, uniform(1000), 32, 64)
		var requests atomic.Int64
		flaky := func(context.Context, memstore.Call) memstore.Fault {
			if requests.Add(1)%2 == 1 {
				return memstore.Fail
			}
			return memstore.None
		}
		finish := func(e *Edit) {
			next, err := e.Finish(t.Context(), testNow)
			require.NoError(t, err)
			d.log = &next
			d.store.SetHook(nil)
		}
		d.remove(d.keyAt(20), kindRoot)
		found := d.found(d.log.End)
		d.store.SetHook(flaky)
		_, err := d.Rebuilt(t.Context(), d.log, d.folders)
		require.NoError(t, err)
		e, err := d.Repair(t.Context(), d.log, d.next(), found)
		require.NoError(t, err)
		finish(e)
		d.wantLost(16, 24)

		found = d.found(d.log.End)
		e, err = d.Edit(t.Context(), d.log, d.next())
		require.NoError(t, err)
		d.store.SetHook(flaky)
		require.NoError(t, e.GiveUp(t.Context(), d.log, found))
		finish(e)
		if left := d.found(0).Damage; len(left) > 0 {
			t.Errorf("%v remains", left)
		}
	})
}
