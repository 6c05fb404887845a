package records

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// recordsMax bounds the records of a request, or of a step of a stream.
	recordsMax = 10_000
	// batchBytesMax is half of the default of max.message.bytes. A topic with a lower limit gets smaller batches.
	batchBytesMax = 512 << 10
	// partitionsAtOnce is how many partitions a request writes to at a time.
	partitionsAtOnce = 32
	// A producer is replaced before it remembers more than sequencesMax partitions, or a counter could overflow.
	sequencesMax = 4096
	sequenceMax  = math.MaxInt32 / 2
	epochMax     = math.MaxInt16 - 2*recordsMax - 1
)

// entry is a record to produce, and what has become of it.
type entry struct {
	// partition is nil until it is chosen.
	partition  *int32
	key, value []byte
	headers    []record.Header
	timestamp  model.Timestamp

	offset int64
	// err is why it is not written, or may not be. An entry that has one is not sent.
	err error
}

// producer is the state of an idempotent producer. kgo's own is not used: it gives neither the broker's reason for
// refusing a record nor the record, and fails all that follow it.
type producer struct {
	id        model.ProducerID
	sequences map[partitionID]*record.Producer // nil: it has no id
}

type partitionID struct {
	topic     [16]byte
	partition int32
}

// produce writes entries to a topic, and gives each its offset or its error. Those without a key and a partition go to
// one partition, which depends on spread. If it fails, nothing is written.
func (l *lease) produce(ctx context.Context, name string, entries []*entry, spread int) error {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	t, err := l.findTopic(ctx, name, true)
	if err == nil {
		err = l.ensureProducer(ctx)
	}
	if err != nil {
		return err
	}
	byKey, keyless := kgo.StickyKeyPartitioner(nil).ForTopic(name), anyPartition(t, spread) // murmur2, as in Java
	byPartition := map[int32][]*entry{}
	for _, e := range entries {
		if e.partition == nil && e.key != nil {
			e.partition = new(int32(byKey.Partition(&kgo.Record{Key: e.key}, len(t.Partitions))))
		}
		e.partition = cmp.Or(e.partition, &keyless)
		e.err = cmp.Or(e.err, checkPartition(t, *e.partition))
		if e.err == nil {
			byPartition[*e.partition] = append(byPartition[*e.partition], e)
		}
	}
	var writers errgroup.Group
	writers.SetLimit(partitionsAtOnce)
	for partition, entries := range byPartition {
		id := partitionID{t.TopicID, partition}
		if l.producer.sequences[id] == nil {
			l.producer.sequences[id] = &record.Producer{ID: l.producer.id}
		}
		w := &writer{lease: l, topic: name, id: id, leader: t.Partitions[partition].Leader, next: l.producer.sequences[id]}
		writers.Go(func() error { w.writeAll(ctx, entries); return nil })
	}
	return writers.Wait()
}

// anyPartition returns a partition, if possible one with a leader.
func anyPartition(t *topic, spread int) int32 {
	for i := range t.Partitions {
		if p := t.Partitions[(spread%len(t.Partitions)+i)%len(t.Partitions)]; p.Leader >= 0 {
			return p.Partition
		}
	}
	return 0
}

func (l *lease) ensureProducer(ctx context.Context) error {
	usable := l.producer.sequences != nil && len(l.producer.sequences) < sequencesMax
	for _, next := range l.producer.sequences {
		usable = usable && next.BaseSequence < sequenceMax && next.Epoch < epochMax
	}
	if usable {
		return nil
	}
	return withRetries(ctx, func() (bool, error) {
		response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, l)
		if err == nil {
			err = kerr.ErrorForCode(response.ErrorCode)
		}
		if err == nil {
			l.producer = producer{model.ProducerID(response.ProducerID), map[partitionID]*record.Producer{}}
		}
		return err == nil || !isRetriable(err), err
	})
}

// writer writes to one partition, a batch at a time.
type writer struct {
	*lease
	topic  string
	id     partitionID
	leader int32            // negative: unknown
	next   *record.Producer // of the next batch
	// failed is why no further batch is sent.
	failed error
}

func (w *writer) writeAll(ctx context.Context, entries []*entry) {
	for len(entries) > 0 {
		n := 0
		for bytes := 0; n < len(entries) && bytes < batchBytesMax; n++ {
			bytes += len(entries[n].key) + len(entries[n].value)
		}
		w.write(ctx, entries[:n])
		entries = entries[n:]
	}
}

// write writes entries as one batch. A broker refuses a batch as a whole, so it is then halved until the records that
// are at fault stand alone.
func (w *writer) write(ctx context.Context, entries []*entry) {
	err := w.failed
	if err == nil {
		err = w.send(ctx, entries)
	}
	switch {
	case err == nil:
		return
	case !refusesContent(err):
		w.failed = err
	case len(entries) > 1:
		w.write(ctx, entries[:len(entries)/2])
		w.write(ctx, entries[len(entries)/2:])
		return
	}
	for _, e := range entries {
		e.err = err
	}
}

// send sends a batch until it is acknowledged or refused. The broker recognizes a repetition by its sequence.
func (w *writer) send(ctx context.Context, entries []*entry) error {
	uncertain, renewed := false, false // an attempt may have written the batch; the epoch is new
	err := withRetries(ctx, func() (bool, error) {
		if w.leader < 0 {
			if err := w.findLeader(ctx); err != nil {
				return !isRetriable(err) || errors.Is(err, kerr.UnknownTopicOrPartition), err
			}
		}
		err := w.attempt(ctx, entries)
		switch {
		case err == nil:
			return true, nil
		case !uncertain && !renewed && isAny(err, kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID):
			renewed = true // the partition has forgotten the producer
			w.renewEpoch()
			return false, err
		case !isRetriable(err):
			return true, err
		}
		uncertain, w.leader = uncertain || !errors.Is(err, kerr.NotEnoughReplicas), -1
		return false, err
	})
	switch {
	case err == nil:
		w.next.BaseSequence += model.Sequence(len(entries))
		return nil
	case !uncertain:
		return err
	}
	// The next batch must not pass for a repetition of this one.
	w.renewEpoch()
	if refusesContent(err) {
		return err
	}
	return rest.Errorf(http.StatusGatewayTimeout, "The record was not acknowledged, but it may have been written: %v", err)
}

// renewEpoch begins a new sequence, as Java's producer does (KIP-360).
func (w *writer) renewEpoch() { w.next.Epoch, w.next.BaseSequence = w.next.Epoch+1, 0 }

func (w *writer) findLeader(ctx context.Context) error {
	t, err := w.findTopic(ctx, w.topic, false)
	switch {
	case err != nil:
		return err
	case t.TopicID != w.id.topic:
		return kerr.UnknownTopicOrPartition
	case checkPartition(t, w.id.partition) == nil:
		w.leader = t.Partitions[w.id.partition].Leader
	}
	if w.leader < 0 {
		return kerr.LeaderNotAvailable
	}
	return nil
}

func (w *writer) attempt(ctx context.Context, entries []*entry) error {
	batch := record.NewBuilder(record.BuildOptions{Producer: w.next, LeaderEpoch: -1})
	for _, e := range entries {
		batch.Append(e.timestamp, e.key, e.value, e.headers...)
	}
	request := kmsg.NewPtrProduceRequest()
	request.Acks, request.TimeoutMillis = -1, int32(answerMax/time.Millisecond)
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: w.topic, TopicID: w.id.topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: w.id.partition, Records: batch.Build()}},
	}}
	response, err := request.RequestWith(ctx, w.Broker(w.leader))
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return errors.New("the leader has answered for another partition")
	}
	p := &response.Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		text := p.ErrorMessage
		if len(p.ErrorRecords) > 0 {
			text = cmp.Or(p.ErrorRecords[0].ErrorMessage, text)
		}
		return brokerError{kerr.TypedErrorForCode(p.ErrorCode), *cmp.Or(text, new(""))}
	}
	for i, e := range entries {
		e.offset = p.BaseOffset + int64(i)
		if p.LogAppendTime >= 0 {
			e.timestamp = model.Timestamp(p.LogAppendTime)
		}
	}
	return nil
}
