package kraft

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// batchBytesMax is twice the size of the largest batch that KRaft writes.
const batchBytesMax = 16 << 20

// eachBatch calls visit for each batch of a file. A batch's memory is valid only during the call. The file may end with
// zeros, or with an incomplete batch that only zeros follow. torn reports such an incomplete batch.
func eachBatch(fsys vfs.FS, path string, visit func(record.Batch) error) (torn bool, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	end, err := f.Size()
	if err != nil {
		return false, err
	}
	in := bufio.NewReader(io.NewSectionReader(f, 0, end))
	var b []byte
	for at := int64(0); at < end; at += int64(len(b)) {
		prefix, err := in.Peek(int(min(record.LengthPrefix, end-at)))
		if err != nil {
			return false, err
		}
		size, err := record.SizeOf(prefix)
		if err != nil {
			size = record.LengthPrefix
		} else if size > batchBytesMax {
			return false, damaged("byte %d: a batch claims %d bytes", at, size)
		}
		present := int(min(size, end-at))
		b = slices.Grow(b[:0], present)[:present]
		if _, err := io.ReadFull(in, b); err != nil {
			return false, err
		}
		if batch, _, err := record.Split(b); err != nil || batch.CheckCRC() != nil {
			return checkTail(b, in, at, at+size == end)
		}
		if err := visit(b); err != nil {
			return false, fmt.Errorf("byte %d: %w", at, err)
		}
	}
	return false, nil
}

// checkTail classifies the invalid batch b at byte position at. Zeros and a torn last write are harmless. Anything else
// is corruption and an error, since stopping there would lose metadata. rest is the file after b. whole is set if the
// file ends exactly where b's length field says that b ends.
func checkTail(b []byte, rest io.Reader, at int64, whole bool) (torn bool, err error) {
	buffer := make([]byte, 32<<10)
	for err == nil {
		var n int
		if n, err = rest.Read(buffer); !allZero(buffer[:n]) {
			return false, damaged("byte %d: an invalid batch is followed by more data", at)
		}
	}
	if !errors.Is(err, io.EOF) {
		return false, err
	}
	if len(b) >= record.HeaderSize {
		fullyWritten := whole || record.Batch(b).CheckCRC() == nil || containsNext(b)
		if fullyWritten {
			return false, damaged("byte %d: a batch has the wrong checksum or length", at)
		}
	}
	return !allZero(b), nil
}

func allZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

// containsNext reports whether b contains the header of the following batch. If so, b is not torn, but has a corrupt
// length field, which the checksum does not cover.
func containsNext(b record.Batch) bool {
	offset := binary.BigEndian.AppendUint64(nil, uint64(b.NextOffset()))
	for rest := b[record.HeaderSize:]; len(rest) >= record.HeaderSize; rest = rest[1:] {
		if rest.Magic() == 2 && bytes.HasPrefix(rest, offset) {
			return true
		}
	}
	return false
}
