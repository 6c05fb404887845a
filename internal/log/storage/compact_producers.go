package storage

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// lastBatch identifies the batches of a producer that the cleaner must keep, so that the producer's state can be
// rebuilt from the log.
type lastBatch struct {
	epoch   model.ProducerEpoch
	offsets []model.Offset // last offsets of the batches in its window, the newest last
	// marker is the offset of its last marker, or NoOffset after a restart. In that case a producer without a batch
	// in its epoch keeps all markers of the epoch.
	marker model.Offset
}

func lastBatches(t *producerTable) map[model.ProducerID]lastBatch {
	all := make(map[model.ProducerID]lastBatch, len(t.byID))
	for id, producer := range t.byID {
		all[id] = lastBatch{epoch: producer.epoch, offsets: producer.windowOffsets(), marker: producer.marker}
	}
	return all
}

func (p *producer) windowOffsets() []model.Offset {
	offsets := make([]model.Offset, p.windowLen)
	for i := range offsets {
		offsets[i] = p.window[i].lastOffset
	}
	return offsets
}

// keepCommittedBatches also protects the window that a producer had at the end of the pass, if it has written at or
// above the committed offset since: a new leader may truncate those newer batches. The caller holds maintenance.
func (p *cleanPass) keepCommittedBatches(committed model.Offset) error {
	var earlier *producerTable
	for id, last := range p.lastOf {
		if n := len(last.offsets); last.marker < committed && (n == 0 || last.offsets[n-1] < committed) {
			continue
		}
		if earlier == nil {
			var err error
			if earlier, _, err = p.log.readSnapshot(p.segments[0].base, p.end); err != nil {
				return err
			}
		}
		if producer, ok := earlier.get(id); ok {
			last.offsets = append(producer.windowOffsets(), last.offsets...)
			p.lastOf[id] = last
		}
	}
	return nil
}

// lastOfProducer reports whether a batch is needed to rebuild its producer's state.
func (p *cleanPass) lastOfProducer(b record.Batch) bool {
	last, ok := p.lastOf[b.ProducerID()]
	switch {
	case !ok:
		// It may have been forgotten early, to make room. A replica that gets only its earlier batches would refuse its next one.
		return b.BaseSequence() != model.NoSequence && p.now.Time().Sub(b.MaxTimestamp().Time()) < p.config.ProducerIDExpiration
	case !b.Attributes().Control():
		return slices.Contains(last.offsets, b.LastOffset())
	case last.marker != model.NoOffset:
		return b.LastOffset() == last.marker
	}
	return len(last.offsets) == 0 && b.ProducerEpoch() == last.epoch
}
