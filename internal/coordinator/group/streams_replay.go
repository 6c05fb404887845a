package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
)

func (a *application) replay(kind int16, key *codec.Reader, value []byte) error {
	var member string
	if kind == streamsMemberKey || kind == streamsTargetKey || kind == streamsCurrentKey {
		if member = key.KeyText(); key.Err() != nil {
			return key.Err()
		}
	}
	switch m := a.members[member]; {
	case value != nil:
		r := codec.ReadValue(value)
		if apply := a.read(kind, member, r); r.Err() == nil {
			apply()
		}
		return r.Err()
	case kind == streamsTopologyKey:
		a.topology = nil
	case m == nil:
	case kind == streamsMemberKey: // its other records are deleted in the same batch
		a.forget(m)
	case kind == streamsTargetKey:
		m.setTarget(tasks.Assignment{})
	case kind == streamsCurrentKey:
		a.setDuties(m, duties{})
	}
	return nil
}

// read reads a value, and returns what applies it. A value that is damaged changes nothing.
func (a *application) read(kind int16, member string, r *codec.Reader) (apply func()) {
	switch kind {
	case streamsGroupKey:
		epoch, c := r.Int32(), readCharter(r)
		return func() { a.recorded, a.epoch, a.charter = true, epoch, c }
	case streamsAssignmentKey:
		epoch, at := r.Int32(), int64(0)
		r.End(func(tag uint32, field *codec.Reader) {
			if tag == 0 {
				at = field.Int64()
			}
		})
		return func() { a.assignmentEpoch, a.assignedAt = epoch, time.UnixMilli(at) }
	case streamsTopologyKey:
		t := &topology.Topology{Epoch: r.Int32(), Subtopologies: codec.ReadArray(r, readSubtopology)}
		if err := topology.Check(t); err != nil {
			r.Fail(err)
		}
		return func() { a.setTopology(t) }
	case streamsMemberKey:
		t := readTraits(r)
		return func() { a.setTraits(a.replayed(member), t) }
	case streamsTargetKey:
		target := readTasks(r, nil)
		return func() { a.replayed(member).setTarget(target) }
	}
	d := duties{epoch: r.Int32(), previous: r.Int32(), state: memberState(r.Int8()) - firstStreamsState, since: make(map[tasks.Task]int32)}
	d.assigned, d.revoking = readTasks(r, &d), readTasks(r, &d)
	return func() { a.setDuties(a.replayed(member), d) }
}

// replayed is the member that a record is about. Any of its records may be the first.
func (a *application) replayed(id string) *thread {
	if a.members[id] == nil {
		a.members[id] = &thread{id: id, recovery: recovery{warming: make(map[tasks.Task]warming)}}
	}
	return a.members[id]
}

func readCharter(r *codec.Reader) (c charter) {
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
		SubtopologyID: r.Text(), SourceTopics: names(), SourceTopicRegex: names(), StateChangelogTopics: codec.ReadArray(r, readInternalTopic),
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

func readTraits(r *codec.Reader) *traits {
	t := &traits{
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

// readTasks enters the epochs of active tasks into d, unless that is nil.
func readTasks(r *codec.Reader, d *duties) (all tasks.Assignment) {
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
				switch all[role] = append(all[role], t); {
				case d == nil || role != tasks.Active:
				case i < len(since):
					d.since[t] = since[i]
				default:
					d.since[t] = d.epoch
				}
			}
		}
		all[role] = tasks.NewSet(all[role])
	}
	return all
}
