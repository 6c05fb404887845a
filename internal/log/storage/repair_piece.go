package storage

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Piece is what one replica has from an offset on, for the repair of a segment.
type Piece struct {
	// Batches has verified batches without fillers. They are all that the log has below Next, and may be none after compaction.
	Batches []byte
	Next    model.Offset
	// Epoch is the leader epoch of the offset before Next, or NoLeaderEpoch. Logs that agree on it are copies of each other up to there.
	Epoch      model.LeaderEpoch
	Compaction Compaction

	// Lacks is set instead if the log cannot read the offset. Next is then where it can go on.
	Lacks bool
	// ReadFailed is set with Lacks if the disk has refused to read. The records may still be there.
	ReadFailed bool
}

// Whole reports whether a piece that was read from an offset on has a record or marker at each of its offsets.
func (p *Piece) Whole(from model.Offset) bool {
	for b := range batchesIn(p.Batches) {
		if compactedEnd(from, b) > 0 {
			return false
		}
		from = b.NextOffset()
	}
	return from == p.Next
}

// Transactional reports whether a batch of the piece belongs to a transaction.
func (p *Piece) Transactional() bool {
	for b := range batchesIn(p.Batches) {
		if b.Attributes().Transactional() {
			return true
		}
	}
	return false
}

// ReadPiece returns the first piece of a range: from one segment, and of at most bytesMax unless its first batch is larger. It notes
// the damage that it finds.
func (l *Log) ReadPiece(want Range, bytesMax int) (Piece, error) {
	piece, err := l.readPiece(want, bytesMax)
	if _, damaged := l.NoteDamage(err); !damaged {
		return piece, err
	}
	_, failed := errors.AsType[diskReadError](err)
	next, err := l.findReadable(Range{want.From, piece.Next})
	return Piece{Lacks: true, ReadFailed: failed, Next: next}, err
}

// findReadable returns where records can be read again in a range whose first offset cannot, or the range's end. It tries offsets at
// growing distances, and then bisects. So it may pass over a few sound batches between two damaged ones.
func (l *Log) findReadable(r Range) (model.Offset, error) {
	bad, good := r.From, r.To
	for step := model.Offset(1); bad+1 < good; step *= 2 {
		probe := bad + min(step, (good-bad)/2)
		switch _, err := l.readPiece(Range{probe, r.To}, 0); {
		case err == nil:
			good = probe
		case isCorrupt(err):
			bad = probe
		default:
			return 0, err
		}
		step = min(step, r.To-r.From)
	}
	return good, nil
}

// readPiece is ReadPiece, but returns damage as an error. Next is then the end of the damaged segment, at most want.To.
func (l *Log) readPiece(want Range, bytesMax int) (Piece, error) {
	l.maintenance.Lock() // no segment is replaced, truncated or removed meanwhile
	defer l.maintenance.Unlock()
	if err := l.checkUsable(); err != nil {
		return Piece{}, err
	}
	v := l.view()
	defer v.release()
	switch first := v.segments[0].base; {
	case want.From < first:
		return Piece{Lacks: true, Next: min(first, want.To)}, nil
	case want.From >= v.end:
		return Piece{Lacks: true, Next: want.To}, nil
	}
	i := segmentFor(v.segments, want.From)
	want.To = min(want.To, segmentEnd(v.segments, i, v.end))
	piece := Piece{Next: want.To, Compaction: l.compactor.compaction()}
	s := v.segments[i]
	// A file that lacks its recorded last batch may be an old copy, with records that compaction has removed since. Otherwise only its
	// end may be lost, and a gap in it proves nothing.
	unrecorded := l.saved.checkLastBatch(s)
	if unrecorded != nil && piece.Compaction.Changed > s.base {
		return piece, asDamage(s, unrecorded)
	}
	batches, err := l.readByName(&v, i, want.From, bytesMax)
	if err != nil {
		return piece, asDamage(s, err)
	}
	found := PieceOf(batches, want)
	if unrecorded != nil && !found.Lacks && !found.Whole(want.From) {
		return piece, asDamage(s, unrecorded)
	}
	found.Compaction, found.Epoch = piece.Compaction, model.NoLeaderEpoch
	if epoch, known := v.epochs.at(found.Next - 1); known {
		found.Epoch = epoch
	}
	return found, nil
}

// readByName reads verified batches from the file that has a segment's name now: an operator may have removed or put back a sealed one.
func (l *Log) readByName(v *view, i int, from model.Offset, bytesMax int) ([]byte, error) {
	s := v.segments[i]
	size := v.activeSize
	if i+1 < len(v.segments) {
		l.disk.handles.forget(s.logPath)
		info, err := l.fs.Stat(s.logPath)
		if err != nil {
			return nil, err
		}
		size = s.size.Load()
		if info.Size > 0 && s.damage.Load() != nil && l.saved.checkLastBatch(s) != nil {
			size = info.Size
		}
	}
	f, err := v.openEvenIfUnserved(l.disk, i)
	if err != nil {
		return nil, err
	}
	defer f.release()
	f.size, f.how.Sequential, f.how.Urgent = size, true, true // it must not pause while the caller holds maintenance
	end := segmentEnd(v.segments, i, v.end)
	for ; ; bytesMax /= shrinkFactor {
		fetch := newFetch(Read{From: from, To: end, MaxBytes: bytesMax, MinOneBatch: true}, end)
		fetch.SegmentEnd = end
		if _, err := l.fetchFrom(v, f, &fetch, true); err == nil || bytesMax == 0 {
			return fetch.Batches, err
		}
	}
}

// PieceOf makes a piece of the first batches of a range. It ends before a filler, and at the end of the range.
func PieceOf(batches []byte, want Range) Piece {
	piece, size := Piece{Next: want.To}, 0
	for b := range batchesIn(batches) {
		switch {
		case size == 0 && b.BaseOffset() >= want.To:
			return piece
		case size == 0 && isFiller(b):
			return Piece{Lacks: true, Next: min(b.NextOffset(), want.To)}
		case size == 0 && b.Count() == 0 && (b.BaseOffset() < want.From || b.NextOffset() > want.To):
			return Piece{Next: min(b.NextOffset(), want.To)} // it stands for a gap, which need not end where a segment does
		case size == 0 && b.NextOffset() > want.To:
			return Piece{Lacks: true, Next: want.To} // the logs have diverged
		case isFiller(b), b.NextOffset() > want.To:
			return piece
		}
		size += len(b)
		piece.Batches, piece.Next = batches[:size], b.NextOffset()
	}
	return piece
}

// Check returns an error unless a piece continues the repair: with intact batches, in order, and of the leader epochs that this log
// has at their offsets.
func (r *Repair) Check(p *Piece) error {
	next := r.next
	if r.w.s.size.Load() == 0 && len(r.w.buf) == 0 {
		next = r.old.base // the log's start may be inside the first batch
	}
	size := 0
	for b := range batchesIn(p.Batches) {
		if err := errors.Join(b.CheckCRC(), checkEpoch(r.epochs, r.start, b)); err != nil {
			return err
		}
		if b.BaseOffset() < next || b.NextOffset() <= max(b.BaseOffset(), r.next) || b.NextOffset() > p.Next {
			return fmt.Errorf("the offsets %d to %d do not follow %d: %w", b.BaseOffset(), b.LastOffset(), next, record.ErrCorrupt)
		}
		next, size = b.NextOffset(), size+len(b)
	}
	if size != len(p.Batches) || p.Next <= r.next || p.Next > r.end {
		return fmt.Errorf("%d bytes up to offset %d are no piece of [%d, %d): %w", len(p.Batches), p.Next, r.next, r.end, record.ErrCorrupt)
	}
	if epoch, known := r.epochs.at(p.Next - 1); known && p.Next > r.start && p.Epoch != epoch {
		return fmt.Errorf("offset %d has the leader epoch %d there, and %d here", p.Next-1, p.Epoch, epoch)
	}
	return nil
}
