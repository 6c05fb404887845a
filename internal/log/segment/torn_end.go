package segment

import (
	"bytes"
	"fmt"
	"hash/crc32"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// TornEnd describes the bytes from an invalid batch on.
type TornEnd struct {
	// Damaged is set if the invalid batch was written whole, and has changed since. A crash cannot do that: a torn write
	// leaves a file too short, or with zeros in place of sectors.
	Damaged bool
	// BatchesFollow is set if there is a valid batch after the invalid one.
	BatchesFollow bool
}

// tornEndBytesMax is how much of a torn end is examined.
const tornEndBytesMax = 16 << 20

// ExamineTornEnd tells a torn write from damage, after Next has returned ErrInvalid. In doubt a batch does not count as
// damaged. The invalid batch is damaged in two cases:
//
//   - The batch fits into the examined bytes and lacks no sector. There must also be a sign that the bytes were a batch: a
//     valid batch follows, or the header has the expected magic and base offset, or the CRC matches.
//   - The batch's length field is wrong: the CRC matches the bytes up to the next valid batch, or to the end of the torn end.
func (s *Scanner) ExamineTornEnd() (TornEnd, error) {
	data := make([]byte, min(s.Size-s.Position, tornEndBytesMax))
	if n, err := s.File.ReadAt(data, s.Position); n < len(data) {
		return TornEnd{}, fmt.Errorf("read at byte %d: %w", s.Position, err)
	}
	if len(data) < record.HeaderSize {
		return TornEnd{}, nil
	}
	header, next := record.Batch(data), s.findBatch(data)
	end := TornEnd{BatchesFollow: next < len(data)}
	size, err := record.SizeOf(header)
	switch {
	case err == nil && size <= int64(len(data)) && bytes.HasPrefix(data[size-2:], make([]byte, vfs.LostBytesMin)):
		// Possibly torn: a run of zeros, as is written ahead of appends, covers the batch's last two bytes. A whole
		// batch usually ends in only one zero.
	case err == nil && size <= int64(len(data)) && !vfs.LacksSector(data[:size], s.Position):
		end.Damaged = end.BatchesFollow || header.Magic() == 2 && header.BaseOffset() == s.NextOffset || header[:size].CheckCRC() == nil
	case !vfs.LacksSector(data[:crcFrom], s.Position): // the batch may be whole, with a wrong length field
		end.Damaged = crc32.Checksum(data[crcFrom:next], castagnoli) == header.CRC() && size != int64(next)
	}
	return end, nil
}

// findBatch returns the position of the first valid batch in data behind its first header, or the length of data.
func (s *Scanner) findBatch(data []byte) int {
	for at := record.HeaderSize; at+record.HeaderSize <= len(data); at++ {
		header := record.Batch(data[at:])
		if header.Magic() != 2 || header.BaseOffset() < s.NextOffset || header.BaseOffset()-s.NextOffset > RelativeOffsetMax {
			continue
		}
		if b, _, err := record.Split(header); err == nil && b.CheckCRC() == nil {
			return at
		}
	}
	return len(data)
}
