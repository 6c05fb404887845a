package modeltest

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
)

// Isolation levels.
const (
	readUncommitted = 0
	readCommitted   = 1
)

// Special timestamps of ListOffsets.
const (
	latest        = -1
	earliest      = -2
	maxTimestamp  = -3
	earliestLocal = -4
)

// Versions of Fetch. The old one is kafka-go's, which gets no batches without records.
const (
	fetchVersion    = 13
	oldFetchVersion = 10
)

// view is everything that a leader serves of a partition.
type view struct {
	leader
	partition          *partition
	start, stable, end int64
	records            []served // by offset
	mirrored           bool     // the leader is a mirror's, with leader epochs and a start of its own
	oldFetch           bool     // it is read with oldFetchVersion
}

func (v *view) String() string { return fmt.Sprintf("%s at node %d", v.partition, v.id) }

// served is a record or a marker in a view.
type served struct {
	offset, timestamp int64
	epoch             int32
	entry             *entry // nil: a marker
	visible           bool   // a consumer gets it under read_committed
}

// read consumes a partition in the middle of a round. The model then requires those records to stay.
func (w *world) read(a arguments) bool {
	p := w.partition(a)
	return p != nil && w.try(func() error {
		return w.atLeader(p, func(l leader) error {
			_, err := w.takeView(l, p)
			return err
		})
	})
}

// takeView reads a partition from its start to its end, and updates the model.
func (w *world) takeView(l leader, p *partition) (*view, error) {
	v := &view{leader: l, partition: p}
	if err := w.listBounds(v); err != nil {
		return nil, err
	}
	w.tracef("    %s, epoch %d: start %d, stable %d, end %d", v, l.epoch, v.start, v.stable, v.end)
	if v.end < p.end && l.epoch == p.epoch {
		w.fail(kindLost, "%s ends at %d, and all below %d was committed", v, v.end, p.end)
	}
	w.learnStart(l, p, v.start, v.end)
	v.oldFetch = (int64(l.id)+v.end)%2 == 0 // so that the replicas of a log are read in both ways
	if err := w.fetchAll(v); err != nil {
		return nil, err
	}
	p.end = max(p.end, v.end)
	return v, nil
}

// listBounds sets a view's start, last stable offset and end.
func (w *world) listBounds(v *view) error {
	for _, bound := range []struct {
		offset    *int64
		timestamp int64
		isolation int8
	}{{&v.start, earliest, readUncommitted}, {&v.stable, latest, readCommitted}, {&v.end, latest, readUncommitted}} {
		answer, err := w.listOffset(v, bound.timestamp, bound.isolation)
		if err != nil {
			return err
		}
		*bound.offset = answer.Offset
	}
	return nil
}

// fetchAll adds the records between its bounds to a view.
func (w *world) fetchAll(v *view) error {
	if err := w.fetchRange(v, v.start, v.stable, readCommitted); err != nil {
		return err
	}
	return w.fetchRange(v, max(v.start, v.stable), v.end, readUncommitted)
}

func (w *world) listOffset(v *view, timestamp int64, isolation int8) (none kmsg.ListOffsetsResponseTopicPartition, _ error) {
	resp, err := ask[*kmsg.ListOffsetsResponse](w, v.node, 8, &kmsg.ListOffsetsRequest{
		ReplicaID: -1, IsolationLevel: isolation, Topics: []kmsg.ListOffsetsRequestTopic{{
			Topic: v.partition.topic.name,
			Partitions: []kmsg.ListOffsetsRequestTopicPartition{{
				Partition: v.partition.number, CurrentLeaderEpoch: v.epoch, Timestamp: timestamp,
			}},
		}},
	})
	if err != nil {
		return none, err
	}
	answer := resp.Topics[0].Partitions[0]
	return answer, kerr.ErrorForCode(answer.ErrorCode)
}

func (w *world) fetch(v *view, offset int64, isolation int8) (*kmsg.FetchResponseTopicPartition, error) {
	if w.store != nil { // also from the middle of an object, as after a seek
		return w.fetchUpTo(v, offset, isolation, []int32{1 << 16, 1, 250}[w.nextNumber()%3])
	}
	return w.fetchUpTo(v, offset, isolation, 1<<16)
}

func (w *world) fetchUpTo(v *view, offset int64, isolation int8, bytes int32) (*kmsg.FetchResponseTopicPartition, error) {
	req, asked := v.fetchRequest(offset)
	req.IsolationLevel, asked.PartitionMaxBytes = isolation, bytes
	version := int16(fetchVersion)
	if v.oldFetch {
		version = oldFetchVersion
	}
	resp, err := ask[*kmsg.FetchResponse](w, v.node, version, req)
	if err != nil {
		return nil, err
	}
	answer := &resp.Topics[0].Partitions[0]
	if v.oldFetch && resp.ThrottleMillis > 0 && answer.ErrorCode == 0 && len(answer.RecordBatches) == 0 {
		return nil, fmt.Errorf("%s: a fetch from %d waits for the object store", v, offset)
	}
	return answer, kerr.ErrorForCode(answer.ErrorCode)
}

// fetchRequest returns a request for a view's partition, and its entry for that partition.
func (v *view) fetchRequest(offset int64) (*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition) {
	asked := kmsg.NewFetchRequestTopicPartition()
	asked.Partition, asked.CurrentLeaderEpoch, asked.FetchOffset = v.partition.number, v.epoch, offset
	req, t := kmsg.NewPtrFetchRequest(), v.partition.topic
	req.Topics = []kmsg.FetchRequestTopic{{Topic: t.name, TopicID: t.id, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
	return req, &req.Topics[0].Partitions[0]
}

// fetchRange adds the records of [from, to) to a view. It filters aborted records as consumers do.
func (w *world) fetchRange(v *view, from, to int64, isolation int8) error {
	for from < to {
		answer, err := w.fetch(v, from, isolation)
		if err != nil {
			return fmt.Errorf("%s: a fetch from %d: %w", v, from, err)
		}
		asked, abortedFrom := from, answer.AbortedTransactions
		for rest := answer.RecordBatches; len(rest) > 0 && from < to; {
			var b record.Batch
			if b, rest, err = record.Split(rest); err != nil {
				break // a response may end within a batch
			}
			covers := func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
				return t.ProducerID == int64(b.ProducerID()) && t.FirstOffset <= int64(b.LastOffset())
			}
			visible := isolation == readCommitted && !(b.Attributes().Transactional() && slices.ContainsFunc(abortedFrom, covers))
			if w.addBatch(v, b, from, visible) {
				abortedFrom = slices.DeleteFunc(abortedFrom, covers)
			}
			from = max(from, int64(b.NextOffset()))
		}
		if from == asked && v.oldFetch && from < answer.HighWatermark {
			return nil // the rest has no records, which checkRecords confirms
		}
		if from == asked {
			return fmt.Errorf("%s: a fetch from %d gets nothing, although offsets go up to %d", v, from, to)
		}
	}
	return nil
}

// addBatch adds the records of a batch to a view, from an offset on. It reports whether the batch
// is an abort marker.
func (w *world) addBatch(v *view, b record.Batch, from int64, visible bool) (aborts bool) {
	w.eachRecord(v.String(), b, func(r record.Record) {
		s := served{offset: int64(r.Offset), timestamp: int64(r.Timestamp), epoch: int32(b.LeaderEpoch())}
		if b.Attributes().Control() {
			kind, _, err := record.ParseControl(r)
			aborts = kind == record.ControlAbort
			other := v.partition.at[s.offset]
			if err != nil || other != nil && !v.partition.gaveUp(s.offset) && !(aborts && w.mayRestoreMarker(v, b, other)) {
				w.fail(kindDiverged, "%s has a marker at %d (%v) in the place of %v", v, s.offset, err, other)
			}
		} else {
			s.entry = w.identify(v.String(), v.partition, r)
			s.visible = visible
		}
		if s.offset >= from {
			w.learnRecord(v, s)
			v.records = append(v.records, s)
		}
	})
	return aborts
}

// mayRestoreMarker reports whether a mirror may have put a marker in the place of a record. The source must have compacted that
// record away, and the marker's producer must have had a transaction before it.
func (w *world) mayRestoreMarker(v *view, marker record.Batch, replaced *entry) bool {
	p := v.partition
	return w.mirror != nil && p.compacted() && (!replaced.committed() || p.compactable(replaced, v.end)) &&
		slices.ContainsFunc(p.batches, func(b *batch) bool {
			return b.txn != nil && b.producer.ID == marker.ProducerID() && b.entries[0].offset < replaced.offset
		})
}

func (w *world) eachRecord(source string, b record.Batch, each func(record.Record)) {
	if err := b.CheckCRC(); err != nil {
		w.fail(kindDiverged, "%s: the batch at %d is damaged: %v", source, b.BaseOffset(), err)
	}
	records, err := b.Records(record.Limits{})
	for more := err == nil; more; {
		var r record.Record
		if r, more, err = records.Next(); more {
			each(r)
		}
	}
	if err != nil {
		w.fail(kindDiverged, "%s: the batch at %d cannot be read: %v", source, b.BaseOffset(), err)
	}
	records.Close()
}

// identify returns the model of a record that was served, and records its offset.
func (w *world) identify(source string, p *partition, r record.Record) *entry {
	var e *entry
	if len(r.Headers) == 1 {
		e = w.records[string(r.Headers[0].Value)]
	}
	if e == nil || e.batch.partition != p || string(r.Key) != e.key || int64(r.Timestamp) != e.timestamp ||
		!bytes.Equal(r.Value, e.value) || (r.Value == nil) != e.tombstone {
		w.fail(kindDiverged, "%s serves %+v, which was not sent to it like that", source, r)
	}
	w.locate(e.batch, int64(r.Offset)-int64(slices.Index(e.batch.entries, e)), source)
	return e
}

// learnRecord records a served record's leader epoch, and that its transaction is committed if
// consumers get it.
func (w *world) learnRecord(v *view, s served) {
	e := s.entry
	if e == nil {
		return
	}
	if !v.mirrored {
		if e.epoch != unknown && e.epoch != s.epoch {
			w.fail(kindDiverged, "%s has %s with leader epoch %d, and it had %d", v, e, s.epoch, e.epoch)
		}
		e.epoch = s.epoch
	}
	if s.visible {
		w.learnVisible(v.String(), e)
	}
}

func (w *world) learnVisible(source string, e *entry) {
	t := e.batch.txn
	if t == nil {
		return
	}
	if t.outcome == open || t.outcome == aborted {
		w.fail(kindAborted, "%s serves %s under read_committed", source, e)
	}
	t.outcome = committed
}
