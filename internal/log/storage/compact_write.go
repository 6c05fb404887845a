package storage

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// cleanGroup copies the surviving records of adjacent segments into a new segment, and swaps it in. A single segment
// that loses nothing is left as it is.
func (p *cleanPass) cleanGroup(group []*logSegment) error {
	w, err := p.log.compactor.newSegmentWriter(group[0], cleanedSuffix)
	if err != nil {
		return p.log.disk.copyFailed("create cleaned segment", err)
	}
	changed := len(group) > 1
	p.removedTo = 0
	for _, s := range group {
		p.done.SegmentsRead++
		p.done.BytesRead += s.size.Load()
		err := p.batches(s, func(b record.Batch) (bool, error) {
			if p.log.compactor.stopping.Load() {
				return false, ErrCleanStopped
			}
			written := w.s.size.Load()
			different, err := p.copy(w, b)
			if more := w.s.size.Load() - written; more > 0 {
				p.yield(int(more))
			}
			changed = changed || different
			return true, err
		})
		if err != nil {
			return errors.Join(err, w.discard())
		}
	}
	endKept, err := w.keepEnd()
	if err != nil {
		return errors.Join(err, w.discard())
	}
	changed = changed || !endKept
	if !changed {
		return w.discard()
	}
	if err := w.finish(); err != nil {
		return errors.Join(w.log.disk.copyFailed("write cleaned segment", err), w.discard())
	}
	p.done.SegmentsWritten++
	p.done.BytesWritten += w.s.size.Load()
	return p.swap(group, w)
}

// copy writes what remains of a batch, and reports whether anything was removed.
func (p *cleanPass) copy(w *cleanWriter, b record.Batch) (changed bool, err error) {
	changed = w.endDropped() // the placeholder of an earlier group is no longer at the end, and is removed
	kept, ended, different, err := p.clean(b)
	if err != nil {
		return false, err
	}
	if ended != nil {
		if err := w.s.aborted.add(w.log.fs, *ended); err != nil {
			return false, w.log.disk.copyFailed("write transaction index", err)
		}
	}
	w.end = endOf(b, kept != nil)
	if kept == nil {
		return changed || different && !w.end.placeholder, nil
	}
	return changed || different, w.add(kept)
}

// cleanWriter writes a segment that replaces others: a cleaned or a repaired one.
type cleanWriter struct {
	log    *Log
	s      *logSegment
	suffix string // of its files, until they are complete
	buf    []byte
	end    groupEnd
}

// groupEnd describes the last batch that was read from a group. If nothing of it remains, an empty placeholder batch
// is written instead, so that the cleaned segment ends where the group did. Recovery finds the replaced segments by
// that end.
type groupEnd struct {
	offset      model.Offset // of its last record
	epoch       model.LeaderEpoch
	read, kept  bool
	placeholder bool // it is a placeholder of an earlier pass
}

func endOf(b record.Batch, kept bool) groupEnd {
	return groupEnd{
		offset: b.LastOffset(), epoch: b.LeaderEpoch(), read: true, kept: kept,
		placeholder: isPlaceholder(b),
	}
}

func isPlaceholder(b record.Batch) bool {
	return b.Count() == 0 && b.ProducerID() == model.NoProducerID && b.LastOffsetDelta() == 0
}

// endDropped reports whether a placeholder was left out that is not at the end.
func (w *cleanWriter) endDropped() bool { return w.end.placeholder && !w.end.kept }

// keepEnd writes the placeholder if it is needed, and reports whether the end is as it was.
func (w *cleanWriter) keepEnd() (same bool, err error) {
	if !w.end.read || w.end.kept {
		return true, nil
	}
	return w.end.placeholder, w.add(EmptyBatch(w.end.offset, w.end.offset+1, w.end.epoch))
}

// EmptyBatch returns a batch for the offsets [from, to), without a record or a producer.
func EmptyBatch(from, to model.Offset, epoch model.LeaderEpoch) record.Batch {
	empty := record.NewBuilder(record.BuildOptions{BaseOffset: from, LeaderEpoch: epoch})
	empty.SetLastOffset(to - 1)
	return empty.Build()
}

func (cp *Compactor) newSegmentWriter(first *logSegment, suffix string) (*cleanWriter, error) {
	l := cp.log
	s := newSegment(l.dir, first.base)
	s.created = first.created
	s.offsets.path += suffix
	s.times.path += suffix
	s.aborted.path += suffix
	w := &cleanWriter{log: l, s: s, suffix: suffix}
	for _, name := range w.paths() {
		l.disk.handles.forget(name)
		if err := removeIfExists(l.fs, name); err != nil {
			return nil, err
		}
	}
	f, err := l.fs.Create(s.logPath + suffix)
	if err != nil {
		return nil, err
	}
	s.file = newHandle(f)
	return w, nil
}

// paths returns the files being written, the .log last.
func (w *cleanWriter) paths() []string {
	path := w.s.path
	return []string{path + indexSuffix + w.suffix, path + timeSuffix + w.suffix, path + txnSuffix + w.suffix, path + logSuffix + w.suffix}
}

func (w *cleanWriter) add(b record.Batch) error {
	at := w.s.size.Load() + int64(len(w.buf))
	if err := w.s.add(w.log.fs, b, at, w.log.config().IndexIntervalBytes); err != nil {
		return w.log.disk.copyFailed("write cleaned index", err)
	}
	w.buf = append(w.buf, b...)
	if len(w.buf) < cleanWindow {
		return nil
	}
	return w.flush()
}

func (w *cleanWriter) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	if _, err := w.s.file.WriteAt(w.buf, w.s.size.Load()); err != nil {
		return w.log.disk.copyFailed("write cleaned segment", err)
	}
	w.s.file.WriteBack(w.s.size.Load(), int64(len(w.buf))) // or the sync at the end would write it all at once
	w.s.size.Add(int64(len(w.buf)))
	w.buf = w.buf[:0]
	return nil
}

// finish makes the files complete and durable.
func (w *cleanWriter) finish() error {
	if err := w.flush(); err != nil {
		return err
	}
	if err := w.s.seal(w.log.fs); err != nil {
		return err
	}
	if err := w.s.file.Sync(); err != nil {
		return fmt.Errorf("sync %s: %w", w.s.logPath, err)
	}
	if err := w.s.syncIndexes(w.log.fs); err != nil {
		return err
	}
	w.s.file.release()
	w.s.file = nil
	return nil
}

// discard removes what was written.
func (w *cleanWriter) discard() error {
	if w.s.file != nil {
		w.s.file.release()
		w.s.file = nil
	}
	for _, name := range w.paths() {
		w.log.disk.handles.forget(name)
		if err := removeIfExists(w.log.fs, name); err != nil {
			return w.log.disk.fail("remove "+name, err)
		}
	}
	return nil
}
