package group

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/tasks"
)

// DescribeStreams describes a Streams group.
func (s *Groups) DescribeStreams(id string) kmsg.StreamsGroupDescribeResponseGroup {
	a := s.applicationOf(id)
	switch {
	case id == "":
		return undescribedStreams(id, kerr.InvalidGroupID)
	case a == nil:
		return undescribedStreams(id, s.notFound(id, Streams))
	}
	g := kmsg.NewStreamsGroupDescribeResponseGroup()
	g.Group, g.State, g.Epoch, g.AssignmentEpoch, g.AssignorName = id, a.state(), a.epoch, a.assignmentEpoch, new("sticky")
	g.Topology = a.describeTopology()
	for _, m := range a.sorted() {
		g.Members = append(g.Members, m.describe())
	}
	return g
}

// describeTopology has the counts of internal topics if the topology can run. Nothing is null,
// which Kafka's admin client would not take.
func (a *application) describeTopology() *kmsg.StreamsGroupDescribeResponseGroupTopology {
	t := &kmsg.StreamsGroupDescribeResponseGroupTopology{Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{}}
	if a.topology == nil {
		return t
	}
	a.survey()
	counted := func(topics []kmsg.TopicInfo) (list []kmsg.TopicInfo) {
		for _, topic := range topics {
			topic.NumPartitions = cmp.Or(a.ground.Partitions[topic.Topic], topic.NumPartitions)
			list = append(list, topic)
		}
		return list
	}
	t.Epoch = a.topology.Epoch
	for _, s := range a.topology.Subtopologies {
		t.Subtopologies = append(t.Subtopologies, kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			SubtopologyID: s.SubtopologyID, SourceTopics: s.SourceTopics, RepartitionSinkTopics: s.RepartitionSinkTopics,
			StateChangelogTopics: counted(s.StateChangelogTopics), RepartitionSourceTopics: counted(s.RepartitionSourceTopics),
		})
	}
	return t
}

func (m *thread) describe() kmsg.StreamsGroupDescribeResponseGroupMember {
	one := kmsg.StreamsGroupDescribeResponseGroupMember{
		MemberID: m.id, MemberEpoch: m.epoch, InstanceID: instancePointer(m.instance), RackID: instancePointer(m.rack),
		ClientID: m.client.ID, ClientHost: m.client.Host, TopologyEpoch: m.topologyEpoch, ProcessID: m.process,
		TaskOffsets: taskOffsets(m.offsets), TaskEndOffsets: taskOffsets(m.ends),
		Assignment: assignmentOnWire(m.assigned), TargetAssignment: assignmentOnWire(m.target),
	}
	if e := m.endpoint; e != nil {
		one.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: e.host, Port: e.port}
	}
	for _, key := range slices.Sorted(maps.Keys(m.tags)) {
		one.ClientTags = append(one.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: key, Value: m.tags[key]})
	}
	return one
}

func taskOffsets(sums map[tasks.Task]int64) (list []kmsg.TaskOffset) {
	for _, t := range slices.SortedFunc(maps.Keys(sums), tasks.Compare) {
		list = append(list, kmsg.TaskOffset{SubtopologyID: t.Subtopology, Partition: t.Partition, Offset: sums[t]})
	}
	return list
}

func undescribedStreams(id string, why error) kmsg.StreamsGroupDescribeResponseGroup {
	g := kmsg.NewStreamsGroupDescribeResponseGroup()
	g.Group = id
	g.ErrorCode, g.ErrorMessage = onWire(why)
	return g
}
