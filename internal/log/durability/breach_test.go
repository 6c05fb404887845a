package durability

import (
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/invariants"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Each case starts from the picture in the comment of Offsets, with appends of ten records.
func TestEachBreachPanics(t *testing.T) {
	require.Invariants(t)
	f := func(rule string, breach func(o *Offsets)) {
		t.Helper()
		o := At(0)
		o.Appended(10, false)
		o.Synced(10)
		o.Appended(20, true)
		o.Journaled(20)
		o.Appended(30, false)
		o.Appended(40, true)
		o.Journaled(40)
		o.Appended(50, true)
		defer func() {
			t.Helper()
			if b, ok := recover().(invariants.Breach); !ok || !strings.Contains(b.Error(), rule) {
				t.Errorf("got the panic %v, want one about %q", b, rule)
			}
		}()
		breach(&o)
		o.Appended(60, true) // any event notices
	}
	f("nothing lies beyond the end", func(o *Offsets) { o.Synced(70) })
	f("nothing lies beyond the end", func(o *Offsets) { o.Journaled(70) })
	f("what is synced or waived is durable", func(o *Offsets) { o.durable = 5 })
	f("what is durable is synced, journaled or waived", func(o *Offsets) { o.Synced(30); o.durable = 50 })
	f("a bypassing append is durable only by a sync", func(o *Offsets) { o.durable = 40 })
	f("the journal holds nothing back", func(o *Offsets) { o.Synced(30); o.durable = 30 })

	f("an append moves the end up", func(o *Offsets) { o.Appended(50, true) })
	f("syncs end in the order", func(o *Offsets) { o.Synced(5) })
	f("commits of the journal end in the order", func(o *Offsets) { o.Journaled(20) })
	f("only what is synced is truncated", func(o *Offsets) { o.Truncated(10) })
	f("only what is synced is truncated", func(o *Offsets) { o.Synced(50); o.Truncated(55) })
}
