package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// routeBackoff is the pause between two attempts of a Route.
const routeBackoff = time.Millisecond

// Route is a minimal producer for the first partition of a topic. It finds the leader, and finds it again after a failure.
type Route struct {
	Addrs  []string // of all nodes
	Topic  string
	TryMax time.Duration // how long each operation is retried

	next   int      // index in Addrs of the node to ask next
	leader net.Conn // nil if the leader is not known
}

// Create creates the topic with one partition on the given nodes, of which the first is the preferred leader. It is not
// an error if the topic exists.
func (r *Route) Create(ctx context.Context, replicas ...int) error {
	assigned := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
	for _, node := range replicas {
		assigned.Replicas = append(assigned.Replicas, int32(node))
	}
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = r.Topic, -1, -1
	t.ReplicaAssignment = append(t.ReplicaAssignment, assigned)
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Version, request.TimeoutMillis = 5, int32(AskMax.Milliseconds())
	request.Topics = append(request.Topics, t)
	return r.try(ctx, func() error {
		conn, err := r.dialNext()
		if err != nil {
			return err
		}
		defer conn.Close()
		response, err := Ask[*kmsg.CreateTopicsResponse](conn, request)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(response.Topics[0].ErrorCode); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
}

// Produce sends a batch until a leader has acknowledged it. It asks the nodes in turn who the leader is.
func (r *Route) Produce(ctx context.Context, batch []byte) error {
	return r.try(ctx, func() error {
		if r.leader == nil {
			if err := r.Find(); err != nil {
				return err
			}
		}
		err := Produce(r.leader, r.Topic, batch)
		if err != nil {
			r.Close()
		}
		return err
	})
}

// try retries do until it succeeds, TryMax has passed, or ctx ends.
func (r *Route) try(ctx context.Context, do func() error) error {
	again := time.NewTicker(routeBackoff)
	defer again.Stop()
	var failure error
	for began := time.Now(); time.Since(began) < r.TryMax; {
		if failure = do(); failure == nil {
			return nil
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return errors.Join(ctx.Err(), failure)
		}
	}
	return fmt.Errorf("topic %s: not in %s: %w", r.Topic, r.TryMax, failure)
}

// Find asks the next node for the leader, and connects to the leader.
func (r *Route) Find() error {
	asked, err := r.dialNext()
	if err != nil {
		return err
	}
	defer asked.Close()
	addr, err := Locate(asked, r.Topic)
	if err != nil {
		return err
	}
	leader, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	r.leader = leader
	return nil
}

func (r *Route) dialNext() (net.Conn, error) {
	addr := r.Addrs[r.next]
	r.next = (r.next + 1) % len(r.Addrs)
	return net.Dial("tcp", addr)
}

// Close closes the connection to the leader. The Route stays usable, and looks for the leader again.
func (r *Route) Close() {
	if r.leader != nil {
		r.leader.Close()
		r.leader = nil
	}
}
