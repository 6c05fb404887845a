package failover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// run is a cluster with its clients, and what was found so far.
type run struct {
	options options
	out     io.Writer
	cluster *cluster.Cluster
	network *network // nil unless a kind cuts it
	view    *cluster.View
	admin   *admin
	clients []chosenClient

	series             []*series
	done               []written // trials whose topics are not yet verified, oldest first
	acknowledged, read int       // records
}

// chosenClient is one of the run's clients. One with shortTimeout is used only for faults in which a node stops responding.
type chosenClient struct {
	client
	shortTimeout bool
}

func newRun(ctx context.Context, o options, out io.Writer) (r *run, err error) {
	place, err := install.NewPlace(o.cache)
	if err != nil {
		return nil, err
	}
	r = &run{options: o, out: out}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.close(true))
		}
	}()
	var tools *kafka.Tools
	if o.client != "franz" || o.target == "kafka" {
		if tools, err = kafka.Install(ctx, place); err != nil {
			return r, err
		}
		if err := tools.CompilePrograms(ctx, place); err != nil {
			return r, err
		}
	}
	if r.cluster, err = r.newCluster(ctx, tools); err != nil {
		return r, err
	}
	if err := r.cluster.Start(ctx, r.cluster.IDs()...); err != nil {
		return r, err
	}
	if r.view, err = cluster.NewView(r.cluster); err != nil {
		return r, err
	}
	if _, err := r.view.AwaitController(ctx, r.cluster.IDs()...); err != nil {
		return r, err
	}
	if r.admin, err = newAdmin(r.cluster.Addrs()); err != nil {
		return r, err
	}
	return r, r.startClients(ctx, tools)
}

// newCluster prepares the nodes, in their own network namespaces if a selected kind needs that.
func (r *run) newCluster(ctx context.Context, tools *kafka.Tools) (*cluster.Cluster, error) {
	if r.options.target == "kafka" {
		return cluster.Kafka(ctx, tools)
	}
	if !slices.ContainsFunc(kinds(), func(k kind) bool { return k.cuts && r.includes(&k) }) {
		return cluster.Chronik(r.options.server)
	}
	var err error
	if r.network, err = newNetwork(); err != nil {
		return nil, fmt.Errorf("%w (-kinds without \"leader cut off\" needs no network)", err)
	}
	return cluster.ChronikIn(r.options.server, r.network.place)
}

// includes reports whether the run has trials of a kind. Kafka's nodes have no namespaces, so they cannot be cut off.
func (r *run) includes(k *kind) bool {
	if r.options.kinds == nil {
		return !k.cuts || r.options.target != "kafka"
	}
	return slices.Contains(r.options.kinds, k.name)
}

// startClients starts the clients, and makes each create a topic as a warm-up.
func (r *run) startClients(ctx context.Context, tools *kafka.Tools) error {
	if r.options.client != "franz" {
		for _, settings := range [][]string{nil, {"request.timeout.ms=1000"}} {
			name := "java"
			for _, s := range settings {
				name += " " + s
			}
			j, err := newJavaClient(name, tools.Program("Producing", append([]string{r.cluster.Bootstrap()}, settings...)...))
			if err != nil {
				return err
			}
			r.clients = append(r.clients, chosenClient{client: j, shortTimeout: settings != nil})
		}
	}
	if r.options.client != "java" {
		f, err := newFranzClient(r.cluster.Addrs())
		if err != nil {
			return err
		}
		r.clients = append(r.clients, chosenClient{client: f})
	}
	for i, c := range r.clients {
		if err := c.createTopic(ctx, fmt.Sprint("first-", i)); err != nil {
			return err
		}
	}
	return nil
}

// runTrials runs the trials of each kind, and reads everything back.
func (r *run) runTrials(ctx context.Context) error {
	for _, k := range kinds() {
		if !r.includes(&k) {
			continue
		}
		for number := 1; number <= r.options.trials; number++ {
			if err := r.runTrial(ctx, &k, number); err != nil {
				return err
			}
			if err := r.readBack(ctx, keepTopics); err != nil {
				return err
			}
		}
	}
	return r.readBack(ctx, 0)
}

// close stops the clients and nodes. It removes the nodes' directories unless keep is set.
func (r *run) close(keep bool) error {
	for _, c := range r.clients {
		c.close()
	}
	if r.admin != nil {
		r.admin.Close()
	}
	if r.view != nil {
		r.view.Close()
	}
	var err error
	if r.cluster != nil {
		if keep {
			fmt.Fprintln(r.out, "kept", r.cluster.Dir)
		}
		err = r.cluster.Close(keep)
	}
	if r.network != nil {
		err = errors.Join(err, r.network.Close())
	}
	return err
}
