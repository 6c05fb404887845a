package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// repairSuffix marks the files of a repair in progress. Open removes them.
const repairSuffix = ".repair" + tempSuffix

var (
	// ErrRepairStopped ends a repair if the segment has changed meanwhile.
	ErrRepairStopped = errors.New("the segment was truncated, compacted or removed meanwhile")
	// ErrNotSealable reports that a damaged segment cannot be repaired, since the file that the log appends to is gone or was cut.
	ErrNotSealable = errors.New("the last segment was removed, replaced or shortened")
)

// Repair writes a replacement for a damaged segment, from pieces of this log and of other replicas (ADR 11). Appends and reads go on
// meanwhile. One goroutine uses it, and a log has one at a time.
//
// Crash points: the replacement is swapped in like a cleaned segment (compact_swap.go). So a crash leaves the damaged segment or the
// whole replacement.
type Repair struct {
	log *Log
	old *logSegment
	w   *cleanWriter

	// The log's state when the repair began.
	start, end  model.Offset // the log's start, and the segment's end
	epochs      epochCache
	truncations uint64
	compaction  Compaction
	newest      model.Timestamp // of the damaged segment
	abortsKnown bool            // its transaction index is intact

	next      model.Offset
	producers *producers.Table // as of next
	removedTo model.Offset     // tombstones and markers may be missing in the replacement below it
}

// BeginRepair begins to repair the segment that has an offset, and seals it if necessary. The caller ends with Commit or Discard.
func (l *Log) BeginRepair(at model.Offset) (*Repair, error) {
	if err := l.SealDamage(at); err != nil {
		return nil, err
	}
	if !l.activeEnd.isInPlace() {
		return nil, ErrNotSealable
	}
	l.compactor.running.Lock()
	defer l.compactor.running.Unlock()
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	if err := l.checkUsable(); err != nil {
		return nil, err
	}
	v := l.view()
	defer v.release()
	i := segmentFor(v.segments, at)
	if i+1 == len(v.segments) {
		return nil, ErrRepairStopped
	}
	s := v.segments[i]
	r := &Repair{
		log: l, old: s, start: v.start, end: v.segments[i+1].base, epochs: v.epochs, truncations: l.truncations, compaction: l.compactor.compaction(),
		next: s.base,
	}
	r.describeOld()
	var err error
	if r.producers, err = l.producersAt(v.segments[0].base, s.base); err != nil {
		return nil, fmt.Errorf("read the producers of %s at %d: %w", l.tp, s.base, err)
	}
	if usage, err := l.fs.Usage(l.dir); err == nil && usage.FreeBytes <= uint64(s.size.Load()) || l.Full() != nil {
		return nil, fmt.Errorf("%w in %s: the repair needs %d bytes", ErrNoSpace, l.disk.dir, s.size.Load())
	}
	if r.w, err = l.compactor.newSegmentWriter(s, repairSuffix); err != nil {
		return nil, l.disk.copyFailed("create a segment for a repair", err)
	}
	return r, nil
}

// describeOld takes what the manifest knows of the damaged segment. The caller holds maintenance.
func (r *Repair) describeOld() {
	l, s := r.log, r.old
	r.newest = s.newest.Timestamp
	if want := l.saved.manifest.find(s.base); want != nil && want.State == segmentSealed {
		r.newest = max(r.newest, want.Newest.Timestamp)
		found, err := fileSum{}.extend(l.fs, s.aborted.path, max(want.Aborted.Bytes, 0))
		r.abortsKnown = err == nil && found == want.Aborted
	}
	if s.record != nil {
		s.unverified.Store(new(s.record.Newest)) // retention needs it, even if the time index is gone
	}
	if r.newest < 0 {
		r.newest = nowOr(0)
	}
}

// producersAt returns the producers as of an offset. first is the base of the first segment. The caller holds maintenance.
func (l *Log) producersAt(first, at model.Offset) (*producers.Table, error) {
	table, from, err := l.readSnapshot(first, at)
	if err != nil {
		return nil, err
	}
	return table, l.replayRange(table, from, at)
}

// Remaining returns the offsets that the replacement still lacks.
func (r *Repair) Remaining() Range { return Range{r.next, r.end} }

// Compaction returns how far this log is compacted.
func (r *Repair) Compaction() Compaction { return r.compaction }

// TransactionOpen reports whether a transaction has begun before Remaining, and has not ended.
func (r *Repair) TransactionOpen() bool {
	_, open := r.producers.FirstUnstable()
	return open
}

// SameSize reports whether the replacement is as large as the damaged segment was.
func (r *Repair) SameSize() bool { return r.w.s.size.Load()+int64(len(r.w.buf)) == r.old.size.Load() }

// change runs a step that writes files. It keeps the log from being closed meanwhile, since its directory may be renamed then.
func (r *Repair) change(step func() error) error {
	l := r.log
	l.compactor.running.Lock()
	defer l.compactor.running.Unlock()
	l.maintenance.Lock()
	err := l.checkUsable()
	l.maintenance.Unlock()
	if err != nil {
		return err
	}
	return step()
}

// Add adds a piece that has passed Check.
func (r *Repair) Add(p *Piece) error {
	return r.change(func() error {
		if !p.Whole(r.next) {
			r.removedTo = max(r.removedTo, min(p.Compaction.Removed, p.Next))
		}
		for b := range batchesIn(p.Batches) {
			if err := r.add(b); err != nil {
				return err
			}
		}
		r.next = p.Next
		return nil
	})
}

func (r *Repair) add(b record.Batch) error {
	if aborted, ok := r.producers.Apply(b, nowOr(0)); ok {
		if err := r.w.s.aborted.add(r.log.fs, aborted); err != nil {
			return r.log.disk.copyFailed("write transaction index", err)
		}
	}
	r.next = b.NextOffset()
	return r.w.add(b)
}

// SkipDeleted passes over the offsets below the log's start, and reports whether there were any.
func (r *Repair) SkipDeleted() bool {
	before := r.next
	r.next = max(r.next, min(r.log.StartOffset(), r.end))
	return r.next > before
}

// Discard removes the replacement.
func (r *Repair) Discard() error {
	r.log.compactor.running.Lock()
	defer r.log.compactor.running.Unlock()
	return r.w.discard()
}

// Commit swaps the complete replacement in. It returns the directory to which it has moved the damaged file, or "" if that was missing.
// After an error the caller calls Discard.
func (r *Repair) Commit() (aside string, err error) {
	l, replacement := r.log, r.w.s
	err = r.change(func() error {
		sameSize := r.SameSize()
		if !replacement.last.known() { // a segment must have a batch
			epoch, _ := r.epochs.at(r.end - 1)
			if err := r.w.add(EmptyBatch(r.end-1, r.end, epoch)); err != nil {
				return err
			}
		}
		if err := r.w.finish(); err != nil {
			return l.disk.copyFailed("write repaired segment", err)
		}
		l.maintenance.Lock()
		defer l.maintenance.Unlock()
		if err := l.checkUsable(); err != nil {
			return err
		}
		if !l.compactor.hasGroup([]*logSegment{r.old}) || l.truncations != r.truncations || l.compactor.compaction().Cleaned != r.compaction.Cleaned {
			return ErrRepairStopped
		}
		if !sameSize {
			if err := l.compactor.cleanAgainFrom(r.old.base); err != nil {
				return err
			}
		}
		defer l.saveLost()
		return l.compactor.swapIn(r.w, []*logSegment{r.old}, r.removedTo, func() (err error) {
			aside, err = l.setFileAside(r.old.logPath)
			return err
		})
	})
	return aside, err
}

// setFileAside moves a file into a new directory beside the log's, and returns that. It does nothing if the file is missing.
func (l *Log) setFileAside(path string) (dir string, err error) {
	if _, err := l.fs.Stat(path); isNotExist(err) {
		return "", nil
	}
	return l.disk.setFilesAside(l.tp, path)
}

// setFilesAside durably moves those of a partition's files that exist into a new directory for damaged files, and returns that.
func (d *Disk) setFilesAside(tp model.TopicPartition, paths ...string) (dir string, err error) {
	dir = d.NewAside(tp, AsideDamaged).Path
	if err := errors.Join(d.fs.MkdirAll(dir), d.fs.SyncDir(d.dir)); err != nil {
		return "", err
	}
	for _, path := range slices.Backward(paths) {
		if err := d.fs.Rename(path, filepath.Join(dir, filepath.Base(path))); err != nil && !isNotExist(err) {
			return "", err
		}
		d.handles.forget(path)
	}
	return dir, d.fs.SyncDir(dir)
}
