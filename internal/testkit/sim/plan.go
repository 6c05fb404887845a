package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// recoveryMax is how long after the last fault every partition must have a leader and a full ISR, and accept writes.
const recoveryMax = 15 * time.Second

// plan is what a seed decides before the run begins: the cluster's size and settings, and its faults. A run has only
// some of the faults, because rare combinations arise only when other faults leave room for them.
type plan struct {
	calm               bool
	nodes, voters      int
	partitions, factor int
	minInsync          int
	relaxed            bool
	racks              string // a letter for each node, repeated as needed; empty: none
	producers          int
	plainProducers     bool
	// leaderAcks means that each partition also has a producer with acks=1. onlyPlanned means that nothing fails, so that none of its
	// records may be lost.
	leaderAcks, onlyPlanned bool

	pace              time.Duration
	delayMax, syncMax time.Duration
	snapshotEntries   int
	slowReads         float64
	warmUp, faultsEnd time.Duration

	faults []fault
	// every is the mean time between two faults.
	every time.Duration
	// Probabilities of network faults, as in network. They apply throughout the fault phase.
	loss, double, breaks, stale, late, copies float64

	// detectsDeadLeader means that the metadata quorum replaces a dead leader as soon as its connections end. Otherwise
	// it waits for a timeout, which leaves more time for other things to go wrong.
	detectsDeadLeader bool
	// autoLeaderRebalance means that preferred leaders are elected automatically.
	autoLeaderRebalance bool

	// transactional is nil if the run has no transactions.
	transactional *transactionPlan
	// group is nil if the run has no group with members.
	group    *groupPlan
	requests requestPlan
	// tiered is nil if the run has no object store.
	tiered *tierPlan

	ambushes     uint32 // a bit for each trigger
	ambushChance float64
}

func pick[T any](rng *rand.Rand, of ...T) T { return of[rng.IntN(len(of))] }

func newPlan(rng *rand.Rand, calm bool) *plan {
	p := &plan{calm: calm}
	p.nodes = pick(rng, 1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 7)
	p.voters = min(p.nodes, pick(rng, 1, 3, 3, 3, 5))
	if p.nodes >= 3 {
		p.voters = max(p.voters, 3)
	}
	p.factor = min(p.nodes, pick(rng, 1, 2, 3, 3, 3, 3, 4, 5))
	if p.nodes == 3 && rng.IntN(8) > 0 {
		p.factor = 3
	}
	p.partitions = pick(rng, 1, 1, 2, 3)
	p.minInsync = min(p.factor, pick(rng, 1, 1, 2, 2, 2, 3))
	p.relaxed = p.factor > 1 && rng.IntN(4) == 0
	p.racks = pick(rng, "abc", "", "")
	p.producers = pick(rng, 1, 2, 2, 3)
	p.plainProducers = rng.IntN(3) == 0
	p.pace = millis(rng, 10, 20, 40, 100, 400, 3000)
	p.delayMax = millis(rng, 2, 5, 20, 80)
	p.syncMax = millis(rng, 1, 3, 10, 40)
	p.snapshotEntries = pick(rng, 15, 40, 10000)
	p.slowReads = pick(rng, 0.0, 0.0, 0.02, 0.2)
	p.warmUp = 4 * time.Second
	p.faultsEnd = p.warmUp + time.Duration(pick(rng, 6, 10, 15))*time.Second
	p.every = millis(rng, 300, 700, 1500)
	p.detectsDeadLeader, p.autoLeaderRebalance = rng.IntN(2) == 0, rng.IntN(2) == 0
	if calm {
		return p
	}
	p.loss, p.double = pick(rng, 0.0, 0.0, 0.001, 0.02), pick(rng, 0.0, 0.0, 0.01, 0.1)
	p.late, p.copies = pick(rng, 0.0, 0.0, 0.002, 0.01), pick(rng, 0.0, 0.0, 0.2, 0.5)
	p.breaks, p.stale = pick(rng, 0.0, 0.001, 0.01), pick(rng, 0.0, 0.2, 0.6)
	if rng.IntN(2) == 0 {
		p.ambushes = rng.Uint32() & rng.Uint32()
		p.ambushChance = pick(rng, 0.02, 0.1, 0.3)
	}
	switch rng.IntN(25) {
	case 0:
		p.onlySlowReads()
		return p
	case 1:
		p.onlyLeadersThatDie(rng)
		return p
	case 2:
		p.onlyUnclean()
		return p
	case 3:
		p.onlyRacks(rng)
		return p
	case 4, 5, 6:
		p.onlyPlannedWork(rng)
		return p
	case 7, 8, 9, 10:
		p.leaderAcks = true
	case 11, 12:
		p.onlyBacking(rng)
		return p
	}
	for _, f := range faults() {
		if rng.IntN(3) == 0 {
			p.faults = append(p.faults, f)
		}
	}
	return p
}

func (p *plan) rack(node int) string {
	if p.racks == "" {
		return ""
	}
	return string(p.racks[node%len(p.racks)])
}

func (p *plan) String() string {
	names := make([]string, len(p.faults))
	for i, f := range p.faults {
		names[i] = f.name
	}
	return p.transactional.String() + p.group.String() + p.tiered.String() + fmt.Sprintf(
		"%d nodes, %d voters, racks %q, %d partitions of %d replicas, min.insync %d, relaxed %t, sees death %t, prefers %t, "+
			"faults [%s] every %s, ambushes %s, loss %g, double %g, breaks %g, stale %g, delays to %s, syncs to %s",
		p.nodes, p.voters, p.racks, p.partitions, p.factor, p.minInsync, p.relaxed,
		p.detectsDeadLeader, p.autoLeaderRebalance,
		strings.Join(names, " "), p.every, p.ambushNames(), p.loss, p.double, p.breaks, p.stale, p.delayMax, p.syncMax)
}

// has reports whether a trigger can occur in the plan's run.
func (p *plan) has(m trigger) bool {
	switch m {
	case onLoaded:
		return p.transactional != nil || p.group != nil
	case onDecided, onMarker:
		return p.transactional != nil
	case onAssigned, onAcknowledged:
		return p.group != nil
	case onUploaded, onCut:
		return p.tiered != nil
	default:
		return true
	}
}

func (p *plan) ambushNames() string {
	var names []string
	for m := range triggerCount {
		if p.ambushes&(1<<m) != 0 && p.has(m) {
			names = append(names, m.String())
		}
	}
	return fmt.Sprintf("[%s] %g", strings.Join(names, " "), p.ambushChance)
}

// onlyLeadersThatDie restricts the plan to three nodes with few writes, whose leaders die just after an append or their
// first commit. That leaves records of several epochs on single nodes (figure 8 of the Raft paper).
func (p *plan) onlyLeadersThatDie(rng *rand.Rand) {
	p.nodes, p.voters, p.partitions, p.factor, p.minInsync, p.producers = 3, 3, 1, 3, pick(rng, 1, 2), 1
	p.pace, p.delayMax, p.slowReads = millis(rng, 100, 400), 5*time.Millisecond, 0
	p.ambushes, p.ambushChance = 1<<onAppend|1<<onCommit|1<<onAgreed, pick(rng, 0.3, 0.6)
	p.loss, p.double, p.breaks, p.late = 0, 0, 0, 0
}

// onlyBacking restricts the plan to leaders that lose the controller, and to the faults that try their followers' promises.
func (p *plan) onlyBacking(rng *rand.Rand) {
	p.nodes, p.voters, p.factor, p.minInsync = 5, 5, pick(rng, 2, 3, 3, 5), 1
	p.pace, p.delayMax, p.every = 20*time.Millisecond, 5*time.Millisecond, 700*time.Millisecond
	p.faults = slices.DeleteFunc(faults(), func(f fault) bool {
		return !slices.Contains([]string{"controllers-away", "partition", "one-way", "kill", "metadata-lag", "hand-over"}, f.name)
	})
}

// onlySlowReads restricts the plan to five nodes and ambushRead. Other faults would only get in its way.
func (p *plan) onlySlowReads() {
	p.nodes, p.voters, p.partitions, p.factor, p.minInsync = 5, 5, 1, 5, 1
	p.pace, p.delayMax, p.slowReads = 10*time.Millisecond, 5*time.Millisecond, 0
	p.ambushes, p.ambushChance = 1<<onRead, 0.3
	p.loss, p.double, p.breaks, p.late = 0, 0, 0, 0
}
