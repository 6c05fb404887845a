package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
	"github.com/chronik/chronik/internal/kafka/codec"
)

func (sg *streamsGroup) replay(kind int16, key *codec.Reader, value []byte) error {
	var member string
	if kind == streamsMemberKey || kind == streamsTargetKey || kind == streamsCurrentKey {
		member = key.KeyText()
		if key.Err() != nil {
			return key.Err()
		}
	}
	switch m := sg.members[member]; {
	case value != nil:
		r := codec.ReadValue(value)
		apply := sg.decode(kind, member, r)
		if r.Err() == nil {
			apply()
		}
		return r.Err()
	case kind == streamsTopologyKey:
		sg.topology = nil
	case m == nil:
	case kind == streamsMemberKey: // its other records are deleted in the same batch
		sg.dropMember(m)
	case kind == streamsTargetKey:
		m.setTarget(tasks.Assignment{})
	case kind == streamsCurrentKey:
		sg.setAssignment(m, currentAssignment{})
	}
	return nil
}

// decode decodes a value, and returns the function that applies it, so that a corrupt value changes nothing.
func (sg *streamsGroup) decode(kind int16, member string, r *codec.Reader) (apply func()) {
	switch kind {
	case streamsGroupKey:
		epoch, c := r.Int32(), readGroupMetadata(r)
		return func() { sg.recorded, sg.epoch, sg.groupMetadata = true, epoch, c }
	case streamsAssignmentKey:
		return sg.readAssignment(r)
	case streamsTopologyKey:
		t := &topology.Topology{Epoch: r.Int32(), Subtopologies: codec.ReadArray(r, readSubtopology)}
		if err := topology.Check(t); err != nil {
			r.Fail(err)
		}
		return func() { sg.setTopology(t) }
	case streamsMemberKey:
		t := readMemberMetadata(r)
		return func() { sg.setMetadata(sg.memberForReplay(member), t) }
	case streamsTargetKey:
		target := readTasks(r, nil)
		return func() { sg.memberForReplay(member).setTarget(target) }
	}
	d := currentAssignment{
		epoch: r.Int32(), previous: r.Int32(), state: memberState(r.Int8()) - firstStreamsState, activeSince: make(map[tasks.Task]int32),
	}
	d.assigned, d.revoking = readTasks(r, &d), readTasks(r, &d)
	return func() { sg.setAssignment(sg.memberForReplay(member), d) }
}

// memberForReplay returns the member that a record is about, and creates it if necessary: any of its records may come first.
func (sg *streamsGroup) memberForReplay(id string) *streamsMember {
	if sg.members[id] == nil {
		sg.members[id] = &streamsMember{id: id, warmups: make(map[tasks.Task]warmupProgress)}
	}
	return sg.members[id]
}

func readGroupMetadata(r *codec.Reader) (c groupMetadata) {
	c.hash, c.validated = r.Int64(), notValidated
	r.End(func(tag uint32, field *codec.Reader) {
		switch tag {
		case validatedTag:
			c.validated = field.Int32()
		case settingsTag:
			pairs := readPairs(field)
			c.standbys, c.warmups, c.rackTags = pairs[standbysName], pairs[warmupsName], pairs[rackTagsName]
		case emptySinceTag:
			c.emptySince = time.UnixMilli(field.Int64())
		case shutdownTag:
			c.shutdownBy = field.Text()
		}
	})
	return c
}

func readSubtopology(r *codec.Reader) topology.Subtopology {
	defer r.End(nil)
	names := func() []string { return codec.ReadArray(r, (*codec.Reader).Text) }
	indexes := func() []int16 { return codec.ReadArray(r, (*codec.Reader).Int16) }
	return topology.Subtopology{
		SubtopologyID: r.Text(), SourceTopics: names(), SourceTopicRegex: names(),
		StateChangelogTopics:  codec.ReadArray(r, readInternalTopic),
		RepartitionSinkTopics: names(), RepartitionSourceTopics: codec.ReadArray(r, readInternalTopic),
		CopartitionGroups: codec.ReadArray(r, func(r *codec.Reader) topology.Copartition {
			defer r.End(nil)
			return topology.Copartition{SourceTopics: indexes(), SourceTopicRegex: indexes(), RepartitionSourceTopics: indexes()}
		}),
	}
}

func readInternalTopic(r *codec.Reader) kmsg.TopicInfo {
	defer r.End(nil)
	return kmsg.TopicInfo{Topic: r.Text(), NumPartitions: r.Int32(), ReplicationFactor: r.Int16(), Configs: codec.ReadArray(r, readPair)}
}

func readPair(r *codec.Reader) kmsg.TopicInfoConfig {
	defer r.End(nil)
	return kmsg.TopicInfoConfig{Key: r.Text(), Value: r.Text()}
}

func readPairs(r *codec.Reader) map[string]string {
	pairs := make(map[string]string)
	for _, pair := range codec.ReadArray(r, readPair) {
		pairs[pair.Key] = pair.Value
	}
	return pairs
}

func readMemberMetadata(r *codec.Reader) *memberMetadata {
	t := &memberMetadata{
		instance: r.Text(), rack: r.Text(), client: Client{ID: r.Text(), Host: r.Text()},
		rebalanceTimeout: millis(r.Int32()), topologyEpoch: r.Int32(), process: r.Text(),
	}
	if r.Int8() >= 0 {
		t.endpoint = &endpoint{r.Text(), uint16(r.Int16())}
		r.End(nil)
	}
	t.tags = readPairs(r)
	r.End(func(tag uint32, _ *codec.Reader) { t.reports = t.reports || tag == reportsTag })
	return t
}

// readTasks decodes an assignment. It stores the assignment epochs of active tasks in d, unless d is nil.
func readTasks(r *codec.Reader, d *currentAssignment) (all tasks.Assignment) {
	for role := range tasks.Roles {
		for n := r.Count(); n > 0 && r.Err() == nil; n-- {
			id, partitions := r.Text(), codec.ReadArray(r, (*codec.Reader).Int32)
			var since []int32
			r.End(func(tag uint32, field *codec.Reader) {
				if tag == 0 {
					since = codec.ReadArray(field, (*codec.Reader).Int32)
				}
			})
			for i, p := range partitions {
				t := tasks.Task{Subtopology: id, Partition: p}
				all[role] = append(all[role], t)
				switch {
				case d == nil || role != tasks.Active:
				case i < len(since):
					d.activeSince[t] = since[i]
				default:
					d.activeSince[t] = d.epoch
				}
			}
		}
		all[role] = tasks.NewSet(all[role])
	}
	return all
}
