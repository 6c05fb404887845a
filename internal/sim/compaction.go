package sim

import (
	"github.com/chronik/chronik/internal/model"
)

// compactedAway returns the offsets that compaction may have removed from a coordinator's log: up to
// a random committed batch, each key keeps its last record, and perhaps not even that if it is a
// tombstone.
func (p *process) compactedAway(h *host) map[model.Offset]bool {
	if g := p.c.plan.group; g == nil || !g.compacts {
		return nil
	}
	committed := h.log.at(h.machine.HighWatermark())
	end, dropsTombstones := pick(p.w.rng, committed, p.w.rng.IntN(committed+1)), p.w.chance(0.5)
	gone, last := map[model.Offset]bool{}, map[string]model.Offset{}
	for _, b := range h.log.batches[:end] {
		if b.CheckCRC() != nil {
			break
		}
		for _, r := range recordsOf(b) {
			if before, ok := last[string(r.Key)]; ok {
				gone[before] = true
			}
			last[string(r.Key)], gone[r.Offset] = r.Offset, r.Value == nil && dropsTombstones
		}
	}
	return gone
}
