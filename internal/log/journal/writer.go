package journal

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"math/rand/v2"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// zerosAheadMax is the most that a file grows by at a time. A sync over existing blocks is faster than one that extends
	// the file, and takes fewer disk writes (ADR 8).
	zerosAheadMax = 256 << 10
	// zerosFrameMax is the size of a frame from which on zeros would serve too few commits to pay off.
	zerosFrameMax = zerosAheadMax / 4
)

// Writer appends to a journal that has no files yet. It serves one goroutine at a time. After an error it must not be used.
type Writer struct {
	fs     vfs.FS
	dir    string
	header header
	file   vfs.File // nil until the generation's first commit
	path   string   // of file
	end    int64    // of the frames in the file
	filled int64    // the file's size
	noted  int64    // the size in the last note
	// buf has the file's last block as far as it is in use. Only whole blocks are written, since that needs neither the page
	// cache nor a read.
	buf []byte

	note    [noteBytes]byte
	control *controlWriter
}

// NewWriter returns a writer for the journal of a log directory. It touches no file.
func NewWriter(fs vfs.FS, logDir string) *Writer {
	w := &Writer{fs: fs, dir: filepath.Join(logDir, Dir), control: &controlWriter{fs: fs, logDir: logDir}}
	w.beginAbove(max(uint64(max(time.Now().UnixNano(), 0)), clockGenerationMin))
	return w
}

// beginAbove makes the first generation even, and greater than the successor of this one.
func (w *Writer) beginAbove(generation uint64) {
	w.header.generation = max(w.header.generation, (generation+3)&^1)
	w.control.state.oldest = w.header.generation
}

// RetireEarlier durably retires the generations of earlier processes, so that none is replayed if its file comes back. It is called
// before the first commit, once they are replayed or given up. It leaves their files to the caller.
func (w *Writer) RetireEarlier() error {
	found, exists, err := readControl(w.fs, w.control.logDir)
	if err != nil {
		return err
	}
	w.beginAbove(max(found.oldest, found.needs[0].generation, found.needs[1].generation))
	if !exists || found.oldest > 0 && found.needs == [2]need{} && !w.hasFiles() {
		return nil // a full disk has no room for a new file
	}
	return w.control.change(func(*control) {})
}

func (w *Writer) hasFiles() bool {
	files, _ := w.fs.ReadDir(w.dir) // there may be no journal
	return len(files) > 0
}

// Commit writes entries as one frame, and syncs it. The first one of a generation is recorded in ControlFile.
//
// Crash points: any of the frame's sectors may be missing; then it is torn, and none of its entries counts. The sectors that
// it shares with the frame before keep their old bytes either way.
func (w *Writer) Commit(entries []byte) error {
	first := w.file == nil
	if first {
		if err := w.open(); err != nil {
			return fmt.Errorf("open journal: %w", err)
		}
	}
	at := w.end / vfs.BlockBytes * vfs.BlockBytes
	w.reserve(headerBytes + FrameHeaderBytes + noteBytes + len(entries) + vfs.BlockBytes)
	if first {
		w.buf = w.header.appendTo(w.buf)
	}
	var note []byte
	if first || w.noted != w.filled {
		note, w.noted = appendNote(w.note[:0], model.Offset(w.filled)), w.filled
	}
	w.buf = appendFrame(w.buf, w.header.salt, note, entries)
	used := len(w.buf)
	w.end = at + int64(used)
	size := wholeBlocks(used)
	if w.end > w.filled && len(entries) < zerosFrameMax {
		zeros := int(min(at, zerosAheadMax))
		w.reserve(size - used + zeros)
		size += zeros
	}
	blocks := w.buf[:size]
	clear(blocks[used:])
	if _, err := w.file.WriteAt(blocks, at); err != nil {
		return fmt.Errorf("write journal: %w", err)
	}
	if err := w.file.SyncData(); err != nil {
		return fmt.Errorf("sync journal: %w", err)
	}
	w.filled = max(w.filled, at+int64(size))
	// The next start would not find the frame. Any other error says nothing against the sync.
	if found, err := w.file.SizeAt(w.path); errors.Is(err, iofs.ErrNotExist) || err == nil && found < w.filled {
		return fmt.Errorf("%s was removed, replaced or truncated while the node was running", w.path)
	}
	w.buf = w.buf[:copy(w.buf, w.buf[used/vfs.BlockBytes*vfs.BlockBytes:])]
	if first {
		return w.Pin()
	}
	return nil
}

// Pin durably records that a journal without all commits so far is damaged. It has to follow a cancellation before that is relied on:
// an older copy of the file would have the writes without it.
func (w *Writer) Pin() error {
	return w.control.require(need{w.header.generation, w.end})
}

func wholeBlocks(bytes int) int {
	return (bytes + vfs.BlockBytes - 1) / vfs.BlockBytes * vfs.BlockBytes
}

// reserve makes room for n more bytes in buf.
func (w *Writer) reserve(n int) {
	if need := len(w.buf) + n; need > cap(w.buf) {
		w.buf = append(vfs.AlignedBuffer(max(need, 2*cap(w.buf))), w.buf...)
	}
}

// open opens the file for a new generation, with a durable name. The file is new, or was recycled.
func (w *Writer) open() (err error) {
	if err := vfs.MkdirAllSynced(w.fs, w.dir); err != nil {
		return err
	}
	w.path = filePath(w.dir, w.header.generation)
	if w.file, err = w.fs.OpenReadWrite(w.path); err != nil {
		return err
	}
	w.file.Uncached()
	w.header.salt = rand.Uint64() | 1 // never what a file of zeros has
	if w.filled, err = w.file.Size(); err != nil || w.filled > 0 {
		return err
	}
	// A process that was killed may have made the directory without syncing its name.
	return errors.Join(w.fs.SyncDir(w.dir), w.fs.SyncDir(filepath.Dir(w.dir)))
}

// Rotate ends the current generation and returns it. It has to be retired before Rotate is called again.
func (w *Writer) Rotate() Generation {
	number := w.header.generation
	old := Generation{fs: w.fs, path: filePath(w.dir, number), written: w.file != nil, number: number, control: w.control}
	w.Close()
	*w = Writer{fs: w.fs, dir: w.dir, header: header{generation: number + 1, previousEnd: w.end}, buf: w.buf[:0], control: w.control}
	return old
}

// ReleaseBuffer frees the memory that a rotation has kept for the next generation.
func (w *Writer) ReleaseBuffer() { w.buf = nil }

// Close closes the file. Its error says nothing, since all that was written is synced.
func (w *Writer) Close() {
	if w.file != nil {
		_ = w.file.Close()
	}
}

// Generation is a generation that is no longer written. It is retired, by Recycle or Remove, once all its writes are durable
// in the segment files. That may be done while the Writer is in use.
type Generation struct {
	fs      vfs.FS
	path    string
	written bool

	number  uint64
	control *controlWriter
}

// Recycle durably retires the generation by blanking its header. Its file stays, to be overwritten.
func (g Generation) Recycle() (err error) {
	if !g.written {
		return nil
	}
	if err := g.control.retire(g.number); err != nil {
		return err
	}
	f, err := g.fs.OpenReadWrite(g.path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	f.Uncached()
	// A sector is written whole or not at all, and frames behind a header that survives must survive too: so only the
	// header changes.
	block := vfs.AlignedBuffer(vfs.BlockBytes)[:vfs.BlockBytes]
	if _, err := f.ReadAt(block, 0); err != nil {
		return err
	}
	clear(block[:headerBytes])
	if _, err := f.WriteAt(block, 0); err != nil {
		return err
	}
	return f.SyncData()
}

// Remove durably retires the generation by removing its file, with all that earlier generations have left in it.
func (g Generation) Remove() error {
	if g.written {
		if err := g.control.retire(g.number); err != nil {
			return err
		}
	}
	err := g.fs.Remove(g.path)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return g.fs.SyncDir(filepath.Dir(g.path))
}
