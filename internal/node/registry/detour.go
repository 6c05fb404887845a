package registry

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// detourMax is how long a detour is used before the direct route is tried again.
const detourMax = time.Minute

// detour names the node that passes this node's requests on to the registry's leader.
//
// If only the route between two nodes is cut, both keep their partitions. Without a detour, the one would refuse all records with a new
// schema for as long as the other leads the registry. A cut shows only when a request gets no answer, so that request fails, and the
// next one goes to the next broker: with the leader 2, node 4 of five tries 2, 3, 5, 1, and then 2 again.
type detour struct {
	leader, via model.NodeID
	until       time.Time
}

// reachLeader is forward by the current route. If that route fails, it chooses the next.
func (s *Service) reachLeader(ctx context.Context, image *meta.Image, to relay.Target, q *request) (answer, error) {
	via := to.Leader
	if d := s.detour.Load(); d != nil && d.leader == to.Leader && time.Now().Before(d.until) {
		via = d.via
	}
	a, err := s.forward(ctx, to, via, q)
	unanswered := errors.Is(err, peer.ErrNotSent) || errors.Is(err, peer.ErrLost)
	if (unanswered || err != nil && via != to.Leader) && !errors.Is(err, context.Canceled) {
		s.detour.Store(&detour{leader: to.Leader, via: s.brokerAfter(image, via), until: time.Now().Add(detourMax)})
	}
	return a, err
}

// brokerAfter returns the next unfenced broker in the order of ids, wrapping around. It leaves out this node.
func (s *Service) brokerAfter(image *meta.Image, node model.NodeID) model.NodeID {
	others := slices.DeleteFunc(image.Brokers.WithoutControllers().Sorted(), func(b *meta.Broker) bool { return b.Fenced || b.ID == s.Relay.Node })
	if len(others) == 0 {
		return node
	}
	return others[max(slices.IndexFunc(others, func(b *meta.Broker) bool { return b.ID > node }), 0)].ID
}
