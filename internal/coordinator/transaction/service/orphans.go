package service

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// followTopics ends the transactions of undeleted topics, both as their coordinator and as the leader of their
// partitions. It runs after each change of the metadata, and periodically while some remain.
func (c *Coordinator) followTopics(ctx context.Context) {
	for ctx.Err() == nil {
		image := c.relay.Image()
		c.runtime.Tell(func(s *machine, now time.Time) outcome { return s.TopicsChanged(now) })
		if !c.endOrphans(ctx, image) {
			c.relay.AwaitNewerImage(ctx, image, deliveryBackoffMax)
			continue
		}
		_, err := c.relay.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index > image.Index })
		if err != nil {
			return // the node stops
		}
	}
}

// endOrphans ends the transactions, in partitions that this node leads, that were open when their topic was
// deleted, the cluster lost its quorum or their log was refilled, or whose state topic was replaced by an undeleted one.
// They would block read_committed consumers. It reports whether none is left.
func (c *Coordinator) endOrphans(ctx context.Context, image *meta.Image) (done bool) {
	if image.Bucket.Restoring() { // the state topic comes last, and may have decided on these transactions
		return true
	}
	done = true
	replaced := replacedStateTopicIsSoftDeleted(image)
	var open []producers.OpenTxn
	for p := range c.relay.Partitions.All() {
		done = done && !p.State().Refilling // it will begin to lead without a new image
		open = p.OpenTransactions(open[:0])
		if len(open) == 0 {
			continue
		}
		topic := image.Topics.ByID(p.TopicID())
		if topic == nil || topic.ReadOnly() { // a mirrored transaction is its source's to end
			continue
		}
		for _, t := range open {
			recovered := p.BeganBefore(t, max(controller.RecoveredIn(p.State().LeaderEpoch), p.State().RefilledIn))
			interrupted := recovered || p.BeganBefore(t, topic.UndeletedIn(p.Name().Partition))
			if !interrupted && !replaced {
				continue
			}
			err := c.endOrphan(ctx, p, t, interrupted, recovered)
			done = done && !interrupted && err == nil
			if errors.Is(err, kerr.CoordinatorNotAvailable) {
				return false // the others would wait for it too
			}
			if err != nil {
				c.logger.Debug("a transaction from before an undelete or a recovery is not ended yet", "partition", p.Name(), "error", err)
			}
		}
	}
	return done
}

// replacedStateTopicIsSoftDeleted reports whether the state topic was undeleted, and the topic that it has
// replaced is still soft-deleted.
func replacedStateTopicIsSoftDeleted(image *meta.Image) bool {
	if t := image.Topics.ByName(transaction.StateTopic); t == nil || t.UndeletedIn(0) == 0 {
		return false
	}
	for deleted := range image.SoftDeleted.All() {
		if deleted.Name == transaction.StateTopic {
			return true
		}
	}
	return false
}

// endOrphan aborts a transaction that no coordinator knows. One that a coordinator knows is left to it; if abort
// is set, that coordinator aborts it unless its outcome is decided. After a recovery, a lost commit marker is written again.
func (c *Coordinator) endOrphan(ctx context.Context, p *partition.Partition, t producers.OpenTxn, abort, recovered bool) error {
	producer, seen, err := producerState(p, t.Producer)
	if err != nil || producer == nil || producer.TxnStartOffset != t.First {
		return err
	}
	state, err := c.inquire(ctx, transaction.Inquiry{
		Producer: transaction.Producer{ID: t.Producer, Epoch: t.Epoch}, Partition: p.Name(), Topic: p.TopicID(), Abort: abort,
		Recovered: recovered,
	})
	if err != nil || state != transaction.Empty && state != transaction.CompleteCommit {
		return err
	}
	// The epoch is bumped, so that the producer cannot continue the transaction here.
	m := partition.Marker{
		Producer: t.Producer, ProducerEpoch: t.Epoch, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0),
		Seen: seen.end, Epoch: seen.epoch, Commit: state == transaction.CompleteCommit,
	}
	if !(transaction.Producer{Epoch: t.Epoch}).IsFenced() {
		m.ProducerEpoch, m.Raised = t.Epoch+1, true
	}
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	if err := c.appendMarker(ctx, p.Name(), p.TopicID(), m)(); err != nil {
		return err
	}
	if recovered {
		c.logger.Warn("Ended a transaction whose marker or state was lost with the quorum or a disk",
			"partition", p.Name(), "producer_id", t.Producer, "offset", t.First, "committed", m.Commit)
		return nil
	}
	c.logger.Warn("Ended a transaction that was open when its topic or the state topic was deleted; no coordinator knows it any more",
		"partition", p.Name(), "producer_id", t.Producer, "offset", t.First)
	return nil
}

// logEnd is where a leader's log ended at some moment.
type logEnd struct {
	end   model.Offset
	epoch model.LeaderEpoch
}

// producerState returns a producer's state in a partition, or nil, and where the log ended just before.
func producerState(p *partition.Partition, id model.ProducerID) (*producers.State, logEnd, error) {
	seen := logEnd{epoch: p.State().LeaderEpoch, end: p.Offsets().End}
	states, err := p.Producers()
	for i := range states {
		if states[i].ProducerID == id {
			return &states[i], seen, nil
		}
	}
	return nil, seen, err
}
