package storage

import (
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// trackedFile reads a segment's .log, and records which bytes had to come from the disk (logSegment.fromDisk).
type trackedFile struct {
	s *logSegment
	h *handle
}

func (f *trackedFile) ReadAt(p []byte, off int64) (int, error) {
	if n := f.h.ReadCached(p, off); n == len(p) {
		return n, nil
	}
	f.s.noteFromDisk(off + int64(len(p)))
	return f.h.ReadAt(p, off)
}

// pacedFile is a trackedFile for bulk reads, which are paced if they are cold (cold_reads.go).
type pacedFile struct {
	trackedFile
	reads *scheduler
	how   Read
	cold  bool // some bytes have come from the disk
}

func (f *pacedFile) ReadAt(p []byte, off int64) (int, error) {
	n, cold, err := f.reads.readPaced(f.s, f.h, p, off, &f.how)
	f.cold = f.cold || cold
	return n, err
}

// segmentFiles presents a segment's files to package segment, for one operation on one goroutine.
type segmentFiles struct {
	pacedFile
	size           int64 // of the batches in the .log
	offsets, times lazyFile
	largeSearch    *sync.Mutex
}

// segmentFilesPool spares each fetch an allocation: the files escape to the heap as io.ReaderAt.
var segmentFilesPool = sync.Pool{New: func() any { return new(segmentFiles) }}

// files takes over a handle of a segment's .log. The caller releases the result.
func (d *Disk) files(s *logSegment, h *handle, size int64) *segmentFiles {
	f := segmentFilesPool.Get().(*segmentFiles)
	f.s, f.h, f.size, f.reads, f.largeSearch = s, h, size, &d.scheduler, &d.largeSearch
	f.offsets.cache, f.times.cache = &d.handles, &d.handles
	return f
}

// openSealed opens the files of a sealed segment. The caller releases the result.
func (d *Disk) openSealed(s *logSegment) (*segmentFiles, error) {
	h, err := d.handles.open(s.logPath)
	if err != nil {
		return nil, err
	}
	return d.files(s, h, s.size.Load()), nil
}

func (f *segmentFiles) release() {
	f.h.release()
	f.offsets.release()
	f.times.release()
	*f = segmentFiles{}
	segmentFilesPool.Put(f)
}

func (f *segmentFiles) log() segment.Log {
	return segment.Log{Name: f.s.logPath, File: &f.trackedFile, Size: f.size, LargeSearch: f.largeSearch}
}

func (f *segmentFiles) pacedLog() segment.Log {
	return segment.Log{Name: f.s.logPath, File: &f.pacedFile, Size: f.size, LargeSearch: f.largeSearch}
}

func (f *segmentFiles) offsetIndex() segment.OffsetIndex {
	return segment.OffsetIndex(f.s.offsets.snapshot(&f.offsets))
}

func (f *segmentFiles) reader() *segment.Reader {
	return &segment.Reader{Log: f.log(), Offsets: f.offsetIndex(), Times: segment.TimeIndex(f.s.times.snapshot(&f.times))}
}

// locate returns the position of the segment's first batch that contains or follows offset, or its size if there is none.
func (l *Log) locate(v *view, f *segmentFiles, offset model.Offset) (int64, error) {
	if offset <= f.s.base {
		return 0, nil
	}
	if position, ok := l.cursors.get(v.generation, offset, f.s.base); ok {
		return position, nil
	}
	r := segment.Reader{Log: f.log(), Offsets: f.offsetIndex()}
	return r.FindOffset(offset)
}
