package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
)

// currentAssignment is a Streams member's current assignment. It moves towards the target in the same steps as a
// consumerAssignment.
//
// A task that only changes its role stays with the member throughout. Kafka Streams then keeps
// its stores open; closing them would lose those that are in memory.
type currentAssignment struct {
	epoch, previous    int32
	state              memberState
	assigned, revoking tasks.Assignment
	// activeSince has the epoch in which the member got each active task, assigned or revoking.
	activeSince map[tasks.Task]int32
}

// allTasks returns all tasks that the member has or is revoking, in any role.
func (d *currentAssignment) allTasks() tasks.Set {
	return tasks.NewSet(append(slices.Concat(d.assigned[:]...), slices.Concat(d.revoking[:]...)...))
}

// acceptsEpoch checks a heartbeat's epoch. The previous epoch is accepted if the member owns no task that may be another
// member's by now.
func (d *currentAssignment) acceptsEpoch(epoch int32, owned *tasks.Assignment) bool {
	if epoch == d.epoch || epoch != d.previous || owned == nil {
		return epoch == d.epoch
	}
	for role, t := range owned.All {
		if _, runs := d.activeSince[t]; !runs && (role == tasks.Active || !d.assigned.Has(t) && !d.revoking.Has(t)) {
			return false
		}
	}
	return true
}

// mustRevoke reports whether the member may still own a task that it must revoke.
func (d *currentAssignment) mustRevoke(owned *tasks.Assignment) bool {
	for role, t := range d.revoking.All {
		if owned == nil || owned[role].Has(t) || owned.Has(t) && !d.assigned.Has(t) {
			return true
		}
	}
	return false
}

// reconcile moves a member one step towards its target. owned is the tasks that the member reports, or nil if this
// heartbeat has none.
func (sg *streamsGroup) reconcile(now time.Time, m *streamsMember, owned *tasks.Assignment) outcome {
	if sg.isReconciled(m) || m.mustRevoke(owned) {
		return outcome{}
	}
	next := sg.nextAssignment(m, owned)
	if next.epoch == m.epoch && next.state == m.state && next.assigned.Equal(m.assigned) {
		return outcome{}
	}
	_, lost := m.assigned.Split(next.assigned)
	return outcome{Records: []coordinator.Record{sg.currentRecord(m.id, &next)}, Then: func() outcome {
		sg.markStopped(now, lost[tasks.Active])
		sg.setRevocationTimeout(now, m.id, m.state, m.rebalanceTimeout)
		sg.markResumed(now, m)
		return outcome{}
	}}
}

// nextAssignment returns the next assignment of a member that has revoked everything that it was asked to.
func (sg *streamsGroup) nextAssignment(m *streamsMember, owned *tasks.Assignment) currentAssignment {
	next := currentAssignment{epoch: m.epoch, previous: m.previous, state: unrevoked, activeSince: make(map[tasks.Task]int32)}
	for role, t := range m.assigned.All {
		if role == tasks.Active {
			next.activeSince[t] = m.activeSince[t]
		}
		if !m.target.Has(t) || role == tasks.Active && !m.target[role].Has(t) {
			next.revoking[role] = append(next.revoking[role], t)
		}
	}
	next.assigned = m.towardsTarget(func(tasks.Role, tasks.Task) bool { return false })
	if next.mustRevoke(owned) {
		return next
	}
	if m.epoch != sg.assignmentEpoch {
		next.epoch, next.previous = sg.assignmentEpoch, m.epoch
	}
	next.state, next.revoking = reconciled, tasks.Assignment{}
	next.assigned = m.towardsTarget(func(role tasks.Role, t tasks.Task) bool { return sg.mayTake(m, role, t) })
	if !next.assigned.Equal(m.target) {
		next.state = unreleased
	}
	for _, t := range next.assigned[tasks.Active] {
		next.activeSince[t] = cmp.Or(next.activeSince[t], next.epoch)
	}
	return next
}

// towardsTarget returns the part of its target that a member already has or may take. A standby or warm-up task that
// is to become active keeps its role until then.
func (m *streamsMember) towardsTarget(mayTake func(tasks.Role, tasks.Task) bool) (next tasks.Assignment) {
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

// mayTake reports whether a member may take a task. Only one member may run it, and only one thread
// of a process can lock its state directory.
func (sg *streamsGroup) mayTake(m *streamsMember, role tasks.Role, t tasks.Task) bool {
	return !slices.ContainsFunc(sg.holders[t], func(other *streamsMember) bool {
		_, runs := other.activeSince[t]
		return other != m && (other.process == m.process || role == tasks.Active && runs)
	})
}

// markStopped records since when tasks have not been running.
func (sg *streamsGroup) markStopped(since time.Time, some tasks.Set) {
	for _, t := range some {
		if _, already := sg.stoppedSince[t]; !already {
			sg.stoppedSince[t] = since
		}
	}
}

// markResumed records in the history how long a member's active tasks were not running.
func (sg *streamsGroup) markResumed(now time.Time, m *streamsMember) {
	for _, t := range m.assigned[tasks.Active] {
		if since, ok := sg.stoppedSince[t]; ok {
			sg.s.historyOf(sg.id).AddStandstill(now.Sub(since))
			delete(sg.stoppedSince, t)
		}
	}
	sg.maybeEndRebalance(now)
}
