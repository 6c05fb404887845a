package group

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
	"github.com/chronik/chronik/internal/kafka/history"
)

// This file has members of Streams groups join and leave.

// findSender returns the member that a heartbeat is from or that it replaces, and nil for a new member.
func (sg *streamsGroup) findSender(r *streamsRequest, owned *tasks.Assignment) (*streamsMember, error) {
	id, instance := r.MemberID, text(r.InstanceID)
	m, static := sg.members[id], sg.static[instance]
	switch {
	case r.MemberEpoch == joinEpoch:
		return cmp.Or(m, static), sg.checkJoin(r, m, static)
	case instance != "" && static == nil:
		return nil, errorf(kerr.UnknownMemberID, "Instance id %s is unknown.", instance)
	case instance != "" && static != m:
		return nil, errorf(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, instance, static.id)
	case m == nil:
		return nil, errorf(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, sg.id)
	case r.MemberEpoch > 0 && !m.acceptsEpoch(r.MemberEpoch, owned):
		return nil, errorf(kerr.FencedMemberEpoch, "The streams group member has another member epoch (%d) than the one known by "+
			"the group coordinator (%d). The member must abandon all its tasks and rejoin.", r.MemberEpoch, m.epoch)
	case r.MemberEpoch > 0 && owned != nil:
		return m, sg.checkTasks(m, owned)
	}
	return m, nil
}

// checkJoin checks a join. same and static are the members with the request's member id and instance id, or nil.
func (sg *streamsGroup) checkJoin(r *streamsRequest, same, static *streamsMember) error {
	switch most := sg.settings().MembersMax; {
	case same != nil && text(r.InstanceID) != "" && same.instance != text(r.InstanceID):
		return errorf(kerr.InvalidRequest, "Member %s has joined with another instance id.", r.MemberID)
	case same == nil && static == nil && len(sg.members) >= most:
		return errorf(kerr.GroupMaxSizeReached,
			"The streams group has reached its maximum capacity of %d members: see group.streams.max.size.", most)
	case same == nil && static != nil && static.epoch != staticLeaveEpoch:
		return errorf(kerr.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			r.MemberID, static.instance, static.id)
	case len(sg.members) > 0 && r.Topology.Epoch >= sg.topology.Epoch && !sg.hasTopology(r.Topology):
		return errorf(kerr.InvalidRequest, "Topology updates are not supported while the group has members. "+
			"Stop all instances and wait until the group is empty, or use another application.id.")
	}
	return nil
}

// hasTopology reports whether t is the group's topology.
func (sg *streamsGroup) hasTopology(t *topology.Topology) bool {
	return sg.topology != nil && bytes.Equal(sg.topologyRecord(t).Value, sg.topologyRecord(sg.topology).Value)
}

// checkTasks rejects owned tasks that do not exist, unless the member got them while they did.
func (sg *streamsGroup) checkTasks(m *streamsMember, owned *tasks.Assignment) error {
	sg.configureTopology()
	for _, t := range owned.All {
		if sg.configured.Problem == nil && !sg.taskExists(t) && !slices.Contains(sg.holders[t], m) {
			return errorf(kerr.InvalidRequest, "Task %s_%d does not exist in the topology.", t.Subtopology, t.Partition)
		}
	}
	return nil
}

// updatedBy returns the metadata after a heartbeat, which has only the fields that have changed.
func (t memberMetadata) updatedBy(client Client, r *streamsRequest) *memberMetadata {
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

// assignsAlike reports whether two members are the same to the assignor.
func (t *memberMetadata) assignsAlike(other *memberMetadata) bool {
	return t.process == other.process && t.topologyEpoch == other.topologyEpoch && t.reports == other.reports &&
		maps.Equal(t.tags, other.tags)
}

// updateMember writes a member's metadata if it has changed. was is the member that it updates or replaces, or nil.
func (sg *streamsGroup) updateMember(now time.Time, was *streamsMember, client Client, r *streamsRequest) outcome {
	if r.MemberEpoch == joinEpoch {
		t := memberMetadata{instance: text(r.InstanceID), topologyEpoch: r.Topology.Epoch, reports: r.TaskOffsets != nil}
		m := &streamsMember{id: r.MemberID, memberMetadata: t.updatedBy(client, r)}
		if was == nil {
			return sg.addMember(now, m, r.Topology)
		}
		m.instance = was.instance // a static member may leave it out
		return sg.replace(now, was, m)
	}
	if client == was.client && r.RackID == nil && r.ProcessID == nil && r.RebalanceTimeoutMillis < 0 && r.UserEndpoint == nil &&
		r.ClientTags == nil {
		return outcome{}
	}
	t := was.updatedBy(client, r)
	switch record := sg.metadataRecord(was.id, t); {
	case !t.assignsAlike(was.memberMetadata):
		return sg.writeAndRecord(now, was.change(history.SettingsChanged, "its process id or client.tag.*"), record, sg.bumpEpoch())
	case !bytes.Equal(record.Value, sg.metadataRecord(was.id, was.memberMetadata).Value):
		return outcome{Records: []coordinator.Record{record}}
	}
	return outcome{}
}

// addMember adds a new member. The first one sets the topology, and starts the initial rebalance delay.
func (sg *streamsGroup) addMember(now time.Time, m *streamsMember, t *topology.Topology) outcome {
	records, detail := []coordinator.Record{sg.metadataRecord(m.id, m.memberMetadata), sg.bumpEpoch()}, ""
	if len(sg.members) == 0 {
		sg.initialDelayEnd = now.Add(sg.settings().InitialRebalanceDelay)
		if !sg.hasTopology(t) {
			records, detail = append(records, sg.topologyRecord(t)), "with another topology"
		}
	}
	return sg.writeAndRecord(now, m.change(history.Joined, detail), records...)
}

// replace lets a fenced member, or a new member with the same instance id, take over the target of was. It starts
// without tasks.
func (sg *streamsGroup) replace(now time.Time, was, m *streamsMember) outcome {
	records := append(sg.memberTombstones(was.id), sg.metadataRecord(m.id, m.memberMetadata))
	if !sg.hasStaleTopology(m) {
		records = append(records, sg.targetRecord(m.id, was.target))
	}
	if !m.assignsAlike(was.memberMetadata) {
		records = append(records, sg.bumpEpoch())
	}
	cause := history.Rejoined
	if was.epoch == staticLeaveEpoch {
		cause = history.Returned
	}
	return sg.writeAndRecord(now, m.change(cause, ""), records...)
}

func (sg *streamsGroup) leave(now time.Time, m *streamsMember, r *streamsRequest) outcome {
	switch {
	case sg.shutdownBy != "": // a static member that stayed would keep the group from starting again
		return sg.remove(now, now, m, m.change(history.Left, "member "+sg.shutdownBy+" has shut the application down"))
	case r.MemberEpoch == leaveEpoch:
		return sg.remove(now, now, m, m.change(history.Left, ""))
	case m.epoch == staticLeaveEpoch:
		return outcome{}
	}
	// A static member leaves temporarily. Its target reserves its tasks; those that the target gives to others are
	// free at once.
	running, change := m.assigned[tasks.Active], m.change(history.Left, "a static member keeps its tasks for a session")
	return sg.writeAndRecord(now, change, sg.currentRecord(m.id, &currentAssignment{epoch: staticLeaveEpoch})).AndThen(func() outcome {
		sg.markStopped(now, running)
		sg.setRevocationTimeout(now, m.id, m.state, m.rebalanceTimeout)
		sg.renewSession(now, m)
		return outcome{}
	})
}

// remove removes a member, which has run no tasks since the given time.
func (sg *streamsGroup) remove(now, since time.Time, m *streamsMember, change history.Change) outcome {
	records := []coordinator.Record{sg.bumpEpoch()}
	if len(sg.members) == 1 { // an empty group needs no assignment
		records = []coordinator.Record{
			sg.groupRecord(sg.epoch+1, groupMetadata{targetInputs: sg.targetInputs, emptySince: now}), sg.assignmentRecord(sg.epoch+1, 0),
		}
	}
	sg.markStopped(since, m.assigned[tasks.Active])
	return sg.writeAndRecord(now, change, append(sg.memberTombstones(m.id), records...)...)
}

func (sg *streamsGroup) renewSession(now time.Time, m *streamsMember) {
	sg.s.deadlines.SetTimeout(sg.deadline(sessionDeadline, m.id), now, sg.settings().SessionTimeout)
}

func (sg *streamsGroup) loaded(now time.Time) {
	for _, m := range sg.sortedMembers() {
		if m.memberMetadata == nil || sg.topology == nil { // a record could not be read
			sg.dropMember(m)
			sg.hash = 0 // forces a new assignment, which gives its tasks to others
			continue
		}
		sg.renewSession(now, m)
		sg.setRevocationTimeout(now, m.id, m.state, m.rebalanceTimeout)
	}
}

func (sg *streamsGroup) tick(now time.Time, key deadlineKey) outcome {
	m, waited := sg.members[key.member], sg.settings().SessionTimeout
	sg.s.deadlines.Set(key, now.Add(retryBackoff)) // the member's removal cancels it
	change := m.change(history.SessionTimedOut, sessionTimeoutDetail(waited))
	if key.kind == joinDeadline {
		waited, change = m.rebalanceTimeout, m.change(history.PollIntervalPassed, rebalanceTimeoutDetail(m.rebalanceTimeout))
	}
	return sg.remove(now, now.Add(-waited), m, change)
}
