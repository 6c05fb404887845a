package group

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
)

// How members of Streams groups come and go.

// sender finds the member that a heartbeat is from, or whose place it takes. It is nil for a new one.
func (a *application) sender(r *streamsRequest, owned *tasks.Assignment) (*thread, error) {
	id, instance := r.MemberID, text(r.InstanceID)
	m, static := a.members[id], a.static[instance]
	switch {
	case r.MemberEpoch == joinEpoch:
		return cmp.Or(m, static), a.checkJoin(r, m, static)
	case instance != "" && static == nil:
		return nil, refuse(kerr.UnknownMemberID, "Instance id %s is unknown.", instance)
	case instance != "" && static != m:
		return nil, refuse(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, instance, static.id)
	case m == nil:
		return nil, refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, a.id)
	case r.MemberEpoch > 0 && !m.accepts(r.MemberEpoch, owned):
		return nil, refuse(kerr.FencedMemberEpoch, "The streams group member has another member epoch (%d) than the one known by "+
			"the group coordinator (%d). The member must abandon all its tasks and rejoin.", r.MemberEpoch, m.epoch)
	case r.MemberEpoch > 0 && owned != nil:
		return m, a.checkTasks(m, owned)
	}
	return m, nil
}

// checkJoin takes the members that have the request's member id and its instance id, if any.
func (a *application) checkJoin(r *streamsRequest, same, static *thread) error {
	switch most := a.settings().MembersMax; {
	case same != nil && same.instance != text(r.InstanceID):
		return refuse(kerr.InvalidRequest, "Member %s has joined with another instance id.", r.MemberID)
	case same == nil && static == nil && len(a.members) >= most:
		return refuse(kerr.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members: see group.streams.max.size.", most)
	case same == nil && static != nil && static.epoch != awayEpoch:
		return refuse(kerr.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.", r.MemberID, static.instance, static.id)
	case len(a.members) > 0 && r.Topology.Epoch >= a.topology.Epoch && !a.runs(r.Topology):
		return refuse(kerr.InvalidRequest, "Topology updates are not supported while the group has members. "+
			"Stop all instances and wait until the group is empty, or use another application.id.")
	}
	return nil
}

func (a *application) runs(t *topology.Topology) bool {
	return a.topology != nil && bytes.Equal(a.topologyRecord(t).Value, a.topologyRecord(a.topology).Value)
}

// checkTasks refuses tasks that do not exist, unless the member has them from when they did.
func (a *application) checkTasks(m *thread, owned *tasks.Assignment) error {
	a.survey()
	for _, t := range owned.All {
		if a.ground.Problem == nil && !a.has(t) && !slices.Contains(a.holders[t], m) {
			return refuse(kerr.InvalidRequest, "Task %s_%d does not exist in the topology.", t.Subtopology, t.Partition)
		}
	}
	return nil
}

// with returns the traits after a heartbeat, which has only what has changed.
func (t traits) with(client Client, r *streamsRequest) *traits {
	t.client, t.rack, t.process = client, *cmp.Or(r.RackID, &t.rack), *cmp.Or(r.ProcessID, &t.process)
	if r.RebalanceTimeoutMillis >= 0 {
		t.rebalanceTimeout = millis(r.RebalanceTimeoutMillis)
	}
	if e := r.UserEndpoint; e != nil {
		t.endpoint = &endpoint{e.Host, e.Port}
	}
	if r.ClientTags != nil {
		t.tags = make(map[string]string)
		for _, tag := range r.ClientTags {
			t.tags[tag.Key] = tag.Value
		}
	}
	return &t
}

// placedLike reports whether the assignor sees no difference.
func (t *traits) placedLike(other *traits) bool {
	return t.process == other.process && t.topologyEpoch == other.topologyEpoch && t.reports == other.reports && maps.Equal(t.tags, other.tags)
}

// enrol writes a member's traits if they are new. was is the member so far, or nil.
func (a *application) enrol(now time.Time, was *thread, client Client, r *streamsRequest) outcome {
	if r.MemberEpoch == joinEpoch {
		t := traits{instance: text(r.InstanceID), topologyEpoch: r.Topology.Epoch, reports: r.TaskOffsets != nil}
		m := &thread{id: r.MemberID, traits: t.with(client, r)}
		if was == nil {
			return a.admit(now, m, r.Topology)
		}
		return a.replace(now, was, m)
	}
	if client == was.client && r.RackID == nil && r.ProcessID == nil && r.RebalanceTimeoutMillis < 0 && r.UserEndpoint == nil && r.ClientTags == nil {
		return outcome{}
	}
	t := was.with(client, r)
	switch record := a.traitsRecord(was.id, t); {
	case !t.placedLike(was.traits):
		return a.noting(now, was.causes(history.SettingsChanged, "its process id or client.tag.*"), record, a.nextEpoch())
	case !bytes.Equal(record.Value, a.traitsRecord(was.id, was.traits).Value):
		return outcome{Records: []coordinator.Record{record}}
	}
	return outcome{}
}

// admit takes a new member. The first one sets the topology, and waits a while for others.
func (a *application) admit(now time.Time, m *thread, t *topology.Topology) outcome {
	records, detail := []coordinator.Record{a.traitsRecord(m.id, m.traits), a.nextEpoch()}, ""
	if len(a.members) == 0 {
		a.gatherUntil = now.Add(a.settings().InitialRebalanceDelay)
		if !a.runs(t) {
			records, detail = append(records, a.topologyRecord(t)), "with another topology"
		}
	}
	return a.noting(now, m.causes(history.Joined, detail), records...)
}

// replace has a member that was fenced, or the next of an instance id, go on with the same
// target. It has no tasks when it joins.
func (a *application) replace(now time.Time, was, m *thread) outcome {
	records := append(a.memberTombstones(was.id), a.traitsRecord(m.id, m.traits))
	if !a.stale(m) {
		records = append(records, a.targetRecord(m.id, was.target))
	}
	if !m.placedLike(was.traits) {
		records = append(records, a.nextEpoch())
	}
	cause := history.Rejoined
	if was.epoch == awayEpoch {
		cause = history.Returned
	}
	return a.noting(now, m.causes(cause, ""), records...)
}

func (a *application) leave(now time.Time, m *thread, r *streamsRequest) outcome {
	switch {
	case a.shutdownBy != "": // a static member that stayed would keep the group from starting again
		return a.remove(now, now, m, m.causes(history.Left, "member "+a.shutdownBy+" has shut the application down"))
	case r.MemberEpoch == leaveEpoch:
		return a.remove(now, now, m, m.causes(history.Left, ""))
	case m.epoch == awayEpoch:
		return outcome{}
	}
	// Its target keeps its tasks for it. Those that the target gives to others are free at once.
	running, change := m.assigned[tasks.Active], m.causes(history.Left, "a static member keeps its tasks for a session")
	return a.noting(now, change, a.dutiesRecord(m.id, &duties{epoch: awayEpoch})).AndThen(func() outcome {
		a.stopRunning(now, running)
		a.awaitRevocation(now, m)
		a.renew(now, m)
		return outcome{}
	})
}

// remove takes a member out, which has run nothing since a time.
func (a *application) remove(now, since time.Time, m *thread, change history.Change) outcome {
	records := []coordinator.Record{a.nextEpoch()}
	if len(a.members) == 1 { // an empty group needs no assignment
		records = []coordinator.Record{a.groupRecord(a.epoch+1, charter{premises: a.premises, emptySince: now}), a.assignmentRecord(a.epoch+1, 0)}
	}
	a.stopRunning(since, m.assigned[tasks.Active])
	return a.noting(now, change, append(a.memberTombstones(m.id), records...)...)
}

func (a *application) deadline(kind deadlineKind, m *thread) deadlineKey {
	return deadlineKey{kind: kind, of: Streams, group: a.id, member: m.id}
}

func (a *application) renew(now time.Time, m *thread) {
	a.s.due.Set(a.deadline(sessionEnds, m), now.Add(a.settings().SessionTimeout))
}

// awaitRevocation gives a member its rebalance timeout for the tasks that it has to give up.
func (a *application) awaitRevocation(now time.Time, m *thread) {
	if m.state == unrevoked {
		a.s.due.Set(a.deadline(joinEnds, m), now.Add(m.rebalanceTimeout))
	} else {
		a.s.due.Cancel(a.deadline(joinEnds, m))
	}
}

func (a *application) loaded(now time.Time) {
	for _, m := range a.sorted() {
		if m.traits == nil || a.topology == nil { // a record could not be read
			a.forget(m)
			a.hash = 0 // others get its tasks
			continue
		}
		a.renew(now, m)
		a.awaitRevocation(now, m)
	}
}

func (a *application) tick(now time.Time, key deadlineKey) outcome {
	m, waited := a.members[key.member], a.settings().SessionTimeout
	a.s.due.Set(key, now.Add(retryPause)) // the member's removal cancels it
	change := m.causes(history.SessionTimedOut, silentFor(waited))
	if key.kind == joinEnds {
		waited, change = m.rebalanceTimeout, m.causes(history.PollIntervalPassed, lateBy(m.rebalanceTimeout))
	}
	return a.remove(now, now.Add(-waited), m, change)
}
