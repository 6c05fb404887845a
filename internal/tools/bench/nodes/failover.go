package nodes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// probeRecords is how many records are produced before a fault, and after it.
const probeRecords = 100

// LongestGap returns the longest time between two consecutive acknowledgements, of which the later one came after the
// fault. The first gap is not enough, because a response that was already on its way may arrive after the fault.
func LongestGap(acks []time.Time, fault time.Time) time.Duration {
	var longest time.Duration
	for i := 1; i < len(acks); i++ {
		if acks[i].After(fault) {
			longest = max(longest, acks[i].Sub(acks[i-1]))
		}
	}
	return longest
}

// KillLeader kills a partition leader, and returns the brokers' share of the pause: its route retries every millisecond, so the gap
// contains no client's backoff.
func (n *Measured) KillLeader(ctx context.Context) (time.Duration, error) {
	return n.withLeader(ctx, func(route *client.Route, leader *cluster.Node) (time.Duration, error) {
		batch := client.Batch(1, recordBytes)
		return gapAround(0, leader.Kill, func() error { return route.Produce(ctx, batch) })
	})
}

// LoseLeader takes a partition's leader away from franz-go with its defaults, and returns the pause that this client sees.
func (n *Measured) LoseLeader(ctx context.Context, how comparison.Loss) (time.Duration, error) {
	return n.withLeader(ctx, func(route *client.Route, leader *cluster.Node) (time.Duration, error) {
		producer, err := kgo.NewClient(kgo.SeedBrokers(n.Addrs()...), kgo.DefaultProduceTopic(route.Topic))
		if err != nil {
			return 0, err
		}
		defer producer.Close()
		ctx, cancel := context.WithTimeout(ctx, retryTimeout)
		defer cancel()
		produce := func() error { return producer.ProduceSync(ctx, kgo.SliceRecord(make([]byte, recordBytes))).FirstErr() }
		// A client that has just started may not ask for metadata again, unlike one that has run for a while.
		settle := producer.OptValue(kgo.MetadataMinAge).(time.Duration)
		if how == comparison.KilledProcess {
			return gapAround(settle, leader.Kill, produce)
		}
		gap, err := gapAround(settle, leader.Pause, produce)
		return gap, errors.Join(err, leader.Kill())
	})
}

// gapAround produces probeRecords records before a fault, for at least the time settle, and as many after it. It returns their LongestGap.
func gapAround(settle time.Duration, fault, produce func() error) (time.Duration, error) {
	var acks []time.Time
	send := func(atLeast time.Duration) error {
		for began, i := time.Now(), 0; i < probeRecords || time.Since(began) < atLeast; i++ {
			if err := produce(); err != nil {
				return err
			}
			acks = append(acks, time.Now())
		}
		return nil
	}
	if err := send(settle); err != nil {
		return 0, fmt.Errorf("produce before the loss of the leader: %w", err)
	}
	injected := time.Now()
	if err := fault(); err != nil {
		return 0, err
	}
	if err := send(0); err != nil {
		return 0, fmt.Errorf("produce after the loss of the leader: %w", err)
	}
	return LongestGap(acks, injected), nil
}

// withLeader makes a topic whose leader is not the active controller, which is the common case. It calls lose, which kills that node.
// Then it starts the node again, and waits until it is in the ISR.
func (n *Measured) withLeader(ctx context.Context, lose func(*client.Route, *cluster.Node) (time.Duration, error)) (time.Duration, error) {
	view, err := cluster.NewView(n.Cluster)
	if err != nil {
		return 0, err
	}
	defer view.Close()
	n.kills++
	route := n.route(fmt.Sprint("loss-", n.kills))
	defer route.Close()
	leader, err := n.place(ctx, view, &route)
	if err != nil {
		return 0, fmt.Errorf("place the leader: %w", err)
	}
	gap, err := lose(&route, leader)
	if err != nil {
		return 0, err
	}
	if err := leader.Start(); err != nil {
		return 0, err
	}
	if err := leader.AwaitListening(ctx); err != nil {
		return 0, err
	}
	_, err = view.AwaitTopic(ctx, route.Topic, n.IDs(), cluster.FullISR)
	return gap, err
}

// place makes the route's topic, and returns the node that leads it.
func (n *Measured) place(ctx context.Context, view *cluster.View, route *client.Route) (*cluster.Node, error) {
	controller, err := view.AwaitController(ctx, n.IDs()...)
	if err != nil {
		return nil, err
	}
	order := slices.DeleteFunc(n.IDs(), func(id int) bool { return id == controller })
	if err := route.Create(ctx, append(order, controller)...); err != nil {
		return nil, err
	}
	_, err = view.AwaitTopic(ctx, route.Topic, n.IDs(), cluster.LedBy(order[0]))
	return n.Node(order[0]), err
}
