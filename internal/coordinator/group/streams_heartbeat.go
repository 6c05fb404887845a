package group

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
)

type streamsRequest = kmsg.StreamsGroupHeartbeatRequest

// StreamsAnswer is the result of a StreamsGroupHeartbeat.
type StreamsAnswer struct {
	Response *kmsg.StreamsGroupHeartbeatResponse
	// Missing are internal topics for the caller to create, with the client's ACLs. The response's first status
	// reports them.
	Missing []kmsg.TopicInfo
	// interval is the usual time between heartbeats.
	interval time.Duration
}

// NotCreated tells the member why the missing topics were not created, and restores its normal heartbeat interval.
func (a StreamsAnswer) NotCreated(why string) {
	a.Response.Status[0].StatusDetail += "; " + why
	a.Response.HeartbeatIntervalMillis = heartbeatMillis(a.interval, false)
}

// The status codes of a response, besides those in package topology.
const (
	staleTopology       = 0
	shutdownApplication = 4
	assignmentDelayed   = 5
	missingClientTags   = 6 // since v1
)

// StreamsHeartbeat lets a member join, stay in or leave a Streams group. The answer is a StreamsAnswer.
func (s *Groups) StreamsHeartbeat(now time.Time, w *waiter, client Client, r *kmsg.StreamsGroupHeartbeatRequest) outcome {
	var out outcome
	err := cmp.Or(checkEnabled(Streams, &s.settingsOf(r.Group).Streams.Membership),
		checkNames(r.Group, r.MemberID, r.InstanceID, r.RackID), checkStreamsRequest(r), checkTaskLists(r))
	switch {
	case err != nil, s.streamsGroupOf(r.Group) != nil:
	case r.MemberEpoch != joinEpoch:
		err = s.notFound(r.Group, Streams)
	default:
		sg := newStreamsGroup(s, r.Group)
		out, err = s.createManaged(sg.id, Streams, sg.groupRecord(firstEpoch, groupMetadata{}),
			sg.assignmentRecord(firstEpoch, 0), sg.topologyRecord(r.Topology))
	}
	if err != nil {
		return answer(w, streamsError(r, err))
	}
	return out.AndThen(func() outcome { return s.streamsGroupOf(r.Group).handleHeartbeat(now, w, client, r) }).OrFail(w)
}

func checkStreamsRequest(r *streamsRequest) error {
	invalid := func(why string) error { return errorf(kerr.InvalidRequest, "%s", why) }
	switch joins := r.MemberEpoch == joinEpoch; {
	case r.MemberEpoch < staticLeaveEpoch:
		return errorf(kerr.InvalidRequest, "MemberEpoch is %d, but must be greater than or equal to -2.", r.MemberEpoch)
	case r.MemberEpoch == staticLeaveEpoch && r.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case (r.ActiveTasks == nil) != (r.StandbyTasks == nil) || (r.ActiveTasks == nil) != (r.WarmupTasks == nil):
		return invalid("If one task-type is non-null, all must be non-null.")
	case !joins && r.Topology != nil:
		return invalid("Topology can only be provided when (re-)joining.")
	case !joins:
		return nil
	case r.RebalanceTimeoutMillis < 0:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case r.ActiveTasks == nil || len(r.ActiveTasks)+len(r.StandbyTasks)+len(r.WarmupTasks) > 0:
		return invalid("ActiveTasks, StandbyTasks and WarmupTasks must be empty when (re-)joining.")
	case r.Topology == nil:
		return invalid("Topology must be non-null when (re-)joining.")
	case slices.ContainsFunc(r.Topology.Subtopologies, func(s topology.Subtopology) bool { return len(s.SourceTopicRegex) > 0 }):
		return invalid("Regular expressions for source topics are not supported: use group.protocol=classic.")
	}
	if err := topology.Check(r.Topology); err != nil {
		return errorf(kerr.StreamsInvalidTopology, "Invalid topology: %s.", err)
	}
	return nil
}

// checkTaskLists bounds the task lists of a request, since they are sorted while the shard's other groups wait.
func checkTaskLists(r *streamsRequest) error {
	owned := 0
	for _, ids := range slices.Concat(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks) {
		owned += len(ids.Partitions)
		if len(ids.SubtopologyID) > topology.IDBytesMax {
			return errorf(kerr.InvalidRequest, "SubtopologyId can't be longer than %d bytes.", topology.IDBytesMax)
		}
	}
	if max(owned, len(r.TaskOffsets), len(r.TaskEndOffsets)) > topology.InputsMax {
		return errorf(kerr.InvalidRequest, "A heartbeat can't name more than %d tasks.", topology.InputsMax)
	}
	return nil
}

// handleHeartbeat handles a heartbeat: it updates the member, the target assignment and the member's current assignment, in this
// order.
func (sg *streamsGroup) handleHeartbeat(now time.Time, w *waiter, client Client, r *streamsRequest) outcome {
	var owned *tasks.Assignment // nil if this heartbeat does not report them
	if r.ActiveTasks != nil {
		owned = &tasks.Assignment{taskSet(r.ActiveTasks), taskSet(r.StandbyTasks), taskSet(r.WarmupTasks)}
	}
	was, err := sg.findSender(r, owned)
	switch {
	case err != nil:
		return answer(w, streamsError(r, err))
	case r.MemberEpoch < 0:
		return sg.recordShutdown(r).
			AndThen(func() outcome { return sg.leave(now, was, r) }).
			AndThen(func() outcome {
				return answer(w, StreamsAnswer{Response: streamsResponse(r, r.MemberID, r.MemberEpoch)})
			})
	}
	return sg.updateMember(now, was, client, r).AndThen(func() outcome {
		m := sg.members[r.MemberID]
		before := m.assigned
		sg.renewSession(now, m)
		sg.configureTopology()
		sg.storeTaskOffsets(m, r)
		return sg.recordShutdown(r).
			AndThen(func() outcome { return sg.updateTargetInputs(now) }).
			AndThen(func() outcome { return sg.checkWarmups(now, m) }).
			AndThen(func() outcome { return sg.assign(now) }).
			AndThen(func() outcome { return sg.reconcile(now, m, owned) }).
			AndThen(func() outcome {
				// A member that has missed a response reports tasks that differ from its assignment.
				sendAssignment := r.MemberEpoch == joinEpoch || !before.Equal(m.assigned) || owned != nil && !owned.Equal(m.assigned)
				return answer(w, sg.respond(now, m, r, sendAssignment))
			})
	})
}

// recordShutdown records the first member that asks to shut the application down.
func (sg *streamsGroup) recordShutdown(r *streamsRequest) outcome {
	if !r.ShutdownApplication || sg.shutdownBy != "" {
		return outcome{}
	}
	return outcome{
		Records: []coordinator.Record{sg.groupRecord(sg.epoch, groupMetadata{targetInputs: sg.targetInputs, shutdownBy: r.MemberID})},
	}
}

// respond builds the response to a heartbeat, with the member's tasks if sendAssignment is set.
func (sg *streamsGroup) respond(now time.Time, m *streamsMember, r *streamsRequest, sendAssignment bool) StreamsAnswer {
	v, resp := sg.settings(), streamsResponse(r, m.id, m.epoch)
	waits := m.state == unreleased || sg.assigning() && (m.assigned.Len() == 0 || len(m.assigned[tasks.Warmup]) > 0)
	if p := sg.configured.Problem; p != nil {
		// Kafka Streams fails if source topics are missing for two heartbeat intervals, so those must not be
		// shortened.
		waits = p.Status == topology.MissingInternal
	}
	resp.HeartbeatIntervalMillis = heartbeatMillis(v.HeartbeatInterval, waits)
	resp.TaskOffsetIntervalMillis, resp.AcceptableRecoveryLag = int32(sg.reportInterval(m).Milliseconds()), v.AcceptableRecoveryLag
	sg.addStatuses(now, m, resp)
	if sendAssignment {
		all := assignmentOnWire(m.assigned)
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = all.ActiveTasks, all.StandbyTasks, all.WarmupTasks
	}
	d := sg.endpoints()
	resp.EndpointInformationEpoch = d.epoch
	if d.epoch != r.EndpointInformationEpoch {
		resp.PartitionsByUserEndpoint = d.entries
	}
	return StreamsAnswer{Response: resp, Missing: sg.configured.Missing, interval: v.HeartbeatInterval}
}

func (sg *streamsGroup) addStatuses(now time.Time, m *streamsMember, resp *kmsg.StreamsGroupHeartbeatResponse) {
	add := func(code int8, format string, args ...any) {
		resp.Status = append(resp.Status,
			kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: code, StatusDetail: fmt.Sprintf(format, args...)})
	}
	if p := sg.configured.Problem; p != nil {
		add(p.Status, "%s", p.Detail)
	}
	if sg.hasStaleTopology(m) {
		add(staleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", m.topologyEpoch, sg.topology.Epoch)
	}
	switch {
	case !sg.assigning() || m.assigned.Len() > 0: // this status would make a member that has tasks rebalance
	case now.Before(sg.initialDelayEnd):
		add(assignmentDelayed, "Assignment delayed due to the configured initial rebalance delay.")
	default:
		add(assignmentDelayed, "Assignment delayed due to the configured assignment interval.")
	}
	if sg.shutdownBy != "" {
		add(shutdownApplication,
			"Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", sg.shutdownBy)
	}
	lacking := slices.DeleteFunc(slices.Clone(sg.settings().RackTags), func(tag string) bool { return m.tags[tag] != "" })
	if len(lacking) > 0 && resp.Version >= 1 {
		add(missingClientTags, "Missing required client tags for rack-aware standby assignment: [%s]. "+
			"Configure them via 'client.tag.<tagKey>' in your Streams config.", strings.Join(lacking, ", "))
	}
}

func streamsResponse(r *streamsRequest, member string, epoch int32) *kmsg.StreamsGroupHeartbeatResponse {
	resp := r.ResponseKind().(*kmsg.StreamsGroupHeartbeatResponse)
	resp.MemberID, resp.MemberEpoch = member, epoch
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{} // with null, a client would keep the previous statuses
	return resp
}

func streamsError(r *streamsRequest, why error) StreamsAnswer {
	resp := streamsResponse(r, "", 0)
	resp.ErrorCode, resp.ErrorMessage = memberCodeOf(why).Code, new(why.Error())
	return StreamsAnswer{Response: resp}
}

func taskSet(ids []kmsg.TaskIDs) (list tasks.Set) {
	for _, id := range ids {
		for _, p := range id.Partitions {
			list = append(list, tasks.Task{Subtopology: id.SubtopologyID, Partition: p})
		}
	}
	return tasks.NewSet(list)
}

// taskIDs converts a set of tasks for a message. It never returns nil, which would mean "unchanged".
func taskIDs(set tasks.Set) []kmsg.TaskIDs {
	ids := []kmsg.TaskIDs{}
	for i, t := range set {
		if i == 0 || set[i-1].Subtopology != t.Subtopology {
			ids = append(ids, kmsg.TaskIDs{SubtopologyID: t.Subtopology})
		}
		last := &ids[len(ids)-1]
		last.Partitions = append(last.Partitions, t.Partition)
	}
	return ids
}

func assignmentOnWire(a tasks.Assignment) kmsg.StreamsAssignment {
	return kmsg.StreamsAssignment{
		ActiveTasks: taskIDs(a[tasks.Active]), StandbyTasks: taskIDs(a[tasks.Standby]), WarmupTasks: taskIDs(a[tasks.Warmup]),
	}
}
