package rules

import (
	"crypto/sha256"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Txn is an aborted transaction of a log, with the offset of its first record.
type Txn struct {
	Producer model.ProducerID
	First    model.Offset
}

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
		if kind, isMarker := markerOf(b); isMarker {
			return gap && kind != record.ControlAbort
		}
	}
	return gap
}

// hasGap reports whether an offset from next to the end of b has no record.
func hasGap(next model.Offset, b record.Batch) bool {
	return b.NextOffset()-next > model.Offset(b.Count())
}

// markerOf returns the type of a batch that ends a transaction.
func markerOf(b record.Batch) (kind record.ControlType, ok bool) {
	if !b.Attributes().Control() {
		return kind, false
	}
	err := EachRecord(b, func(r record.Record) (err error) {
		kind, _, err = record.ParseControl(r)
		ok = kind.EndsTransaction()
		return err
	})
	return kind, ok && err == nil
}

// EachRecord calls do for the records of batches, in order.
func EachRecord(batches []byte, do func(record.Record) error) error {
	for len(batches) > 0 {
		b, rest, err := record.Split(batches)
		if err == nil {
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

// EachCommitted calls do for the records of batches that a consumer sees under read_committed. aborted has the aborted
// transactions that a read of these batches has returned.
func EachCommitted(batches []byte, aborted []Txn, do func(record.Record) error) error {
	firsts := make(map[model.ProducerID][]model.Offset)
	for _, t := range aborted {
		firsts[t.Producer] = append(firsts[t.Producer], t.First)
	}
	for _, list := range firsts {
		slices.Sort(list)
	}
	for len(batches) > 0 {
		b, rest, err := record.Split(batches)
		if err != nil {
			return err
		}
		batches = rest
		list := firsts[b.ProducerID()]
		inAborted := b.Attributes().Transactional() && len(list) > 0 && list[0] <= b.LastOffset()
		if _, isMarker := markerOf(b); isMarker && inAborted {
			firsts[b.ProducerID()] = list[1:]
		}
		if inAborted || b.Attributes().Control() {
			continue
		}
		if err := eachInBatch(b, do); err != nil {
			return err
		}
	}
	return nil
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
