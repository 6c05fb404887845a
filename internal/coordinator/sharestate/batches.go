package sharestate

import (
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

func (d DeliveryState) isFinal() bool { return d == Acknowledged || d == Archived }

// then returns the state of a record in state d after next is written. A record never returns to an earlier state, so
// a late or duplicate write does no harm.
func (d DeliveryState) then(next DeliveryState) DeliveryState {
	if d.isFinal() || next == Available {
		return d
	}
	return next
}

// isInvalid reports whether a batch is malformed. It also rejects the greatest offset, so that Last+1 never
// overflows.
func (b Batch) isInvalid() bool {
	known := b.State == Available || b.State == Archiving || b.State.isFinal()
	return !known || b.First < 0 || b.Last < b.First || b.Last == math.MaxInt64 || b.Deliveries < 0
}

// ordered returns batches sorted and without overlaps, as if each was written after those before it. It halves the
// list, so its recursion depth is logarithmic.
func ordered(batches []Batch) []Batch {
	for i := 1; i < len(batches); i++ {
		if batches[i].First <= batches[i-1].Last {
			half := len(batches) / 2
			return merge(0, ordered(batches[:half]), ordered(batches[half:]))
		}
	}
	return batches
}

// merge returns the state of the offsets from start on after later is written over earlier. Both must be sorted, and
// are not changed. Adjacent batches with the same state and count become one.
//
// It is associative, so one record can stand for several writes.
func merge(start model.Offset, earlier, later []Batch) (merged []Batch) {
	for at := start; ; {
		earlier, later = dropBelow(at, earlier), dropBelow(at, later)
		if len(earlier)+len(later) == 0 {
			return merged
		}
		if merged == nil {
			merged = make([]Batch, 0, len(earlier)+len(later))
		}
		next := overlay(firstAt(at, earlier), firstAt(at, later))
		if n := len(merged) - 1; n >= 0 && next.First == at && merged[n].State == next.State && merged[n].Deliveries == next.Deliveries {
			merged[n].Last = next.Last
		} else {
			merged = append(merged, next)
		}
		at = next.Last + 1
	}
}

// dropBelow drops the batches that end below an offset.
func dropBelow(at model.Offset, batches []Batch) []Batch {
	for len(batches) > 0 && batches[0].Last < at {
		batches = batches[1:]
	}
	return batches
}

// firstAt returns the first batch without its offsets below at. For an empty list it returns a sentinel beyond all
// offsets.
func firstAt(at model.Offset, batches []Batch) Batch {
	if len(batches) == 0 {
		return Batch{First: math.MaxInt64, Last: math.MaxInt64}
	}
	first := batches[0]
	first.First = max(first.First, at)
	return first
}

// overlay returns the first run of offsets that has one state when later is written over earlier.
func overlay(earlier, later Batch) Batch {
	switch {
	case earlier.First < later.First:
		earlier.Last = min(earlier.Last, later.First-1)
		return earlier
	case later.First < earlier.First:
		later.Last = min(later.Last, earlier.First-1)
		return later
	}
	return Batch{
		First: earlier.First, Last: min(earlier.Last, later.Last),
		State: earlier.State.then(later.State), Deliveries: max(earlier.Deliveries, later.Deliveries),
	}
}

// countComplete counts the offsets of ordered batches whose state is final.
func countComplete(batches []Batch) int32 {
	var count model.Offset
	for _, b := range batches {
		if b.State.isFinal() {
			count += b.Last - b.First + 1
		}
	}
	return int32(min(count, math.MaxInt32))
}

// countWaiting counts the offsets of ordered batches that are available after a failed delivery.
func countWaiting(batches []Batch) (count int64) {
	for _, b := range batches {
		if b.State == Available && b.Deliveries > 0 {
			count += int64(b.Last - b.First + 1)
		}
	}
	return count
}

func (s *State) isInvalid() bool {
	return s.Start < NoStart || slices.ContainsFunc(s.Batches, Batch.isInvalid) ||
		slices.ContainsFunc(s.Ends, func(e EpochEnd) bool { return e.End < 0 })
}

// truncate drops the offsets that the previous leader had and the new one does not. After an unclean election other
// records get those offsets, and nobody has acknowledged them.
func (s *State) truncate(ends []EpochEnd) {
	if s.LeaderEpoch == model.NoLeaderEpoch || len(ends) == 0 {
		return
	}
	end := ends[len(ends)-1].End
	if i := slices.IndexFunc(ends, func(e EpochEnd) bool { return e.Epoch <= s.LeaderEpoch }); i >= 0 {
		end = ends[i].End
	}
	s.endAt(end)
}

// endAt drops the offsets from end on.
func (s *State) endAt(end model.Offset) {
	var kept []Batch
	for _, b := range s.Batches {
		b.Last = min(b.Last, end-1)
		if b.First <= b.Last {
			kept = append(kept, b)
		}
	}
	s.Start, s.Batches, s.Complete = min(s.Start, end), kept, countComplete(kept)
}

// apply writes a valid change with ordered batches over the state.
func (s *State) apply(change State) {
	s.LeaderEpoch, s.Start = max(s.LeaderEpoch, change.LeaderEpoch), max(s.Start, change.Start)
	s.Batches = merge(s.Start, s.Batches, change.Batches)
	s.Complete = countComplete(s.Batches)
}

// summary returns the state without its batches.
func (s *State) summary() State {
	summary := *s
	summary.Batches = nil
	return summary
}
