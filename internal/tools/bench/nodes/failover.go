package nodes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/outage"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// recordsAfter is the number of records produced after the new leader's first acknowledgement.
const recordsAfter = 100

// KillLeader kills a partition leader that is not the active controller, which is the common case.
func (n *nodes) KillLeader(ctx context.Context) (time.Duration, error) {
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
	gap, err := outage.KillLeader(ctx, &route, 1+recordsAfter, leader.Kill)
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
func (n *nodes) place(ctx context.Context, view *cluster.View, route *client.Route) (*cluster.Node, error) {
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
