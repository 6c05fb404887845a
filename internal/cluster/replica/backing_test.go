package replica

import (
	"testing"
	"time"
)

func TestABackerBacksOnlyWhatItsMetadataHas(t *testing.T) {
	sent, b := time.Unix(1000, 0), NewBacking(time.Second)
	kept, lost := Leadership{Partition: 0, Epoch: 4}, Leadership{Partition: 1, Epoch: 4}
	backs := func(l Leadership) bool { return !b.Until(2, l).IsZero() }
	first, late := b.Ask(2, 1), b.Ask(2, 1)
	b.Answered(2, first, sent, BackingAnswer{Index: 7, Up: true, Leaderships: []Leadership{kept, lost}})
	if !backs(kept) || !backs(lost) || backs(Leadership{Epoch: 6}) {
		t.Error("the first answer does not decide")
	}
	if b.Answered(2, b.Ask(2, 1), sent, BackingAnswer{Index: 7, Up: true}) || !backs(lost) {
		t.Error("an answer by the same metadata has ended a backing")
	}
	newer, short := b.Ask(2, 1), b.Ask(2, 1)
	if !b.Answered(2, newer, sent, BackingAnswer{Index: 8, Up: true, Leaderships: []Leadership{kept}}) || !backs(kept) || backs(lost) {
		t.Error("newer metadata has not ended just one backing")
	}
	b.Answered(2, late, sent, BackingAnswer{Index: 7, Up: true, Leaderships: []Leadership{kept, lost}})
	b.Answered(2, short, sent, BackingAnswer{Index: 7, Up: true})
	if !backs(kept) || backs(lost) {
		t.Error("an answer that was overtaken has changed the backing")
	}
	inFlight := b.Ask(2, 1)
	b.Release(2, 1)
	b.Answered(2, inFlight, sent, BackingAnswer{Index: 8, Up: true})
	if backs(kept) || !b.InTouchUntil().IsZero() {
		t.Error("the leader relies on a promise that it has returned")
	}
}
