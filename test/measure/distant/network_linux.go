package distant

import (
	"context"
	"errors"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/nets"
	"github.com/chronik/chronik/test/measure/harness"
)

// withCluster calls do with three listening nodes that are a round trip apart.
func withCluster(ctx context.Context, env *harness.Env, roundTrip time.Duration, do func(*harness.Cluster) error) (err error) {
	place, err := install.NewPlace(env.Cache)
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
	delay, err := network.Delay(roundTrip)
	if err != nil {
		return err
	}
	defer delay.Close()
	nodes, err := cluster.ChronikIn(env.Server, func(id int) cluster.Place {
		return cluster.Place{Host: network.Addr(id), Inside: network.Inside(id)}
	})
	if err != nil {
		return err
	}
	for _, n := range nodes.Nodes {
		n.Configure("--admin-addr", n.AdminAddr())
	}
	return env.With(ctx, nodes, do)
}
