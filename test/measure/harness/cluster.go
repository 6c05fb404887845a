package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// Cluster is a cluster under measurement, with clients that connect on their first use.
type Cluster struct {
	*cluster.Cluster
	View   *cluster.View
	Client *kgo.Client  // with franz-go's defaults
	Admin  *kadm.Client // uses Client
}

// Manage calls do with prepared nodes, which do must start, and kills the nodes afterwards. A node that has exited by
// itself is an error. The nodes' logs and data are kept after a failure, unless the run was interrupted.
func (e *Env) Manage(ctx context.Context, nodes *cluster.Cluster, do func(*Cluster) error) (err error) {
	defer func() {
		failed := cmp.Or(err, nodes.UnexpectedExits()) != nil && ctx.Err() == nil
		keep := e.Keep || failed
		if keep {
			e.Logf("logs and data are kept in %s", nodes.Dir)
		}
		err = errors.Join(err, nodes.Close(keep))
	}()
	c := &Cluster{Cluster: nodes}
	if c.View, err = cluster.NewView(nodes); err != nil {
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
func (e *Env) With(ctx context.Context, nodes *cluster.Cluster, do func(*Cluster) error) error {
	return e.Manage(ctx, nodes, func(c *Cluster) error {
		if err := c.Start(ctx, c.IDs()...); err != nil {
			return err
		}
		return do(c)
	})
}

// WithChronik calls do with three new, listening chronik nodes. variables are added to their environment.
func (e *Env) WithChronik(ctx context.Context, variables []string, do func(*Cluster) error) error {
	nodes, err := cluster.Chronik(e.Server, variables...)
	if err != nil {
		return err
	}
	return e.With(ctx, nodes, do)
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
