package journal

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// ErrDamaged reports that a journal has lost something that was durable.
var ErrDamaged = errors.New("the journal is damaged")

const (
	readBytes = 1 << 20
	// searchBytes is how far behind an invalid frame a later one is looked for, which is more than the largest frame.
	searchBytes = 16 << 20
	// sizeUnit divides the size of any file that a crash leaves, since only whole blocks are written.
	sizeUnit = 512
)

// Contents is a journal that an earlier process has left.
type Contents struct {
	fs    vfs.FS
	dir   string
	files []file // those with a generation, oldest first
	// cancels has each log's cancellations, in order.
	cancels map[string][]cancellation

	control control
}

// file is a file that holds a generation.
type file struct {
	header
	path string
	end  int64 // of its valid frames
	// fresh is set if the file was empty before the generation, so that what was not written is zeros.
	fresh bool
}

// cancellation voids the writes to segments below an offset, among the entries before the given one.
type cancellation struct {
	entry int
	below model.Offset
}

// Read checks the journal of a log directory, which may have none. It changes nothing, and holds one frame in memory at a
// time. A torn last frame is no error. Files of retired generations, which a crash or a copy may have left, are ignored.
func Read(fs vfs.FS, logDir string) (*Contents, error) {
	c := &Contents{fs: fs, dir: filepath.Join(logDir, Dir), cancels: make(map[string][]cancellation)}
	var err error
	if c.control, _, err = readControl(fs, logDir); err != nil {
		return nil, err
	}
	for slot := range uint64(2) {
		if err := c.readHeader(filePath(c.dir, slot)); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(c.files, func(a, b file) int { return cmp.Compare(a.generation, b.generation) })
	err = c.each(func(n int, e entry) error {
		if e.kind == kindCancel && !e.isNote() {
			c.cancels[string(e.log)] = append(c.cancels[string(e.log)], cancellation{n, e.offset})
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if f := c.files; len(f) == 2 && (f[1].generation != f[0].generation+1 || f[1].previousEnd != f[0].end) {
		return nil, damaged(f[0].path, f[0].end, fmt.Sprintf("generation %d ends here, and %d was to end at byte %d",
			f[0].generation, f[1].generation-1, f[1].previousEnd))
	}
	return c, nil
}

// Empty reports whether there is no generation to replay.
func (c *Contents) Empty() bool { return len(c.files) == 0 }

// IsOfRelease04 reports whether that release has written the journal.
func (c *Contents) IsOfRelease04() bool {
	return !c.Empty() && c.files[0].generation < clockGenerationMin
}

// CheckComplete returns ErrDamaged if the journal lacks something that ControlFile asks for. Release 0.4 does not keep that file,
// so the caller has to know that it has not run since.
func (c *Contents) CheckComplete() error {
	for _, n := range c.control.needs {
		if n != (need{}) && !slices.ContainsFunc(c.files, func(f file) bool {
			return f.generation == n.generation && f.end >= n.end || f.generation >= n.generation+2 // or the control file is an old copy
		}) {
			return damaged(filePath(c.dir, n.generation), n.end, "the file is missing, or ends before")
		}
	}
	return nil
}

// CheckCurrent returns ErrDamaged if the journal has a generation, and ControlFile does not ask for any. It is for a directory
// with the mark of a clean shutdown: either the mark or the journal is an old copy then.
func (c *Contents) CheckCurrent() error {
	if !c.Empty() && c.control.needs == [2]need{} {
		return damaged(c.files[0].path, 0, "a clean shutdown leaves no journal, so it seems to be an old copy")
	}
	return nil
}

func damaged(path string, position int64, reason string) error {
	return fmt.Errorf("%w: %s at byte %d: %s", ErrDamaged, path, position, reason)
}

// readHeader adds a file to c.files, unless it is missing, new or retired.
func (c *Contents) readHeader(path string) error {
	var b [headerBytes]byte
	if _, err := readStart(c.fs, path, b[:]); err != nil {
		return err
	}
	h, fileVersion, ok := parseHeader(b[:])
	switch {
	case b == [headerBytes]byte{}:
		return nil
	case !ok:
		return damaged(path, 0, "the header is invalid")
	case fileVersion != version:
		return fmt.Errorf("%s has version %d, and this release reads %d: start the release that wrote it, and stop it cleanly",
			path, fileVersion, version)
	case clockGenerationMin <= h.generation && h.generation < c.control.oldest:
		return nil
	}
	c.files = append(c.files, file{header: h, path: path})
	return nil
}

// Writes calls do, in order, for each write that was not cancelled. Write.Batches is valid during the call only.
func (c *Contents) Writes(do func(Write) error) error {
	tentativeAt := -1
	return c.each(func(n int, e entry) error {
		if e.isNote() && e.offset == noteTentative {
			tentativeAt = n + 1
		}
		if e.kind != kindWrite || c.isCancelled(n, e) {
			return nil
		}
		tentative := n == tentativeAt || c.files[0].generation < clockGenerationMin
		return do(Write{Log: string(e.log), Segment: e.offset, Position: e.position, Batches: e.batches, Tentative: tentative})
	})
}

func (c *Contents) isCancelled(n int, e entry) bool {
	for _, cancel := range slices.Backward(c.cancels[string(e.log)]) {
		if cancel.entry < n {
			break
		}
		if e.offset < cancel.below {
			return true
		}
	}
	return false
}

// each calls do for all entries, with their numbers.
func (c *Contents) each(do func(n int, e entry) error) error {
	n := 0
	for i := range c.files {
		f := &c.files[i]
		err := f.scan(c.fs, func(entries []byte) error {
			for ; len(entries) > 0; n++ {
				e, rest, err := cutEntry(entries)
				if err != nil {
					return damaged(f.path, f.end, err.Error())
				}
				if err := do(n, e); err != nil {
					return err
				}
				entries = rest
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// scan calls do for the file's valid frames, and sets end.
func (f *file) scan(fs vfs.FS, do func(entries []byte) error) (err error) {
	in, err := fs.Open(f.path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	size, err := in.Size()
	if err != nil {
		return err
	}
	if size%sizeUnit != 0 {
		return damaged(f.path, size, "the file was shortened")
	}
	r := bufio.NewReaderSize(io.NewSectionReader(in, headerBytes, size-headerBytes), int(min(size, readBytes)))
	var frame [FrameHeaderBytes]byte
	var entries []byte
	for f.end = headerBytes; size-f.end >= FrameHeaderBytes; f.end += int64(FrameHeaderBytes + len(entries)) {
		if _, err := io.ReadFull(r, frame[:]); err != nil {
			return fmt.Errorf("read %s: %w", f.path, err)
		}
		length := int64(be.Uint32(frame[8:]))
		if be.Uint64(frame[:]) != f.salt || length == 0 || length > size-f.end-FrameHeaderBytes {
			return f.checkTorn(in, size)
		}
		entries = slices.Grow(entries[:0], int(length))[:length]
		if _, err := io.ReadFull(r, entries); err != nil {
			return fmt.Errorf("read %s: %w", f.path, err)
		}
		if crc32.Checksum(entries, castagnoli) != be.Uint32(frame[12:]) {
			return f.checkTorn(in, size)
		}
		if e, _, err := cutEntry(entries); err == nil && e.isNote() && e.offset != noteTentative {
			if int64(e.offset) > size {
				return damaged(f.path, size, fmt.Sprintf("the file ends, and had %d bytes", e.offset))
			}
			f.fresh = f.fresh || e.offset == 0
		}
		if err := do(entries); err != nil {
			return err
		}
	}
	return nil
}

// checkTorn returns an error if no crash can have left the invalid frame at end: another one follows, or it was written whole.
func (f *file) checkTorn(in vfs.File, size int64) error {
	rest := make([]byte, min(size-f.end, searchBytes))
	if _, err := in.ReadAt(rest, f.end); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("read %s: %w", f.path, err)
	}
	switch {
	case bytes.Contains(rest[1:], be.AppendUint64(nil, f.salt)):
		return damaged(f.path, f.end, "the frame is invalid, and is not the last")
	case f.fresh && isWhole(rest, f.end):
		return damaged(f.path, f.end, "the last frame is whole, and has changed")
	}
	return nil
}

// isWhole reports whether all sectors were written of an invalid frame. rest begins with it, at a position, and had only zeros before.
func isWhole(rest []byte, position int64) bool {
	end := FrameHeaderBytes + int64(be.Uint32(rest[8:]))
	if end > FrameHeaderBytes && end <= int64(len(rest)) && !vfs.LacksSector(rest[:end], position) {
		return true
	}
	if vfs.LacksSector(rest[:FrameHeaderBytes], position) {
		return false
	}
	// Its length may have changed. Then the entries end with the last byte that is not zero, or a little later.
	at := max(len(bytes.TrimRight(rest, "\x00")), FrameHeaderBytes+1)
	for last := min(at+vfs.LostBytesMin, len(rest)); at <= last; at++ {
		if crc32.Checksum(rest[FrameHeaderBytes:at], castagnoli) == be.Uint32(rest[12:]) {
			return true
		}
	}
	return false
}
