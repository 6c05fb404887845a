package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
)

// duties are how far a member is on its way to the target, by the steps of a consumer's progress.
//
// A task that only changes its role stays with the member throughout. Kafka Streams then keeps
// its stores open; closing them would lose those that are in memory.
type duties struct {
	epoch, previous    int32
	state              memberState
	assigned, revoking tasks.Assignment
	// since has the epoch in which the member got each active task, assigned or revoking.
	since map[tasks.Task]int32
}

func (d *duties) held() tasks.Set {
	return tasks.NewSet(append(slices.Concat(d.assigned[:]...), slices.Concat(d.revoking[:]...)...))
}

// accepts lets a member in with its previous epoch if it has nothing that may be another's now.
func (d *duties) accepts(epoch int32, owned *tasks.Assignment) bool {
	if epoch == d.epoch || epoch != d.previous || owned == nil {
		return epoch == d.epoch
	}
	for role, t := range owned.All {
		if _, runs := d.since[t]; !runs && (role == tasks.Active || !d.assigned.Has(t) && !d.revoking.Has(t)) {
			return false
		}
	}
	return true
}

// owes reports whether the member may still have something that it must give up.
func (d *duties) owes(owned *tasks.Assignment) bool {
	for role, t := range d.revoking.All {
		if owned == nil || owned[role].Has(t) || owned.Has(t) && !d.assigned.Has(t) {
			return true
		}
	}
	return false
}

// reconcile takes a member a step towards its target.
func (a *application) reconcile(now time.Time, m *thread, owned *tasks.Assignment) outcome {
	if a.arrived(m) || m.owes(owned) {
		return outcome{}
	}
	next := a.advance(m, owned)
	if next.epoch == m.epoch && next.state == m.state && next.assigned.Equal(m.assigned) {
		return outcome{}
	}
	_, lost := m.assigned.Split(next.assigned)
	return outcome{Records: []coordinator.Record{a.dutiesRecord(m.id, &next)}, Then: func() outcome {
		a.stopRunning(now, lost[tasks.Active])
		a.awaitRevocation(now, m)
		a.resumeRunning(now, m)
		return outcome{}
	}}
}

// advance is the next step of a member that has given up all that it was asked to.
func (a *application) advance(m *thread, owned *tasks.Assignment) duties {
	next := duties{epoch: m.epoch, previous: m.previous, state: unrevoked, since: make(map[tasks.Task]int32)}
	for role, t := range m.assigned.All {
		if role == tasks.Active {
			next.since[t] = m.since[t]
		}
		if !m.target.Has(t) || role == tasks.Active && !m.target[role].Has(t) {
			next.revoking[role] = append(next.revoking[role], t)
		}
	}
	if next.assigned = m.towardsTarget(func(tasks.Role, tasks.Task) bool { return false }); next.owes(owned) {
		return next
	}
	if m.epoch != a.assignmentEpoch {
		next.epoch, next.previous = a.assignmentEpoch, m.epoch
	}
	next.state, next.revoking = reconciled, tasks.Assignment{}
	next.assigned = m.towardsTarget(func(role tasks.Role, t tasks.Task) bool { return a.free(m, role, t) })
	if !next.assigned.Equal(m.target) {
		next.state = unreleased
	}
	for _, t := range next.assigned[tasks.Active] {
		next.since[t] = cmp.Or(next.since[t], next.epoch)
	}
	return next
}

// towardsTarget is as much of its target as a member has already, or may take. A copy that is
// to become active stays a copy until then.
func (m *thread) towardsTarget(mayTake func(tasks.Role, tasks.Task) bool) (next tasks.Assignment) {
	for role, t := range m.target.All {
		switch {
		case m.assigned[role].Has(t), role != tasks.Active && m.assigned.Has(t), mayTake(role, t):
			next[role] = append(next[role], t)
		case m.assigned[tasks.Standby].Has(t):
			next[tasks.Standby] = append(next[tasks.Standby], t)
		case m.assigned[tasks.Warmup].Has(t):
			next[tasks.Warmup] = append(next[tasks.Warmup], t)
		}
	}
	for role := range next {
		next[role] = tasks.NewSet(next[role])
	}
	return next
}

// free reports whether a member may take a task. Only one member may run it, and only one thread
// of a process can lock its state directory.
func (a *application) free(m *thread, role tasks.Role, t tasks.Task) bool {
	return !slices.ContainsFunc(a.holders[t], func(other *thread) bool {
		_, runs := other.since[t]
		return other != m && (other.process == m.process || role == tasks.Active && runs)
	})
}

func (a *application) stopRunning(since time.Time, some tasks.Set) {
	for _, t := range some {
		if _, already := a.idle[t]; !already {
			a.idle[t] = since
		}
	}
}

func (a *application) resumeRunning(now time.Time, m *thread) {
	for _, t := range m.assigned[tasks.Active] {
		if since, ok := a.idle[t]; ok {
			a.s.historyOf(a.id).Stood(now.Sub(since))
			delete(a.idle, t)
		}
	}
	a.settle(now)
}
