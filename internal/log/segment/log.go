package segment

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Log is a .log file whose first Size bytes are known to be whole batches. Anything else there is a *CorruptError.
type Log struct {
	Name string // for error messages
	File io.ReaderAt
	Size int64
	// LargeSearch, if set, is held during a search by time in a large batch. Those are rare, and one at a time bounds their memory.
	LargeSearch *sync.Mutex
}

// Span is the place of a batch in a .log file, in bytes.
type Span struct{ Position, Size int64 }

// headerWindowBytes is how much Headers reads at a time. Index entries are 4 KiB apart by default.
const headerWindowBytes = 4 << 10

var headerWindows = sync.Pool{New: func() any { return new([headerWindowBytes]byte) }}

// Headers calls visit with the header of each batch from a position on, until visit returns false. The header is
// valid only during the call.
func (l Log) Headers(position int64, visit func(header record.Batch, at Span) (more bool)) error {
	buf := headerWindows.Get().(*[headerWindowBytes]byte)
	defer headerWindows.Put(buf)
	var window []byte // the bytes from position on that have been read
	for position < l.Size {
		if len(window) < record.HeaderSize {
			window = buf[:min(headerWindowBytes, l.Size-position)]
			if err := readFull(l.File, l.Name, window, position); err != nil {
				return err
			}
		}
		size, err := l.sizeOf(window, position, model.NoOffset)
		if err != nil || !visit(window[:record.HeaderSize], Span{position, size}) {
			return err
		}
		position, window = position+size, window[min(size, int64(len(window))):]
	}
	return nil
}

// BatchSize returns the size of the batch at a position below Size. It reads only the header.
func (l Log) BatchSize(position int64) (int64, error) {
	header := make([]byte, min(record.HeaderSize, l.Size-position))
	if err := readFull(l.File, l.Name, header, position); err != nil {
		return 0, err
	}
	return l.sizeOf(header, position, model.NoOffset)
}

// sizeOf returns the size of the batch at position, which begins with prefix and has to end within the file.
func (l Log) sizeOf(prefix []byte, position int64, expected model.Offset) (int64, error) {
	size, err := record.SizeOf(prefix)
	switch {
	case len(prefix) < record.HeaderSize:
		err = fmt.Errorf("%d bytes are less than a header", len(prefix))
	case err == nil && size > l.Size-position:
		err = fmt.Errorf("batch of %d bytes, %d are left", size, l.Size-position)
	case err == nil:
		return size, nil
	}
	return 0, l.corrupt(position, expected, err)
}

func (l Log) corrupt(position int64, expected model.Offset, reason error) error {
	return &CorruptError{Path: l.Name, Position: position, Offset: expected, Reason: reason.Error()}
}

// ReadVerified reads whole batches from a position below Size, and verifies their CRCs. It reads as many as fit into
// buf, which has room for at least a header. If the first batch is larger, it is returned in new memory.
func (l Log) ReadVerified(buf []byte, position int64) ([]byte, error) {
	buf = buf[:min(int64(len(buf)), l.Size-position)]
	if err := readFull(l.File, l.Name, buf, position); err != nil {
		return nil, err
	}
	size, err := l.sizeOf(buf, position, model.NoOffset)
	if err != nil {
		return nil, err
	}
	if size > int64(len(buf)) {
		return l.ReadVerified(make([]byte, size), position)
	}
	n := 0
	for n < len(buf) {
		b, _, err := record.Split(buf[n:])
		if errors.Is(err, record.ErrTruncated) {
			break
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return nil, l.corrupt(position+int64(n), model.NoOffset, err)
		}
		n += len(b)
	}
	return buf[:n], nil
}
