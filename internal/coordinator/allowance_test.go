package coordinator

import (
	"log/slog"
	"sync/atomic"
	"testing"
)

func TestAllowancesShareANodeAndEndWithTheirMachine(t *testing.T) {
	var all atomic.Int64
	budget := NewBudget(1<<30, slog.New(slog.DiscardHandler))
	const limit = 256 << 20
	ledger := newLedger(budget, nil, &all)
	first, second := ledger.NewAllowance(), newLedger(budget, nil, &all).NewAllowance()
	f := func(held, want int) {
		t.Helper()
		first.Set(held)
		if first.BytesMax() != limit || second.BytesMax() != want {
			t.Errorf("with %d bytes: room for %d, and for %d in the other", held, first.BytesMax(), second.BytesMax())
		}
	}
	f(1000, limit-1000)
	f(2*limit, limit/allowancesUsual)
	ledger.release()
	if second.BytesMax() != limit {
		t.Errorf("%d bytes are still counted", all.Load())
	}
}
