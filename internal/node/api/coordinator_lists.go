package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// awaitCoordinators waits for the elections in a coordinator's topic, before the node lists what it coordinates. It fails if an election
// goes on for a partition whose leader this node seems to be (shownLeader): a client expects that partition in this node's list.
func (c call) awaitCoordinators(ctx context.Context, name string) error {
	topic := c.image.Topics.ByName(name)
	if topic == nil {
		return nil
	}
	image := c.h.awaitElections(ctx, c.Received, c.image, partitionsOf(topic))
	for id := range partitionsOf(topic) {
		if p := id.in(image); p != nil && p.Leader == model.NoNode {
			if shown, _ := c.h.shownLeader(image, id, p); shown == c.h.Node {
				return kerr.CoordinatorLoadInProgress
			}
		}
	}
	return nil
}

// uncoordinated returns nodeinfo.Report.Uncoordinated.
func (c call) uncoordinated() map[string]int {
	counts := make(map[string]int)
	for _, name := range [...]string{group.OffsetsTopic, transaction.StateTopic} {
		topic := c.image.Topics.ByName(name)
		if topic == nil {
			continue
		}
		for id, p := range partitionsOf(topic) {
			if shown, _ := c.h.shownLeader(c.image, id, p); shown == model.NoNode {
				counts[name]++
			}
		}
	}
	return counts
}
