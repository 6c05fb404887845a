package producers

import (
	"cmp"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// What a log needs to rebuild or pass on its producers' state although some of their batches are gone or not worth reading.

// DropOutdated removes from an earlier state the producers that have expired since, and closes the
// transactions whose marker is committed. Compaction may have removed that marker. If it has not, a
// follower finds the rest of the transaction in the batches.
func (t *Table) DropOutdated(current *Table) {
	undecided := make(map[model.Offset]bool, len(current.open)+len(current.ended))
	for _, o := range current.open {
		undecided[o.first] = true
	}
	for _, e := range current.ended {
		undecided[e.first] = true
	}
	for id, p := range t.byID {
		if _, known := current.get(id); !known {
			delete(t.byID, id)
		} else if !undecided[p.txnFirst] {
			p.txnFirst = model.NoOffset
		}
	}
}

// KeepNewest keeps at most n producers: those with an open transaction, and those that wrote last.
func (t *Table) KeepNewest(n int) {
	if len(t.byID) <= n {
		return
	}
	newestFirst := slices.SortedFunc(maps.Values(t.byID), func(a, b *producer) int {
		return cmp.Or(cmp.Compare(b.txnFirst, a.txnFirst), cmp.Compare(b.lastTimestamp, a.lastTimestamp))
	})
	for _, p := range newestFirst[n:] {
		delete(t.byID, p.id)
	}
}

// KeepOnlyOpen forgets all but the transactions that are open at end, and their producers. The table is as of end.
func (t *Table) KeepOnlyOpen(end model.Offset) {
	t.DropEndedBelow(end)
	maps.DeleteFunc(t.byID, func(_ model.ProducerID, p *producer) bool { return p.txnFirst == model.NoOffset })
}

// RestoreWindows completes a table from Kafka's snapshot, which has only the last batch of each producer. recent was
// made from the log's last batches.
func (t *Table) RestoreWindows(recent *Table) {
	for id, seen := range recent.byID {
		if p, ok := t.get(id); ok && p.epoch == seen.epoch && p.lastSequence() == seen.lastSequence() && seen.contiguous > p.contiguous {
			p.window, p.windowLen, p.contiguous = seen.window, seen.windowLen, seen.contiguous
		}
	}
}

// Window returns a producer's latest batches, the oldest first. The result is valid until the table changes.
func (t *Table) Window(id model.ProducerID) []SentBatch {
	p, ok := t.get(id)
	if !ok {
		return nil
	}
	return p.window[:p.windowLen]
}

// LastBatches identifies the batches of a producer that the cleaner must keep, so that the producer's state can be
// rebuilt from the log.
type LastBatches struct {
	Epoch   model.ProducerEpoch
	Offsets []model.Offset // last offsets of the batches in its window, the newest last
	// Marker is the offset of its last marker, or NoOffset after a restart. In that case a producer without a batch
	// in its epoch keeps all markers of the epoch.
	Marker model.Offset
}

// LastBatches returns them for all producers.
func (t *Table) LastBatches() map[model.ProducerID]LastBatches {
	all := make(map[model.ProducerID]LastBatches, len(t.byID))
	for id, p := range t.byID {
		all[id] = LastBatches{Epoch: p.epoch, Offsets: LastOffsets(t.Window(id)), Marker: p.marker}
	}
	return all
}

// LastOffsets returns the last offset of each batch.
func LastOffsets(window []SentBatch) []model.Offset {
	offsets := make([]model.Offset, len(window))
	for i, s := range window {
		offsets[i] = s.lastOffset
	}
	return offsets
}
