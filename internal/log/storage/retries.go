package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// proveRetry returns an error unless b has the records of the batch whose producer id, epoch and sequence numbers it has.
// It is for ids that two clusters may have given to different producers. Acknowledging the batch of one as a retry of the
// other's would lose its records. After the error, a client sends them again with a new epoch or id.
//
// The caller holds write.
func (l *Log) proveRetry(b record.Batch, original *originalBatch, c *Config) error {
	same := false
	if original.base != model.NoOffset { // otherwise it is older than the window, and Kafka refuses it too
		read, err := l.Read(Read{From: original.base, To: original.end, MinOneBatch: true, BelowStart: true, Urgent: true})
		if err != nil && !errors.Is(err, ErrOffsetOutOfRange) {
			return err
		}
		if logged, _, splitErr := record.Split(read.Batches); splitErr == nil && logged.Count() > 0 {
			same, err = hasRecordsOf(b, logged, c.limits())
		} else { // retention or compaction has removed the records
			same, err = hasTimestamp(b, original.timestamp, c.limits())
		}
		if err != nil {
			return fmt.Errorf("compare a retry with offset %d of %s: %w", original.base, l.tp, err)
		}
	}
	if same {
		return nil
	}
	return fmt.Errorf("append to %s: sequence %d of producer %d is used, maybe by a producer that has the same id from another cluster: %w",
		l.tp, b.BaseSequence(), b.ProducerID(), ErrOutOfOrderSequence)
}

// hasRecordsOf reports whether b has each record of a batch in the log, at the same position. The log may have
// recompressed or compacted that one, or replaced its timestamps.
func hasRecordsOf(b, logged record.Batch, limits record.Limits) (bool, error) {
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
		if !more || !sameContent(got, want) || got.Timestamp != want.Timestamp && !logged.Attributes().LogAppendTime() {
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
