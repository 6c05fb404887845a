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

// reportDamage handles an error that has shown a part of the log to be unreadable. The log notes a damaged segment, which package repair
// mends. Any other damage has the replica replaced. Either way the replica stays in service meanwhile.
func (p *Partition) reportDamage(err error) {
	if _, noted := p.log().NoteDamage(err); !noted {
		Repairable{p}.Replace(err)
	}
}

// unreadablePause is how long a leader sends a follower nothing after it could not read the next batches.
const unreadablePause = 500 * time.Millisecond

// pauseSendingLocked handles a failure to read the batches that a follower needs next. The leader goes on serving all else, and tries
// again: the error may pass, or the segment be repaired.
func (s *Streams) pauseSendingLocked(follower model.NodeID, stream replica.Stream, err error) {
	p := s.p
	if isDamage(err) {
		p.reportDamage(err)
	} else {
		p.set.logger.Warn("The leader cannot read a follower's batches; it tries again", "partition", p.name, "follower", follower, "error", err)
	}
	now := time.Now()
	p.mu.replica.Unreadable(follower, now)
	p.applyInMemoryLocked(StreamSends, now)
	time.AfterFunc(unreadablePause, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.mu.replica.ReadAgain(follower, stream)
		p.wakeFollowersLocked(StreamSends)
	})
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

// ReportDamage has the log repaired if err says that it is corrupt. If there are other replicas it then returns ErrOffline, so that a
// client tries again, and otherwise err.
func (p *Partition) ReportDamage(err error) error {
	if err == nil || !isDamage(err) {
		return err
	}
	p.reportDamage(err)
	if p.State().ReplicaCount() > 1 {
		return ErrOffline
	}
	return err
}
