package nodes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// probeRecords is how many records are produced before a kill, and after the new leader's first acknowledgement.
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

// KillLeader kills a partition leader that is not the active controller, which is the common case. Its route retries
// every millisecond, so the gap contains no client's backoff.
func (n *Measured) KillLeader(ctx context.Context) (time.Duration, error) {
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
	batch := client.Batch(1, recordBytes)
	var acks []time.Time
	var killed time.Time
	for i := range 2*probeRecords + 1 {
		if i == probeRecords {
			killed = time.Now()
			if err := leader.Kill(); err != nil {
				return 0, err
			}
		}
		if err := route.Produce(ctx, batch); err != nil {
			return 0, fmt.Errorf("record %d, of which %d come before the kill: %w", i+1, probeRecords, err)
		}
		acks = append(acks, time.Now())
	}
	if err := leader.Start(); err != nil {
		return 0, err
	}
	if err := leader.AwaitListening(ctx); err != nil {
		return 0, err
	}
	_, err = view.AwaitTopic(ctx, route.Topic, n.IDs(), cluster.FullISR)
	return LongestGap(acks, killed), err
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
