package transaction

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A soft-deleted topic takes no markers. But it may be undeleted (ADR 28), and must then show the same outcome as
// the transaction's other topics. So its markers are deferred: the transactional id continues without them, and
// they are sent when the topic is undeleted, or dropped when it is purged.
//
// Invariants: deferred markers are in the log before the record that completes their transaction, and the id adds
// the topic to no other transaction before their tombstone is in the log.

// deferred are the markers of one transaction for one topic.
type deferred struct {
	// txn is the decided transaction, with that topic and its partitions alone.
	*txn
	sending bool
}

func (d *deferred) topic() topicLifetime { return d.topics[0] }

// in returns the part of a transaction that is in one of its topics.
func (t *txn) in(topic topicLifetime) *txn {
	part := *t
	part.topics = []topicLifetime{topic}
	part.partitions = slices.DeleteFunc(slices.Clone(t.partitions), func(p model.TopicPartition) bool { return p.Topic != topic.name })
	return &part
}

func (s *Transactions) putDeferred(t *txn) {
	s.removeDeferred(t.id, t.topics[0].id)
	s.deferred[t.id] = append(s.deferred[t.id], &deferred{txn: t})
}

func (s *Transactions) removeDeferred(id string, topic model.TopicID) {
	s.deferred[id] = slices.DeleteFunc(s.deferred[id], func(d *deferred) bool { return d.topic().id == topic })
	if len(s.deferred[id]) == 0 {
		delete(s.deferred, id)
	}
}

// allDeferred returns all deferred markers, sorted by transactional id.
func (s *Transactions) allDeferred() (all []*deferred) {
	for _, id := range slices.Sorted(maps.Keys(s.deferred)) {
		all = append(all, s.deferred[id]...)
	}
	return all
}

// deferMarkers completes a transaction that has its markers everywhere but in the deleted topics.
func (s *Transactions) deferMarkers(now time.Time, t *txn, deleted []topicLifetime) outcome {
	var out outcome
	var parts []*txn
	image := s.image()
	for _, topic := range deleted {
		if image.Holds(topic.id) {
			parts = append(parts, t.in(topic))
		}
	}
	for _, part := range parts {
		out.Records = append(out.Records, deferredRecord(part))
	}
	out.Divisible, out.Then = true, func() outcome {
		for _, part := range parts {
			s.putDeferred(part)
		}
		s.due.Set(deadline{kind: checkDeferred}, now) // a topic may have been undeleted already
		s.install(t.complete(now))
		return s.resumeWaiting(now, t.id)
	}
	return s.retryOnFailure(now, deadline{resendMarkers, t.id}, out)
}

// TopicsChanged sends the deferred markers of undeleted topics, and drops those of purged ones.
func (s *Transactions) TopicsChanged(now time.Time) outcome {
	var out outcome
	var purged []*deferred
	image := s.image()
	for _, d := range s.allDeferred() {
		switch {
		case d.sending:
		case !image.Holds(d.topic().id):
			purged = append(purged, d)
		case !d.topic().isDeleted(image):
			d.sending = true
			m := s.markers(d.txn)
			m.Deferred = true
			out.Effects = append(out.Effects, m)
		}
	}
	if len(purged) == 0 {
		return out
	}
	return out.AndThen(func() outcome { return s.dropDeferred(now, purged...) })
}

// deferredWritten ends the delivery of deferred markers. The topic may have been deleted again.
func (s *Transactions) deferredWritten(now time.Time, m Markers) outcome {
	for _, d := range s.deferred[m.ID] {
		if d.number != m.Txn.Number || d.topic() != m.topics[0] {
			continue
		}
		d.sending = false
		if len(m.deleted) > 0 {
			return s.TopicsChanged(now)
		}
		return s.dropDeferred(now, d)
	}
	return outcome{}
}

func (s *Transactions) dropDeferred(now time.Time, some ...*deferred) outcome {
	out := outcome{Divisible: true}
	for _, d := range some {
		out.Records = append(out.Records, deferredTombstone(d.txn))
	}
	return s.retryOnFailure(now, deadline{kind: checkDeferred}, out)
}

// awaitsDeferred reports whether one of the partitions may still lack a marker of an earlier
// transaction of the id.
func (s *Transactions) awaitsDeferred(id string, partitions []model.TopicPartition) bool {
	for _, d := range s.deferred[id] {
		topic := d.topic()
		if other := s.image().Topics.ByName(topic.name); other != nil && other.ID != topic.id {
			continue
		}
		if slices.ContainsFunc(partitions, func(p model.TopicPartition) bool { return p.Topic == topic.name }) {
			return true
		}
	}
	return false
}
