package modeltest

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// batch is the model of a record batch.
type batch struct {
	partition *partition
	entries   []*entry
	bytes     []byte
	producer  *record.Producer // nil: it is not idempotent
	txn       *transaction     // nil: none
	sent      time.Time        // first
	located   time.Time        // when its offset became known
	padding   int              // how many bytes its last value has beyond the usual
	schema    int32            // the id in its values; 0: none
	flawed    bool             // its last value does not pass validation

	// leaderOffset is the offset that a leader has answered to acks=1, in a harmless scenario; nil: none.
	leaderOffset *int64

	attempts     int  // that may have reached a log
	acknowledged bool // with acks=all
	refused      bool // it must never be in the log
	forgotten    bool // a promoted mirror may lack its producer's state, or a topic refuse its retry
	offDisk      bool // it may be only in the object store, whatever the local retention
	adopted      bool // Kafka has written it
	deleteAsked  bool // a new leader has not answered a DeleteRecords up to its high watermark, which may have come after it
}

// timestampJitter is how far timestamps lie in the past at most, so that they are not in order.
const timestampJitter = 50 * time.Millisecond

// largeBatchKiB is the size from which a batch bypasses the journal.
const largeBatchKiB = 128

// newBatch makes a batch of a partition. Its records have keys in a row, the first may be a tombstone, and the last may be
// longer by some KiB.
func (w *world) newBatch(p *partition, a arguments, producer *record.Producer, txn *transaction) *batch {
	b := &batch{partition: p, producer: producer, txn: txn, sent: time.Now()}
	options := record.BuildOptions{Producer: producer, Transactional: txn != nil}
	if a["compressed"] == 1 {
		options.Codec = record.CodecSnappy
	}
	builder := record.NewBuilder(options)
	count := max(a["records"], 1)
	for i := range count {
		number := int64(w.nextNumber())
		e := &entry{
			id: fmt.Sprint("r", number), key: fmt.Sprint("k", a["key"]+i), tombstone: i == 0 && a["tombstone"] == 1,
			timestamp: b.sent.UnixMilli() - number*17%timestampJitter.Milliseconds(), batch: b, offset: unknown, epoch: unknown,
		}
		flaw := 0
		if i == count-1 && !e.tombstone {
			flaw, b.padding = a["flaw"], a["kib"]<<10
		}
		if !e.tombstone {
			e.value, b.schema = w.encode(p.topic, e.id+strings.Repeat("_", b.padding), flaw)
			b.flawed = flaw != 0
		}
		e.appendTo(builder)
		b.entries, w.records[e.id] = append(b.entries, e), e
	}
	b.bytes = builder.Build()
	p.batches = append(p.batches, b)
	return b
}

// rewritten returns another attempt at a batch, in which a function has changed each record.
func (b *batch) rewritten(change func(*entry)) *batch {
	builder := record.NewBuilder(record.BuildOptions{Producer: b.producer, Transactional: b.txn != nil})
	for _, original := range b.entries {
		e := *original
		change(&e)
		e.appendTo(builder)
	}
	attempt := *b
	attempt.bytes = builder.Build()
	return &attempt
}

func (e *entry) appendTo(builder *record.Builder) {
	builder.Append(model.Timestamp(e.timestamp), []byte(e.key), e.value, record.Header{Key: "id", Value: []byte(e.id)})
}

// produce sends a batch once, and records where it is if it is acknowledged by all.
func (w *world) produce(l leader, b *batch, acks int16) error {
	p, version := b.partition, int16(13)
	req := &kmsg.ProduceRequest{Acks: acks, TimeoutMillis: requestTimeoutMillis, Topics: []kmsg.ProduceRequestTopic{{
		Topic: p.topic.name, TopicID: p.topic.id, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.number, Records: b.bytes}},
	}}}
	if b.txn != nil {
		req.TransactionID, version = &b.txn.producer.transactionalID, b.txn.producer.version(11, 13)
	}
	base := int64(unknown)
	resp, err := ask[*kmsg.ProduceResponse](w, l.node, version, req)
	if err == nil {
		answer := resp.Topics[0].Partitions[0]
		base, err = answer.BaseOffset, kerr.ErrorForCode(answer.ErrorCode)
	}
	w.tracef("    %s at node %d: %d records from %s, producer %v: offset %d, %v",
		p, l.id, len(b.entries), b.entries[0].id, b.producer, base, err)
	w.checkVerdict(l, b, err)
	if !isAny(err, errNotSent, kerr.NotEnoughReplicas, kerr.OutOfOrderSequenceNumber, kerr.InvalidProducerEpoch) &&
		!w.noRoomForProducer(err, kerr.PolicyViolation) {
		b.attempts++
	}
	if err == nil && acks == 1 && w.harmless {
		b.leaderOffset = &base
	}
	if err == nil && acks == -1 {
		b.acknowledged = true
		if len(b.bytes) >= largeBatchKiB<<10 {
			l.process.watch.seeLargeBatch(p)
		}
		w.locate(b, base, fmt.Sprint("the answer of node ", l.id))
	}
	return err
}

// write sends records of a producer that is not idempotent. After a failure it sends others.
func (w *world) write(a arguments) bool {
	p := w.partition(a)
	return p != nil && w.try(func() error {
		return w.atLeader(p, func(l leader) error {
			b := w.newBatch(p, a, nil, nil)
			err := w.produce(l, b, int16(a["acks"]))
			b.refused = b.attempts == 0
			if errors.Is(err, kerr.NotEnoughReplicas) {
				time.Sleep(time.Second) // few batches for the model to keep
			}
			return err
		})
	})
}

// trickle writes one key to all partitions again and again while time passes. Segments are sealed
// and compacted, and tombstones and markers expire, only while a log is written.
func (w *world) trickle(a arguments) (written bool) {
	for range a["batches"] {
		for i := range w.partitions() {
			written = w.write(arguments{"partition": i, "key": 9, "acks": -1}) || written
		}
		time.Sleep(a.duration("pause-ms"))
	}
	return written
}
