package membership

import (
	"log/slog"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// eventLogger logs changes of the cluster for the operator: nodes that go down and come back, and ISR changes of
// the partitions that this node leads or follows. Only the goroutine that applies metadata uses it.
//
// While this node is fenced it logs nothing about other nodes, since it is catching up on past events. Once
// unfenced, it logs what is still the case.
type eventLogger struct {
	node       model.NodeID
	logger     *slog.Logger
	partitions Partitions
	redundancy *redundancyMonitor
	image      *meta.Image // the last one; nil: none yet
	others     map[model.NodeID]nodeState
}

// nodeState is the last observed state of another node.
type nodeState struct {
	epoch model.BrokerEpoch
	// up means unfenced. downSince is when it was logged as down; zero: it was not.
	up        bool
	downSince time.Time
}

func newEventLogger(node model.NodeID, logger *slog.Logger, p Partitions) eventLogger {
	return eventLogger{
		node: node, logger: logger, partitions: p, redundancy: newRedundancyMonitor(logger), others: make(map[model.NodeID]nodeState),
	}
}

// apply logs what has changed since the last image.
func (n *eventLogger) apply(image *meta.Image, now time.Time) {
	old := n.image
	n.image = image
	delta := meta.Diff(old, image)
	n.redundancy.apply(&delta, old)
	if len(delta.Brokers) > 0 {
		n.logNodeChanges(image, now)
	}
	n.logISRChanges(delta.Changed, old)
}

// logNodeChanges logs the nodes that went down or came back.
func (n *eventLogger) logNodeChanges(image *meta.Image, now time.Time) {
	if self := image.Brokers.ByID(n.node); self == nil || self.Fenced {
		return
	}
	for _, b := range image.Brokers.Sorted() {
		if b.ID == n.node {
			continue
		}
		was, next := n.others[b.ID], nodeState{epoch: b.Epoch, up: !b.Fenced}
		switch {
		case was.up && b.Fenced:
			next.downSince = now
			n.logNodeDown(image, b, was.epoch)
		case !was.up && b.Fenced:
			next.downSince = was.downSince
		case !was.up && !was.downSince.IsZero():
			n.logger.Info("Node is back", "node", b.ID, "away", now.Sub(was.downSince).Round(time.Millisecond))
		}
		n.others[b.ID] = next
	}
	for id := range n.others {
		if image.Brokers.ByID(id) == nil {
			delete(n.others, id)
		}
	}
}

// logNodeDown logs why a node is down, how many partitions lack a replica, and how many are unavailable.
func (n *eventLogger) logNodeDown(image *meta.Image, b *meta.Broker, known model.BrokerEpoch) {
	why := "silent, gone, or stuck"
	switch {
	case b.Epoch != known:
		why = "started again"
	case b.Leaving:
		why = "stopped"
	}
	replicas, unavailable := 0, 0
	there := func(id model.NodeID) bool { other := image.Brokers.ByID(id); return other != nil && !other.Fenced }
	for topic := range image.Topics.All() {
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			if !slices.Contains(p.Replicas, b.ID) {
				continue
			}
			replicas++
			if !slices.ContainsFunc(p.ISR, there) {
				unavailable++
			}
		}
	}
	n.logger.Warn("Node is down", "node", b.ID, "reason", why, "partitions", replicas, "unavailable", unavailable)
}

// logISRChanges logs every ISR change of the partitions that this node leads, and its own return to the ISR of
// those that it follows.
func (n *eventLogger) logISRChanges(changed []meta.TopicChange, old *meta.Image) {
	type change struct {
		name    model.TopicPartition
		topic   model.TopicID
		was, is *meta.Partition
	}
	var led, joined []change
	for _, c := range changed {
		before := old.Topics.ByID(c.Topic.ID)
		for _, i := range c.Partitions {
			if int(i) >= len(before.Partitions) {
				continue
			}
			x := change{model.TopicPartition{Topic: c.Topic.Name, Partition: i}, c.Topic.ID, &before.Partitions[i], &c.Topic.Partitions[i]}
			switch {
			case slices.Equal(x.was.ISR, x.is.ISR):
			case x.is.Leader == n.node:
				led = append(led, x)
			case slices.Contains(x.is.ISR, n.node) && !slices.Contains(x.was.ISR, n.node):
				joined = append(joined, x)
			}
		}
	}
	logBatch(n.logger, "ISR updated", len(led), func(i int) []any {
		return []any{"partition", led[i].name, "isr", led[i].is.ISR, "before", led[i].was.ISR}
	})
	logBatch(n.logger, "Caught up with leader at offset", len(joined), func(i int) []any {
		x := &joined[i]
		end := model.NoOffset
		if p := n.partitions.Find(x.topic, x.name.Partition); p != nil {
			end = p.Offsets().End
		}
		return []any{"partition", x.name, "offset", end, "leader", x.is.Leader, "epoch", x.is.LeaderEpoch}
	})
}
