package modeltest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
)

// harmless reports whether an operation is ordinary work of clients or operators.
func (o *operation) harmless() bool {
	return slices.Contains(strings.Fields(`check wait write trickle write-idempotent raise-epoch resend reuse-sequence write-txn offsets-txn end-txn
		fence read commit leave consume-shared retry-shared delete-records configure create add-partition delete-topic undelete backup
		reassign cordon cancel move-dir elect tune policy serve roll elect-under-load move-under-load dedicate-controllers controller-roll
		register delete-schemas set-level trickle-levels read-schemas evolve write-invalid registry-elect registry-reassign`), o.name)
}

// harmless reports whether all of a scenario's operations are.
func (s Scenario) harmless() bool {
	return !slices.ContainsFunc(s.steps, func(s step) bool { return !s.operation.harmless() })
}

// checkHarmless checks what only a harmless scenario guarantees: health finds nothing, and records that were acknowledged with
// acks=1 are committed. The rest of the check then requires those of every replica. The cluster must be stable.
func (w *world) checkHarmless() {
	w.awaitHealth(anyFinding)
	for _, p := range w.partitions() {
		for _, b := range p.batches {
			if b.leaderOffset == nil || b.sent.Before(p.since) { // it may have been the last before a deletion
				continue
			}
			if other := p.at[*b.leaderOffset]; other != nil && other.batch != b {
				w.fail(kindLost, "%s has acknowledged %s with acks=1, and has %s in its place", p, b.entries[0].id, other)
			}
			w.locate(b, *b.leaderOffset, "the answer to acks=1")
			b.leaderOffset = nil
			w.count(leaderAloneAcknowledged)
		}
	}
}

// roll takes the next step of a rolling restart, as the manual has it: it starts the node that is down, waits until the cluster
// is healthy, and stops a node. That one stays down for the following operations.
func (w *world) roll(a arguments) bool {
	returning := slices.Clone(w.faulty)
	for _, n := range returning {
		w.repair(n)
		w.delayRoute(w.node(a["node"]), n, a)
	}
	w.must("have all nodes ready", func() error {
		if i := slices.IndexFunc(w.members(), func(n *node) bool { return !n.process.Serving() }); i >= 0 {
			return fmt.Errorf("node %d is not", w.members()[i].id)
		}
		return nil
	})
	w.awaitHealth(faultsOnly)
	n := w.markFaulty(a)
	if w.harmless {
		w.observer.ExpectLeaders(int32(n.id))
	}
	w.underLoad(a, n.process.Stop)
	w.stop(a) // it may have ended under the load already
	return true
}

// electUnderLoad asks for another leader.
func (w *world) electUnderLoad(a arguments) bool {
	p, found := w.place(a)
	if !found || p.Leader < 0 {
		return false
	}
	first := (slices.Index(p.Replicas, p.Leader) + a["replica"]) % len(p.Replicas)
	p.Replicas = slices.Concat(p.Replicas[first:], p.Replicas[:first])
	if p.Replicas[0] == p.Leader || w.assign(p) != nil {
		return false
	}
	w.underLoad(a, func() { w.electPreferred(p) })
	return true
}

// moveUnderLoad reassigns a partition.
func (w *world) moveUnderLoad(a arguments) (moved bool) {
	p, found := w.place(a)
	if !found {
		return false
	}
	p.Replicas = w.replicas(a["node"], a["replicas"])
	w.underLoad(a, func() { moved = w.assign(p) == nil })
	return moved
}

// delayRoute holds back what one node sends to another for delay-ms, as a lost packet or a backlog does.
func (w *world) delayRoute(from, to *node, a arguments) {
	if network := w.network; a["delay-ms"] > 0 && from != to {
		network.SetCut(from.id, to.id, true)
		time.AfterFunc(a.duration("delay-ms"), func() { network.SetCut(from.id, to.id, false) })
	}
}

// loadWrites is how many records underLoad writes. A change of the leader takes fewer hops through the network.
const loadWrites = 24

// underLoad begins some work, and writes a record with acks=1 for each hop through the network. The node after the leader gets
// them late.
func (w *world) underLoad(a arguments, begin func()) {
	if at, found := w.place(a); found && at.Leader >= 0 {
		w.delayRoute(w.node(int(at.Leader)), w.node(int(at.Leader)+1), a)
	}
	for _, n := range w.nodes {
		w.watchLeaders(n)
	}
	begin()
	p := w.partition(a)
	for i := 0; p != nil && i < loadWrites; i++ {
		_ = w.atLeader(p, func(l leader) error { // a refusal loses nothing
			b := w.newBatch(p, arguments{"key": 10 + i}, nil, nil)
			err := w.produce(l, b, 1)
			b.refused = b.attempts == 0
			return err
		})
		time.Sleep(w.latency())
	}
}

// What awaitHealth waits out.
const (
	faultsOnly = iota // what makes the cluster unhealthy, apart from its object store
	anyFinding        // notices too
)

// awaitHealth waits until "chronik cluster health" finds nothing. It gives no command.
func (w *world) awaitHealth(unwanted int) {
	c, err := client.New(w.operatorOptions(w.nodes...))
	if err != nil {
		w.fail(kindAlarm, "no client for the cluster's health: %v", err)
	}
	defer c.Close()
	var found []string
	healthy := w.within(healthyTimeout, func() bool {
		found = w.findings(c, unwanted)
		return len(found) == 0
	})
	if !healthy {
		w.report(kindAlarm, "after %s without a fault: %s", healthyTimeout, strings.Join(found, "; "))
	}
}

// strayNotice begins the notice about a replica that was moved or deleted while its node was down. The node cannot tell that from a loss
// of metadata, so it keeps the files until they expire.
const strayNotice = "The metadata no longer has this replica"

func (w *world) findings(c *client.Cluster, unwanted int) []string {
	s, err := survey.Take(context.Background(), c, clientTimeout)
	if err != nil {
		return []string{err.Error()}
	}
	s.Inspect(context.Background(), c, clientTimeout)
	if unwanted == faultsOnly {
		return health.Examine(s, health.Store, health.Mirrors).Reasons()
	}
	verdict := health.Examine(s)
	found := verdict.Reasons()
	for _, f := range verdict.Findings {
		stray := w.result.Effective["roll"] > 0 && strings.HasPrefix(f.Meaning, strayNotice)
		if f.Status == health.Healthy && !stray {
			found = append(found, f.Reason+": "+f.Meaning)
		}
	}
	return found
}
