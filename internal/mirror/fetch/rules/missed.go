package rules

import (
	"crypto/sha256"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// AtRisk reports whether the marker of a producer's open transaction may have been in a gap of the batches that continue the
// log at next. The producer's next marker would then end it.
//
// That does no harm if it aborts. A marker is removed only after all records of its transaction, so a committed one has
// none left that counts.
func AtRisk(producer model.ProducerID, batches []byte, next model.Offset) bool {
	gap := false
	for b, rest, err := record.Split(batches); err == nil; b, rest, err = record.Split(rest) {
		gap = gap || hasGap(next, b)
		next = b.NextOffset()
		if b.ProducerID() != producer {
			continue
		}
		if m, isMarker, _ := b.Marker(); isMarker {
			return gap && m.Type != record.ControlAbort
		}
	}
	return gap
}

// hasGap reports whether an offset from next to the end of b has no record.
func hasGap(next model.Offset, b record.Batch) bool {
	return b.NextOffset()-next > model.Offset(b.Count())
}

// EachRecord calls do for the records of batches, in order.
func EachRecord(batches []byte, do func(record.Record) error) error {
	return eachAdmitted(batches, func(record.Batch) bool { return true }, do)
}

// EachCommitted calls do for the records of batches that a consumer sees under read_committed. aborted has the aborted
// transactions that a read of these batches has returned, and is overwritten.
func EachCommitted(batches []byte, aborted []record.Aborted, do func(record.Record) error) error {
	committed := record.NewCommittedFilter(aborted)
	return eachAdmitted(batches, committed.Admits, do)
}

func eachAdmitted(batches []byte, admits func(record.Batch) bool, do func(record.Record) error) error {
	for len(batches) > 0 {
		b, rest, err := record.Split(batches)
		if err == nil && admits(b) {
			err = eachInBatch(b, do)
		}
		if err != nil {
			return err
		}
		batches = rest
	}
	return nil
}

func eachInBatch(b record.Batch, do func(record.Record) error) error {
	records, err := b.Records(record.Limits{SkipHeaders: true})
	if err != nil {
		return err
	}
	defer records.Close()
	for {
		r, more, err := records.Next()
		if err != nil || !more {
			return err
		}
		if err := do(r); err != nil {
			return err
		}
	}
}

// Orphans has the values that the source has compacted away and the local log still has, by a hash of their key, until
// the local log shows the record that has replaced them. One that remains was deleted by a tombstone that was never copied.
type Orphans map[[16]byte]model.Offset

// Add takes the local log's next committed record. orphan says that the source lacks it.
func (o Orphans) Add(r record.Record, orphan bool) {
	if r.Key == nil || len(o) == 0 && !orphan {
		return
	}
	sum := sha256.Sum256(r.Key)
	key := [16]byte(sum[:])
	if orphan && r.Value != nil {
		o[key] = r.Offset
	} else {
		delete(o, key)
	}
}

// Offsets returns the offsets of the remaining values, in order.
func (o Orphans) Offsets() []model.Offset { return slices.Sorted(maps.Values(o)) }
