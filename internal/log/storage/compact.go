package storage

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
)

// The cleaner (cleanup.policy=compact) keeps, of the records of a key, the
// newest, and drops the others. It follows Kafka's:
//
//	0            cleanedTo          uncleanable           end
//	├──── clean ─────┼──── dirty ────────┼─── not touched ───┤
//
// A pass reads the dirty part and notes for each key the offset of its newest record (offsetMap), as far as memory
// allows. Then it copies the segments below that, clean and dirty, leaving out records whose key has a newer one, and
// replaces them group by group (compact_swap.go). Offsets never change. Left alone are the active segment, records at
// or above the caller's bound (high watermark, last stable offset), and records younger than min.compaction.lag.ms.
//
// Tombstones (null values), and transaction markers whose records are gone, stay for delete.retention.ms after the
// pass that first saw them; that deadline is stored in the batch header (KIP-534). Their removal is recorded
// (tombstones.go). Each producer's last batches stay, without records if necessary, and so does its last marker, so
// that a new follower rebuilds the same producer state.
//
// Appends and reads go on meanwhile; only swapping files takes the log's locks.

// Cleanable returns how much of the log waits for the cleaner.
func (cp *Compactor) Cleanable(now model.Timestamp, end model.Offset) (Cleanable, error) {
	l := cp.log
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	err, s := l.checkUsable(), l.listSegments()
	l.write.Unlock()
	c := l.config()
	if err != nil || !c.Compact || l.Full() != nil { // cleaning needs space for a copy
		return Cleanable{}, err
	}
	n, err := cp.cleanableSegments(&s, now, end)
	if err != nil {
		return Cleanable{}, fmt.Errorf("look at %s: %w", l.tp, err)
	}
	var r Cleanable
	if n == len(s.segments)-1 && s.overdue(c, now, end) {
		n, r.MustClean = n+1, true // Clean seals the last one
	}
	for i, seg := range s.segments[:n] {
		size := seg.size.Load()
		r.TotalBytes += size
		if s.endOf(i) <= s.cleanedTo {
			continue
		}
		r.DirtyBytes += size
		if !r.MustClean && c.limitsLag() {
			since, err := seg.loadOldestWrite(&l.disk.handles)
			if err != nil {
				return Cleanable{}, fmt.Errorf("look at %s: %w", l.tp, err)
			}
			r.MustClean = c.overdue(since, now)
		}
	}
	if r.TotalBytes > 0 {
		r.Ratio = float64(r.DirtyBytes) / float64(r.TotalBytes)
	}
	return r, nil
}

// limitsLag reports whether max.compaction.lag.ms is set.
func (c *Config) limitsLag() bool {
	return c.Compact && c.MaxCompactionLag > 0 && c.MaxCompactionLag != never
}

// overdue reports whether records written at a given time are past max.compaction.lag.ms. Operators rely on this to
// erase personal data: a record is gone that long after it was written or, if later, after the record that replaced
// it was. So the oldest uncompacted record counts, not the newest of its segment.
func (c *Config) overdue(written time.Time, now model.Timestamp) bool {
	return c.limitsLag() && now.Time().Sub(written) > c.MaxCompactionLag
}

// overdue reports whether the active segment holds a committed record that must have been
// compacted by now, and can be.
func (s *segmentList) overdue(c *Config, now model.Timestamp, end model.Offset) bool {
	last := s.segments[len(s.segments)-1]
	return last.size.Load() > 0 && s.end > s.cleanedTo && last.base < end && c.overdue(s.activeSince, now) && !c.tooYoung(s.newest, now)
}

// tooYoung reports whether min.compaction.lag.ms has not passed for the newest record of a
// segment.
func (c *Config) tooYoung(newest segment.TimeEntry, now model.Timestamp) bool {
	return c.MinCompactionLag > 0 && newest.Timestamp >= 0 && now.Time().Sub(newest.Timestamp.Time()) < c.MinCompactionLag
}

// cleanableSegments returns how many of the oldest segments may be compacted now.
func (cp *Compactor) cleanableSegments(s *segmentList, now model.Timestamp, end model.Offset) (int, error) {
	c, sealed := cp.log.config(), len(s.segments)-1
	for i := range sealed {
		if s.endOf(i) > end {
			return i, nil
		}
		if c.MinCompactionLag <= 0 {
			continue
		}
		e, err := s.largestTimestamp(&cp.log.disk.handles, i)
		if err != nil {
			return 0, err
		}
		if c.tooYoung(e, now) {
			return i, nil
		}
	}
	return sealed, nil
}

// Clean runs one pass of the cleaner over the log. If the offset map fills up, the pass ends early, at
// Cleaned.DirtyStart.
func (cp *Compactor) Clean(o CleanOptions) (Cleaned, error) {
	cp.running.Lock()
	defer cp.running.Unlock()
	if o.Now.IsZero() {
		o.Now = time.Now()
	}
	if err := cp.sealOverdue(o); err != nil {
		return Cleaned{}, err
	}
	if cp.interrupted { // retention, for one, could overtake every pass that pauses
		o.Due = time.Time{}
	}
	pass, err := cp.beginPass(o)
	if err != nil || pass == nil {
		return Cleaned{}, err
	}
	err = pass.run()
	if (isCorrupt(err) || errors.Is(err, io.ErrUnexpectedEOF)) && pass.wasTruncated() {
		err = ErrCleanStopped // it has read a file that was cut, or a new one of the same name
	}
	cp.interrupted = errors.Is(err, ErrCleanStopped)
	if err != nil {
		return pass.done, fmt.Errorf("clean %s: %w", cp.log.tp, err)
	}
	return pass.done, nil
}

// sealOverdue rolls the active segment if it has records past max.compaction.lag.ms; a log that is rarely written
// would otherwise keep them for ever. If part of the segment is not committed yet, the next pass cleans it.
//
// New records may replace overdue ones in the old segment. So the new segment inherits the old one's age, until the
// old one would have been rolled by time.
func (cp *Compactor) sealOverdue(o CleanOptions) error {
	l := cp.log
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	if s := l.listSegments(); !s.overdue(l.config(), model.TimestampOf(o.Now), o.EndOffset) {
		return nil
	}
	old := l.active()
	if err := l.activeEnd.roll(l.end); err != nil {
		return err
	}
	next := l.active()
	next.age, next.inheritsAge = old.age, true
	return nil
}

// beginPass prepares a pass, or returns nil if there is nothing to clean. It first advances the recovery point: whatever the
// pass changes must be below the durable recovery point, since recovery allows gaps only there.
func (cp *Compactor) beginPass(o CleanOptions) (*cleanPass, error) {
	l := cp.log
	if damage := l.Damage(); len(damage) > 0 { // a repair compares how far the replicas are compacted
		return nil, fmt.Errorf("clean %s: %w", l.tp, damage[0].Cause)
	}
	if err := l.saved.advanceRecoveryPoint(); err != nil {
		return nil, err
	}
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	p := &cleanPass{log: l, now: model.TimestampOf(o.Now), config: *l.config(), due: o.Due, growth: o.Growth}
	l.write.Lock()
	if err := l.checkUsable(); err != nil {
		l.write.Unlock()
		return nil, err
	}
	s, synced := l.listSegments(), l.RecoveryPoint()
	p.truncations, p.lastOf = l.truncations, l.write.producers.LastBatches()
	l.write.Unlock()
	n, err := cp.cleanableSegments(&s, p.now, min(o.EndOffset, synced))
	if err != nil {
		return nil, fmt.Errorf("clean %s: %w", l.tp, err)
	}
	if n == 0 || !p.config.Compact || s.segments[n].base <= s.cleanedTo {
		return nil, nil
	}
	if err := l.disk.writePoints(recoveryPointFile()); err != nil {
		return nil, err
	}
	p.segments, p.end = s.segments[:n], s.segments[n].base
	p.start, p.dirty = s.start, max(s.cleanedTo, s.segments[0].base)
	p.newest = newOffsetMap(o.MapBytes)
	removedTo, _ := cp.RemovedTombstones()
	needed, keep := max(p.end, removedTo), cp.removal.keep.Load()
	p.keepsTombstones = o.Copying && o.Copied < needed || keep != nil && o.Now.Before(keep.until) && keep.copied < needed
	if err := p.keepCommittedBatches(o.EndOffset); err != nil {
		return nil, fmt.Errorf("clean %s: %w", l.tp, err)
	}
	for i := range s.segments {
		list, err := l.checkedAborted(s.segments[:i+1])
		if err != nil {
			return nil, fmt.Errorf("clean %s: %w", l.tp, err)
		}
		for _, a := range list {
			if a.First < p.end && !a.IsZeroed() {
				p.aborted = append(p.aborted, a)
			}
		}
	}
	return p, nil
}
