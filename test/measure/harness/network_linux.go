package harness

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/nets"
)

// WithNetwork calls do with three listening chronik nodes, each in its own network namespace. If roundTrip is not 0, they are that
// far apart. It needs root, and installs the programs that the network needs.
func (e *Env) WithNetwork(ctx context.Context, roundTrip time.Duration, do func(*Cluster) error) (err error) {
	network, err := e.newNetwork(ctx, cluster.Size)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, network.Close()) }()
	if roundTrip > 0 {
		delay, err := network.Delay(roundTrip)
		if err != nil {
			return err
		}
		defer delay.Close()
	}
	prepared, err := cluster.ChronikIn(e.Server, func(id int) cluster.Place {
		return cluster.Place{Host: network.Addr(id), Inside: network.Inside(id)}
	})
	if err != nil {
		return err
	}
	for _, n := range prepared.Nodes {
		n.Configure("--admin-addr", n.AdminAddr())
	}
	return e.With(ctx, prepared, func(c *Cluster) error {
		c.CutOff = cutOff(network)
		return do(c)
	})
}

// WithDedicated calls do with three listening brokers and three dedicated controllers, each in its own network namespace. prepare
// makes the nodes of either system. It needs root.
func (e *Env) WithDedicated(ctx context.Context, prepare func(cluster.Spec) (*cluster.Node, error), do func(*Cluster) error) (err error) {
	network, err := e.newNetwork(ctx, 2*cluster.Size)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, network.Close()) }()
	prepared, err := cluster.Dedicated(func(id int) cluster.Place {
		return cluster.Place{Host: network.Addr(id), Inside: network.Inside(id)}
	}, prepare)
	if err != nil {
		return err
	}
	return e.Manage(ctx, prepared, func(c *Cluster) error {
		c.CutOff = cutOff(network)
		for _, ids := range [][]int{c.ControllerIDs(), c.IDs()} {
			if err := c.Start(ctx, ids...); err != nil {
				return err
			}
		}
		return do(c)
	})
}

func (e *Env) newNetwork(ctx context.Context, size int) (*nets.Network, error) {
	place, err := install.NewPlace(e.Cache)
	if err != nil {
		return nil, err
	}
	if err := nets.Install(ctx, place); err != nil {
		return nil, err
	}
	return nets.New(size)
}

// cutOff returns Cluster.CutOff for a network.
func cutOff(network *nets.Network) func(...int) (func() error, error) {
	return func(nodes ...int) (func() error, error) {
		return network.Cut(nets.Between(nodes, network.Nodes(nodes...)))
	}
}
