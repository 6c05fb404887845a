package sim

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The topics that consumers and Streams subscribe to.
const (
	fixedInput     = "in-fixed"
	growingInput   = "in-growing"
	transientInput = "in-passing" // it is created and deleted while the group runs
)

// inputs are the topics that group members subscribe to. They have several partitions and no logs, since members only
// divide them among themselves, and they exist only in the group coordinator's image. A change takes effect at an index
// of the metadata log, so that a node whose metadata lags sees it late.
type inputs struct {
	topics  []*input
	changes []inputChange
}

type input struct {
	name       string
	id         model.TopicID
	partitions int    // 0: deleted
	created    uint64 // the index from which the metadata has it
}

type inputChange struct {
	from   uint64
	record meta.Record
}

func (in *inputs) byName(name string) *input {
	for _, t := range in.topics {
		if t.name == name {
			return t
		}
	}
	return nil
}

// addTo returns image with the inputs added.
func (in *inputs) addTo(image *meta.Image) *meta.Image {
	var records []meta.Record
	for _, change := range in.changes {
		if change.from <= image.Index {
			records = append(records, change.record)
		}
	}
	with, err := image.After(records, image.Index+1)
	if err != nil {
		panic(err) // the simulator wrote them
	}
	return with
}

// resizeInput creates an input topic or adds partitions to it; 0 partitions deletes it.
func (c *cluster) resizeInput(name string, partitions int) {
	c.w.note(-1, name+" has %d partitions", int64(partitions))
	in, from := &c.inputs, c.newest.Index+1
	add := func(r meta.Record) { in.changes = append(in.changes, inputChange{from, r}) }
	t := in.byName(name)
	if t == nil {
		t = &input{name: name, id: c.newID(), created: from}
		in.topics = append(in.topics, t)
		add(&meta.TopicRecord{Name: name, ID: t.id})
	}
	for i := t.partitions; i < partitions; i++ {
		on := []model.NodeID{c.randomNode().id()}
		add(&meta.PartitionRecord{Topic: t.id, Index: model.Partition(i),
			Replicas: on, ISR: on, Leader: model.NoNode})
	}
	t.partitions = partitions
	if partitions == 0 {
		add(&meta.RemoveTopicRecord{ID: t.id})
	}
	for _, s := range c.instances {
		s.rejoinsNeeded++
	}
	// Any entry advances the metadata log to that index. The setting has no effect in the simulator.
	c.submitUntil(controller.AlterConfigs{Resources: []controller.AlterResource{{
		Resource: meta.Resource{Type: meta.TopicResource, Name: c.topics[0]},
		Ops:      []controller.ConfigOp{{Name: "retention.ms", Value: new(strconv.FormatUint(from, 10))}},
	}}}, func(image *meta.Image) bool { return image.Index >= from })
}

// changeInputs grows, creates or deletes an input topic.
func (c *cluster) changeInputs() {
	switch transient := c.inputs.byName(transientInput); {
	case c.w.chance(0.5):
		c.resizeInput(growingInput, c.inputs.byName(growingInput).partitions+1)
	case transient == nil:
		c.resizeInput(transientInput, 1+c.w.rng.IntN(3))
	case transient.partitions > 0:
		c.resizeInput(transientInput, 0)
	}
}

// awaitsCreation reports whether a topic is an input that no node has yet, so that no client can know of it.
func (c *cluster) awaitsCreation(topic string) bool {
	t := c.inputs.byName(topic)
	return t != nil && t.created > c.newest.Index
}

// partitionsOf lists the current partitions of topics, which may be inputs or topics with a log.
func (c *cluster) partitionsOf(topics []string) (all []model.TopicPartition) {
	for _, name := range topics {
		if t := c.inputs.byName(name); t != nil {
			for i := range model.Partition(t.partitions) {
				all = append(all, model.TopicPartition{Topic: name, Partition: i})
			}
		} else if slices.Contains(c.topics, name) {
			all = append(all, model.TopicPartition{Topic: name})
		}
	}
	return all
}

// topicName finds the name of an input or of a topic with a log.
func (c *cluster) topicName(id model.TopicID) string {
	for _, t := range c.inputs.topics {
		if t.id == id {
			return t.name
		}
	}
	return c.newest.Topics.ByID(id).Name
}

func comparePartitions(a, b model.TopicPartition) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// byTopic groups sorted partitions by topic for a request. It never returns nil, which would mean "unchanged".
func byTopic[T any](partitions []model.TopicPartition, entry func(topic string, indexes []int32) T) []T {
	list := []T{}
	var indexes []int32
	for i, p := range partitions {
		indexes = append(indexes, int32(p.Partition))
		if i+1 == len(partitions) || partitions[i+1].Topic != p.Topic {
			list, indexes = append(list, entry(p.Topic, indexes)), nil
		}
	}
	return list
}

// fromTopics is the reverse of byTopic.
func fromTopics[T any](list []T, entry func(T) (topic string, indexes []int32)) (partitions []model.TopicPartition) {
	for _, e := range list {
		topic, indexes := entry(e)
		for _, i := range indexes {
			partitions = append(partitions, model.TopicPartition{Topic: topic, Partition: model.Partition(i)})
		}
	}
	slices.SortFunc(partitions, comparePartitions)
	return partitions
}
