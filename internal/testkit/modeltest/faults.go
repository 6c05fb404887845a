package modeltest

import (
	"slices"
	"time"
)

// markFaulty returns the node that a fault targets, and marks it as faulty. If that would exceed the scenario's
// faulty-max, it repairs the oldest faulty node: most scenarios keep a majority running.
func (w *world) markFaulty(a arguments) *node {
	n := w.target(a)
	w.calm, n.onlyCut = false, false
	if slices.Contains(w.faulty, n) {
		return n
	}
	if len(w.faulty) >= w.cluster["faulty-max"] {
		w.repair(w.faulty[0])
	}
	w.faulty = append(w.faulty, n)
	return n
}

// node returns the node of a number, which wraps around.
func (w *world) node(number int) *node { return w.nodes[(number+len(w.nodes)-1)%len(w.nodes)] }

func (w *world) crash(a arguments) bool {
	w.markFaulty(a).process.crash(a["power"] == 1, w.nextNumber())
	return true
}

// crashRack crashes all nodes in a node's rack. They stay down even if that exceeds faulty-max.
func (w *world) crashRack(a arguments) bool {
	rack := w.markFaulty(a).config.Rack
	for _, n := range w.nodes {
		if n.config.Rack != rack {
			continue
		}
		if !slices.Contains(w.faulty, n) {
			w.faulty = append(w.faulty, n)
		}
		n.process.crash(a["power"] == 1, w.nextNumber())
	}
	return true
}

// crashLater plans a node's crash before one of its next disk writes, and optionally that of all other nodes with it.
func (w *world) crashLater(a arguments) bool {
	p := w.markFaulty(a).process
	plan := &plannedCrash{power: a["power"] == 1, seed: w.nextNumber()}
	plan.left.Store(int64(a["disk-operations"]))
	for _, n := range w.members() {
		if n.process == p || a["all"] == 1 {
			plan.victims = append(plan.victims, n.process)
		}
	}
	p.planned.Store(plan)
	return p.Running()
}

// restartCrashed starts the nodes that have crashed along with a faulty one.
func (w *world) restartCrashed() {
	for _, n := range w.members() {
		if n.process.Killed() && !slices.Contains(w.faulty, n) {
			w.repair(n)
		}
	}
}

// crashAll crashes all nodes at once, and starts them again, except for one that stays down.
func (w *world) crashAll(a arguments) bool {
	for _, n := range w.members() {
		n.process.crash(a["power"] == 1, w.nextNumber())
	}
	late := w.markFaulty(a)
	for _, n := range w.members() {
		if n != late {
			w.repair(n)
		}
	}
	return true
}

// stop shuts a node down cleanly.
func (w *world) stop(a arguments) bool {
	n := w.markFaulty(a)
	running := n.process.Running()
	if s := n.process.slowness.Load(); s != nil && s.delay > 200*time.Millisecond { // a stop takes dozens of syncs
		n.process.setSlowness(nil)
	}
	n.process.Stop()
	if !w.within(healthyTimeout, func() bool { return !n.process.Running() }) {
		w.fail(kindNode, "node %d does not stop within %s", n.id, healthyTimeout)
	}
	return running
}

// isolate cuts a node off from the other nodes. Its timers run on, and clients still reach it. Data sent meanwhile
// arrives when it is repaired, as after a pause of the process.
func (w *world) isolate(a arguments) bool {
	w.setIsolated(w.markFaulty(a), true)
	return true
}

func (w *world) setIsolated(n *node, isolated bool) {
	for _, other := range w.members() {
		w.network.SetCut(n.id, other.id, isolated)
		w.network.SetCut(other.id, n.id, isolated)
	}
}

// Directions of a node's traffic, as bits.
const (
	outward = 1 << iota
	inward
)

// cut cuts the routes between two nodes: out of the first, into it, or both.
func (w *world) cut(a arguments) bool {
	n, other := w.target(a), w.node(a["other"])
	onlyCut := n.onlyCut || !slices.Contains(w.faulty, n)
	w.markFaulty(a)
	n.onlyCut = onlyCut
	if other != n {
		n.cutFrom = append(n.cutFrom, other)
	}
	w.cutRoutes(n, a["ways"], other)
	return n != other
}

func (w *world) cutRoutes(n *node, ways int, others ...*node) {
	for _, other := range others {
		if ways&outward != 0 {
			w.network.SetCut(n.id, other.id, true)
		}
		if ways&inward != 0 {
			w.network.SetCut(other.id, n.id, true)
		}
	}
}

// setBlocked blocks or unblocks the connections that a node opens to the others, or that they open to it.
func (w *world) setBlocked(n *node, ways int, blocked bool) {
	for _, other := range w.members() {
		if ways&outward != 0 && other != n {
			w.network.SetBlocked(n.id, other.id, blocked)
		}
		if ways&inward != 0 && other != n {
			w.network.SetBlocked(other.id, n.id, blocked)
		}
	}
}

// slow delays all traffic between a node and the others, so that it lags.
func (w *world) slow(a arguments) bool {
	w.network.SetDelay(w.markFaulty(a).id, a.duration("ms"))
	return true
}

// repair ends the faults of a node, and starts it if it is down.
func (w *world) repair(n *node) {
	w.faulty = slices.DeleteFunc(w.faulty, func(f *node) bool { return f == n })
	w.setIsolated(n, false)
	n.cutFrom, n.onlyCut = nil, false
	for _, other := range w.members() {
		other.cutFrom = without(other.cutFrom, []*node{n})
	}
	w.setBlocked(n, inward|outward, false)
	w.network.SetDelay(n.id, 0)
	n.process.unreadable.Store(nil)
	n.process.planned.Store(nil)
	n.process.failing.Store(nil)
	n.process.setSlowness(nil)
	w.makeRoom(n)
	w.quiesce() // a crash that was planned may be under way
	w.awaitStopAfterFailure(n)
	if !n.process.Running() {
		w.launch(n)
	}
}

// repairOldest repairs the node that has been faulty for longest.
func (w *world) repairOldest(arguments) bool {
	if len(w.faulty) == 0 {
		return false
	}
	w.repair(w.faulty[0])
	return true
}

// heal repairs all nodes, and waits until they serve.
func (w *world) heal() {
	for _, n := range w.members() {
		n.process.planned.Store(nil) // first, since it may also crash nodes that are already repaired
	}
	for _, n := range w.members() {
		w.repair(n)
	}
	for _, n := range w.members() {
		if !w.within(healthyTimeout, func() bool { return n.process.Serving() }) {
			w.fail(kindNode, "node %d is not ready within %s", n.id, healthyTimeout)
		}
	}
	time.Sleep(time.Until(w.roomyFrom))
}

func (w *world) wait(a arguments) bool {
	time.Sleep(a.duration("ms"))
	return true
}
