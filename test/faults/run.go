//go:build linux

package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/testkit/observer"
	"github.com/chronik/chronik/test/faults/admin"
	"github.com/chronik/chronik/test/faults/checker"
	"github.com/chronik/chronik/test/faults/cluster"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
	"github.com/chronik/chronik/test/faults/mount"
	"github.com/chronik/chronik/test/faults/plan"
)

const (
	// topic is the topic without transactions, unlike history.Source, Target and Counts. All four have the same number of
	// partitions.
	topic      = "faults"
	partitions = 4
	// lastID is the highest id that a node of any run has.
	lastID = plan.Nodes + cluster.SpareIDs + plan.ControllersMax
	// startMax is how long three nodes may take to form a cluster, a JVM each on a busy
	// machine.
	startMax = 2 * time.Minute
	// recoveryTimeout is how long after the last fault all replicas must be in sync again.
	recoveryTimeout = 60 * time.Second
	// openMax is how long an abandoned transaction may stay open: the clients' transaction timeout, plus Kafka's check
	// interval of ten seconds.
	openMax = 30 * time.Second
)

// result is the outcome of a run.
type result struct {
	plan    plan.Plan
	impacts []impact
	checked *checker.Result
	// problems are violations that the history does not show, such as a cluster that does not recover or a node that exits.
	problems []string
	recovery time.Duration // from the last fault until everything was in sync
	retried  error         // why the first attempt at that has failed, if it has
	leaders  int           // changes of leaders
	errors   map[string]int
	journal  journalUse
	dir      string
	store    *store // nil unless the run is tiered
	// remoteOnly counts the offsets that the final read has got from the store.
	remoteOnly int64
	// mirrored counts the records that the cluster has mirrored.
	mirrored int64
	// restored is set if the cluster was restored from the store.
	restored bool
	// probed counts the probe's records that were acknowledged.
	probed   load.ProbeCounts
	observer observer.Observer
	answers  answers
}

// ok reports whether all guarantees held.
func (r *result) ok() bool { return r.checked.OK() && len(r.problems) == 0 }

// hasSecret reports whether the run's nodes prove to each other who they are.
func (r *result) hasSecret() bool { return r.plan.Seed%4 >= 2 }

func (r *result) problem(format string, args ...any) {
	r.problems = append(r.problems, fmt.Sprintf(format, args...))
}

func (e *environment) dir(seed uint64) string {
	return filepath.Join(e.work, fmt.Sprintf("%s-seed-%d", e.target.Name(), seed))
}

// abortsMax is how often a run is repeated because a client library crashed.
const abortsMax = 3

// runWithRetries repeats a run if a client library aborts on one of its own assertions.
func (e *environment) runWithRetries(ctx context.Context, p plan.Plan) (*result, error) {
	for aborts := 0; ; aborts++ {
		res, err := e.run(ctx, p)
		if aborts == abortsMax || !errors.Is(err, load.ErrAborted) {
			return res, err
		}
		fmt.Printf("seed %d is run once more: %v\n", p.Seed, err)
	}
}

// run carries out a plan. An error means that the run gave no result.
func (e *environment) run(ctx context.Context, p plan.Plan) (res *result, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	res = &result{plan: p, dir: e.dir(p.Seed)}
	for id := 1; id <= lastID; id++ {
		mount.Detach(cluster.DiskDir(res.dir, id)) // left over from a run that was killed
	}
	if err := errors.Join(os.RemoveAll(res.dir), os.MkdirAll(res.dir, 0o755)); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(res.dir, "plan.txt"), []byte(p.String()), 0o644); err != nil {
		return nil, err
	}
	h, err := history.Create(filepath.Join(res.dir, "history.jsonl"))
	if err != nil {
		return nil, err
	}
	nodes := cluster.Options{Target: e.target, Nodes: plan.Nodes, Controllers: p.Controllers, Work: res.dir, Disk: e.disk,
		Racks: p.Seed%3 != 0, BrokerSettings: res.aclSettings()}
	if p.Tiered && e.target.HasStore() {
		if res.store, err = newStore(res.dir); err != nil {
			return nil, errors.Join(err, h.Close())
		}
		nodes.Settings, nodes.BrokerSettings = res.store.access(), append(nodes.BrokerSettings, res.store.settings()...)
	}
	if res.hasSecret() { // Kafka ignores the setting
		nodes.Settings = append(nodes.Settings, "cluster.secret=known to the nodes of a run")
	}
	c, err := cluster.New(nodes)
	if err != nil {
		return nil, errors.Join(err, h.Close())
	}
	defer func() { err = errors.Join(err, c.Close(), h.Close()) }()
	a, err := admin.New(c.Bootstrap())
	if err != nil {
		return nil, err
	}
	defer a.Close()
	stopObserving, err := e.observe(c, res)
	if err != nil {
		return nil, err
	}
	o := load.Options{Bootstrap: c.Bootstrap(), Topic: topic, Partitions: partitions, Group: "faults-group",
		ExtraGroup: history.ExtraGroupOf(p.Seed), History: h, Schemas: e.target.HasRegistry(),
		Seed: p.Seed, Java: e.java, Python: e.python, Logs: res.dir}
	if err = formCluster(ctx, e.target, c, a, res); err == nil {
		err = injectUnderLoad(ctx, e, c, a, o, res)
	}
	if err = errors.Join(err, stopObserving()); err != nil {
		return nil, err
	}
	if e.target.SyncsFirst() {
		if err := checkJournals(c, res); err != nil {
			return nil, err
		}
	}
	res.checked = checker.Check(h.Ops())
	res.errors = countErrors(c)
	if !res.ok() {
		keepData(c, res)
		err = res.writeFindings()
	}
	return res, err
}

// formCluster starts the nodes, creates the topics, and waits until all replicas are in sync.
func formCluster(ctx context.Context, target cluster.Target, c *cluster.Cluster, a *admin.Admin, res *result) error {
	ctx, cancel := context.WithTimeout(ctx, startMax)
	defer cancel()
	if err := c.Start(ctx); err != nil {
		return err
	}
	// These come before the topics, so a node that has them has these settings too.
	if err := a.SubscribeToMetrics(ctx, time.Second); err != nil {
		return err
	}
	if res.hasACLs() {
		if err := a.Forbid(ctx); err != nil {
			return err
		}
	}
	if err := a.SetForGroup(ctx, string(history.Share), "share.auto.offset.reset", "earliest"); err != nil {
		return err
	}
	// Released records then wait, so that leaders change and logs are cut under wide windows. Kafka has no such setting.
	if _, ours := target.(cluster.Chronik); ours {
		if err := a.SetForGroup(ctx, string(history.Share), "share.retry.backoff.ms", "100"); err != nil {
			return err
		}
	}
	create := func(name string, partitions int32, settings map[string]string) error {
		if res.store != nil {
			addTieredSettings(name, settings)
		}
		return a.CreateTopic(ctx, name, partitions, settings)
	}
	// Small segments, so that there are many. 1 MiB is Kafka's minimum.
	for _, name := range []string{topic, history.Source, history.Target, history.Counts} {
		err := create(name, partitions, map[string]string{"segment.bytes": "1048576", "min.insync.replicas": "2"})
		if err != nil {
			return err
		}
	}
	for _, name := range history.Operated() {
		if err := create(name, operatedPartitions, operatedSettings(name)); err != nil {
			return err
		}
	}
	if err := a.AwaitHealthy(ctx); err != nil {
		return fmt.Errorf("the new cluster does not get all replicas in sync: %w", err)
	}
	return nil
}

// injectUnderLoad is the main part of a run, from the first record to the final read.
func injectUnderLoad(ctx context.Context, e *environment, c *cluster.Cluster, a *admin.Admin, o load.Options, res *result) error {
	s := newInjector(e.target, c, a)
	s.store, s.observer, s.history = res.store, &res.observer, o.History
	if err := s.prepareProbe(ctx, o, res.plan); err != nil {
		return err
	}
	clients, err := load.Start(ctx, o)
	if err != nil {
		return err
	}
	checkMirrors, err := e.mirror(ctx, c, res)
	if err != nil {
		return errors.Join(err, clients.Stop(ctx))
	}
	if s.harmless {
		s.observer.ExpectLeaders(observer.NoNode)
	}
	began := time.Now()
	w := watchLeaders(ctx, a)
	op := &operator{injector: s, seed: o.Seed, cli: e.cli, dir: res.dir, hasACLs: res.hasACLs()}
	stopOperating := op.start(ctx)
	stopWriting := s.writeUnreplicated(ctx, s.harmless)
	res.impacts, err = s.run(ctx, res.plan, began)
	healed := time.Now()
	err = errors.Join(err, stopOperating(), stopWriting())
	s.checkService(ctx, res)
	if err == nil {
		err = s.awaitHealthy(ctx, op.restoreTopics, res)
		res.recovery = time.Since(healed)
	}
	res.leaders = w.stop()
	if err = errors.Join(err, clients.Stop(ctx), ctx.Err()); err != nil {
		return err
	}
	ended, cancel := context.WithTimeout(ctx, openMax)
	defer cancel()
	if err := a.AwaitNoTransactions(ended); err != nil {
		res.problem("%s after the last client: %v", openMax, err)
	}
	if err := op.backUp(ctx, "last"); err != nil {
		res.problem("the last backup: %v", err)
	}
	if s.store != nil {
		s.countRemoteOnly(ctx, res)
		if err := op.awaitWholeStore(ctx); err != nil {
			res.problem("the object store is not repaired: %v", err)
		}
	}
	if err := checkMirrors(o); err != nil {
		res.problem("the mirrors: %v", err)
	}
	stopWriting = s.writeUnreplicated(ctx, s.damagedNode == 0) // readLast's elections are planned work too
	s.readLast(ctx, o, res)
	if err := stopWriting(); err != nil {
		return err
	}
	s.checkProbed(ctx, res)
	s.observer.ExpectFaults()
	if err := op.restoreElsewhere(ctx, o, res); err != nil {
		res.problem("the restore from the object store: %v", err)
	}
	if e.target.StopsClean() {
		stopSkimming := load.StartSkimming(ctx, o) // the last answers must still name a broker
		if err := c.StopAll(); err != nil {
			res.problem("%v", err)
		}
		err = stopSkimming()
	}
	s.checkExits(res)
	return err
}

// writeFindings writes the anomalies and problems to verdict.txt, next to the history.
func (r *result) writeFindings() error {
	var text strings.Builder
	for _, kind := range checker.Kinds() {
		if n := r.checked.Found[kind]; n > 0 {
			fmt.Fprintf(&text, "%d %s\n", n, kind)
		}
	}
	for _, a := range r.checked.Anomalies {
		fmt.Fprintln(&text, a)
	}
	for _, p := range r.problems {
		fmt.Fprintln(&text, p)
	}
	return os.WriteFile(filepath.Join(r.dir, "verdict.txt"), []byte(text.String()), 0o644)
}

// keepData copies the nodes' files, because their disks vanish with the cluster.
func keepData(c *cluster.Cluster, res *result) {
	for _, n := range c.Members() {
		to := filepath.Join(res.dir, fmt.Sprintf("node%d.data", n.ID))
		if err := os.CopyFS(to, os.DirFS(n.Dir())); err != nil {
			res.problem("keep the data of node %d: %v", n.ID, err)
		}
	}
}

// countErrors counts the error lines in the nodes' logs, by message.
func countErrors(c *cluster.Cluster) map[string]int {
	found := map[string]int{}
	for _, n := range c.Members() {
		text, err := os.ReadFile(n.Log)
		if err != nil {
			continue
		}
		for line := range strings.Lines(string(text)) {
			if what := errorMessage(line); what != "" {
				found[what]++
			}
		}
	}
	return found
}

// clear removes a run's directory, or only its disks if keep is set.
func (e *environment) clear(seed uint64, keep bool) error {
	if !keep {
		return os.RemoveAll(e.dir(seed))
	}
	var err error
	for id := 1; id <= lastID; id++ {
		err = errors.Join(err, os.RemoveAll(cluster.NodeDir(e.dir(seed), id)))
	}
	return err
}

// awaitHealthy waits until all voters and replicas are restored and in sync. Each attempt calls settle before it
// restores the replicas.
func (s *injector) awaitHealthy(ctx context.Context, settle func(context.Context) error, res *result) error {
	whole, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	rng := rand.New(rand.NewPCG(res.plan.Seed, 1))
	err := s.restore(whole, settle, rng)
	for err != nil && whole.Err() == nil { // a request that timed out during a fault may arrive late and undo the attempt
		res.retried = cmp.Or(res.retried, err)
		err = s.restore(whole, settle, rng)
	}
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		res.problem("not recovered %s after the last fault: %v", recoveryTimeout, err)
	}
	return nil
}

// attemptTimeout bounds one attempt to restore voters and replicas.
const attemptTimeout = recoveryTimeout / 3

// restore restores all voters and replicas, and waits until they are in sync.
func (s *injector) restore(ctx context.Context, settle func(context.Context) error, rng *rand.Rand) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if s.target.ChangesMembers() {
		if err := s.restoreVoters(ctx); err != nil {
			return err
		}
	}
	if err := settle(ctx); err != nil {
		return err
	}
	if err := s.restoreReplicas(ctx, rng); err != nil {
		return err
	}
	return s.admin.AwaitHealthy(ctx)
}
