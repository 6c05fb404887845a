package storage

import (
	"errors"
	"fmt"
	"math"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// A sequence number does not prove that a batch is a retry. KafkaJS and older Sarama give the numbers of failed batches to new records,
// franz-go and librdkafka reuse numbers after a purge, and two clusters may have given one id to different producers. Acknowledging
// such a batch would lose its records. But neither does a retry have the bytes of its original: KafkaJS and older Sarama renew its
// timestamps, and a proxy that encrypts records changes its values and headers.
//
// So a batch is compared with the stored one, and is a retry if it has the same keys, and:
//
//	                                     among the last five batches   before them   id that two clients may have
//	the same contents and timestamps     yes                           yes           yes
//	the same contents, new timestamps    yes                           no            no
//	other contents, the same timestamps  unless NumbersOftenReused     only if NumbersNeverReused
//
// New records with the keys and timestamps of the old ones look exactly like a retry through a proxy, so in the last row the client's
// library decides. Among the last five batches, NumbersNeverReused needs no comparison at all.
//
// A batch that is no retry is out of order: the client reports an error, or sends the records again with a new epoch. But Kafka
// acknowledges any batch with the numbers of one of the last five, and KafkaJS never gets past a refusal there. So outside a
// transaction such records are stored, without their producer, whose state stays what it would be in Kafka. That is also the fate of
// a retry that nothing proves: it is better stored twice than taken for granted.
//
// Kafka refuses a retry from before the last five batches. Here it is looked up: a leader that is cut off may have replicated a batch
// without answering, and Java's producer sends that again after a timeout, many batches later. If it were refused, the producer
// would repeat it until its delivery.timeout.ms.

const (
	// retrySearchBytesMax bounds what is read to find the original of a retry. Beyond it the retry is refused.
	retrySearchBytesMax = 64 << 20
	retrySearchStep     = 32 << 10
)

// errNewRecords says that a batch has the sequence numbers of one of its producer's last five, and is not known to be its retry.
var errNewRecords = errors.New("new records with used sequence numbers")

// proveRetry returns where the log has the records of b, whose sequence numbers its producer has used. If b is no retry, the error is
// errNewRecords or producers.ErrOutOfOrderSequence. It holds no lock, since it may read from the disk.
func (l *Log) proveRetry(b record.Batch, original producers.Original, a *Append, c *Config) (producers.Original, error) {
	recent := original.Base != model.NoOffset
	likely := recent && b.ProducerID() >= a.AmbiguousBelow
	if likely && a.Numbering == producers.NumbersNeverReused {
		return original, nil
	}
	search := retrySearch{log: l, retry: b}
	logged, err := search.find(original)
	var like record.Likeness
	switch {
	case err != nil:
	case logged != nil && (logged.Count() > 0 || logged.HasDigest()):
		original = producers.Original{Base: logged.BaseOffset(), End: logged.NextOffset(), Timestamp: logged.MaxTimestamp()}
		like, err = b.Likeness(logged, c.limits())
	case recent: // only the producer's state is left, with one timestamp
		err = b.EachRecord(c.limits(), func(r record.Record) error {
			if r.Timestamp == original.Timestamp && a.Numbering != producers.NumbersOftenReused {
				like = record.Likeness{Contents: true, Times: true}
			}
			return nil
		})
	}
	timesSuffice := a.Numbering == producers.NumbersNeverReused || likely && a.Numbering == producers.NumbersRarelyReused
	switch {
	case err != nil:
		return original, fmt.Errorf("compare sequence %d of producer %d with the log: %w", b.BaseSequence(), b.ProducerID(), err)
	case like.Contents && (like.Times || likely), like.Times && timesSuffice:
		return original, nil
	case likely && !b.Attributes().Transactional():
		return original, errNewRecords
	}
	return original, fmt.Errorf("producer %d has used sequence %d before, and the log does not have these records there: %w",
		b.ProducerID(), b.BaseSequence(), producers.ErrOutOfOrderSequence)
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
