package modeltest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// How all controllers are away, beside cleanStop, kill and powerLoss.
const (
	eachIsolated   = powerLoss + 1 + iota
	cutFromBrokers // they still reach each other, and so have an active controller
)

func loseControllersOperation() *operation {
	return row("lose-controllers", 0, 0, (*world).loseControllers, shared("partition", 0, 0, 1, 2),
		oneOf("how", cleanStop, kill, powerLoss, eachIsolated, cutFromBrokers), oneOf("node", 1, 2, 3),
		oneOf("seconds", 4, 4, 4, 4, 4, 4, 4, 4, 15, 15, 15, 15, 15, 15, 15, 15, 70, 70, 70, 600))
}

// loseControllers checks that clients do not need a controller (ADR 51). All voters of a stable cluster are away for some seconds.
// Each partition whose replicas are well has to be written and read meanwhile, and at the controllers' return. On one of them,
// producers, groups and transactions have to go on too. In a cluster without dedicated controllers, one node becomes the only
// voter for that time, and gives up its leaderships.
func (w *world) loseControllers(a arguments) bool {
	if len(w.members()) == 1 {
		return false
	}
	if w.damaged {
		w.check(nil)
	}
	w.commitTransactions() // their markers may be for a partition that will be down
	away := w.controllers
	if len(away) == 0 {
		away = []*node{w.node(a["node"])}
	}
	due := w.wellPartitions(w.image(), away)
	if len(due) == 0 {
		return false
	}
	w.calm = false
	p := due[a["partition"]%len(due)]
	w.keepWorking(p, healthyTimeout, "without a fault") // which creates the coordinators' topics
	if len(w.controllers) == 0 {
		w.leaveOnlyVoter(away[0])
	}
	coordinated := w.coordinatorsWell(away)
	round := func(when string) {
		w.awaitService(due, handoverMax)
		if coordinated {
			w.keepWorking(p, handoverMax, when)
		}
	}

	w.sendAway(away, a["how"])
	began, length := time.Now(), time.Duration(a["seconds"])*time.Second
	for after := time.Duration(0); ; after = min(length, 3*after+3*time.Second) {
		time.Sleep(time.Until(began.Add(after)))
		round(fmt.Sprintf("%s after the controllers have gone", after))
		if after == length {
			break
		}
	}
	if coordinated {
		w.count(workedWithoutController)
	}
	for _, n := range away {
		w.repair(n)
	}
	round("while the controllers return")
	w.heal()
	round("after the controllers' return")
	for _, n := range without(w.electorate(), away) {
		w.setVote(n, true)
	}
	if !w.harmsDisks { // or there may be alarms that wait for an operator
		w.awaitHealth(faultsOnly)
	}
	return true
}

// leaveOnlyVoter makes a broker the only voter, and has other replicas lead its partitions.
func (w *world) leaveOnlyVoter(n *node) {
	for _, other := range without(w.nodes, []*node{n}) {
		w.setVote(other, false)
	}
	led := slices.DeleteFunc(placements(w.awaitInSync()), func(p placement) bool { return int(p.Leader) != n.id || len(p.Replicas) == 1 })
	for i, p := range led {
		at := slices.Index(p.Replicas, p.Leader) + 1
		led[i].Replicas = slices.Concat(p.Replicas[at:], p.Replicas[:at])
	}
	if len(led) > 0 {
		w.lead(led)
	}
}

// coordinatorsWell reports whether the partitions of all coordinators can do without some nodes.
func (w *world) coordinatorsWell(away []*node) bool {
	all, image := placements(w.awaitInSync()), w.image()
	for _, p := range all {
		if t := image.Topics.ByName(p.topic); t.Internal && !w.mostlyWell(&t.Partitions[p.Partition], 0, away) {
			return false
		}
	}
	return true
}

// sendAway ends some nodes or cuts them off, all at once. They are faulty even if that exceeds faulty-max.
func (w *world) sendAway(away []*node, how int) {
	w.faulty = append(w.faulty, away...)
	if how <= powerLoss {
		w.endProcesses(away, how)
		return
	}
	if len(w.controllers) == 0 && w.store != nil {
		w.store.outruns.Store(true)
	}
	others := w.members()
	if how == cutFromBrokers {
		others = w.nodes
	}
	for _, n := range away {
		w.cutRoutes(n, inward|outward, without(others, []*node{n})...)
	}
}

// keepWorking requires that each kind of client gets some work done on a partition within a bound. It leaves a transaction of each
// protocol open, which the next call commits.
func (w *world) keepWorking(p *partition, bound time.Duration, when string) {
	require := func(what string, done func() bool) {
		if !w.within(bound, done) {
			w.fail(kindUnavailable, "%s fails on %s for %s, %s", what, p, bound, when)
		}
	}
	on := func(name string, number int) arguments {
		return arguments{"partition": slices.Index(w.partitions(), p), name: number, "end": leaveOpen}
	}
	transactional := 2 // the first two, whose timeout is long
	if w.cluster["producer-states"] > 0 {
		transactional = 0 // the nodes may have no room for any producer
	} else {
		require("an idempotent write", func() bool { return w.writeIdempotent(on("producer", 0)) })
	}
	for i := range transactional {
		a := arguments{"producer": i, "end": commit}
		require("the commit of a transaction", func() bool { return w.transactional(a).txn == nil || w.endTransaction(a) })
	}
	require("reading what is committed", func() bool { return w.allStable(p) == nil })
	for i, g := range w.groups {
		require("a commit of group "+g.name, func() bool { return g.hasMoved(p.topic) || w.commitOffset(on("group", i)) })
	}
	time.Sleep(markersMax)
	w.checkOffsets()
	if w.image().Topics.ByName(meta.SchemasTopic) != nil && w.registry != nil {
		require("a read of the schema registry", func() bool { return w.readRegistry(w.anyNode()) == nil })
	}
	if w.mirror == nil { // the model has no share groups in two clusters
		require("a fetch of the share group", func() bool {
			_, err := w.shareFetch(p, 500, accept)
			return err == nil
		})
	}
	for i := range transactional {
		a := on("producer", i)
		require("a transaction", func() bool {
			return w.writeInTransaction(a) && (w.groups[0].hasMoved(p.topic) || w.commitInTransaction(a))
		})
	}
}

var errUnstable = errors.New("a transaction has not ended")

// allStable returns an error while a consumer with read_committed cannot reach a partition's end.
func (w *world) allStable(p *partition) error {
	return w.atLeader(p, func(l leader) error {
		v := &view{leader: l, partition: p}
		if err := w.listBounds(v); err != nil || v.stable == v.end {
			return err
		}
		return errUnstable
	})
}
