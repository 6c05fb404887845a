package sim

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
)

// changelogEnd is how long the changelog of each task is: far more than an acceptable lag.
const changelogEnd = 1_000_000

// streamsMember speaks StreamsGroupHeartbeat. Its topology has a subtopology with a store and one
// without, each named after the topic that it reads.
type streamsMember struct {
	*member
	process           string
	standbys, warmups []model.TopicPartition
	// changed: it has not said yet that it has those.
	changed bool
	// restored is how much of each changelog it has read.
	restored map[model.TopicPartition]int64
}

func newStreamsMember(m *member) *heartbeats {
	// Some are threads of one process.
	s := &streamsMember{member: m, process: pick(m.c.w.rng, m.seat.name, m.seat.name, "shared"), restored: map[model.TopicPartition]int64{}}
	m.note("starts: Streams, process %s, static %t", s.process, m.seat.instance != nil)
	return &heartbeats{member: m, write: s.write, read: s.read}
}

func (m *streamsMember) write(b beat) service {
	r := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	r.Version, r.Group, r.MemberID, r.MemberEpoch, r.InstanceID = 1, groupID, m.id, b.epoch, m.seat.instance
	if b.epoch == 0 {
		m.standbys, m.warmups = nil, nil
		r.RebalanceTimeoutMillis, r.ProcessID = int32(m.c.plan.group.rebalance.Milliseconds()), &m.process
		r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: fixedInput, SourceTopics: []string{fixedInput}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: groupID + "-store-changelog"}}},
			{SubtopologyID: growingInput, SourceTopics: []string{growingInput}},
		}}
	}
	if b.owned || m.changed {
		r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = taskIDs(m.held()), taskIDs(m.standbys), taskIDs(m.warmups)
		m.changed = false
	}
	for _, p := range slices.Concat(m.held(), m.standbys, m.warmups) {
		if p.Topic == fixedInput {
			m.restored[p] = min(m.restored[p]+changelogEnd/3+1, changelogEnd)
			r.TaskOffsets = append(r.TaskOffsets, kmsg.TaskOffset{SubtopologyID: p.Topic, Partition: int32(p.Partition), Offset: m.restored[p]})
			r.TaskEndOffsets = append(r.TaskEndOffsets, kmsg.TaskOffset{SubtopologyID: p.Topic, Partition: int32(p.Partition), Offset: changelogEnd})
		}
	}
	return func(dst *process, answer func(any)) { dst.streamsHeartbeat(m.client(), r, answer) }
}

func (m *streamsMember) read(response any) orders {
	r := response.(*kmsg.StreamsGroupHeartbeatResponse)
	o := orders{r.MemberEpoch, r.HeartbeatIntervalMillis, r.ActiveTasks != nil, tasksIn(r.ActiveTasks)}
	if o.assigns {
		m.standbys, m.warmups, m.changed = tasksIn(r.StandbyTasks), tasksIn(r.WarmupTasks), true
		m.c.stats.Standbys += len(m.standbys) + len(m.warmups)
		m.note("has standbys %v and warm-ups %v", m.standbys, m.warmups)
	}
	return o
}

func taskIDs(tasks []model.TopicPartition) []kmsg.TaskIDs {
	return byTopic(tasks, func(topic string, indexes []int32) kmsg.TaskIDs {
		return kmsg.TaskIDs{SubtopologyID: topic, Partitions: indexes}
	})
}

func tasksIn(ids []kmsg.TaskIDs) []model.TopicPartition {
	return fromTopics(ids, func(t kmsg.TaskIDs) (string, []int32) { return t.SubtopologyID, t.Partitions })
}
