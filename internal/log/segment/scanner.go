package segment

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

const (
	// ScanBufferBytes is the size of Scanner.Buffer. The CRC of a larger batch is computed piece by piece, so that no
	// memory is allocated for the size that a damaged header claims.
	ScanBufferBytes = 256 << 10
	// controlBytesMax is the size up to which Next returns a batch whole. Transaction markers have less than 100 bytes.
	controlBytesMax = 64 << 10
	// crcFrom is the position in a batch from which its CRC covers it.
	crcFrom = 21
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Scanner reads a .log file that may be torn or damaged, and validates each batch. Next advances Position, NextOffset
// and Epoch; after an error they describe the end of the last valid batch.
type Scanner struct {
	File     io.ReaderAt
	Size     int64  // of the file
	Buffer   []byte // ScanBufferBytes long
	CheckCRC bool
	Gaps     GapRules

	Position   int64             // of the next batch
	NextOffset model.Offset      // the next batch must not begin below it
	Epoch      model.LeaderEpoch // the next batch must not have an older one

	from int64 // Buffer[:have] has the file's bytes from this position on
	have int
	// header is that of the current batch. The copy outlasts the window, which then need not move back.
	header [record.HeaderSize]byte
}

// ErrInvalid reports that the bytes at a Scanner's position are not a valid batch. All other errors of a Scanner are
// those of its File.
var ErrInvalid = errors.New("not a batch")

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

// Next returns the next batch, or nil at the end of the file. Of a batch above 64 KiB it returns only the header. The
// result is valid until the next call.
func (s *Scanner) Next() (record.Batch, error) {
	if s.Position == s.Size {
		return nil, nil
	}
	header, err := s.window(s.Position, record.HeaderSize)
	if err != nil {
		return nil, err
	}
	b := record.Batch(s.header[:copy(s.header[:], header)])
	size, err := record.SizeOf(b)
	switch {
	case err != nil:
		return nil, invalid("%v", err)
	case b.Magic() != 2:
		return nil, invalid("magic %d", b.Magic())
	case s.Position+size > s.Size:
		return nil, invalid("batch of %d bytes, %d are left", size, s.Size-s.Position)
	case b.BaseOffset() < s.NextOffset:
		return nil, invalid("base offset %d where %d was to come", b.BaseOffset(), s.NextOffset)
	case b.LastOffsetDelta() < 0 || b.LastOffset() < b.BaseOffset():
		return nil, invalid("last offset delta %d", b.LastOffsetDelta())
	case b.LeaderEpoch() < s.Epoch:
		return nil, invalid("leader epoch %d after %d", b.LeaderEpoch(), s.Epoch)
	}
	whole := size <= controlBytesMax
	if whole { // in one piece, or it would be read twice
		if _, err := s.window(s.Position, int(size)); err != nil {
			return nil, err
		}
	}
	if s.CheckCRC {
		if err := s.checkCRC(b.CRC(), s.Position+crcFrom, s.Position+size); err != nil {
			return nil, err
		}
	}
	if err := s.checkGap(b.BaseOffset(), b.NextOffset(), s.Position+size); err != nil {
		return nil, err
	}
	if whole {
		if b, err = s.window(s.Position, int(size)); err != nil {
			return nil, err
		}
	}
	s.Position += size
	s.NextOffset, s.Epoch, s.Gaps.Adjacent = b.NextOffset(), b.LeaderEpoch(), true
	return b, nil
}

// GapRules says which offset gaps between batches are valid. Compaction leaves gaps. But the CRC does not cover the
// base offset, so a flipped bit there also looks like a gap; it shows when the following batch goes back to a lower
// offset. The zero GapRules accepts every gap.
type GapRules struct {
	Check bool
	// Adjacent is set if Scanner.NextOffset is exactly where the previous batch ended, and not just a lower bound.
	Adjacent bool
	// End is above all offsets of the file.
	End model.Offset
	// AllowAtEnd allows a gap before the last batch, although no later batch can confirm it.
	AllowAtEnd bool
	// Synced is the recovery point: batches from there on may be torn.
	Synced model.Offset
}

// sectorBytes is the unit that a disk writes atomically.
const sectorBytes = 512

// spansSectors reports whether the first fields of a header at position, up to the magic, lie in two sectors. A power
// loss may have written only the second: then the header has a size, but zeros in place of its base offset.
func spansSectors(position int64) bool {
	const readBefore = 17 // base offset, size, leader epoch, magic
	return position/sectorBytes != (position+readBefore-1)/sectorBytes
}

// checkGap applies the GapRules to the batch with offsets [base, next), which ends at position following. It may
// move the window.
func (s *Scanner) checkGap(base, next model.Offset, following int64) error {
	switch g := s.Gaps; {
	case !g.Check, g.Adjacent && base == s.NextOffset:
		return nil
	case next > g.End:
		return invalid("offsets %d to %d where none from %d on may be", base, next-1, g.End)
	case following == s.Size:
		if g.Adjacent && !g.AllowAtEnd {
			return invalid("base offset %d where %d was to come", base, s.NextOffset)
		}
		return nil
	case s.Size-following < record.HeaderSize: // torn
		return nil
	case next >= g.Synced && spansSectors(following): // its base offset may be half written
		return nil
	}
	header, err := s.window(following, record.HeaderSize)
	if err != nil {
		return err
	}
	b := record.Batch(header)
	if _, err := record.SizeOf(b); err == nil && b.Magic() == 2 && b.BaseOffset() < next {
		return invalid("offsets %d to %d, and %d follows", base, next-1, b.BaseOffset())
	}
	return nil
}

// window returns n bytes of the file from position on. It refills Buffer if they are not in it.
func (s *Scanner) window(position int64, n int) ([]byte, error) {
	if position >= s.from && position+int64(n) <= s.from+int64(s.have) {
		return s.Buffer[position-s.from:][:n], nil
	}
	want := min(int64(len(s.Buffer)), s.Size-position)
	if want < int64(n) {
		return nil, invalid("%d bytes are left", want)
	}
	m, err := s.File.ReadAt(s.Buffer[:want], position)
	if int64(m) < want {
		return nil, fmt.Errorf("read at byte %d: %w", position, err)
	}
	s.from, s.have = position, m
	return s.Buffer[:n], nil
}

func (s *Scanner) checkCRC(want uint32, from, to int64) error {
	var sum uint32
	for at := from; at < to; {
		n := min(to-at, int64(len(s.Buffer)))
		if inside := s.from + int64(s.have) - at; at >= s.from && inside > 0 {
			n = min(n, inside) // the part that is in the window already
		}
		piece, err := s.window(at, int(n))
		if err != nil {
			return err
		}
		sum = crc32.Update(sum, castagnoli, piece)
		at += n
	}
	if sum != want {
		return invalid("CRC %08x, says %08x", sum, want)
	}
	return nil
}

// DataEnd returns the position after the file's last non-zero byte, but at least Position. Trailing zeros were written
// ahead or preallocated, and are not data.
func (s *Scanner) DataEnd() (int64, error) {
	end := s.Position
	for at := s.Position; at < s.Size; {
		n := min(s.Size-at, int64(len(s.Buffer)))
		piece, err := s.window(at, int(n))
		if err != nil {
			return 0, err
		}
		for i, p := range slices.Backward(piece) {
			if p != 0 {
				end = at + int64(i) + 1
				break
			}
		}
		at += n
	}
	return end, nil
}
