package segment

import (
	"errors"
	"fmt"
	"io"

	"github.com/chronik/chronik/internal/kafka/model"
)

// CorruptError reports that the bytes of a file are not what was written. Errors of the underlying reader are
// never a CorruptError.
type CorruptError struct {
	Path     string
	Position int64        // byte position in the file
	Offset   model.Offset // the record offset expected there, or NoOffset
	Reason   string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("%s is corrupt at byte %d (offset %d): %s", e.Path, e.Position, e.Offset, e.Reason)
}

// readFull fills p from a position of the named file. A file that ends too early is io.ErrUnexpectedEOF.
func readFull(r io.ReaderAt, name string, p []byte, position int64) error {
	n, err := r.ReadAt(p, position)
	if n == len(p) {
		return nil
	}
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read %s at byte %d: %w", name, position, err)
}
