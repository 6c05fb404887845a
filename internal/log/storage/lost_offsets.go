package storage

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// If no replica has some offsets any more, a repair puts fillers in their place: a batch without records, and after it a marker for
// each transaction that has ended there. Followers copy fillers like any batch, and consumers pass over them. So the loss is recorded in
// the log itself, and every replica knows of it.

// fillerSequence is the base sequence of a filler. Every other batch without records or with a marker has at least NoSequence.
const fillerSequence model.Sequence = -2

func isFiller(header record.Batch) bool {
	return header.BaseSequence() == fillerSequence && (header.Count() == 0 || header.Attributes().Control())
}

func hasFiller(batches []byte) bool {
	for b := range batchesIn(batches) {
		if isFiller(b) {
			return true
		}
	}
	return false
}

// withFiller returns ascending ranges with a filler's offsets added. It does not change its argument.
func withFiller(lost []Range, filler record.Batch) []Range {
	switch n := len(lost); {
	case n > 0 && lost[n-1].To == filler.BaseOffset():
		return append(slices.Clone(lost[:n-1]), Range{lost[n-1].From, filler.NextOffset()})
	case filler.Count() > 0, n > 0 && lost[n-1].To > filler.BaseOffset(): // a marker that compaction has kept, or one that is known
		return lost
	}
	return append(slices.Clone(lost), Range{filler.BaseOffset(), filler.NextOffset()})
}

// noteFiller adds a filler to lostRanges. The caller is the segment's writer.
func (s *logSegment) noteFiller(b record.Batch) { s.lost.Store(new(withFiller(s.lostRanges(), b))) }

// lostRanges returns the offsets of the segment's fillers, as far as they were seen since the log was opened.
func (s *logSegment) lostRanges() []Range {
	if lost := s.lost.Load(); lost != nil {
		return *lost
	}
	return nil
}

// Lost returns the offsets from the log's start on that fillers stand for, in order. No range spans two segments.
func (l *Log) Lost() (all []Range) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for i := segmentFor(l.segments, l.start); i < len(l.segments) && !l.closed; i++ {
		for _, r := range l.segments[i].lostRanges() {
			if r = (Range{max(r.From, l.start), min(r.To, l.end)}); r.From < r.To {
				all = append(all, r)
			}
		}
	}
	return all
}

// takeLost tells the copy that a move has made what is known of lost offsets.
func (l *Log) takeLost(old *Log) {
	for _, s := range l.segments {
		s.lost.Store(old.segments[segmentFor(old.segments, s.base)].lost.Load())
	}
	l.saveLost()
}

// saveLost reports a change of Lost, and writes lostFile. That only tells the next start where to look, so it is not synced: without it,
// the alarm waits for the background check.
func (l *Log) saveLost() {
	l.listIfDamaged()
	var text []byte
	for _, r := range l.Lost() {
		text = fmt.Appendf(text, "%d\n", r.From)
	}
	var err error
	if len(text) == 0 {
		err = removeIfExists(l.fs, l.path(lostFile))
	} else {
		err = vfs.WriteFile(l.fs, l.path(lostFile), text)
	}
	if err != nil {
		l.logger.Warn("the list of lost offsets could not be written", "tp", l.tp.String(), "err", err)
	}
}

// loadLost finds the fillers that lostFile names, in a log that nobody else knows yet. It leaves any failure to the background check.
func (l *Log) loadLost() {
	text, _ := readFile(l.fs, l.path(lostFile))
	for line := range strings.FieldsSeq(string(text)) {
		first, err := strconv.ParseInt(line, 10, 64)
		for next := max(model.Offset(first), l.start); err == nil; {
			var read ReadResult
			read, err = l.Read(Read{From: next, To: l.end, MinOneBatch: true, Urgent: true})
			if err != nil || len(read.Batches) == 0 || !isFiller(read.Batches) {
				break
			}
			filler := record.Batch(read.Batches)
			l.segments[segmentFor(l.segments, filler.BaseOffset())].noteFiller(filler)
			next = filler.NextOffset()
		}
	}
}

// ErrNoFillers reports that offsets cannot be given up, since no file says what their fillers would have to be: their leader epoch, or the
// outcome of a transaction that may have ended there.
var ErrNoFillers = errors.New("too little is known about the lost offsets")

// GiveUp adds fillers for the offsets from Next up to an offset. The caller has made sure that they are committed, and that no replica
// has them.
func (r *Repair) GiveUp(to model.Offset) error {
	return r.change(func() error {
		markers, err := r.markersBefore(to)
		if err != nil {
			return err
		}
		end := to - model.Offset(len(markers))
		if _, known := r.epochs.at(r.next); !known || end <= r.next || to-r.old.base > segment.RelativeOffsetMax {
			return ErrNoFillers
		}
		for r.next < end { // one filler for each leader epoch
			epoch, _ := r.epochs.at(r.next)
			filler := record.NewBuilder(record.BuildOptions{
				BaseOffset: r.next, LeaderEpoch: epoch,
				Producer: &record.Producer{ID: model.NoProducerID, Epoch: model.NoProducerEpoch, BaseSequence: fillerSequence},
			})
			filler.SetLastOffset(min(end, r.epochs.end(epoch, end).EndOffset) - 1)
			b := filler.Build()
			b.SetCreateTime(r.newest) // retention goes by it
			if err := r.add(b.WithoutRecords()); err != nil {
				return err
			}
		}
		for _, m := range markers {
			m.BaseOffset, m.Timestamp = r.next, r.newest
			m.LeaderEpoch, _ = r.epochs.at(r.next)
			b, err := fillerMarker(m)
			if err == nil {
				err = r.add(b)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// markersBefore returns a marker for each transaction that is open at Next, and may have ended before an offset. Without it, a replica
// that copies the log would take the transaction for a part of the producer's next one.
//
// The segment's transaction index has those that were aborted in it. Any other that is not open at the segment's end was committed. If
// its own marker survives, it is merely committed in two parts.
func (r *Repair) markersBefore(to model.Offset) (markers []record.Marker, err error) {
	if !r.TransactionOpen() {
		return nil, nil
	}
	l := r.log
	aborted, err := r.old.aborted.all(&l.disk.handles)
	if err != nil || !r.abortsKnown {
		return nil, ErrNoFillers
	}
	atEnd, at, err := l.readSnapshot(r.end, r.end)
	if err != nil || at != r.end || atEnd.Len() == 0 {
		return nil, ErrNoFillers
	}
	openAtEnd := atEnd.OpenTransactions(nil)
	for _, open := range r.producers.OpenTransactions(nil) {
		m := record.Marker{
			Type: record.ControlCommit, ProducerID: open.Producer, ProducerEpoch: open.Epoch, CoordinatorEpoch: max(open.CoordinatorEpoch, 0),
		}
		// A transaction may have begun in earlier lost offsets, and so before open.First.
		i := slices.IndexFunc(aborted, func(a segment.TxnEntry) bool {
			return a.Producer == open.Producer && a.First <= open.First && open.First < a.Last
		})
		staysOpen := slices.ContainsFunc(openAtEnd, func(o producers.OpenTxn) bool {
			return o.Producer == open.Producer && o.First <= open.First
		})
		switch {
		case i >= 0 && aborted[i].Last >= to, staysOpen:
			continue
		case i >= 0:
			m.Type = record.ControlAbort
		}
		markers = append(markers, m)
	}
	return markers, nil
}

func fillerMarker(m record.Marker) (record.Batch, error) {
	plain := record.ControlBatch(m)
	o := record.OptionsOf(plain)
	o.Producer.BaseSequence = fillerSequence
	b := record.NewBuilder(o)
	if err := plain.EachRecord(record.Limits{}, func(r record.Record) error { b.Copy(r); return nil }); err != nil {
		return nil, err
	}
	return b.Build(), nil
}
