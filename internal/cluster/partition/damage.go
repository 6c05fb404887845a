package partition

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// noteLoss logs a loss, and has it reported; see losses.go. It takes only a leaf lock.
func (h *host) noteLoss(name model.TopicPartition, l loss) {
	if h.table.noteLoss(name, l) {
		h.logger.Error("A replica lacks records; it is copied again if another replica has them", "partition", name, "error", l.cause)
	}
}

// reportDamage has the replica replaced, since err has shown that a part of its log is unreadable. Until another replica can take over,
// it stays in service, and raises an alarm.
func (p *Partition) reportDamage(err error) {
	if p.set.Get(p.name) == p {
		p.noteLoss(lifecycle.PartlyUnreadable, err)
	}
}

// stopSendingLocked handles damage in the batches that a follower needs next. The leader stays in service until it can be replaced:
// if the follower is being repaired itself, too few replicas would be left for an election.
func (p *Partition) stopSendingLocked(follower model.NodeID, damage error) {
	p.noteLoss(lifecycle.PartlyUnreadable, damage)
	now := time.Now()
	p.mu.replica.Unreadable(follower, now)
	p.applyInMemoryLocked(StreamSends, now)
}

func (p *Partition) noteLoss(kind lifecycle.Loss, cause error) {
	p.set.noteLoss(p.name, loss{kind: kind, topic: p.topic, cause: cause, epoch: p.State().LeaderEpoch})
}

// reportLoss carries out a replica.ReportLoss.
func (p *Partition) reportLoss(e *replica.Effect) {
	if e.Node == p.set.node {
		p.noteLoss(lifecycle.PartlyUnreadable, fmt.Errorf("the log begins at offset %d, and nobody has deleted the records before", e.Offset))
		return
	}
	cause := fmt.Errorf("the leader, node %d, lacks records below offset %d, which are committed", e.Node, e.Offset)
	if p.set.table.noteLoss(p.name, loss{kind: lifecycle.OfLeader, topic: p.topic, cause: cause, epoch: e.Epoch}) {
		p.set.logger.Error("Refused to drop committed records; another leader is elected", "partition", p.name, "error", cause)
	}
}

// isDamage reports whether an error means that data on disk is corrupt.
func isDamage(err error) bool {
	_, corrupt := errors.AsType[*storage.CorruptError](err)
	return corrupt || errors.Is(err, record.ErrCorrupt)
}

// goOfflineLocked takes the partition offline on this node after its log has failed. It does nothing if the partition
// was closed meanwhile, as by a cancelled reassignment, because that explains the failure.
func (p *Partition) goOfflineLocked(err error) {
	if p.mu.failed != nil {
		return
	}
	p.failLocked(ErrOffline)
	if isDamage(err) {
		p.noteLoss(lifecycle.Unusable, err)
	}
	if p.set.table.takeOffline(p, err) { // Apply closes the log
		p.set.logger.Error("Partition is offline", "partition", p.name, "error", err)
	}
}

// verifyRead verifies the CRCs of batches before a consumer gets them, if the partition has other replicas that can
// serve the consumer once this one is replaced. The batches end before bound. damage is the corruption that the read
// has already found, or nil.
func (p *Partition) verifyRead(batches []byte, bound model.Offset, damage error) error {
	replicated, found := p.state.Load().ReplicaCount() > 1, damage
	if found == nil && replicated {
		found = checkBatches(batches, bound)
	}
	if found == nil {
		return nil
	}
	p.reportDamage(found)
	if replicated {
		return ErrOffline // the consumer tries again, and finds the next leader
	}
	return found
}

// checkBatches verifies the checksums of batches from the disk, which end before bound, and that
// they follow each other. Checksums do not cover the base offset and the leader epoch.
func checkBatches(batches []byte, bound model.Offset) error {
	next, epoch := model.Offset(0), model.LeaderEpoch(0)
	for rest := batches; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err == nil {
			err = b.CheckCRC()
		}
		switch {
		case err != nil:
		case b.BaseOffset() < next, b.NextOffset() > bound:
			err = fmt.Errorf("offsets %d to %d after %d and below %d: %w", b.BaseOffset(), b.LastOffset(), next, bound, record.ErrCorrupt)
		case b.LeaderEpoch() < epoch:
			err = fmt.Errorf("leader epoch %d after %d: %w", b.LeaderEpoch(), epoch, record.ErrCorrupt)
		default:
			next, epoch = b.NextOffset(), b.LeaderEpoch()
		}
		if err != nil {
			return fmt.Errorf("batch at byte %d of %d: %w", len(batches)-len(rest), len(batches), err)
		}
		rest = after
	}
	return nil
}
