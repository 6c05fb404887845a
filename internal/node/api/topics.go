package api

import (
	"context"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
)

// catchUpMax is how long a request waits for metadata that this node may not have yet.
const catchUpMax = 300 * time.Millisecond

// committedImage catches up with the active controller and returns the image. What that image lacks does not exist,
// unless the controller could not be reached within catchUpMax.
func (h *Handler) committedImage(ctx context.Context) *meta.Image {
	defer resumeStopwatch(ctx)
	ctx, cancel := h.untilStoppingOr(ctx, time.Now().Add(catchUpMax))
	defer cancel()
	return h.CatchUp(ctx)
}

// leaderHint is who leads a partition, for a client that asked the wrong node or
// knows an old epoch (KIP-951).
type leaderHint struct {
	leader model.NodeID
	epoch  model.LeaderEpoch
}

// brokerAddress is a broker's address on one listener.
type brokerAddress struct {
	node     model.NodeID
	endpoint meta.Endpoint
	rack     *string
}

// leaderEndpoints returns the address of each of the leaders once, on the client's listener. They are sent with leader
// hints, so that the client need not ask for metadata.
func (h *Handler) leaderEndpoints(conn *server.ConnInfo, leaders []int32) []brokerAddress {
	slices.Sort(leaders)
	var all []brokerAddress
	image := h.Image()
	for _, id := range slices.Compact(leaders) {
		b := image.Brokers.ByID(model.NodeID(id))
		if b == nil {
			continue // no leader at this moment
		}
		if endpoint, ok := h.endpoint(image, b, conn); ok {
			all = append(all, brokerAddress{node: b.ID, endpoint: endpoint, rack: rackOf(b)})
		}
	}
	return all
}

// controllerID returns the broker to which clients should send administrative requests. Every broker accepts them, and
// Kafka names a random one. This names a broker other than the active controller, if there is one, so that clients can
// still reach the broker that they have cached when the controller dies. franz-go takes most of a second to abandon a
// dead one.
func (h *Handler) controllerID(image *meta.Image) model.NodeID {
	active, self := h.ControllerID(), h.Node
	brokers := image.Brokers.WithoutControllers()
	if own := brokers.ByID(self); self != active && own != nil && !own.Fenced {
		return self
	}
	var others []model.NodeID
	for b := range brokers.All() {
		if !b.Fenced && b.ID != active {
			others = append(others, b.ID)
		}
	}
	if b := brokers.ByID(active); len(others) == 0 && b != nil && !b.Fenced {
		return active
	}
	if len(others) == 0 {
		return self
	}
	slices.Sort(others)
	next, _ := slices.BinarySearch(others, self)
	return others[next%len(others)]
}

// leaderWaitMax is how long a NOT_LEADER_OR_FOLLOWER response waits until it can name the new leader. An election takes
// less, and a client that gets no hint retries much later.
const leaderWaitMax = time.Second

// awaitLeader waits until another node than this one is known to lead a partition.
func (h *Handler) awaitLeader(ctx context.Context, received time.Time, name model.TopicPartition) {
	if hint, ok := h.leaderHint(name); !ok || h.isOtherNode(hint) || h.OutOfTouch() {
		return
	}
	// The time counts from the request's arrival, so that the waits of pipelined requests do not add up.
	ctx, cancel := h.untilStoppingOr(ctx, received.Add(leaderWaitMax))
	defer cancel()
	_, _ = h.AwaitImage(ctx, func(*meta.Image) bool { // after a timeout the client gets no hint
		hint, ok := h.leaderHint(name)
		p := h.Partitions.Get(name)
		return !ok || h.isOtherNode(hint) || p != nil && p.CheckLeader(model.NoLeaderEpoch) == nil
	})
}

// isOtherNode reports whether the hint names another node. Only such a hint helps, since this node has just said that
// it is not the leader.
func (h *Handler) isOtherNode(hint leaderHint) bool {
	return hint.leader != model.NoNode && hint.leader != h.Node
}

func (h *Handler) leaderHint(name model.TopicPartition) (leaderHint, bool) {
	p := partitionIn(h.Image(), name.Topic, int32(name.Partition))
	if p == nil {
		return leaderHint{}, false
	}
	return leaderHint{leader: p.Leader, epoch: p.LeaderEpoch}, true
}

// topicPartition converts a partition as requests name it.
func topicPartition(topic string, partition int32) model.TopicPartition {
	return model.TopicPartition{Topic: topic, Partition: model.Partition(partition)}
}
