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

// CheckpointFile lies beside Dir, and says what the journal has to have and what it must not. It has less than a sector, and is
// overwritten in place, which is atomic and needs no free space. Without it the journal's files are taken as they are.
const CheckpointFile = "journal-checkpoint"

const (
	checkpointMagic = "CJCP\x00\x00\x00\x01"
	checkpointBytes = len(checkpointMagic) + 5*8 + crc32.Size
)

// checkpoint is the content of CheckpointFile.
type checkpoint struct {
	oldest uint64  // generations below it are retired
	needs  [2]need // for each file
}

// need says that a generation has frames at least up to end, and no cancellation behind that has taken effect. The zero need asks
// for nothing.
type need struct {
	generation uint64
	end        int64
}

func (c checkpoint) encode() []byte {
	b := be.AppendUint64([]byte(checkpointMagic), c.oldest)
	for _, n := range c.needs {
		b = be.AppendUint64(be.AppendUint64(b, n.generation), uint64(n.end))
	}
	return be.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readCheckpoint returns the zero checkpoint if the file is missing or invalid.
func readCheckpoint(fs vfs.FS, logDir string) (c checkpoint, exists bool, err error) {
	var b [checkpointBytes]byte
	if exists, err = readStart(fs, filepath.Join(logDir, CheckpointFile), b[:]); err != nil {
		return checkpoint{}, false, err
	}
	field := func(i int) uint64 { return be.Uint64(b[len(checkpointMagic)+8*i:]) }
	c = checkpoint{field(0), [2]need{{field(1), int64(field(2))}, {field(3), int64(field(4))}}}
	if string(c.encode()) != string(b[:]) {
		return checkpoint{}, exists, nil
	}
	return c, true, nil
}

// IsNeeded reports whether CheckpointFile says that a log directory's journal has a generation to replay.
func IsNeeded(fs vfs.FS, logDir string) (bool, error) {
	c, _, err := readCheckpoint(fs, logDir)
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

// checkpointWriter is shared by a Writer and the generation that is being retired.
type checkpointWriter struct {
	fs     vfs.FS
	logDir string

	mu    sync.Mutex
	state checkpoint
	named bool // the file's name is durable
}

// require durably records a need, whose frames are synced.
func (w *checkpointWriter) require(n need) error {
	return w.change(func(c *checkpoint) { c.needs[n.generation%2] = n })
}

// retire durably records that a generation must not be replayed.
func (w *checkpointWriter) retire(generation uint64) error {
	return w.change(func(c *checkpoint) { c.oldest, c.needs[generation%2] = generation+1, need{} })
}

func (w *checkpointWriter) change(edit func(*checkpoint)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	edit(&w.state)
	if err := w.writeLocked(); err != nil {
		return fmt.Errorf("write %s: %w", CheckpointFile, err)
	}
	return nil
}

func (w *checkpointWriter) writeLocked() (err error) {
	f, err := w.fs.OpenReadWrite(filepath.Join(w.logDir, CheckpointFile))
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
