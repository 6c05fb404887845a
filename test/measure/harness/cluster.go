package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/nodes"
	"github.com/chronik/chronik/internal/tools/bench/result"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Cluster is a cluster under measurement, with clients that connect on their first use.
type Cluster struct {
	*cluster.Cluster
	View   *cluster.View
	Client *kgo.Client  // with franz-go's defaults
	Admin  *kadm.Client // uses Client

	Measured *nodes.Measured
	Driver   comparison.Driver // runs its shapes with Load
	// CutOff drops all packets between some nodes and the others, until heal is called. It is nil except in WithNetwork and WithDedicated.
	CutOff func(nodes ...int) (heal func() error, err error)

	env *Env
	mu  struct {
		sync.Mutex
		unread []func(context.Context) (result.Verified, error) // for ReadBack
	}
}

// Manage calls do with prepared nodes, which do must start, and kills the nodes afterwards. A node that has exited by
// itself is an error. The nodes' logs and data are kept after a failure, unless the run was interrupted.
func (e *Env) Manage(ctx context.Context, prepared *cluster.Cluster, do func(*Cluster) error) (err error) {
	c := &Cluster{Cluster: prepared, Measured: nodes.Of(prepared), env: e}
	c.Driver.Nodes = c.Measured
	c.Driver.Load = func(ctx context.Context, _ []string, s comparison.Shape) (result.Result, error) {
		return c.Load(ctx, s)
	}
	defer func() {
		failed := cmp.Or(err, c.UnexpectedExits()) != nil && ctx.Err() == nil
		c.Measured.Keep = e.Keep || failed
		if c.Measured.Keep {
			e.Logf("logs and data are kept in %s", c.Dir)
		}
		err = errors.Join(err, c.Measured.Close())
	}()
	if c.View, err = cluster.NewView(prepared); err != nil {
		return err
	}
	defer c.View.Close()
	if c.Client, err = c.NewClient(); err != nil {
		return err
	}
	defer c.Client.Close()
	c.Admin = kadm.NewClient(c.Client)
	return do(c)
}

// With starts prepared nodes, calls do when all of them listen, and cleans up as Manage does.
func (e *Env) With(ctx context.Context, prepared *cluster.Cluster, do func(*Cluster) error) error {
	return e.Manage(ctx, prepared, func(c *Cluster) error {
		if err := c.Start(ctx, c.IDs()...); err != nil {
			return err
		}
		return do(c)
	})
}

// WithChronik calls do with three new, listening chronik nodes. variables are added to their environment.
func (e *Env) WithChronik(ctx context.Context, variables []string, do func(*Cluster) error) error {
	prepared, err := cluster.Chronik(e.Server, variables...)
	if err != nil {
		return err
	}
	return e.With(ctx, prepared, do)
}

// Connection returns the options to connect to the nodes in plaintext.
func (c *Cluster) Connection() client.Options {
	// A program among the nodes, such as MirrorMaker, has no address.
	return client.Options{Servers: slices.DeleteFunc(c.Addrs(), func(addr string) bool { return addr == "" })}
}

// NewClient returns a client of the cluster, which the caller closes.
func (c *Cluster) NewClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(c.Connection().Kafka(), opts...)...)
}

// AwaitBrokers waits until all nodes are live brokers. A topic that is created earlier has no leaders on the others.
func (c *Cluster) AwaitBrokers(ctx context.Context) error {
	return cluster.Await(ctx, createTimeout, 50*time.Millisecond, func(ctx context.Context) error {
		up, err := cluster.Brokers(ctx, c.Node(1).Addr)
		if err == nil && up < len(c.Nodes) {
			err = fmt.Errorf("%d of %d nodes are up", up, len(c.Nodes))
		}
		return err
	})
}
