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
	place, err := install.NewPlace(e.Cache)
	if err != nil {
		return err
	}
	if err := nets.Install(ctx, place); err != nil {
		return err
	}
	network, err := nets.New(cluster.Size)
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
		c.CutOff = func(node int) (func() error, error) {
			return network.Cut(nets.Between([]int{node}, network.Nodes(node)))
		}
		return do(c)
	})
}
