package storage

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// A sequence number does not prove that a batch is a retry. Sarama gives the numbers of failed batches to new records, franz-go starts
// again at 0 after a purge, and two clusters may have given one id to different producers. Acknowledging such a batch would lose its
// records. So a batch counts as a retry only if the log has the same records. Otherwise it is out of order, and the client reports
// an error, or sends the records again with a new epoch.
//
// But Kafka acknowledges any batch with the numbers of one of the producer's last five, and KafkaJS never gets past a refusal there.
// So such records are stored, without their producer: its state stays what it would be in Kafka.
//
// Kafka refuses a retry from before the producer's last five batches. Here it is looked up: a leader that is cut off may have
// replicated a batch without answering, and Java's producer sends that again after a timeout, many batches later. If it were
// refused, the producer would repeat it until its delivery.timeout.ms.

const (
	// retrySearchBytesMax bounds what is read to find the original of a retry. Beyond it the retry is refused.
	retrySearchBytesMax = 64 << 20
	retrySearchStep     = 32 << 10
)

// errNewRecords says that a batch has the sequence numbers of one of its producer's last five, and other records.
var errNewRecords = errors.New("new records with used sequence numbers")

// proveRetry returns where the log has the records of b, whose sequence numbers its producer has used. If it does not have them, the
// error is errNewRecords or producers.ErrOutOfOrderSequence.
//
// Sarama and KafkaJS give a retry new timestamps. So those are compared only where more proof is needed: for an ambiguous producer
// id, and before the producer's last five batches. It holds no lock, since it may read from the disk.
func (l *Log) proveRetry(b record.Batch, original producers.Original, ambiguous bool, c *Config) (producers.Original, error) {
	recent := original.Base != model.NoOffset
	search := retrySearch{log: l, retry: b}
	logged, err := search.find(original)
	same := false
	switch {
	case err != nil:
	case logged != nil && logged.Count() > 0:
		original = producers.Original{Base: logged.BaseOffset(), End: logged.NextOffset(), Timestamp: logged.MaxTimestamp()}
		same, err = hasRecordsOf(b, logged, ambiguous || !recent, c.limits())
		if err == nil && !same && recent && !ambiguous && !b.Attributes().Transactional() {
			return original, errNewRecords
		}
	case recent: // retention or compaction has removed the records
		same, err = hasTimestamp(b, original.Timestamp, c.limits())
	}
	switch {
	case err != nil:
		return original, fmt.Errorf("compare sequence %d of producer %d with the log: %w", b.BaseSequence(), b.ProducerID(), err)
	case !same:
		return original, fmt.Errorf("producer %d has used sequence %d before, and the log does not have these records there: %w",
			b.ProducerID(), b.BaseSequence(), producers.ErrOutOfOrderSequence)
	}
	return original, nil
}

// retrySearch finds the batch in a log that has the producer, epoch and sequence numbers of a retry.
type retrySearch struct {
	log    *Log
	retry  record.Batch
	buffer []byte
	bytes  int // read so far
}

// find returns the batch, or nil. A producer's sequence numbers grow with the offset, and a retry is usually recent. So it steps
// back by 1, 2, 4, … offsets until it meets an earlier batch of the producer, and then bisects.
func (s *retrySearch) find(original producers.Original) (record.Batch, error) {
	if original.Base != model.NoOffset {
		return s.first(original.Base, original.End)
	}
	low, high := s.log.StartOffset(), original.End
	for step := model.Offset(1); low < high; {
		from := max(high-step, low+(high-low)/2)
		b, err := s.first(from, high)
		switch {
		case err != nil:
			return nil, err
		case b != nil && b.BaseSequence() == s.retry.BaseSequence() && b.LastSequence() == s.retry.LastSequence():
			return b, nil
		case b != nil && producers.AtOrBefore(b.BaseSequence(), s.retry.BaseSequence()):
			low = b.NextOffset()
		default:
			high, step = from, min(2*step, high)
		}
	}
	return nil, nil
}

// first returns the first data batch of the retry's producer and epoch that has an offset in [from, to), or nil. The next call overwrites it.
func (s *retrySearch) first(from, to model.Offset) (record.Batch, error) {
	for from < to && s.bytes < retrySearchBytesMax {
		read, err := s.log.Read(Read{
			From: from, To: math.MaxInt64, MaxBytes: retrySearchStep, MinOneBatch: true, BelowStart: true, Urgent: true, Buffer: s.buffer,
		})
		if errors.Is(err, ErrOffsetOutOfRange) {
			break
		}
		if err != nil || len(read.Batches) == 0 {
			return nil, err
		}
		s.buffer, s.bytes, from = read.Batches[:0], s.bytes+len(read.Batches), read.NextOffset
		for rest := read.Batches; len(rest) > 0; rest = rest[batchSize(rest):] {
			b := record.Batch(rest[:batchSize(rest)])
			if b.BaseOffset() < to && b.ProducerID() == s.retry.ProducerID() && b.ProducerEpoch() == s.retry.ProducerEpoch() &&
				!b.Attributes().Control() {
				return b, nil
			}
		}
	}
	return nil, nil
}

// hasRecordsOf reports whether b has each record of a batch in the log, at the same position, and if sameTimes is set with the same
// timestamp. The log may have recompressed or compacted that one, or replaced its timestamps.
func hasRecordsOf(b, logged record.Batch, sameTimes bool, limits record.Limits) (bool, error) {
	sent, err := b.Records(limits)
	if err != nil {
		return false, err
	}
	defer sent.Close()
	kept, err := logged.Records(limits)
	if err != nil {
		return false, err
	}
	defer kept.Close()
	for {
		want, more, err := kept.Next()
		if !more {
			return err == nil, err
		}
		got, more, err := sent.Next()
		for more && got.OffsetDelta < want.OffsetDelta {
			got, more, err = sent.Next()
		}
		if !more || !sameContent(got, want) || sameTimes && got.Timestamp != want.Timestamp && !logged.Attributes().LogAppendTime() {
			return false, err
		}
	}
}

func sameContent(a, b record.Record) bool {
	same := func(x, y []byte) bool { return bytes.Equal(x, y) && (x == nil) == (y == nil) }
	return same(a.Key, b.Key) && same(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, func(x, y record.Header) bool { return x.Key == y.Key && same(x.Value, y.Value) })
}

// hasTimestamp reports whether one of b's records has a timestamp.
func hasTimestamp(b record.Batch, t model.Timestamp, limits record.Limits) (bool, error) {
	records, err := b.Records(limits)
	if err != nil {
		return false, err
	}
	defer records.Close()
	for {
		r, more, err := records.Next()
		if !more || r.Timestamp == t {
			return more, err
		}
	}
}
