package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
	"github.com/chronik/chronik/internal/model"
)

// The kinds of a Streams group's records, which are Kafka's.
const (
	streamsGroupKey      = 17
	streamsMemberKey     = 19
	streamsAssignmentKey = 20
	streamsTargetKey     = 21
	streamsCurrentKey    = 22
	streamsTopologyKey   = 23
)

var streamsType = managedType{
	Streams, streamsGroupKey, []int16{streamsMemberKey, streamsAssignmentKey, streamsTargetKey, streamsCurrentKey, streamsTopologyKey},
	func(s *Groups, id string) managed { return newApplication(s, id) },
}

// Tagged fields. Those from 1000 on are ours, and Kafka's tools skip them.
const (
	validatedTag = 0 // of the group
	settingsTag  = 1
	shutdownTag  = 1001
	reportsTag   = 1000 // of a member
)

// The names of settings in the group's record.
const (
	standbysName = "num.standby.replicas"
	warmupsName  = "num.warmup.replicas"
	rackTagsName = "rack.aware.assignment.tags"
)

// firstStreamsState is added to a memberState: Streams groups count them from 1.
const firstStreamsState = 1

func (a *application) groupRecord(epoch int32, c charter) coordinator.Record {
	tags := []codec.Tag{
		{Number: validatedTag, Field: codec.Writer{}.Int32(c.validated)},
		{Number: settingsTag, Field: appendPairs(nil, map[string]string{standbysName: c.standbys, warmupsName: c.warmups, rackTagsName: c.rackTags})},
	}
	if !c.emptySince.IsZero() {
		tags = append(tags, codec.Tag{Number: emptySinceTag, Field: codec.Writer{}.Int64(c.emptySince.UnixMilli())})
	}
	if c.shutdownBy != "" {
		tags = append(tags, codec.Tag{Number: shutdownTag, Field: codec.Writer{}.Text(c.shutdownBy)})
	}
	return coordinator.Record{Key: codec.Key(streamsGroupKey, a.id), Value: codec.Value().Int32(epoch).Int64(c.hash).End(tags...)}
}

// nextEpoch is the record that asks for another assignment, in a group with members.
func (a *application) nextEpoch() coordinator.Record {
	return a.groupRecord(a.epoch+1, charter{premises: a.premises, shutdownBy: a.shutdownBy})
}

func (a *application) assignmentRecord(epoch int32, at model.Timestamp) coordinator.Record {
	return coordinator.Record{
		Key:   codec.Key(streamsAssignmentKey, a.id),
		Value: codec.Value().Int32(epoch).End(codec.Tag{Field: codec.Writer{}.Int64(int64(at))}),
	}
}

// topologyRecord sorts the subtopologies, so that equal topologies have equal records.
func (a *application) topologyRecord(t *topology.Topology) coordinator.Record {
	parts := slices.SortedFunc(slices.Values(t.Subtopologies), func(a, b topology.Subtopology) int {
		return strings.Compare(a.SubtopologyID, b.SubtopologyID)
	})
	return coordinator.Record{Key: codec.Key(streamsTopologyKey, a.id), Value: codec.AppendArray(codec.Value().Int32(t.Epoch), parts, appendSubtopology).End()}
}

func appendSubtopology(w codec.Writer, s topology.Subtopology) codec.Writer {
	w = codec.AppendArray(w.Text(s.SubtopologyID), s.SourceTopics, codec.Writer.Text)
	w = codec.AppendArray(w, s.SourceTopicRegex, codec.Writer.Text)
	w = codec.AppendArray(w, s.StateChangelogTopics, appendInternalTopic)
	w = codec.AppendArray(w, s.RepartitionSinkTopics, codec.Writer.Text)
	w = codec.AppendArray(w, s.RepartitionSourceTopics, appendInternalTopic)
	return codec.AppendArray(w, s.CopartitionGroups, func(w codec.Writer, c topology.Copartition) codec.Writer {
		for _, indexes := range [][]int16{c.SourceTopics, c.SourceTopicRegex, c.RepartitionSourceTopics} {
			w = codec.AppendArray(w, indexes, codec.Writer.Int16)
		}
		return w.End()
	}).End()
}

func appendInternalTopic(w codec.Writer, t kmsg.TopicInfo) codec.Writer {
	w = w.Text(t.Topic).Int32(t.NumPartitions).Int16(t.ReplicationFactor)
	return codec.AppendArray(w, t.Configs, func(w codec.Writer, c kmsg.TopicInfoConfig) codec.Writer { return w.Text(c.Key).Text(c.Value).End() }).End()
}

func appendPairs(w codec.Writer, pairs map[string]string) codec.Writer {
	return codec.AppendArray(w, slices.Sorted(maps.Keys(pairs)), func(w codec.Writer, key string) codec.Writer { return w.Text(key).Text(pairs[key]).End() })
}

func (a *application) traitsRecord(id string, t *traits) coordinator.Record {
	const null, present = -1, 1
	w := codec.Value().TextOrNull(t.instance).TextOrNull(t.rack).Text(t.client.ID).Text(t.client.Host).
		Int32(int32(t.rebalanceTimeout.Milliseconds())).Int32(t.topologyEpoch).Text(t.process)
	if e := t.endpoint; e != nil {
		w = w.Int8(present).Text(e.host).Int16(int16(e.port)).End()
	} else {
		w = w.Int8(null)
	}
	var tags []codec.Tag
	if t.reports {
		tags = append(tags, codec.Tag{Number: reportsTag})
	}
	return coordinator.Record{Key: codec.Key(streamsMemberKey, a.id, id), Value: appendPairs(w, t.tags).End(tags...)}
}

func (a *application) targetRecord(id string, target tasks.Assignment) coordinator.Record {
	return coordinator.Record{Key: codec.Key(streamsTargetKey, a.id, id), Value: appendTasks(codec.Value(), target, nil).End()}
}

func (a *application) dutiesRecord(id string, d *duties) coordinator.Record {
	w := codec.Value().Int32(d.epoch).Int32(d.previous).Int8(int8(d.state + firstStreamsState))
	return coordinator.Record{Key: codec.Key(streamsCurrentKey, a.id, id), Value: appendTasks(appendTasks(w, d.assigned, d.since), d.revoking, d.since).End()}
}

// appendTasks gives active tasks their epochs, unless since is nil.
func appendTasks(w codec.Writer, all tasks.Assignment, since map[tasks.Task]int32) codec.Writer {
	for role := range tasks.Roles {
		w = codec.AppendArray(w, taskIDs(all[role]), func(w codec.Writer, ids kmsg.TaskIDs) codec.Writer {
			w = codec.AppendArray(w.Text(ids.SubtopologyID), ids.Partitions, codec.Writer.Int32)
			if since == nil || role != tasks.Active {
				return w.End()
			}
			return w.End(codec.Tag{Field: codec.AppendArray(nil, ids.Partitions, func(w codec.Writer, p int32) codec.Writer {
				return w.Int32(since[tasks.Task{Subtopology: ids.SubtopologyID, Partition: p}])
			})})
		})
	}
	return w
}

func (a *application) memberTombstones(id string) (list []coordinator.Record) {
	for _, kind := range []int16{streamsCurrentKey, streamsTargetKey, streamsMemberKey} {
		list = append(list, coordinator.Record{Key: codec.Key(kind, a.id, id)})
	}
	return list
}

// tombstones are asked of a group without members.
func (a *application) tombstones() (list []coordinator.Record) {
	for _, kind := range []int16{streamsAssignmentKey, streamsTopologyKey, streamsGroupKey} {
		list = append(list, coordinator.Record{Key: codec.Key(kind, a.id)})
	}
	return list
}
