package api

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/timeline"
)

// Kafka changes a partition's leader in one step. Here every election passes through "no leader", which clients must not see:
// kafka-go fails its writes for as long as it keeps such an answer, and others retry only seconds later. So a response waits for an
// election that can succeed, and Metadata names the previous leader if it is not over by then.

const (
	// electionWaitMax is how long a response waits for the leaders that it will name. An election takes tens of milliseconds,
	// and longer if a whole rack is lost, or if the nodes are far apart.
	electionWaitMax = 1500 * time.Millisecond
	// electionRecheck is how often a waiting response looks at suspected nodes again, which change without a new image.
	electionRecheck = 300 * time.Millisecond
	// silentBrokerShown is how long Kafka's Metadata goes on naming a broker that has fallen silent. An election is hidden as long.
	silentBrokerShown = 9 * time.Second
)

// partitionID names a partition in any image.
type partitionID struct {
	topic model.TopicID
	index int
}

// in returns the partition, or nil if the image lacks it.
func (id partitionID) in(image *meta.Image) *meta.Partition {
	if topic := image.Topics.ByID(id.topic); topic != nil && id.index < len(topic.Partitions) {
		return &topic.Partitions[id.index]
	}
	return nil
}

// partitionsOf yields the partitions of topics.
func partitionsOf(topics ...*meta.Topic) iter.Seq2[partitionID, *meta.Partition] {
	return func(yield func(partitionID, *meta.Partition) bool) {
		for _, topic := range topics {
			for i := range topic.Partitions {
				if !yield(partitionID{topic.ID, i}, &topic.Partitions[i]) {
					return
				}
			}
		}
	}
}

// overdueElections has the leader epochs in which a response has waited for an election in vain. No other waits for these: the
// responses behind it on its connection would wait too, for as long as the partition has no leader.
type overdueElections struct {
	mu     sync.Mutex
	epochs map[partitionID]model.LeaderEpoch
}

func (o *overdueElections) has(id partitionID, epoch model.LeaderEpoch) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	overdue, ok := o.epochs[id]
	return ok && overdue == epoch
}

// add notes the current epochs of partitions, and forgets the epochs that have ended.
func (o *overdueElections) add(image *meta.Image, ids []partitionID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.epochs == nil {
		o.epochs = make(map[partitionID]model.LeaderEpoch)
	}
	maps.DeleteFunc(o.epochs, func(id partitionID, epoch model.LeaderEpoch) bool {
		p := id.in(image)
		return p == nil || p.LeaderEpoch > epoch
	})
	for _, id := range ids {
		o.epochs[id] = id.in(image).LeaderEpoch
	}
}

// awaitElections returns an image in which the elections that are under way among an image's partitions have ended, or the newest
// image after electionWaitMax. It does not wait for elections that begin meanwhile, since in a large cluster there may always be one.
func (h *Handler) awaitElections(
	ctx context.Context, received time.Time, image *meta.Image, partitions iter.Seq2[partitionID, *meta.Partition],
) *meta.Image {
	if image.Brokers.Len() < 2 || h.ControllerSilent() { // only the controller elects
		return image
	}
	h.probeLeaders(partitions)
	var electing []partitionID
	for id, p := range partitions {
		if h.expectsLeader(image, p) && !h.overdue.has(id, p.LeaderEpoch) {
			electing = append(electing, id)
		}
	}
	if len(electing) == 0 {
		return image
	}
	ended := func(image *meta.Image) bool {
		electing = slices.DeleteFunc(electing, func(id partitionID) bool {
			p := id.in(image)
			return p == nil || !h.expectsLeader(image, p)
		})
		return len(electing) == 0
	}
	defer resumeStopwatch(ctx)
	deadline := received.Add(electionWaitMax)
	ctx, cancel := h.untilStoppingOr(ctx, deadline)
	defer cancel()
	for {
		round, cancel := context.WithTimeout(ctx, electionRecheck)
		image, err := h.AwaitImage(round, ended)
		cancel()
		switch {
		case !errors.Is(err, context.DeadlineExceeded) || ended(image):
			return image
		case !time.Now().Before(deadline):
			h.overdue.add(image, electing)
			return image
		}
	}
}

// expectsLeader reports whether a partition lacks a live leader, and has enough live replicas to elect one.
func (h *Handler) expectsLeader(image *meta.Image, p *meta.Partition) bool {
	if p.Leader != model.NoNode && !h.Suspected(p.Leader) {
		return false
	}
	return len(h.electable(image, p)) >= isr.ElectionAnswers(len(p.ISR))
}

// electable returns the replicas that can take part in an election.
func (h *Handler) electable(image *meta.Image, p *meta.Partition) []model.NodeID {
	return slices.DeleteFunc(slices.Clone(p.ISR), func(node model.NodeID) bool {
		b := image.Brokers.ByID(node)
		return b == nil || b.Fenced || !p.Trusts(node) || h.Suspected(node)
	})
}

// recentLeader returns a partition's last leader, and whether the partition has had a leader within silentBrokerShown.
func (h *Handler) recentLeader(id partitionID) (last timeline.Leader, recent bool) {
	return h.LastLeader(id.topic, model.Partition(id.index), time.Now().Add(-silentBrokerShown))
}

// stillShown reports whether a fenced broker has fallen silent within silentBrokerShown. Kafka would not have fenced it yet, and
// librdkafka depends on that: it keeps a group's coordinator that has left the list of brokers, and its transactions then hang.
func (h *Handler) stillShown(b *meta.Broker) bool {
	return time.Since(h.FellSilent(b.ID)) < silentBrokerShown
}

// shownLeader returns the leader that clients are told of, and its epoch. During an election that is the previous one. If that has
// stopped, or the topic has just been undeleted, it is a candidate. Either answers NOT_LEADER_OR_FOLLOWER, which all clients retry.
func (h *Handler) shownLeader(image *meta.Image, id partitionID, p *meta.Partition) (model.NodeID, model.LeaderEpoch) {
	if p.Leader != model.NoNode {
		return p.Leader, p.LeaderEpoch
	}
	last, recent := h.recentLeader(id)
	candidates := h.electable(image, p)
	switch b := image.Brokers.ByID(last.Node); {
	case !recent || len(candidates) < isr.ElectionAnswers(len(p.ISR)):
		return model.NoNode, p.LeaderEpoch
	case b != nil && !b.Fenced && slices.Contains(p.Replicas, last.Node):
		return last.Node, last.Epoch
	}
	return candidates[0], p.LeaderEpoch
}

// shownCoordinator returns the coordinator that clients are told of: the leader that Metadata names, or else the previous one for as
// long as Kafka would name it. After three answers without a coordinator, a librdkafka transaction can hang for good.
func (h *Handler) shownCoordinator(image *meta.Image, id partitionID, p *meta.Partition) model.NodeID {
	if leader, _ := h.shownLeader(image, id, p); leader != model.NoNode {
		return leader
	}
	last, recent := h.recentLeader(id)
	if b := image.Brokers.ByID(last.Node); recent && b != nil && (!b.Fenced || h.stillShown(b)) {
		return last.Node
	}
	return model.NoNode
}

// probeLeaders probes the leaders other than this node, so that one that has just died is suspected.
func (h *Handler) probeLeaders(partitions iter.Seq2[partitionID, *meta.Partition]) {
	seen := map[model.NodeID]struct{}{h.Node: {}, model.NoNode: {}}
	var checks sync.WaitGroup
	for _, p := range partitions {
		if _, known := seen[p.Leader]; !known {
			seen[p.Leader] = struct{}{}
			checks.Go(func() { h.CheckPresence(p.Leader) })
		}
	}
	checks.Wait()
}
