package repair

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
)

// A marker ends all of its producer's records since the marker before. So if an abort marker is lost, the producer's next commit
// would commit the aborted records too; and if a commit marker is lost, its next abort would hide committed ones. Every transaction
// that is open where a hole begins is therefore looked up in the files that have survived. In doubt it is aborted.

// transaction is the records of a producer between two markers that have survived. It may be several transactions.
type transaction struct {
	producer model.ProducerID
	// first is the first record since the last hole, or NoOffset. last and epoch are those of the newest.
	first, last model.Offset
	epoch       model.ProducerEpoch
	crossings   []crossing
	// marker is the offset of the marker that ends it, or NoOffset.
	marker  model.Offset
	aborted bool
}

// crossing is a hole within a transaction, and the transaction's state before it.
type crossing struct {
	hole        *hole
	first, last model.Offset
	epoch       model.ProducerEpoch
}

// openTransactions follows the transactions of a log while it is read.
type openTransactions struct {
	open    map[model.ProducerID]*transaction
	crossed []*transaction
}

// begin adds the transactions that were open where the first segment begins.
func (o *openTransactions) begin(open []producers.OpenTxn) {
	for _, t := range open {
		o.addRecords(t.Producer, t.Epoch, Range{t.First, t.First})
	}
}

func (o *openTransactions) add(b record.Batch, aborts bool) {
	switch t := o.open[b.ProducerID()]; {
	case b.Attributes().Control() && t != nil:
		t.marker, t.aborted = b.BaseOffset(), aborts
		delete(o.open, t.producer)
	case !b.Attributes().Control() && b.Attributes().Transactional():
		o.addRecords(b.ProducerID(), b.ProducerEpoch(), Range{b.BaseOffset(), b.LastOffset()})
	}
}

func (o *openTransactions) addRecords(producer model.ProducerID, epoch model.ProducerEpoch, at Range) {
	if o.open == nil {
		o.open = make(map[model.ProducerID]*transaction)
	}
	t := o.open[producer]
	if t == nil {
		t = &transaction{producer: producer, first: model.NoOffset, marker: model.NoOffset}
		o.open[producer] = t
	}
	if t.first == model.NoOffset {
		t.first = at.First
	}
	t.last, t.epoch = at.Last, epoch
}

func (o *openTransactions) cross(h *hole) {
	for _, t := range o.open {
		if len(t.crossings) == 0 {
			o.crossed = append(o.crossed, t)
		}
		t.crossings, t.first = append(t.crossings, crossing{h, t.first, t.last, t.epoch}), model.NoOffset
	}
}

// crossing returns the transactions with a hole, the oldest first.
func (o *openTransactions) crossing() []*transaction {
	slices.SortFunc(o.crossed, func(a, b *transaction) int { return cmp.Compare(a.crossings[0].first, b.crossings[0].first) })
	return o.crossed
}

// witnesses are the files that know about lost markers.
type witnesses struct {
	aborts         []segment.TxnEntry // by the offset of the marker
	listsAllAborts func(from, to model.Offset) bool
	snapshotFrom   func(model.Offset) (at model.Offset, open []producers.OpenTxn)
}

// outcome is what became of a transaction in a hole.
type outcome int

const (
	goesOn outcome = iota
	committed
	aborted
	unknown
)

// outcomeAt says what became of the records that a transaction has before a hole. lastHole says that no other comes before its marker.
func (w witnesses) outcomeAt(t *transaction, h *hole, lastHole bool) outcome {
	if h.outdated {
		return unknown
	}
	if h.dataOnly {
		return goesOn
	}
	from, _ := slices.BinarySearchFunc(w.aborts, h.from, func(e segment.TxnEntry, o model.Offset) int { return cmp.Compare(e.Last, o) })
	i := slices.IndexFunc(w.aborts[from:], func(e segment.TxnEntry) bool { return e.Producer == t.producer && e.First < h.from })
	if i >= 0 {
		marker := w.aborts[from+i].Last
		switch verified := w.listsAllAborts(marker, marker+1); {
		case verified && marker < h.to:
			return aborted
		case verified:
			return goesOn
		}
	}
	endedBefore, open := w.snapshotFrom(h.to)
	if slices.ContainsFunc(open, func(o producers.OpenTxn) bool { return o.Producer == t.producer && o.First < h.from }) {
		return goesOn
	}
	if lastHole && t.marker != model.NoOffset && !t.aborted && w.listsAllAborts(h.from, h.to) {
		return goesOn // the commit that follows is right for them, whether or not it was theirs
	}
	if t.marker != model.NoOffset && (endedBefore == model.NoOffset || t.marker < endedBefore) {
		endedBefore = t.marker + 1
	}
	if endedBefore != model.NoOffset && w.listsAllAborts(h.from, endedBefore) {
		return committed
	}
	return unknown
}

// endTransactions puts markers into the holes, and returns the records that are given up although they may have been committed.
func endTransactions(all []*transaction, w witnesses) []Doubt {
	doubts := []Doubt{}
	for _, t := range all {
		first := model.NoOffset // of the records that no marker has ended
		for i, c := range t.crossings {
			if first == model.NoOffset {
				first = c.first
			}
			if first == model.NoOffset {
				continue
			}
			h, lastHole := c.hole, i == len(t.crossings)-1
			result, room := w.outcomeAt(t, h, lastHole), model.Offset(len(h.markers)) < h.to-h.from
			if result == goesOn || result == committed && !room && !lastHole {
				continue
			}
			marker := record.Marker{Type: record.ControlAbort, ProducerID: t.producer, ProducerEpoch: c.epoch}
			if result == committed {
				marker.Type = record.ControlCommit
			}
			endsAnyway := result != committed && lastHole && t.aborted
			if room && !endsAnyway {
				h.markers = append(h.markers, marker)
			}
			if removed := !room && !endsAnyway; removed || result == unknown {
				doubts = append(doubts, Doubt{t.producer, Range{first, c.last}, removed})
			}
			first = model.NoOffset
		}
	}
	return doubts
}
