package inspect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"time"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// writeTime is how long a running node gets to finish a write that was seen half done.
	writeTime = 50 * time.Millisecond
	// missesMax bounds how many false headers the search for the next valid batch may follow in one segment. Each may
	// cost a checksum over the rest of the file.
	missesMax = 64
)

// Piece is either a batch with a valid checksum, or a run of corrupt bytes.
type Piece struct {
	Position, Size int64
	Batch          record.Batch // nil for corrupt bytes; valid until the next piece
	flaw           string
	last           bool // no valid batch follows the corrupt bytes
}

// Problem says what is wrong with a piece that has no batch.
func (p Piece) Problem() string {
	return fmt.Sprintf("%d bytes are no valid batch (%s)", p.Size, p.flaw)
}

// Scanner reads segments, one at a time. The zero value is ready to use.
type Scanner struct {
	// FS is nil for the operating system's.
	FS vfs.FS

	reader  segment.Inspector
	segment Segment
	file    vfs.File
	size    int64
	misses  int
}

// Pieces iterates over a segment up to its current size, and continues after corruption. An error ends the iteration,
// and comes from the file system or the context. The pieces include the batches that Target.AddJournal has found.
func (s *Scanner) Pieces(ctx context.Context, segment Segment) iter.Seq2[Piece, error] {
	return mergeJournaled(s.filePieces(ctx, segment), segment.journaled)
}

func (s *Scanner) filePieces(ctx context.Context, segment Segment) iter.Seq2[Piece, error] {
	return func(yield func(Piece, error) bool) {
		if s.FS == nil {
			s.FS = vfs.OS()
		}
		file, err := s.FS.Open(segment.Path)
		if err != nil {
			yield(Piece{}, err)
			return
		}
		defer file.Close() //nolint:errcheck // it was only read
		s.segment, s.file, s.misses = segment, file, 0
		err = s.refresh()
		for position, end := int64(0), s.size; err == nil && position < min(end, s.size); {
			var p Piece
			p, err = s.piece(ctx, position)
			if before := s.size; errors.Is(err, io.EOF) && s.refresh() == nil && s.size != before {
				err = nil // the node has truncated the file
				continue
			}
			if err == nil && (p.Size == 0 || !yield(p, nil) || p.last) {
				return
			}
			position += p.Size
		}
		if err != nil {
			yield(Piece{}, err)
		}
	}
}

// refresh drops the buffered data, and reads the file's size again.
func (s *Scanner) refresh() error {
	size, err := s.file.Size()
	if err != nil {
		return err
	}
	s.size = size
	s.reader.Reset(s.file, s.size)
	return nil
}

// piece reads what is at a position. Its size is 0 at the end of the data.
func (s *Scanner) piece(ctx context.Context, position int64) (Piece, error) {
	if err := ctx.Err(); err != nil {
		return Piece{}, err
	}
	p, err := s.batch(position)
	if err != nil || p.Batch != nil {
		return p, err
	}
	next, found, err := s.nextGood(position)
	if err != nil || next == position {
		return Piece{}, err
	}
	// A node writes in order, so a write here has finished if a later batch was found. Otherwise it may be in progress: wait.
	if !found && s.segment.Limit == NoLimit {
		_ = retry.Sleep(ctx, writeTime)
	}
	if err := s.refresh(); err != nil || position >= s.size {
		return Piece{}, err
	}
	if p, err = s.batch(position); p.Batch == nil {
		p.Size, p.last = next-position, !found
	}
	return p, err
}

func (s *Scanner) batch(position int64) (Piece, error) {
	b, flaw, err := s.reader.At(position)
	return Piece{Position: position, Size: int64(len(b)), Batch: b, flaw: flaw}, err
}

// nextGood finds the first valid batch after a corrupt one, or else the end of the data.
func (s *Scanner) nextGood(bad int64) (next int64, found bool, err error) {
	// Try the corrupt batch's own length first, because its records may contain something that looks like a batch.
	if header, err := s.reader.Header(bad); err == nil {
		if size, err := record.SizeOf(header); err == nil {
			if found, err := s.good(bad + size); found || err != nil {
				return bad + size, found, err
			}
		}
	}
	end, err := s.reader.DataEnd(bad)
	for next = bad + 1; err == nil && next < end && s.misses < missesMax; next++ {
		if found, err = s.good(next); found {
			return next, true, nil
		}
	}
	return end, false, err
}

// good reports whether a batch of this segment begins at a position.
func (s *Scanner) good(position int64) (bool, error) {
	if position+record.HeaderSize > s.size {
		return false, nil
	}
	h, err := s.reader.Header(position)
	if err != nil || h.Magic() != 2 {
		return false, err
	}
	size, flaw := record.SizeOf(h)
	relative := h.BaseOffset() - s.segment.Base
	plausible := flaw == nil && position+size <= s.size && relative >= 0 && (relative <= math.MaxInt32 || !s.segment.named) &&
		h.Attributes()>>7 == 0 && h.Count() >= 0 && h.Count()-1 <= h.LastOffsetDelta()
	if !plausible {
		return false, nil
	}
	p, err := s.batch(position)
	if p.Batch == nil {
		s.misses++
	}
	return p.Batch != nil, err
}

// Records calls visit for each record of a batch. The record is valid during the call.
func Records(b record.Batch, visit func(record.Record) error) error {
	reader, err := b.Records(record.Limits{})
	if err != nil {
		return err
	}
	defer reader.Close()
	for {
		r, ok, err := reader.Next()
		if !ok {
			return err
		}
		if err := visit(r); err != nil {
			return err
		}
	}
}
