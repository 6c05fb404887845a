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

// StreamsAnswer is what a StreamsGroupHeartbeat comes to.
type StreamsAnswer struct {
	Response *kmsg.StreamsGroupHeartbeatResponse
	// Missing are internal topics, which the caller creates with the client's rights. The
	// response's first status tells of them.
	Missing []kmsg.TopicInfo
	// interval is the usual time between heartbeats.
	interval time.Duration
}

// NotCreated tells the member why topics stay missing. It then has no reason to hurry.
func (a StreamsAnswer) NotCreated(why string) {
	a.Response.Status[0].StatusDetail += "; " + why
	a.Response.HeartbeatIntervalMillis = heartbeatMillis(a.interval, false)
}

// The statuses that package topology does not have.
const (
	staleTopology       = 0
	shutdownApplication = 4
	assignmentDelayed   = 5
	missingClientTags   = 6 // since v1
)

// StreamsHeartbeat has a member join, stay in or leave a Streams group. The answer is a
// StreamsAnswer.
func (s *Groups) StreamsHeartbeat(now time.Time, w *waiter, client Client, r *kmsg.StreamsGroupHeartbeatRequest) outcome {
	var out outcome
	err := cmp.Or(checkEnabled(Streams, &s.settingsOf(r.Group).Streams.Membership),
		checkNames(r.Group, r.MemberID, r.InstanceID, r.RackID), checkStreamsRequest(r), checkTaskLists(r))
	switch {
	case err != nil, s.applicationOf(r.Group) != nil:
	case r.MemberEpoch != joinEpoch:
		err = s.notFound(r.Group, Streams)
	default:
		a := newApplication(s, r.Group)
		out, err = s.found(a.id, Streams, a.groupRecord(firstEpoch, charter{}), a.assignmentRecord(firstEpoch, 0), a.topologyRecord(r.Topology))
	}
	if err != nil {
		return answer(w, streamsFailure(r, err))
	}
	return out.AndThen(func() outcome { return s.applicationOf(r.Group).beat(now, w, client, r) }).OrFail(w)
}

func checkStreamsRequest(r *streamsRequest) error {
	invalid := func(why string) error { return refuse(kerr.InvalidRequest, "%s", why) }
	switch joins := r.MemberEpoch == joinEpoch; {
	case r.MemberEpoch < awayEpoch:
		return refuse(kerr.InvalidRequest, "MemberEpoch is %d, but must be greater than or equal to -2.", r.MemberEpoch)
	case r.MemberEpoch == awayEpoch && r.InstanceID == nil:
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
		return refuse(kerr.StreamsInvalidTopology, "Invalid topology: %s.", err)
	}
	return nil
}

// checkTaskLists bounds what is sorted while the shard's other groups wait.
func checkTaskLists(r *streamsRequest) error {
	owned := 0
	for _, ids := range slices.Concat(r.ActiveTasks, r.StandbyTasks, r.WarmupTasks) {
		if owned += len(ids.Partitions); len(ids.SubtopologyID) > topology.IDBytesMax {
			return refuse(kerr.InvalidRequest, "SubtopologyId can't be longer than %d bytes.", topology.IDBytesMax)
		}
	}
	if max(owned, len(r.TaskOffsets), len(r.TaskEndOffsets)) > topology.InputsMax {
		return refuse(kerr.InvalidRequest, "A heartbeat can't name more than %d tasks.", topology.InputsMax)
	}
	return nil
}

func (a *application) beat(now time.Time, w *waiter, client Client, r *streamsRequest) outcome {
	var owned *tasks.Assignment // nil: the member has not said so this time
	if r.ActiveTasks != nil {
		owned = &tasks.Assignment{taskSet(r.ActiveTasks), taskSet(r.StandbyTasks), taskSet(r.WarmupTasks)}
	}
	was, err := a.sender(r, owned)
	switch {
	case err != nil:
		return answer(w, streamsFailure(r, err))
	case r.MemberEpoch < 0:
		return a.shutDown(r).
			AndThen(func() outcome { return a.leave(now, was, r) }).
			AndThen(func() outcome {
				return answer(w, StreamsAnswer{Response: streamsResponse(r, r.MemberID, r.MemberEpoch)})
			})
	}
	return a.enrol(now, was, client, r).AndThen(func() outcome {
		m := a.members[r.MemberID]
		before := m.assigned
		a.renew(now, m)
		a.survey()
		a.takeOffsets(m, r)
		return a.shutDown(r).
			AndThen(func() outcome { return a.refresh(now) }).
			AndThen(func() outcome { return a.promote(now, m) }).
			AndThen(func() outcome { return a.assign(now) }).
			AndThen(func() outcome { return a.reconcile(now, m, owned) }).
			AndThen(func() outcome {
				// A member that has lost an answer says what it owns.
				tell := r.MemberEpoch == joinEpoch || !before.Equal(m.assigned) || owned != nil && !owned.Equal(m.assigned)
				return answer(w, a.respond(now, m, r, tell))
			})
	})
}

// shutDown remembers the first member that asks for it.
func (a *application) shutDown(r *streamsRequest) outcome {
	if !r.ShutdownApplication || a.shutdownBy != "" {
		return outcome{}
	}
	return outcome{Records: []coordinator.Record{a.groupRecord(a.epoch, charter{premises: a.premises, shutdownBy: r.MemberID})}}
}

func (a *application) respond(now time.Time, m *thread, r *streamsRequest, tell bool) StreamsAnswer {
	v, resp := a.settings(), streamsResponse(r, m.id, m.epoch)
	waits := m.state == unreleased || a.assigning() && (m.assigned.Len() == 0 || len(m.assigned[tasks.Warmup]) > 0)
	if p := a.ground.Problem; p != nil {
		// Kafka Streams gives source topics two of its intervals to appear, and then fails.
		waits = p.Status == topology.MissingInternal
	}
	resp.HeartbeatIntervalMillis = heartbeatMillis(v.HeartbeatInterval, waits)
	resp.TaskOffsetIntervalMillis, resp.AcceptableRecoveryLag = int32(a.reportInterval(m).Milliseconds()), v.AcceptableRecoveryLag
	a.addStatuses(now, m, resp)
	if tell {
		all := assignmentOnWire(m.assigned)
		resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks = all.ActiveTasks, all.StandbyTasks, all.WarmupTasks
	}
	d := a.endpoints()
	if resp.EndpointInformationEpoch = d.epoch; d.epoch != r.EndpointInformationEpoch {
		resp.PartitionsByUserEndpoint = d.entries
	}
	return StreamsAnswer{Response: resp, Missing: a.ground.Missing, interval: v.HeartbeatInterval}
}

func (a *application) addStatuses(now time.Time, m *thread, resp *kmsg.StreamsGroupHeartbeatResponse) {
	add := func(code int8, format string, args ...any) {
		resp.Status = append(resp.Status, kmsg.StreamsGroupHeartbeatResponseStatus{StatusCode: code, StatusDetail: fmt.Sprintf(format, args...)})
	}
	if p := a.ground.Problem; p != nil {
		add(p.Status, "%s", p.Detail)
	}
	if a.stale(m) {
		add(staleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", m.topologyEpoch, a.topology.Epoch)
	}
	switch {
	case !a.assigning() || m.assigned.Len() > 0: // the status would have a member at work rebalance
	case now.Before(a.gatherUntil):
		add(assignmentDelayed, "Assignment delayed due to the configured initial rebalance delay.")
	default:
		add(assignmentDelayed, "Assignment delayed due to the configured assignment interval.")
	}
	if a.shutdownBy != "" {
		add(shutdownApplication, "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", a.shutdownBy)
	}
	lacking := slices.DeleteFunc(slices.Clone(a.settings().RackTags), func(tag string) bool { return m.tags[tag] != "" })
	if len(lacking) > 0 && resp.Version >= 1 {
		add(missingClientTags, "Missing required client tags for rack-aware standby assignment: [%s]. "+
			"Configure them via 'client.tag.<tagKey>' in your Streams config.", strings.Join(lacking, ", "))
	}
}

func streamsResponse(r *streamsRequest, member string, epoch int32) *kmsg.StreamsGroupHeartbeatResponse {
	resp := r.ResponseKind().(*kmsg.StreamsGroupHeartbeatResponse)
	resp.MemberID, resp.MemberEpoch = member, epoch
	resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{} // with null, a client keeps the last ones
	return resp
}

func streamsFailure(r *streamsRequest, why error) StreamsAnswer {
	resp := streamsResponse(r, "", 0)
	resp.ErrorCode, resp.ErrorMessage = onWire(why)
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

// taskIDs is never nil, which would mean "as before".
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
	return kmsg.StreamsAssignment{ActiveTasks: taskIDs(a[tasks.Active]), StandbyTasks: taskIDs(a[tasks.Standby]), WarmupTasks: taskIDs(a[tasks.Warmup])}
}
