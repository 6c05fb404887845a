package transaction

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// The records of __transaction_state are Kafka's: a TransactionLogKey with the id, and a
// TransactionLogValue with its state. Version 1 of the value came with Kafka 4.0.
const (
	keyVersion   = 0
	valueVersion = 1

	previousTag = 0 // PreviousProducerId
	nextTag     = 1 // NextProducerId
	versionTag  = 2 // ClientTransactionVersion
)

// chronik's extensions of the records. Kafka's tools skip what they do not know.
const (
	// topicBytes is the size of one topic's entry in the field extension.TransactionTopicsTag.
	topicBytes = 20
	// deferredKeyVersion begins the key of deferred markers, which has the topic's id after the
	// transactional id. The value is the decided transaction, with that topic alone.
	deferredKeyVersion = 1001
)

// noTimestamp is Kafka's -1 in place of a time.
const noTimestamp = -1

func (t *txn) startMillis() int64 {
	if t.started.IsZero() {
		return noTimestamp
	}
	return t.started.UnixMilli()
}

// record encodes the value by hand: kmsg allocates a map for tagged fields that it does not know.
func record(t *txn) coordinator.Record {
	w := make(codec.Writer, 0, 80+48*len(t.topics)+4*len(t.partitions))
	w = w.Int16(valueVersion).Int64(int64(t.producer.ID)).Int16(int16(t.producer.Epoch))
	w = w.Int32(int32(t.timeout.Milliseconds())).Int8(int8(t.state))
	if t.state == Empty {
		w = w.Count(-1) // null
	} else {
		w = w.Count(countTopics(t.partitions))
	}
	for topic, numbers := range byTopic(t.partitions) {
		w = codec.AppendArray(w.Text(topic), numbers, codec.Writer.Int32).End()
	}
	w = w.Int64(t.updated.UnixMilli()).Int64(t.startMillis())
	return coordinator.Record{Key: keyOf(t.id), Value: appendTags(w, t)}
}

// appendTags ends a value with its tagged fields. As in Kafka, one with its default is left out.
func appendTags(w codec.Writer, t *txn) codec.Writer {
	var previous, next, generation, last [8]byte
	tags := make([]codec.Tag, 0, 5)
	id := t.previousID
	if id == model.NoProducerID { // Kafka writes the current id then
		id = t.producer.ID
	}
	tags = append(tags, codec.Tag{Number: previousTag, Field: codec.Writer(previous[:0]).Int64(int64(id))})
	if t.nextID != model.NoProducerID {
		tags = append(tags, codec.Tag{Number: nextTag, Field: codec.Writer(next[:0]).Int64(int64(t.nextID))})
	}
	// A fenced producer must not retry with the previous epoch, so a fence is written as transaction version 0,
	// which implies no lastEpoch.
	if t.version != Version0 && (t.state == Ongoing || t.lastEpoch != model.NoProducerEpoch) {
		tags = append(tags, codec.Tag{Number: versionTag, Field: codec.Writer(generation[:0]).Int16(int16(t.version))})
	}
	if len(t.topics) > 0 {
		ids := make(codec.Writer, 0, 8*topicBytes)
		for _, topic := range t.topics {
			ids = ids.UUID(topic.id).Int32(int32(topic.undeleted))
		}
		tags = append(tags, codec.Tag{Number: extension.TransactionTopicsTag, Field: ids})
	}
	if t.state == Empty && t.lastEpoch != model.NoProducerEpoch {
		tags = append(tags, codec.Tag{Number: extension.LastProducerEpochTag, Field: codec.Writer(last[:0]).Int16(int16(t.lastEpoch))})
	}
	return w.End(tags...)
}

func deferredRecord(t *txn) coordinator.Record {
	r := deferredTombstone(t)
	r.Value = record(t).Value
	return r
}

func deferredTombstone(t *txn) coordinator.Record {
	key := append(keyOf(t.id), t.topics[0].id[:]...)
	binary.BigEndian.PutUint16(key, deferredKeyVersion)
	return coordinator.Record{Key: key}
}

func (s *Transactions) replayDeferred(r coordinator.Record) error {
	const idAt = 4 // after the version and the length
	var topic model.TopicID
	end := len(r.Key) - len(topic)
	if end < idAt {
		return errors.New("the key of deferred markers is too short")
	}
	id := string(r.Key[idAt:end])
	copy(topic[:], r.Key[end:])
	if r.Value == nil {
		s.removeDeferred(id, topic)
		return nil
	}
	t, err := readValue(id, r.Value)
	switch {
	case err != nil:
		return fmt.Errorf("deferred markers of %q: %w", id, err)
	case !t.state.ending() || len(t.topics) != 1 || t.topics[0].id != topic:
		return fmt.Errorf("deferred markers of %q are not those of a decided transaction in topic %s", id, topic)
	}
	s.putDeferred(t)
	return nil
}

// countTopics counts the topics of sorted partitions.
func countTopics(partitions []model.TopicPartition) (n int) {
	for i, p := range partitions {
		if i == 0 || p.Topic != partitions[i-1].Topic {
			n++
		}
	}
	return n
}

// byTopic groups sorted partitions by topic, and yields each topic with its partition numbers.
func byTopic(partitions []model.TopicPartition) func(yield func(string, []int32) bool) {
	return func(yield func(string, []int32) bool) {
		for rest := partitions; len(rest) > 0; {
			topic := rest[0].Topic
			var numbers []int32
			for len(rest) > 0 && rest[0].Topic == topic {
				numbers, rest = append(numbers, int32(rest[0].Partition)), rest[1:]
			}
			if !yield(topic, numbers) {
				return
			}
		}
	}
}

func keyOf(id string) []byte {
	k := kmsg.NewTxnMetadataKey()
	k.Version, k.TransactionalID = keyVersion, id
	return k.AppendTo(make([]byte, 0, 4+len(id)))
}

// tombstone is the record that deletes a transactional id.
func tombstone(id string) coordinator.Record { return coordinator.Record{Key: keyOf(id)} }

// Replay applies a record. For a record that this machine has just produced, it installs the state that the record
// was made from, which includes the fields that are not in the log.
func (s *Transactions) Replay(r coordinator.Record) error {
	var k kmsg.TxnMetadataKey
	if len(r.Key) < 2 {
		return errors.New("transaction record without a key")
	}
	switch binary.BigEndian.Uint16(r.Key) {
	case keyVersion:
	case deferredKeyVersion:
		return s.replayDeferred(r)
	case gapKeyVersion:
		s.replayGap()
		return nil
	default:
		return nil // a record type of a later release
	}
	if err := k.ReadFrom(r.Key); err != nil {
		return fmt.Errorf("transaction record's key: %w", err)
	}
	id := k.TransactionalID
	decided := s.decided
	s.decided = nil
	switch {
	case r.Value == nil:
		s.forget(id)
	case decided != nil && decided.id == id:
		s.install(decided)
	default:
		t, err := readValue(id, r.Value)
		if err != nil {
			return fmt.Errorf("transactional id %q: %w", id, err)
		}
		s.ids[id] = t
	}
	return nil
}

func (s *Transactions) forget(id string) {
	delete(s.ids, id)
	s.due.Cancel(deadline{transactionTimeout, id})
	s.due.Cancel(deadline{writeCompletion, id})
}

// ReadValue decodes the value of a transactional id's record, and checks it.
func ReadValue(b []byte) (v kmsg.TxnMetadataValue, err error) {
	if len(b) < 2 {
		return v, errors.New("value without a version")
	}
	if version := int16(binary.BigEndian.Uint16(b)); version < 0 || version > valueVersion {
		return v, fmt.Errorf("value of version %d, known are 0 to %d", version, valueVersion)
	}
	if err := v.ReadFrom(b); err != nil {
		return v, err
	}
	state := State(v.State)
	switch {
	case !state.valid():
		return v, fmt.Errorf("state %d is not known", v.State)
	case v.ProducerID < 0 || v.ProducerEpoch < 0:
		return v, fmt.Errorf("producer %d with epoch %d", v.ProducerID, v.ProducerEpoch)
	}
	return v, nil
}

func readValue(id string, b []byte) (*txn, error) {
	v, err := ReadValue(b)
	if err != nil {
		return nil, err
	}
	t := &txn{
		id: id, state: State(v.State), producer: Producer{model.ProducerID(v.ProducerID), model.ProducerEpoch(v.ProducerEpoch)},
		previousID: model.ProducerID(v.PreviousProducerID), nextID: model.ProducerID(v.NextProducerID),
		version: Version(v.ClientTransactionVersion), timeout: time.Duration(v.TimeoutMillis) * time.Millisecond,
		updated: time.UnixMilli(v.LastUpdateTimestamp), lastEpoch: model.NoProducerEpoch,
	}
	if v.StartTimestamp != noTimestamp {
		t.started = time.UnixMilli(v.StartTimestamp)
	}
	if t.version == Version2 && t.state != Empty && t.state != Ongoing {
		t.lastEpoch = t.producer.Epoch - 1
		if t.producer.Epoch == 0 { // the transaction has used up the epochs of the previous id
			t.lastEpoch = math.MaxInt16 - 1
		}
	}
	if last, _ := wire.Tagged(&v.UnknownTags, extension.LastProducerEpochTag); len(last) == 2 {
		t.lastEpoch = model.ProducerEpoch(binary.BigEndian.Uint16(last))
	}
	ids, hasIDs := wire.Tagged(&v.UnknownTags, extension.TransactionTopicsTag)
	if hasIDs && len(ids) != topicBytes*len(v.Topics) {
		return nil, fmt.Errorf("%d bytes for the ids of %d topics", len(ids), len(v.Topics))
	}
	for _, topic := range v.Topics {
		if hasIDs {
			t.topics = append(t.topics, topicLifetime{topic.Topic, model.TopicID(ids), model.LeaderEpoch(binary.BigEndian.Uint32(ids[16:]))})
			ids = ids[topicBytes:]
		}
		for _, number := range topic.Partitions {
			t.partitions = append(t.partitions, model.TopicPartition{Topic: topic.Topic, Partition: model.Partition(number)})
		}
	}
	slices.SortFunc(t.partitions, ComparePartitions)
	if t.state.ending() && len(t.partitions) == 0 { // Kafka logs the decision although no marker is awaited
		t = t.complete(t.updated)
		t.stale = false
	}
	return t, nil
}
