package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/comparison"
	"github.com/chronik/chronik/internal/tools/bench/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/measure/harness"
	"github.com/chronik/chronik/test/measure/table"
)

// run is a cluster with its clients, and what was found so far.
type run struct {
	options Options
	env     *harness.Env
	cluster *harness.Cluster
	uncut   func() error // undoes the last cut
	clients []chosenClient

	warmed []int  // the process ids of Kafka's nodes at the last warm-up
	warmUp string // how that went

	results            *table.Table
	done               []*trial // trials whose topics are not yet verified, oldest first
	acknowledged, read int      // records
}

// chosenClient is one of the run's clients. One with shortTimeout is used only for faults in which a node stops responding.
type chosenClient struct {
	client
	shortTimeout bool
}

// Run starts a cluster, runs the trials of each kind, and prints the results, even if the run fails midway.
func (o Options) Run(ctx context.Context, env *harness.Env) (err error) {
	var tools *kafka.Tools
	if o.Client != "franz" || o.Target == "kafka" {
		var place *install.Place
		if tools, place, err = env.InstallKafka(ctx); err != nil {
			return err
		}
		if err := tools.CompilePrograms(ctx, place); err != nil {
			return err
		}
	}
	r := &run{options: o, env: env, results: table.New("Failover of " + o.Target)}
	return r.withCluster(ctx, tools, func(c *harness.Cluster) error {
		r.cluster = c
		if _, err := c.View.AwaitController(ctx, c.IDs()...); err != nil {
			return err
		}
		defer func() {
			for _, started := range r.clients {
				started.close()
			}
		}()
		if err := r.startClients(ctx, tools); err != nil {
			return err
		}
		defer r.printResults()
		return r.runTrials(ctx)
	})
}

// withCluster calls do with listening nodes, in their own network namespaces if a selected kind needs that.
func (r *run) withCluster(ctx context.Context, tools *kafka.Tools, do func(*harness.Cluster) error) error {
	if r.options.Target == "kafka" {
		prepared, err := cluster.Kafka(ctx, tools, nodes.KafkaSettings()...)
		if err != nil {
			return err
		}
		return r.env.With(ctx, prepared, do)
	}
	if !slices.ContainsFunc(kinds(), func(k kind) bool { return k.cuts && r.includes(&k) }) {
		return r.env.WithChronik(ctx, nil, do)
	}
	err := r.env.WithNetwork(ctx, 0, do)
	if err != nil && r.cluster == nil {
		err = fmt.Errorf("%w (-kinds without \"leader cut off\" needs no network)", err)
	}
	return err
}

// includes reports whether the run has trials of a kind. Kafka's nodes have no namespaces, so they cannot be cut off.
func (r *run) includes(k *kind) bool {
	if r.options.Kinds == nil {
		return !k.cuts || r.options.Target != "kafka"
	}
	return slices.Contains(r.options.Kinds, k.name)
}

// startClients starts the clients, and makes each create a topic as a warm-up.
func (r *run) startClients(ctx context.Context, tools *kafka.Tools) error {
	if r.options.Client != "franz" {
		for _, settings := range [][]string{nil, {"request.timeout.ms=1000"}} {
			var name strings.Builder
			name.WriteString("java")
			for _, s := range settings {
				name.WriteString(" " + s)
			}
			j, err := newJavaClient(name.String(), tools.Program("Producing", append([]string{r.cluster.Bootstrap()}, settings...)...))
			if err != nil {
				return err
			}
			r.clients = append(r.clients, chosenClient{client: j, shortTimeout: settings != nil})
		}
	}
	if r.options.Client != "java" {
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
		for number := 1; number <= r.options.Trials; number++ {
			if err := r.warm(ctx); err != nil {
				return err
			}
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

// warm warms Kafka's nodes if one has started since the last warm-up. It sends one small record for each request, as the
// trials do, but without pauses, so that the compilers finish sooner.
func (r *run) warm(ctx context.Context) error {
	jvms := r.cluster.Measured.JVMs()
	if slices.Equal(jvms, r.warmed) {
		return nil
	}
	r.warmed, r.cluster.Driver.Warm = jvms, false
	curve, err := r.cluster.WarmUp(ctx, comparison.Shape{
		Topic: "warm-up", Partitions: cluster.Size, RecordBytes: 100, Callers: 1, RoundRobin: true, Length: 5 * time.Second,
	})
	r.warmUp = curve.String()
	return errors.Join(err, r.cluster.Driver.DeleteTopic(ctx))
}

const (
	// keepTopics is how many topics are kept before the oldest is verified. So a trial's records have to survive that many
	// more faults, while the number of topics stays small.
	keepTopics = 20
	// readBackTimeout bounds one call of readBack.
	readBackTimeout = time.Minute
)

// readBack verifies the oldest trials until only keep are left.
func (r *run) readBack(ctx context.Context, keep int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, readBackTimeout)
	defer cancel()
	for ; len(r.done) > keep; r.done = r.done[1:] {
		err = errors.Join(err, r.done[0].verifyTopic(ctx))
	}
	return err
}
