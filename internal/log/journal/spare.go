package journal

import (
	"errors"
	"path/filepath"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// sparePieceBytes is how many zeros are written and synced at a time. A commit may have to wait for that much.
const sparePieceBytes = 1 << 20

// Spare is the file that the next generation will be written to. It may be used while the Writer is in use, between the retirement of
// the previous generation and the next Rotate.
type Spare struct {
	fs   vfs.FS
	path string
}

// Spare returns the file of the next generation.
func (w *Writer) Spare() Spare { return Spare{w.fs, filePath(w.dir, w.header.generation+1)} }

// FileBytes returns the size of the current generation's file, or 0 before its first commit.
func (w *Writer) FileBytes() int64 { return w.filled }

// Fill extends the file with zeros to a size, so that its commits need not. It calls proceed before each piece, and stops if that
// returns false. It reports whether the file has the size.
//
// Crash points: the file has no header, so it is not read. What it has when Fill returns is durable, as Commit assumes.
func (s Spare) Fill(size int64, proceed func() bool) (whole bool, err error) {
	dir := filepath.Dir(s.path)
	if err := vfs.MkdirAllSynced(s.fs, dir); err != nil {
		return false, err
	}
	f, err := s.fs.OpenReadWrite(s.path)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	f.Uncached()
	size = int64(wholeBlocks(int(size)))
	at, err := f.Size()
	if err != nil || at >= size {
		return err == nil, err
	}
	if err := errors.Join(s.fs.SyncDir(dir), s.fs.SyncDir(filepath.Dir(dir))); err != nil {
		return false, err
	}
	zeros := vfs.AlignedBuffer(int(min(size-at, sparePieceBytes)))
	for at < size && proceed() {
		n, err := f.WriteAt(zeros[:min(size-at, sparePieceBytes)], at)
		if err != nil {
			return false, err
		}
		if err := f.SyncData(); err != nil {
			return false, err
		}
		at += int64(n)
	}
	return at >= size, nil
}
