package inflight

import (
	"math"
	"time"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// overshootMax is how far a large batch may stretch the window beyond Rules.LocksMax. Each record
// may become a span of its own, and the stored state has room for 32768.
const overshootMax = 16384

// Batch is a record batch of the log, First to Last inclusive.
type Batch struct {
	First, Last model.Offset
	// Skip marks a batch that is not delivered: a control batch, an empty one, or an aborted one under
	// read_committed.
	Skip bool
	// Timestamp is the greatest of its records.
	Timestamp model.Timestamp
}

// Range is records that a member has acquired, First to Last inclusive.
type Range struct {
	First, Last model.Offset
	Deliveries  int16
}

// Claim is what one fetch asks of a partition, and what it has got so far.
type Claim struct {
	Member string // not empty
	// RecordsMax is exceeded up to the end of a batch, unless Strict is set (KIP-1206).
	RecordsMax int
	Strict     bool
	// RangeRecords is the length at which a range is ended at the next batch boundary; 0 for no limit.
	RangeRecords int

	Ranges      []Range // ascending
	Records     int
	isolatedEnd model.Offset // the end of the suspect records that it takes; 0 if it takes none
	from        model.Offset // the end of the last batch that it has seen
}

// Next returns the first run of offsets [first, end) that the claim can get, if the log has them.
func (w *Window) Next(c *Claim) (first, end model.Offset, ok bool) {
	first, end, deliveries := w.freeRun(c.from)
	end = min(end, first+model.Offset(c.RecordsMax-c.Records), w.limit(0), w.isolationEnd(c, first, end, deliveries))
	return first, end, first < end
}

// limit returns the offset from which nothing is delivered for now, if Rules.LocksMax may be exceeded by overshoot.
func (w *Window) limit(overshoot int) model.Offset {
	room := model.Offset(w.rules.LocksMax + overshoot)
	if w.rules.backsOff() {
		room = w.finished + min(room, model.Offset(spansMax-w.finishedSpans))
	}
	limit := max(w.end, w.start+room)
	if !w.young.until.IsZero() {
		return min(limit, w.young.offset)
	}
	return limit
}

// freeRun returns the first free offsets at or after from that were delivered equally often.
func (w *Window) freeRun(from model.Offset) (first, end model.Offset, deliveries int16) {
	for i := w.find(from); i < len(w.spans); i++ {
		if s := &w.spans[i]; s.free() {
			return max(s.first, from), s.end, s.deliveries
		}
	}
	return max(w.end, from), math.MaxInt64, 0
}

// suspect reports whether records have used up half of their deliveries.
func (w *Window) suspect(deliveries int16) bool {
	return int(deliveries) >= max(2, (w.rules.DeliveryLimit+1)/2)
}

// isolationEnd returns how far the claim may take a run of available records. A poison record that crashes its consumer
// must not take its neighbours to the delivery limit. So suspect records are delivered without others, half a run at
// a time, and one by one at their last delivery.
func (w *Window) isolationEnd(c *Claim, first, end model.Offset, deliveries int16) model.Offset {
	switch {
	case c.Records > 0 && (c.isolatedEnd > 0 || w.suspect(deliveries)):
		return c.isolatedEnd
	case !w.suspect(deliveries):
		return end
	case int(deliveries)+1 >= w.rules.DeliveryLimit:
		return first + 1
	}
	return first + max(1, (end-first)/2)
}

// Acquire locks free records for the claim. batches are all that the log has in [from, end), in
// order; the first may begin below from. Offsets that no batch has were removed by compaction.
// They are archived, as are the batches to skip.
//
// A claim may go on with further batches. It never returns to a batch that it has seen.
func (w *Window) Acquire(now time.Time, c *Claim, from, end model.Offset, batches []Batch) {
	defer w.normalize()
	limit := w.limit(0)
	for _, b := range batches {
		w.skip(from, b.First)
		from = max(from, b.First)
		if from >= limit || c.Records >= c.RecordsMax {
			return
		}
		switch {
		case b.Skip:
			w.skip(from, b.Last+1)
		case w.holdBack(now, b, from):
			return
		default:
			w.lock(now, c, from, b.Last+1)
		}
		from, c.from = b.Last+1, b.Last+1
	}
	w.skip(from, end)
}

// lock gives the claim free records of one batch.
func (w *Window) lock(now time.Time, c *Claim, from, batchEnd model.Offset) {
	limit := w.limit(0)
	if !c.Strict {
		limit = w.limit(overshootMax)
	}
	for {
		first, end, deliveries := w.freeRun(from)
		isolatedEnd := w.isolationEnd(c, first, end, deliveries)
		end = min(end, isolatedEnd, batchEnd, limit)
		if c.Strict {
			end = min(end, first+model.Offset(c.RecordsMax-c.Records))
		}
		if first >= end {
			return
		}
		if w.suspect(deliveries) {
			c.isolatedEnd = isolatedEnd
		}
		s := &w.cut(first, end)[0]
		s.deliveries, s.owner, s.lock = deliveries+1, c.Member, timeout.Start(now, w.rules.LockDuration)
		w.Counts.Delivered += s.length()
		if deliveries > 0 {
			w.Counts.Redelivered += s.length()
		}
		c.add(Range{First: first, Last: end - 1, Deliveries: s.deliveries})
		from = end
	}
}

func (c *Claim) add(r Range) {
	c.Records += int(r.Last - r.First + 1)
	if n := len(c.Ranges); n > 0 {
		last := &c.Ranges[n-1]
		full := !c.Strict && c.RangeRecords > 0 && int(r.First-last.First) >= c.RangeRecords
		if last.Last+1 == r.First && last.Deliveries == r.Deliveries && !full {
			last.Last = r.Last
			return
		}
	}
	c.Ranges = append(c.Ranges, r)
}

// skip archives the offsets in [first, end) that are free or waiting.
func (w *Window) skip(first, end model.Offset) {
	spans := w.cut(first, end)
	for i := range spans {
		if s := &spans[i]; s.unowned() {
			if s.deliveries > 0 {
				w.Counts.Deleted += s.length()
			}
			w.become(s, sharestate.Archived)
		}
	}
}

// LogStartsAt archives the records below the log start offset. A member may still acknowledge those that it holds.
func (w *Window) LogStartsAt(start model.Offset) {
	if start > w.young.offset {
		w.young = youngBatch{}
	}
	if start > w.start {
		w.skip(w.start, start)
		w.normalize()
	}
}
