package storage

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// keepCommittedBatches also protects the window that a producer had at the end of the pass, if it has written at or
// above the committed offset since: a new leader may truncate those newer batches. The caller holds maintenance.
func (p *cleanPass) keepCommittedBatches(committed model.Offset) error {
	var earlier *producers.Table
	for id, last := range p.lastOf {
		if n := len(last.Offsets); last.Marker < committed && (n == 0 || last.Offsets[n-1] < committed) {
			continue
		}
		if earlier == nil {
			var err error
			if earlier, _, err = p.log.readSnapshot(p.segments[0].base, p.end); err != nil {
				return err
			}
		}
		last.Offsets = append(producers.LastOffsets(earlier.Window(id)), last.Offsets...)
		p.lastOf[id] = last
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
		return slices.Contains(last.Offsets, b.LastOffset())
	case last.Marker != model.NoOffset:
		return b.LastOffset() == last.Marker
	}
	return len(last.Offsets) == 0 && b.ProducerEpoch() == last.Epoch
}
