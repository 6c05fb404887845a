package tier

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// GiveUp replaces the offsets of r.Damage by batches without records, as compaction leaves them, so that readers pass
// over them. The Edit must have been started from log. The damage must be that of data objects, from a deep Check that
// has also covered the blocks next to it and the rest of its objects; otherwise GiveUp may fail with their damage.
func (e *Edit) GiveUp(ctx context.Context, log *model.RemoteLog, r Repair) error {
	e.bucket = e.bucket.patient()
	m := &mender{Edit: e, Repair: r, log: log}
	var holes []hole
	for _, d := range r.Damage {
		if last := len(holes) - 1; last >= 0 && holes[last].end == d.Start {
			holes[last].end = d.End
		} else if d.End > r.Start {
			holes = append(holes, hole{start: max(d.Start, r.Start), end: d.End, epochs: log.Epochs})
		}
	}
	for i := range holes {
		if err := m.readNeighbours(ctx, &holes[i]); err != nil {
			return err
		}
	}
	return m.run(ctx, &e.root, func(ctx context.Context, object entry) ([]entry, error) {
		if len(m.within(&object)) == 0 {
			return m.copyAgain(ctx, object)
		}
		source := func(from, to model.Offset, _ int, buf []byte) ([]byte, []segment.Aborted, model.Offset, error) {
			if i := slices.IndexFunc(holes, func(h hole) bool { return h.start <= from && from < h.end }); i >= 0 {
				to = min(to, holes[i].end)
				return holes[i].appendBatches(buf, from, to), holes[i].abortedIn(from, to), to, nil
			}
			k, err := e.bucket.getBlock(ctx, &object, from)
			c := collect(&k, from)
			return c.appendTo(buf), c.aborted, c.next, err
		}
		filled, err := e.upload(ctx, source, span{start: max(object.start, r.Start), end: object.end}, math.MaxInt)
		filled.maxTimestamp = max(filled.maxTimestamp, object.maxTimestamp) // so that retention goes on as before
		e.changes++
		if filled.start > object.start {
			return []entry{placeholder(object.key, span{start: object.start, end: filled.start}), filled}, err // run drops the first
		}
		return []entry{filled}, err
	})
}

// collect returns a block's batches from an offset on, with their aborted transactions.
func collect(k *block, from model.Offset) collector {
	c := collector{next: from, to: k.end, maxBytes: math.MaxInt, committed: true}
	c.addBlock(k)
	return c
}

// hole is a range of offsets that are given up. It may have had transaction markers, and the first records of aborted
// transactions. A read_committed consumer depends on both, so they are derived from the blocks on either side.
type hole struct {
	start, end model.Offset
	epochs     []model.EpochStart
	// markers take the first offsets. The first of them abort the transactions in ended, in that order.
	markers []record.Marker
	// ended has the aborted transactions that end in the hole, and passing those that go on after it.
	ended, passing []segment.Aborted
}

// readNeighbours reads the blocks before and after a hole, and sets its transactions.
func (m *mender) readNeighbours(ctx context.Context, h *hole) (err error) {
	var before, after block
	if h.start > max(m.Start, m.root.start) {
		if before, err = m.blockAt(ctx, h.start-1); err != nil {
			return err
		}
	}
	var later []segment.Aborted
	if h.end < m.log.End {
		after, err = m.blockAt(ctx, h.end)
		later = collect(&after, h.end).aborted
	} else if m.Disk != nil {
		_, later, _, err = m.Disk(h.end, math.MaxInt64, 1, nil)
	}
	h.setTransactions(&before, later)
	return err
}

func (e *Edit) blockAt(ctx context.Context, offset model.Offset) (block, error) {
	object := e.root.entries[e.root.search(offset)]
	if object.isPage() {
		page, err := e.bucket.getPage(ctx, object)
		if err != nil {
			return block{}, err
		}
		object = page.entries[page.search(offset)]
	}
	return e.bucket.getBlock(ctx, &object, offset)
}

// setTransactions decides on the hole's markers, from the block before it and the aborted transactions after it.
func (h *hole) setTransactions(before *block, later []segment.Aborted) {
	open := map[model.ProducerID]model.ProducerEpoch{}
	for rest := before.batches; len(rest) > 0; {
		var b record.Batch
		if b, rest, _ = record.Split(rest); b.Attributes().Control() {
			delete(open, b.ProducerID())
		} else if b.Attributes().Transactional() {
			open[b.ProducerID()] = b.ProducerEpoch()
		}
	}
	mark := func(t record.ControlType, id model.ProducerID) {
		h.markers = append(h.markers, record.Marker{Type: t, Timestamp: model.NoTimestamp, ProducerID: id, ProducerEpoch: open[id]})
	}
	for rest := before.aborted; len(rest) > 0; rest = rest[abortedSize:] {
		if a, last := decodeAborted(rest); a.FirstOffset < h.start && last >= h.start {
			if !slices.Contains(later, a) {
				h.ended = append(h.ended, a)
				mark(record.ControlAbort, a.ProducerID)
			}
			delete(open, a.ProducerID)
		}
	}
	h.passing = slices.DeleteFunc(later, func(a segment.Aborted) bool { return a.FirstOffset >= h.end })
	// The other open transactions were committed, in the hole or later. Consumers need no marker for that, but a copy of
	// the log does. One offset stays free if an aborted transaction begins in the hole.
	room := h.end - h.start
	if slices.ContainsFunc(h.passing, func(a segment.Aborted) bool { return a.FirstOffset >= h.start }) {
		room--
	}
	for _, id := range slices.Sorted(maps.Keys(open)) {
		if model.Offset(len(h.markers)) < room {
			mark(record.ControlCommit, id)
		}
	}
	for i := range h.passing {
		if a := &h.passing[i]; a.FirstOffset >= h.start { // it must begin after the marker of its producer's previous one
			a.FirstOffset = max(a.FirstOffset, h.start+model.Offset(len(h.markers)))
		}
	}
}

// appendBatches appends the batches for the offsets [from, to) of the hole.
func (h *hole) appendBatches(buf []byte, from, to model.Offset) []byte {
	for from < to {
		epoch, epochEnd := epochAt(h.epochs, from)
		var b record.Batch
		if i := from - h.start; i < model.Offset(len(h.markers)) {
			marker := h.markers[i]
			marker.BaseOffset, marker.LeaderEpoch = from, epoch
			b = record.ControlBatch(marker)
		} else {
			empty := record.NewBuilder(record.BuildOptions{BaseOffset: from, LeaderEpoch: epoch})
			empty.SetLastOffset(min(to, epochEnd, from+math.MaxInt32) - 1)
			b = empty.Build()
		}
		buf = append(buf, b...)
		from = b.NextOffset()
	}
	return buf
}

// abortedIn returns the aborted transactions that overlap the offsets [from, to) of the hole.
func (h *hole) abortedIn(from, to model.Offset) []segment.Aborted {
	all := slices.Concat(h.ended[min(from-h.start, model.Offset(len(h.ended))):], h.passing)
	return slices.DeleteFunc(all, func(a segment.Aborted) bool { return a.FirstOffset >= to })
}
