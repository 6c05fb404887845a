package storage

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/log/durability"
	"github.com/chronik/chronik/internal/platform/invariants"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The log has two segments. Its last records are durable in the journal, and still in the write buffer.
func TestABreachOfEachInvariantPanics(t *testing.T) {
	require.Invariants(t)
	f := func(invariant int, breach func(l *Log)) {
		t.Helper()
		b := newJournaled(t, vfs.NewMem())
		b.must(b.log.activeEnd.roll(b.log.end))
		for range 3 {
			b.append(1)
			b.sync()
		}
		defer func() {
			t.Helper()
			if p, ok := recover().(invariants.Breach); !ok || !strings.Contains(p.Error(), fmt.Sprintf("invariant %d ", invariant)) {
				t.Errorf("got the panic %v, want one about invariant %d", p, invariant)
			}
		}()
		b.log.mu.Lock()
		breach(b.log)
		b.log.mu.Unlock()
	}
	f(1, func(l *Log) { l.segments = []*logSegment{l.segments[0], l.segments[0]} })
	f(1, func(l *Log) { l.segments = l.segments[1:] })
	f(1, func(l *Log) { l.start = l.end + 1 })
	f(2, func(l *Log) { l.epochs = epochCache{{epoch: 2, start: 0}, {epoch: 1, start: 1}} })
	f(2, func(l *Log) { l.epochs = epochCache{{epoch: 1, start: 1}, {epoch: 2, start: 1}} })
	f(3, func(l *Log) { l.saved.recoveryPoint = l.end })
	f(3, func(l *Log) { l.end++ })
	f(4, func(l *Log) { l.dirDirty = true })
	f(5, func(l *Log) { l.offsets.Synced(l.end) })
	f(6, func(l *Log) { l.segments[0].file = l.active().file })
	f(6, func(l *Log) { l.active().file = nil })
	f(7, func(l *Log) { l.noteBypassLocked(1, l.end, l.config()) })
	f(8, func(l *Log) { l.entries.cancelled = true })
	f(9, func(l *Log) {
		l.end--
		l.offsets = durability.At(l.offsets.SyncedEnd())
		l.offsets.Appended(l.end, true)
	})
	f(9, func(l *Log) { l.segments = []*logSegment{newSegment(l.dir, 0), l.active()} })
}
