package transaction

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

const (
	// deliverAgainMin and deliverAgainMax are the pauses before markers are sent again that have
	// not arrived. New metadata ends a pause.
	deliverAgainMin = 10 * time.Millisecond
	deliverAgainMax = time.Second
	// deliveryMax is how long one attempt waits for a partition's in-sync set.
	deliveryMax = 5 * time.Second
	// slowAfter is how long a leader may take before its coordinator looks whether it is the leader yet.
	slowAfter = 200 * time.Millisecond
	// tellAfter is when an operator is told of markers that do not arrive.
	tellAfter = 5 * time.Second
)

// perform carries out what the machine has decided: it sends markers.
func (c *Coordinator) perform(p model.Partition, epoch model.LeaderEpoch, effect any) {
	m := effect.(Markers) //nolint:forcetypeassert // the machine has one effect
	c.deliveries.Go(func() { c.deliver(c.deliveries.ctx, p, epoch, m) })
}

// deliver writes a transaction's markers to its partitions, until all have theirs or another
// coordinator sees to it.
func (c *Coordinator) deliver(ctx context.Context, p model.Partition, epoch model.LeaderEpoch, m Markers) {
	began, told := time.Now(), false
	left := m.Partitions
	for pause := deliverAgainMin; ; pause = min(2*pause, deliverAgainMax) {
		image := c.options.Image()
		if left = c.send(ctx, image, m, left); len(left) == 0 {
			break
		}
		if ctx.Err() != nil || isReplaced(image, p, epoch) {
			return
		}
		if !told && time.Since(began) >= tellAfter {
			told = true
			c.logger.Warn("A transaction has ended, and some of its partitions cannot be told: consumers with read_committed wait there. Look for their leaders.",
				"transactional_id", m.ID, "commit", m.Commit, "partitions", left)
		}
		c.awaitNews(ctx, image, pause)
	}
	if told {
		c.logger.Info("All partitions of the transaction have been told", "transactional_id", m.ID, "took", time.Since(began).Round(time.Millisecond))
	}
	c.runtime.TellShard(p, epoch, func(s *Transactions, now time.Time) outcome { return s.MarkersWritten(now, m) })
	c.options.Ended(m.Commit, time.Since(m.Decided))
}

// awaitNews returns after a pause, or with metadata that is newer than image.
func (c *Coordinator) awaitNews(ctx context.Context, image *meta.Image, pause time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	if _, err := c.options.AwaitImage(ctx, func(i *meta.Image) bool { return i.Index > image.Index }); err != nil {
		<-ctx.Done() // no metadata comes any more: the node stops
	}
}

// isReplaced reports whether a later coordinator sees to the markers of the one that a partition had
// in an epoch. There is none where somebody has deleted the state topic.
func isReplaced(image *meta.Image, p model.Partition, epoch model.LeaderEpoch) bool {
	_, latest, exists := leaderOf(image, model.TopicPartition{Topic: StateTopic, Partition: p})
	return exists && latest > epoch
}

// send writes markers to partitions by way of their leaders, and returns those that have none
// yet.
func (c *Coordinator) send(ctx context.Context, image *meta.Image, m Markers, to []model.TopicPartition) (left []model.TopicPartition) {
	byLeader := make(map[model.NodeID][]led)
	var unknown []model.TopicPartition
	for _, name := range to {
		if leader, epoch, exists := leaderOf(image, name); exists {
			byLeader[leader] = append(byLeader[leader], led{name, epoch})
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
	var mu sync.Mutex
	var all sync.WaitGroup
	for leader, partitions := range byLeader {
		all.Go(func() {
			missing := c.sendTo(ctx, leader, m, partitions)
			mu.Lock()
			defer mu.Unlock()
			left = append(left, missing...)
		})
	}
	all.Wait()
	slices.SortFunc(left, comparePartitions)
	return left
}

// withoutDeleted returns those of unknown partitions that need a marker all the same. The creation
// of a partition may be news to this node, and a marker that is not sent then is lost for good.
func (c *Coordinator) withoutDeleted(ctx context.Context, unknown []model.TopicPartition) []model.TopicPartition {
	if len(unknown) == 0 {
		return nil
	}
	image, err := c.options.Newest(ctx)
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
func (c *Coordinator) sendTo(ctx context.Context, leader model.NodeID, m Markers, partitions []led) (left []model.TopicPartition) {
	ctx, cancel := context.WithTimeout(ctx, deliveryMax)
	defer cancel()
	request := markers{Producer: m.Producer, Commit: m.Commit, Raised: m.Raised, Txn: m.Txn, Partitions: partitions}
	var done written
	switch {
	case leader == c.options.Node:
		done = c.write(ctx, request)
	case leader != model.NoNode && c.options.Network != nil:
		defer time.AfterFunc(slowAfter, func() {
			c.awaitReplacement(ctx, partitions)
			cancel()
		}).Stop()
		answer, err := c.options.Network.RequestSince(ctx, model.Protocol3, leader, membership.KindMarkers, encodeMarkers(request))
		if err == nil {
			done, err = decodeWritten(answer)
		}
		if err != nil {
			c.logger.Debug("markers were not written", "node", leader, "transactional_id", m.ID, "error", err)
		}
	}
	for i, p := range partitions {
		if i >= len(done) || !done[i] {
			left = append(left, p.Name)
		}
	}
	return left
}

// awaitReplacement returns when one of the partitions has another leader, or ctx ends. A node that
// hangs, or whose network is silent, does not say that it was replaced.
func (c *Coordinator) awaitReplacement(ctx context.Context, partitions []led) {
	_, _ = c.options.AwaitImage(ctx, func(image *meta.Image) bool { // its error is that of ctx, or the node stops
		return slices.ContainsFunc(partitions, func(p led) bool {
			_, epoch, _ := leaderOf(image, p.Name)
			return epoch != p.Epoch
		})
	})
}
