package journal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	iofs "io/fs"
	"path/filepath"
	"sync"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// ControlFile lies beside Dir, and says what the journal has to have and what it must not. It has less than a sector, and is
// overwritten in place, which is atomic and needs no free space. Without it the journal's files are taken as they are.
const ControlFile = "journal-checkpoint"

const (
	controlMagic = "CJCP\x00\x00\x00\x01"
	controlBytes = len(controlMagic) + 5*8 + crc32.Size
)

// control is the content of ControlFile.
type control struct {
	oldest uint64  // generations below it are retired
	needs  [2]need // for each file
}

// need says that a generation has frames at least up to end, and no cancellation behind that has taken effect. The zero need asks
// for nothing.
type need struct {
	generation uint64
	end        int64
}

func (c control) encode() []byte {
	b := be.AppendUint64([]byte(controlMagic), c.oldest)
	for _, n := range c.needs {
		b = be.AppendUint64(be.AppendUint64(b, n.generation), uint64(n.end))
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readControl returns the zero value if the file is missing or invalid.
func readControl(fs vfs.FS, logDir string) (c control, exists bool, err error) {
	var b [controlBytes]byte
	if exists, err = readStart(fs, filepath.Join(logDir, ControlFile), b[:]); err != nil {
		return control{}, false, err
	}
	field := func(i int) uint64 { return be.Uint64(b[len(controlMagic)+8*i:]) }
	c = control{field(0), [2]need{{field(1), int64(field(2))}, {field(3), int64(field(4))}}}
	if string(c.encode()) != string(b[:]) {
		return control{}, exists, nil
	}
	return c, true, nil
}

// IsNeeded reports whether ControlFile says that a log directory's journal has a generation to replay.
func IsNeeded(fs vfs.FS, logDir string) (bool, error) {
	c, _, err := readControl(fs, logDir)
	return c.needs != [2]need{}, err
}

// readStart reads as much of a file's first bytes as there is.
func readStart(fs vfs.FS, path string, b []byte) (exists bool, err error) {
	f, err := fs.Open(path)
	if errors.Is(err, iofs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if _, err = f.ReadAt(b, 0); errors.Is(err, io.EOF) {
		err = nil
	}
	return true, errors.Join(err, f.Close())
}

// controlWriter is shared by a Writer and the generation that is being retired.
type controlWriter struct {
	fs     vfs.FS
	logDir string

	mu    sync.Mutex
	state control
	named bool // the file's name is durable
}

// require durably records a need, whose frames are synced.
func (w *controlWriter) require(n need) error {
	return w.change(func(c *control) { c.needs[n.generation%2] = n })
}

// retire durably records that a generation must not be replayed.
func (w *controlWriter) retire(generation uint64) error {
	return w.change(func(c *control) { c.oldest, c.needs[generation%2] = generation+1, need{} })
}

func (w *controlWriter) change(edit func(*control)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	edit(&w.state)
	if err := w.writeLocked(); err != nil {
		return fmt.Errorf("write %s: %w", ControlFile, err)
	}
	return nil
}

func (w *controlWriter) writeLocked() (err error) {
	f, err := w.fs.OpenReadWrite(filepath.Join(w.logDir, ControlFile))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.WriteAt(w.state.encode(), 0); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil || w.named {
		return err
	}
	w.named = true
	return w.fs.SyncDir(w.logDir)
}
