package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/codec"
)

// Each change is a record. Its key has one of Length slots, which are used in turn, so compaction removes exactly the
// changes that the Log has dropped.

// Unstored yields the slots and record values of the entries that have yet to be written.
func (l *Log) Unstored(yield func(slot int16, value []byte) bool) {
	for i := range l.entries {
		if e := &l.entries[i]; !e.stored && !yield(e.slot(), e.value()) {
			return
		}
	}
}

// Slots yields the slots that are in use.
func (l *Log) Slots(yield func(int16) bool) {
	for i := range l.entries {
		if !yield(l.entries[i].slot()) {
			return
		}
	}
}

func (e *entry) value() []byte {
	took := e.Took
	if !e.Settled {
		took = -1
	}
	return codec.Value().Int64(e.number).Int64(e.At.UnixMilli()).Int8(int8(e.Cause)).Int32(e.Epoch).Int32(int32(e.Members)).
		Text(e.Member).Text(e.Instance).Text(e.ClientID).Text(e.Host).Text(e.Detail).
		Int64(int64(took)).Int64(int64(e.Standstill)).End()
}

// Replay applies a value of Unstored.
func (l *Log) Replay(value []byte) error {
	r := codec.ReadValue(value)
	e := entry{stored: true, number: r.Int64(),
		At: time.UnixMilli(r.Int64()), Cause: Cause(r.Int8()), Epoch: r.Int32(), Members: int(r.Int32()),
		Member: r.Text(), Instance: r.Text(), ClientID: r.Text(), Host: r.Text(), Detail: r.Text(),
		Took: time.Duration(r.Int64()), Standstill: time.Duration(r.Int64())}
	if e.number < 0 || e.number > math.MaxInt64/2 || e.Cause >= CausesEnd {
		r.Fail(fmt.Errorf("change %d of cause %d", e.number, e.Cause))
	}
	r.End(nil)
	if r.Err() != nil {
		return r.Err()
	}
	e.Settled, e.Took = e.Took >= 0, max(e.Took, 0)
	l.Drop(e.slot())
	at, _ := slices.BinarySearchFunc(l.entries, e.number, func(e entry, n int64) int { return cmp.Compare(e.number, n) })
	l.entries = slices.Insert(l.entries, at, e)
	return nil
}

// Drop forgets the change in a slot.
func (l *Log) Drop(slot int16) {
	l.entries = slices.DeleteFunc(l.entries, func(e entry) bool { return e.slot() == slot })
}
