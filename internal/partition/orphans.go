package partition

import (
	"math"
	"time"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/storage"
)

// abortOrphansLocked aborts the transactions that were open when the topic was deleted. Their
// coordinators send no markers to a deleted topic, so they would hold up readers for good. Every
// new leader looks for them before it takes records, since the last one may have died first.
//
// The caller holds role exclusively. mu is released while the disk is at work.
func (p *Partition) abortOrphansLocked(to *placement, now time.Time) {
	p.mu.Unlock()
	log := p.log()
	end := log.EndOffset()
	for _, producer := range log.Producers() {
		if producer.TxnStartOffset == model.NoOffset {
			continue
		}
		if epoch, ok := log.EpochAt(max(producer.TxnStartOffset, log.StartOffset())); ok && epoch < to.undeleted {
			p.abortOrphan(producer, to.next.LeaderEpoch, model.TimestampOf(now))
		}
	}
	p.mu.Lock()
	if log.EndOffset() > end && p.mu.failed == nil {
		p.mu.replica.Appended(now)
		p.applyInMemoryLocked(StreamSends, now)
	}
}

// abortOrphan raises the producer's epoch, so that it cannot go on with the rest of the transaction.
func (p *Partition) abortOrphan(producer storage.ProducerState, epoch model.LeaderEpoch, now model.Timestamp) {
	marker := record.ControlBatch(record.Marker{
		Type: record.ControlAbort, Timestamp: now, ProducerID: producer.ProducerID,
		ProducerEpoch: min(producer.ProducerEpoch, math.MaxInt16-1) + 1, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0),
	})
	logger := p.set.logger.With("partition", p.name, "producer_id", producer.ProducerID, "offset", producer.TxnStartOffset)
	if _, err := p.log().Append(marker, storage.Append{LeaderEpoch: epoch, Origin: storage.FromCoordinator, Now: now}); err != nil {
		logger.Error("A transaction that was open when the topic was deleted holds up readers: abort it", "error", err)
		return
	}
	logger.Warn("Aborted a transaction that was open when the topic was deleted; only read_uncommitted shows its records")
}
