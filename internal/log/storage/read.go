package storage

import (
	"cmp"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/segment"
)

// view is a snapshot of the log's segments and offsets, for one read.
type view struct {
	segments   []*logSegment
	activeFile *handle // the reader releases it; nil if not taken, or if the file is closed
	activeSize int64
	start, end model.Offset
	epochs     epochCache // nil during a truncation, which removes epochs before their batches
	generation uint64
	closed     bool
}

// view takes a snapshot for a read, which the caller releases. No lock is held afterwards: the bytes below activeSize
// change only together with generation, and a file stays open while its handle is held.
func (l *Log) view() view {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.viewLocked()
}

func (l *Log) viewLocked() view {
	v := view{segments: l.segments, start: l.start, end: l.end, generation: l.generation, closed: l.closed}
	if !l.saved.cutting {
		v.epochs = l.epochs
	}
	s := l.active()
	v.activeSize = s.size.Load()
	if !l.closed && s.file != nil {
		v.activeFile = s.file.acquire()
	}
	return v
}

func (v *view) release() {
	if v.activeFile != nil {
		v.activeFile.release()
	}
}

// open opens the files of segment i. The caller releases the result.
func (v *view) open(d *Disk, i int) (*segmentFiles, error) {
	if damage := v.segments[i].damage.Load(); damage != nil && damage.unserved {
		return nil, damage.cause
	}
	f, err := v.openEvenIfUnserved(d, i)
	return f, asDamage(v.segments[i], err)
}

func (v *view) openEvenIfUnserved(d *Disk, i int) (*segmentFiles, error) {
	last := i == len(v.segments)-1
	if last && v.activeFile != nil {
		return d.files(v.segments[i], v.activeFile.acquire(), v.activeSize), nil
	}
	f, err := d.openSealed(v.segments[i])
	if last && err == nil {
		f.size = v.activeSize // it may have grown since
	}
	return f, err
}

// readConsistently runs a read on a view, and repeats it if a segment was truncated, replaced or removed meanwhile. The view is
// passed by value so that it stays off the heap.
func readConsistently[T any](l *Log, read func(view) (T, error)) (T, error) {
	for {
		v := l.view()
		if v.closed {
			var none T
			return none, fmt.Errorf("read %s: %w", l.tp, ErrClosed)
		}
		result, err := read(v)
		v.release()
		if l.sameSince(v.generation) {
			return result, err
		}
	}
}

// sameSince reports whether no segment has been truncated, replaced or removed since a view was taken.
func (l *Log) sameSince(generation uint64) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.generation == generation
}

// shrinkFactor is how much less a read asks for after it has met damage, to get the batches before that.
const shrinkFactor = 16

// Read copies whole batches from [From, To) into r.Buffer, or into memory from r.Grow if that is too small. It
// returns as many as fit into MaxBytes, across segments, and at least one if MinOneBatch is set. If there is nothing
// at From yet, the result is empty. A segment that is missing or cannot be read is a *CorruptError, like wrong bytes.
func (l *Log) Read(r Read) (ReadResult, error) {
	if err := l.disk.Err(); err != nil {
		return ReadResult{}, fmt.Errorf("read %s: %w", l.tp, err)
	}
	l.lastRead.Store(time.Now().UnixNano())
	return readConsistently(l, func(v view) (ReadResult, error) {
		result, err := l.readBatches(&v, r)
		for fewer := r; r.Verify && r.MinOneBatch && fewer.MaxBytes > 0 && err != nil && isCorrupt(err); {
			fewer.MaxBytes /= shrinkFactor
			result, err = l.readBatches(&v, fewer)
		}
		if err == nil && r.Committed && result.NextOffset > r.From {
			result.Aborted, err = l.aborted(&v, r.From, result.NextOffset)
		}
		return result, err
	})
}

// aborted lists the aborted transactions that have records in [from, to). It needs the view that the
// records were read with: compaction removes a transaction from the index together with its records.
func (l *Log) aborted(v *view, from, to model.Offset) (list []Aborted, err error) {
	for i := segmentFor(v.segments, from); i < len(v.segments); i++ {
		if damage := v.segments[i].damage.Load(); damage != nil && damage.abortsUnknown {
			return nil, fmt.Errorf("read aborted transactions of %s: %w", l.tp, damage.cause)
		}
		var done bool
		if list, done, err = v.segments[i].aborted.find(&l.disk.handles, from, to, list); err != nil {
			return nil, fmt.Errorf("read aborted transactions of %s: %w", l.tp, asDamage(v.segments[i], err))
		}
		if done {
			break
		}
	}
	return list, nil
}

func (l *Log) readBatches(v *view, r Read) (result ReadResult, err error) {
	if r.From < v.start && !r.BelowStart || r.From < v.segments[0].base || r.From > v.end {
		return ReadResult{}, fmt.Errorf("read %s at %d, log is [%d, %d): %w", l.tp, r.From, v.start, v.end, ErrOffsetOutOfRange)
	}
	fetch := newFetch(r, v.end)
	for i, more := segmentFor(v.segments, r.From), true; more && i < len(v.segments); i++ {
		if max(fetch.NextOffset, v.segments[i].base) >= fetch.To {
			break
		}
		f, openErr := v.open(l.disk, i)
		if openErr != nil {
			if len(fetch.Batches) == 0 { // otherwise the next read finds it
				err = fmt.Errorf("read %s: %w", l.tp, openErr)
			}
			break
		}
		f.how.Sequential, f.how.Urgent, f.how.Reader = r.Sequential, r.Urgent, r.Reader
		fetch.SegmentEnd = segmentEnd(v.segments, i, v.end)
		more, err = l.fetchFrom(v, f, &fetch, r.Verify)
		err = asDamage(f.s, err)
		result.Cold = result.Cold || f.cold
		f.release()
	}
	result.Batches, result.NextOffset = fetch.Batches, fetch.NextOffset
	return result, err
}

func newFetch(r Read, end model.Offset) segment.Fetch {
	return segment.Fetch{
		NextOffset: r.From, To: min(r.To, end), MaxBytes: r.MaxBytes, MinOneBatch: r.MinOneBatch, Buffer: r.Buffer, Grow: r.Grow,
	}
}

// fetchFrom adds the batches of one segment to a fetch. more is set if the fetch can continue in the next segment.
func (l *Log) fetchFrom(v *view, f *segmentFiles, fetch *segment.Fetch, verify bool) (more bool, err error) {
	position, err := l.locate(v, f, fetch.NextOffset)
	if err != nil {
		return false, err
	}
	from, had := fetch.NextOffset, len(fetch.Batches)
	end, err := fetch.Read(f.pacedLog(), position)
	if had == 0 && end > position && record.Batch(fetch.Batches).BaseOffset() < from {
		// Either the read begins inside a batch, or the base offset is damaged. Only a search sees the batch before, which tells.
		_, err = f.reader().FindOffset(from)
	}
	if err == nil {
		err = f.checkGaps(fetch.Batches[had:], position)
	}
	if err == nil && verify {
		err = v.verify(f.s, fetch.Batches[had:], position)
	}
	if end > position && err == nil {
		l.cursors.put(cursor{v.generation, fetch.NextOffset, f.s.base, end})
	}
	return end >= f.size && err == nil, err
}

// verify checks the CRCs and leader epochs of whole batches that were read from a position.
func (v *view) verify(s *logSegment, batches []byte, position int64) error {
	for len(batches) > 0 {
		b := record.Batch(batches[:batchSize(batches)])
		if err := cmp.Or(b.CheckCRC(), checkEpoch(v.epochs, v.start, b)); err != nil {
			return &CorruptError{Path: s.logPath, Position: position, Offset: b.BaseOffset(), Reason: err.Error()}
		}
		batches, position = batches[len(b):], position+int64(len(b))
	}
	return nil
}

// checkEpoch compares a batch's leader epoch, which its CRC does not cover, with the epochs of a log that begins at start.
func checkEpoch(epochs epochCache, start model.Offset, header record.Batch) error {
	if want, known := epochs.at(header.BaseOffset()); known && header.BaseOffset() >= start && header.LeaderEpoch() != want {
		return fmt.Errorf("leader epoch %d, and %s says %d", header.LeaderEpoch(), epochsFile, want)
	}
	return nil
}
