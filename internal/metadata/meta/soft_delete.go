package meta

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// SoftDeletedTopic is a deleted topic that can still be undeleted (ADR 28). Its partitions are as they were at the deletion,
// except that replicas which have lost data since are marked as lost.
type SoftDeletedTopic struct {
	Topic
	Settings       map[string]string
	Deleted, Until model.Timestamp
}

// SoftDeletedTopics is the set of soft-deleted topics. Several may have the same name. Invariant: none has the id of a live topic.
type SoftDeletedTopics struct {
	byID table[idKey, *SoftDeletedTopic]
}

// ByID returns the soft-deleted topic with an id, or nil.
func (k SoftDeletedTopics) ByID(id model.TopicID) *SoftDeletedTopic {
	topic, _ := k.byID.get(idKey(id))
	return topic
}

// Len is the number of soft-deleted topics.
func (k SoftDeletedTopics) Len() int { return k.byID.length }

// All yields every soft-deleted topic, in no particular order.
func (k SoftDeletedTopics) All() iter.Seq[*SoftDeletedTopic] {
	return func(yield func(*SoftDeletedTopic) bool) {
		k.byID.all(func(_ idKey, topic *SoftDeletedTopic) bool { return yield(topic) })
	}
}

// Sorted returns the soft-deleted topics in the order of their deletion.
func (k SoftDeletedTopics) Sorted() []*SoftDeletedTopic {
	if k.Len() == 0 {
		return nil // sorting allocates even for an empty set
	}
	return slices.SortedFunc(k.All(), func(a, b *SoftDeletedTopic) int {
		return cmp.Or(cmp.Compare(a.Deleted, b.Deleted), bytes.Compare(a.ID[:], b.ID[:]))
	})
}

// Holds reports whether a topic is live or soft-deleted.
func (i *Image) Holds(id model.TopicID) bool {
	return i.Topics.ByID(id) != nil || i.SoftDeleted.ByID(id) != nil
}

// UndeletedIn returns the leader epoch in which a partition was last undeleted, or 0.
func (t *Topic) UndeletedIn(p model.Partition) model.LeaderEpoch {
	if int(p) >= len(t.Undeleted) {
		return 0
	}
	return t.Undeleted[p]
}

// SoftDeleteTopicRecord removes a topic as RemoveTopicRecord does, and adds it to the soft-deleted topics.
type SoftDeleteTopicRecord struct {
	ID             model.TopicID
	Deleted, Until model.Timestamp
}

// Type implements Record.
func (*SoftDeleteTopicRecord) Type() RecordType { return SoftDeleteTopicType }

func (*SoftDeleteTopicRecord) since() Version { return Version3 }

func (r *SoftDeleteTopicRecord) encode(b []byte, _ uint64) []byte {
	b = append(b, r.ID[:]...)
	b = binary.AppendVarint(b, int64(r.Deleted))
	return binary.AppendVarint(b, int64(r.Until))
}

func (r *SoftDeleteTopicRecord) decode(d *decoder) {
	r.ID, r.Deleted, r.Until = d.uuid(), model.Timestamp(d.int64()), model.Timestamp(d.int64())
}

func (r *SoftDeleteTopicRecord) apply(e *editor) error {
	t, ok := e.byID.get(idKey(r.ID))
	if !ok {
		return fmt.Errorf("there is no topic with id %s", r.ID)
	}
	values, _ := e.configs.get(Resource{Type: TopicResource, Name: t.Name})
	e.softDeleted.set(idKey(r.ID), &SoftDeletedTopic{Topic: *t, Settings: values, Deleted: r.Deleted, Until: r.Until})
	return (&RemoveTopicRecord{ID: r.ID}).apply(e)
}

// UndeleteTopicRecord restores a soft-deleted topic with its settings. In a snapshot the topic already exists, and the
// record only sets its Epochs.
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
	softDeleted, ok := e.softDeleted.get(idKey(r.ID))
	if !ok {
		return nil
	}
	if _, taken := e.byName.get(nameKey(t.Name)); taken {
		return fmt.Errorf("there is a topic %q already", t.Name)
	}
	e.softDeleted.delete(idKey(r.ID))
	e.putTopic(t)
	e.countPartitions(t.Name, len(t.Partitions))
	if len(softDeleted.Settings) > 0 {
		resource := Resource{Type: TopicResource, Name: t.Name}
		e.configs.set(resource, softDeleted.Settings)
		e.next.Configs.count(resource, softDeleted.Settings, 1)
	}
	return nil
}

// PurgeTopicRecord removes a soft-deleted topic for good. Only then may nodes delete its files.
type PurgeTopicRecord struct{ ID model.TopicID }

// Type implements Record.
func (*PurgeTopicRecord) Type() RecordType { return PurgeTopicType }

func (*PurgeTopicRecord) since() Version { return Version3 }

func (r *PurgeTopicRecord) encode(b []byte, _ uint64) []byte { return append(b, r.ID[:]...) }
func (r *PurgeTopicRecord) decode(d *decoder)                { r.ID = d.uuid() }

func (r *PurgeTopicRecord) apply(e *editor) error {
	if _, ok := e.softDeleted.get(idKey(r.ID)); !ok {
		return fmt.Errorf("there is no soft-deleted topic with id %s", r.ID)
	}
	e.softDeleted.delete(idKey(r.ID))
	return nil
}

// softDeletedTopic returns a modifiable copy of a soft-deleted topic.
func (e *editor) softDeletedTopic(id model.TopicID) (*Topic, error) {
	softDeleted, ok := e.softDeleted.get(idKey(id))
	if !ok {
		return nil, fmt.Errorf("there is no topic with id %s", id)
	}
	if e.ownTopics[id] {
		return &softDeleted.Topic, nil
	}
	own := *softDeleted
	own.Topic = softDeleted.clone()
	e.ownTopic(id)
	e.softDeleted.set(idKey(id), &own)
	return &own.Topic, nil
}

// yieldSoftDeleted yields records that create and soft-delete each such topic. They must precede the records of live
// topics, which may have the same names.
func (i *Image) yieldSoftDeleted(yield func(Record) bool) bool {
	for _, t := range i.SoftDeleted.Sorted() {
		if !t.yieldRecords(yield) {
			return false
		}
		for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
			if !yield(&ConfigRecord{Resource: Resource{Type: TopicResource, Name: t.Name}, Name: name, Value: t.Settings[name]}) {
				return false
			}
		}
		if !yield(&SoftDeleteTopicRecord{ID: t.ID, Deleted: t.Deleted, Until: t.Until}) {
			return false
		}
	}
	return true
}
