package producer

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// batchBytesMax is half of the default of max.message.bytes. A topic with a lower limit gets smaller batches.
	batchBytesMax = 512 << 10
	// acknowledgeMax is how long a leader may wait for its followers.
	acknowledgeMax = 20 * time.Second
	// A producer gets a new epoch at sequenceMax, and is replaced at epochMax, so that neither counter overflows.
	sequenceMax = math.MaxInt32 / 2
	epochMax    = math.MaxInt16 - 1
)

// writer writes to one partition, a batch at a time.
type writer struct {
	cluster *client.Cluster
	topic   string
	id      partitionID
	leader  int32            // negative: unknown
	next    *record.Producer // of the next batch; nil: it needs a producer id
	// failed is why no further batch is sent.
	failed error
}

func (w *writer) writeAll(ctx context.Context, records []*Record) {
	for len(records) > 0 {
		n := 0
		for bytes := 0; n < len(records) && bytes < batchBytesMax; n++ {
			bytes += len(records[n].Key) + len(records[n].Value)
		}
		w.write(ctx, records[:n])
		records = records[n:]
	}
}

// write writes records as one batch. A broker refuses a batch as a whole, so it is then halved until the records that
// are at fault stand alone.
func (w *writer) write(ctx context.Context, records []*Record) {
	err := w.failed
	if err == nil {
		err = w.send(ctx, records)
	}
	switch {
	case err == nil:
		return
	case !refusesContent(err):
		w.failed = err
	case len(records) > 1:
		w.write(ctx, records[:len(records)/2])
		w.write(ctx, records[len(records)/2:])
		return
	}
	for _, r := range records {
		r.Err = err
	}
}

// send sends a batch until it is acknowledged or refused. The broker recognizes a repetition by its sequence.
func (w *writer) send(ctx context.Context, records []*Record) error {
	uncertain, renewed := false, false // an attempt may have written the batch; the producer was renewed
	err := client.Retry(ctx, func() (bool, error) {
		if w.leader < 0 {
			if err := w.findLeader(ctx); err != nil {
				return !client.IsRetriable(err) || errors.Is(err, kerr.UnknownTopicOrPartition), err
			}
		}
		if w.next == nil {
			if err := w.initProducer(ctx); err != nil {
				w.leader = -1
				return !client.IsRetriable(err), err
			}
		}
		err := w.attempt(ctx, records)
		switch {
		case err == nil:
			return true, nil
		case !uncertain && !renewed && isAny(err, kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID):
			renewed = true // the partition has forgotten the producer
			w.renewEpoch()
			return false, err
		case !uncertain && !renewed && isAny(err, kerr.InvalidProducerEpoch, kerr.InvalidTxnState):
			renewed, w.next = true, nil // another has used the id, such as a producer of a mirror's source
			return false, err
		case !client.IsRetriable(err):
			return true, err
		}
		uncertain, w.leader = uncertain || !errors.Is(err, kerr.NotEnoughReplicas), -1
		return false, err
	})
	switch {
	case err == nil:
		w.next.BaseSequence += model.Sequence(len(records))
		if w.next.BaseSequence >= sequenceMax {
			w.renewEpoch()
		}
		return nil
	case !uncertain && !errors.Is(err, kerr.UnknownServerError):
		return err
	}
	// The next batch must not pass for a repetition of this one.
	w.renewEpoch()
	if refusesContent(err) {
		return err
	}
	return UncertainError{err}
}

// renewEpoch begins a new sequence, as Java's producer does (KIP-360).
func (w *writer) renewEpoch() {
	w.next.Epoch, w.next.BaseSequence = w.next.Epoch+1, 0
	if w.next.Epoch >= epochMax {
		w.next = nil
	}
}

// initProducer asks the leader for a producer id. Any other node might be down.
func (w *writer) initProducer(ctx context.Context) error {
	response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, w.cluster.Broker(w.leader))
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err == nil {
		w.next = &record.Producer{ID: model.ProducerID(response.ProducerID)}
	}
	return err
}

func (w *writer) findLeader(ctx context.Context) error {
	t, err := w.cluster.FindTopic(ctx, w.topic, false)
	switch {
	case err != nil:
		return err
	case t.TopicID != w.id.topic:
		return kerr.UnknownTopicOrPartition
	case int(w.id.partition) < len(t.Partitions):
		w.leader = t.Partitions[w.id.partition].Leader
	}
	if w.leader < 0 {
		return kerr.LeaderNotAvailable
	}
	return nil
}

func (w *writer) attempt(ctx context.Context, records []*Record) error {
	batch := record.NewBuilder(record.BuildOptions{Producer: w.next, LeaderEpoch: -1})
	for _, r := range records {
		batch.Append(r.Timestamp, r.Key, r.Value, r.Headers...)
	}
	request := kmsg.NewPtrProduceRequest()
	request.Acks, request.TimeoutMillis = -1, int32(acknowledgeMax/time.Millisecond)
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: w.topic, TopicID: w.id.topic,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: w.id.partition, Records: batch.Build()}},
	}}
	response, err := request.RequestWith(ctx, w.cluster.Broker(w.leader))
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
		return client.ResponseError(p.ErrorCode, text)
	}
	for i, r := range records {
		r.Offset = p.BaseOffset + int64(i)
		if p.LogAppendTime >= 0 {
			r.Timestamp = model.Timestamp(p.LogAppendTime)
		}
	}
	return nil
}

// refusesContent reports whether the broker has refused a batch for what is in it.
func refusesContent(err error) bool {
	return isAny(err, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge)
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
