package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/model"
)

// KeptTopic is a deleted topic that can be brought back (ADR 28). Its partitions are as they were
// at the deletion, except that replicas which have lost data since are marked.
type KeptTopic struct {
	Topic
	Settings       map[string]string
	Deleted, Until model.Timestamp
}

// KeptTopics is the set of them. Several may have one name. Invariant: none has the id of a topic.
type KeptTopics struct{ byID table[idKey, *KeptTopic] }

// ByID finds a kept topic; nil where there is none.
func (k KeptTopics) ByID(id model.TopicID) *KeptTopic {
	topic, _ := k.byID.get(idKey(id))
	return topic
}

// Len is the number of kept topics.
func (k KeptTopics) Len() int { return k.byID.length }

// All yields every kept topic, in no particular order.
func (k KeptTopics) All() iter.Seq[*KeptTopic] {
	return func(yield func(*KeptTopic) bool) {
		k.byID.all(func(_ idKey, topic *KeptTopic) bool { return yield(topic) })
	}
}

// Sorted is every kept topic, in the order of their deletion.
func (k KeptTopics) Sorted() []*KeptTopic {
	if k.Len() == 0 {
		return nil // sorting allocates even where there is nothing
	}
	return slices.SortedFunc(k.All(), func(a, b *KeptTopic) int {
		return cmp.Or(cmp.Compare(a.Deleted, b.Deleted), bytes.Compare(a.ID[:], b.ID[:]))
	})
}

// Holds reports whether a topic is there, or can be brought back.
func (i *Image) Holds(id model.TopicID) bool {
	return i.Topics.ByID(id) != nil || i.Kept.ByID(id) != nil
}

// UndeletedIn returns the leader epoch in which a partition was last brought back, or 0.
func (t *Topic) UndeletedIn(p model.Partition) model.LeaderEpoch {
	if int(p) >= len(t.Undeleted) {
		return 0
	}
	return t.Undeleted[p]
}

// KeepTopicRecord removes a topic as RemoveTopicRecord does, and makes it a kept one.
type KeepTopicRecord struct {
	ID             model.TopicID
	Deleted, Until model.Timestamp
}

// Type implements Record.
func (*KeepTopicRecord) Type() RecordType { return KeepTopicType }

func (*KeepTopicRecord) since() Version { return Version3 }

func (r *KeepTopicRecord) encode(b []byte, _ uint64) []byte {
	b = append(b, r.ID[:]...)
	b = binary.AppendVarint(b, int64(r.Deleted))
	return binary.AppendVarint(b, int64(r.Until))
}

func (r *KeepTopicRecord) decode(d *decoder) {
	r.ID, r.Deleted, r.Until = d.uuid(), model.Timestamp(d.int64()), model.Timestamp(d.int64())
}

func (r *KeepTopicRecord) apply(e *editor) error {
	t, ok := e.byID.get(idKey(r.ID))
	if !ok {
		return fmt.Errorf("there is no topic with id %s", r.ID)
	}
	values, _ := e.configs.get(Resource{Type: TopicResource, Name: t.Name})
	e.kept.set(idKey(r.ID), &KeptTopic{Topic: *t, Settings: values, Deleted: r.Deleted, Until: r.Until})
	return (&RemoveTopicRecord{ID: r.ID}).apply(e)
}

// UndeleteTopicRecord brings a kept topic back with its settings. In a snapshot the topic is there
// already, and only gets its Epochs.
type UndeleteTopicRecord struct {
	ID     model.TopicID
	Epochs []model.LeaderEpoch // see Topic.Undeleted
}

// Type implements Record.
func (*UndeleteTopicRecord) Type() RecordType { return UndeleteTopicType }

func (*UndeleteTopicRecord) since() Version { return Version3 }

func (r *UndeleteTopicRecord) encode(b []byte, _ uint64) []byte {
	b = append(b, r.ID[:]...)
	b = binary.AppendUvarint(b, uint64(len(r.Epochs)))
	for _, epoch := range r.Epochs {
		b = binary.AppendVarint(b, int64(epoch))
	}
	return b
}

func (r *UndeleteTopicRecord) decode(d *decoder) {
	r.ID = d.uuid()
	for range d.count(1) {
		r.Epochs = append(r.Epochs, model.LeaderEpoch(d.int32()))
	}
}

func (r *UndeleteTopicRecord) apply(e *editor) error {
	t, err := e.topic(r.ID)
	if err != nil {
		return err
	}
	t.Undeleted = r.Epochs
	kept, ok := e.kept.get(idKey(r.ID))
	if !ok {
		return nil
	}
	if _, taken := e.byName.get(nameKey(t.Name)); taken {
		return fmt.Errorf("there is a topic %q already", t.Name)
	}
	e.kept.delete(idKey(r.ID))
	e.putTopic(t)
	if len(kept.Settings) > 0 {
		e.configs.set(Resource{Type: TopicResource, Name: t.Name}, kept.Settings)
	}
	return nil
}

// PurgeTopicRecord forgets a kept topic. Only then may nodes remove its files.
type PurgeTopicRecord struct{ ID model.TopicID }

// Type implements Record.
func (*PurgeTopicRecord) Type() RecordType { return PurgeTopicType }

func (*PurgeTopicRecord) since() Version { return Version3 }

func (r *PurgeTopicRecord) encode(b []byte, _ uint64) []byte { return append(b, r.ID[:]...) }
func (r *PurgeTopicRecord) decode(d *decoder)                { r.ID = d.uuid() }

func (r *PurgeTopicRecord) apply(e *editor) error {
	if _, ok := e.kept.get(idKey(r.ID)); !ok {
		return fmt.Errorf("no topic with id %s is kept", r.ID)
	}
	e.kept.delete(idKey(r.ID))
	return nil
}

// keptTopic is a kept topic that may be changed.
func (e *editor) keptTopic(id model.TopicID) (*Topic, error) {
	kept, ok := e.kept.get(idKey(id))
	if !ok {
		return nil, fmt.Errorf("there is no topic with id %s", id)
	}
	if e.ownTopics[id] {
		return &kept.Topic, nil
	}
	own := *kept
	own.Partitions = slices.Clone(kept.Partitions)
	e.ownTopic(id)
	e.kept.set(idKey(id), &own)
	return &own.Topic, nil
}

// yieldKept creates and deletes each kept topic. It comes before the topics, which may have the
// same names.
func (i *Image) yieldKept(yield func(Record) bool) bool {
	for _, t := range i.Kept.Sorted() {
		if !t.yieldRecords(yield) {
			return false
		}
		for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
			if !yield(&ConfigRecord{Resource: Resource{Type: TopicResource, Name: t.Name}, Name: name, Value: t.Settings[name]}) {
				return false
			}
		}
		if !yield(&KeepTopicRecord{ID: t.ID, Deleted: t.Deleted, Until: t.Until}) {
			return false
		}
	}
	return true
}
