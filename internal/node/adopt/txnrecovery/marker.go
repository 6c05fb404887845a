package txnrecovery

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// Marker is a transaction marker that Kafka has skipped, and that the adoption writes. It is stored as JSON in the
// plan.
type Marker struct {
	ID     string       // the transactional id; only for log messages
	Offset model.Offset // the transaction's first offset; only for log messages

	Commit           bool
	Producer         model.ProducerID
	Epoch            model.ProducerEpoch
	CoordinatorEpoch int32
	Time             model.Timestamp
}

// Outcome is "committed" or "aborted".
func (m Marker) Outcome() string {
	if m.Commit {
		return "committed"
	}
	return "aborted"
}

// Append writes markers[i] at offset end+i, in the given leader epoch. end is the log end offset that Kafka has left.
// Every replica gets the same bytes. The caller flushes the log.
//
// Append may be repeated after a crash. With end 45 and three markers, a log that already ends at 46 gets only the
// markers at 46 and 47.
func Append(l *storage.Log, epoch model.LeaderEpoch, markers []Marker, end model.Offset) error {
	have := l.EndOffset()
	if have < end {
		return fmt.Errorf("append transaction markers: the log ends at offset %d, and Kafka's ended at %d", have, end)
	}
	var batches []byte
	for i, m := range markers {
		offset := end + model.Offset(i)
		kind := record.ControlAbort
		if m.Commit {
			kind = record.ControlCommit
		}
		if offset >= have {
			batches = append(batches, record.ControlBatch(record.Marker{
				Type: kind, BaseOffset: offset, LeaderEpoch: epoch, Timestamp: m.Time,
				ProducerID: m.Producer, ProducerEpoch: m.Epoch, CoordinatorEpoch: m.CoordinatorEpoch,
			})...)
		}
	}
	if len(batches) == 0 {
		return nil
	}
	_, err := l.AppendFollower(batches)
	return err
}
