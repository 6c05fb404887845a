package service

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/tuning"
)

const (
	// deliveryBackoffMin and deliveryBackoffMax bound the pause before markers are sent again. New metadata ends a
	// pause early.
	deliveryBackoffMin = 10 * time.Millisecond
	deliveryBackoffMax = time.Second
	// deliveryTimeout is how long one attempt waits for a partition's ISR.
	deliveryTimeout = 5 * time.Second
	// warnAfter is how long a delivery may take before a warning is logged.
	warnAfter = 5 * time.Second
)

// perform performs the machine's effect: it starts to deliver markers.
func (c *Coordinator) perform(p model.Partition, epoch model.LeaderEpoch, effect any) {
	m := effect.(transaction.Markers) //nolint:forcetypeassert // the machine has one effect
	if m.RefusedFor != "" {
		c.logger.Warn("A commit is refused and its transaction aborted, since one of its topics was deleted meanwhile",
			"transactional_id", m.ID, "topic", m.RefusedFor)
	}
	c.deliveries.Go(func() { c.deliver(c.deliveries.ctx, p, epoch, m) })
}

// deliver writes a transaction's markers, and retries until all partitions have theirs or a later coordinator has
// taken over.
func (c *Coordinator) deliver(ctx context.Context, p model.Partition, epoch model.LeaderEpoch, m transaction.Markers) {
	tuning.GrowStack()
	began, logged := time.Now(), false
	left := m.Partitions
	for pause := deliveryBackoffMin; ; pause = min(2*pause, deliveryBackoffMax) {
		image := c.relay.Image()
		nothingLeft := m.SkipDeletedTopics(image)
		if nothingLeft {
			break
		}
		left = c.send(ctx, image, m, left)
		if len(left) == 0 {
			break
		}
		if ctx.Err() != nil || isReplaced(image, p, epoch) {
			return
		}
		if !logged && time.Since(began) >= warnAfter {
			logged = true
			c.logger.Warn(
				"A transaction's markers cannot be written to some partitions, where read_committed consumers wait; check their leaders",
				"transactional_id", m.ID, "commit", m.Commit, "partitions", left)
		}
		c.relay.AwaitNewerImage(ctx, image, pause)
	}
	if logged {
		c.logger.Info("All markers of the transaction are written",
			"transactional_id", m.ID, "took", time.Since(began).Round(time.Millisecond))
	}
	c.runtime.TellShard(p, epoch, func(s *machine, now time.Time) outcome { return s.MarkersWritten(now, m) })
	if !m.Deferred {
		c.options.Ended(m.Commit, time.Since(m.Decided))
	}
}

// isReplaced reports whether the state partition has a later coordinator than that of epoch, which resends the
// markers. There is none if the state topic was deleted.
func isReplaced(image *meta.Image, p model.Partition, epoch model.LeaderEpoch) bool {
	_, latest, exists := leaderOf(image, model.TopicPartition{Topic: transaction.StateTopic, Partition: p})
	return exists && latest > epoch
}

// send makes one attempt to write markers through the partitions' leaders, and returns the partitions that still
// lack theirs.
func (c *Coordinator) send(
	ctx context.Context, image *meta.Image, m transaction.Markers, to []model.TopicPartition,
) (left []model.TopicPartition) {
	byLeader := make(map[model.NodeID]markerTargets)
	var unknown []model.TopicPartition
	for _, name := range to {
		if leader, epoch, exists := leaderOf(image, name); exists {
			byLeader[leader] = append(byLeader[leader], markerTarget{name, epoch, image.Topics.ByName(name.Topic).ID})
		} else {
			unknown = append(unknown, name)
		}
	}
	left = c.withoutDeleted(ctx, unknown)
	if len(byLeader) == 1 { // nearly always
		for leader, partitions := range byLeader {
			return append(left, c.sendTo(ctx, leader, m, partitions)...)
		}
	}
	return c.sendConcurrently(ctx, m, byLeader, left)
}

// sendConcurrently calls sendTo for each leader, and adds the partitions that still lack their marker to left.
func (c *Coordinator) sendConcurrently(
	ctx context.Context, m transaction.Markers, byLeader map[model.NodeID]markerTargets, left []model.TopicPartition,
) []model.TopicPartition {
	var mu sync.Mutex
	var all sync.WaitGroup
	for leader, partitions := range byLeader {
		all.Go(func() {
			tuning.GrowStack()
			missing := c.sendTo(ctx, leader, m, partitions)
			mu.Lock()
			defer mu.Unlock()
			left = append(left, missing...)
		})
	}
	all.Wait()
	slices.SortFunc(left, transaction.ComparePartitions)
	return left
}

// withoutDeleted returns those of the unknown partitions that may exist in the newest metadata. This node may not
// have seen their creation yet, and a skipped marker would be lost for good.
func (c *Coordinator) withoutDeleted(ctx context.Context, unknown []model.TopicPartition) []model.TopicPartition {
	if len(unknown) == 0 {
		return nil
	}
	image, err := c.relay.Newest(ctx)
	if err != nil {
		return unknown
	}
	return slices.DeleteFunc(unknown, func(name model.TopicPartition) bool {
		_, _, exists := leaderOf(image, name)
		return !exists
	})
}

func leaderOf(image *meta.Image, name model.TopicPartition) (leader model.NodeID, epoch model.LeaderEpoch, exists bool) {
	topic := image.Topics.ByName(name.Topic)
	if topic == nil || int(name.Partition) >= len(topic.Partitions) {
		return model.NoNode, model.NoLeaderEpoch, false
	}
	p := &topic.Partitions[name.Partition]
	return p.Leader, p.LeaderEpoch, true
}

// sendTo writes the markers of partitions that one node leads, and returns the partitions
// without one.
func (c *Coordinator) sendTo(
	ctx context.Context, leader model.NodeID, m transaction.Markers, partitions markerTargets,
) []model.TopicPartition {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	request := markersRequest{Producer: m.Producer, Commit: m.Commit, Raised: m.Raised, Txn: m.Txn, Partitions: partitions}
	var done markersResponse
	switch {
	case leader == c.relay.Node:
		done = c.writeMarkers(ctx, request)
	case leader != model.NoNode:
		defer relay.CancelWhenReplaced(ctx, cancel, c.relay, partitions).Stop()
		answer, err := c.relay.Send(ctx, leader, membership.KindMarkersByID, encodeMarkers(request))
		if err == nil {
			done, err = decodeMarkersResponse(answer)
		}
		if err != nil {
			c.logger.Debug("markers were not written", "node", leader, "transactional_id", m.ID, "error", err)
		}
	}
	var left []model.TopicPartition
	for i, p := range partitions {
		if i >= len(done) || !done[i] {
			left = append(left, p.Name)
		}
	}
	return left
}

// markerTargets are the partitions of one leader.
type markerTargets []markerTarget

// Replaced reports whether one of the partitions has another leader epoch in image.
func (t markerTargets) Replaced(image *meta.Image) bool {
	return slices.ContainsFunc(t, func(p markerTarget) bool {
		_, epoch, _ := leaderOf(image, p.Name)
		return epoch != p.Epoch
	})
}
