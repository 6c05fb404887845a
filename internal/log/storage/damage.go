package storage

import (
	"errors"
	iofs "io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/segment"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Damage belongs to a segment. A log notes which of its segments are damaged, and goes on serving the others and taking appends.
// The note ends when the segment is repaired (repair.go), reads well again (Scrubber.Recheck), or is below the log's start. It is only
// in memory: the next start, or the background check after it, finds the damage again.

// Range is the offsets [From, To).
type Range struct{ From, To model.Offset }

// Damage describes a damaged segment.
type Damage struct {
	Range // of the whole segment; From is its base
	Cause *CorruptError
}

// segmentDamage is the note on a damaged segment. It is immutable.
type segmentDamage struct {
	cause *CorruptError
	// unserved is set if the file is not the recorded one, and so may be an old copy. Only ReadPiece reads it.
	unserved bool
	// abortsUnknown is set if the transaction index is damaged too.
	abortsUnknown bool
}

// diskReadError is a failure of the disk to read a file. Unlike wrong bytes, it may pass.
type diskReadError struct{ *CorruptError }

func (e diskReadError) Unwrap() error { return e.CorruptError }

// asDamage turns the failure to read a segment's files into a *CorruptError, unless it is a shortage of the process.
func asDamage(s *logSegment, err error) error {
	if err == nil || isCorrupt(err) || vfs.ShortageOf(err) != vfs.NoShortage ||
		errors.Is(err, segment.ErrNoMemory) || errors.Is(err, iofs.ErrClosed) || errors.Is(err, ErrFenced) {
		return err
	}
	damage := &CorruptError{Path: s.logPath, Offset: s.base, Reason: err.Error()}
	if isNotExist(err) || isTooShort(err) {
		return damage
	}
	return diskReadError{damage}
}

// NoteDamage notes the segment that a *CorruptError names as damaged, and returns its offsets. ok is false for any other error.
func (l *Log) NoteDamage(err error) (at Range, ok bool) {
	cause, ok := errors.AsType[*CorruptError](err)
	if !ok {
		return Range{}, false
	}
	base, suffix, ok := parseName(filepath.Base(cause.Path))
	if !ok || suffix == snapshotSuffix {
		return Range{}, false
	}
	l.mu.RLock()
	i := segmentFor(l.segments, base)
	s, at := l.segments[i], Range{base, segmentEnd(l.segments, i, l.end)}
	l.mu.RUnlock()
	if s.base == base && s.damage.CompareAndSwap(nil, &segmentDamage{cause: cause}) { // otherwise it is known, or the segment is gone
		l.disk.damaged.add(l)
	}
	return at, true
}

// Damage returns the damaged segments that are not wholly below the log's start, in order.
func (l *Log) Damage() (all []Damage) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for i := segmentFor(l.segments, l.start); i < len(l.segments) && !l.closed; i++ {
		if d := l.segments[i].damage.Load(); d != nil {
			all = append(all, Damage{Range{l.segments[i].base, segmentEnd(l.segments, i, l.end)}, d.cause})
		}
	}
	return all
}

// damagedLogs has the logs of a disk that have had damage or lost offsets since they were last listed.
type damagedLogs struct {
	wake chan struct{} // capacity 1

	mu   sync.Mutex // taken before Log.mu
	logs map[*Log]bool
}

func newDamagedLogs() *damagedLogs {
	return &damagedLogs{wake: make(chan struct{}, 1), logs: make(map[*Log]bool)}
}

func (d *damagedLogs) add(l *Log) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.logs[l] = true
	signal(d.wake)
}

// listIfDamaged has DamagedLogs return the log, if it has to.
func (l *Log) listIfDamaged() {
	if l.LacksRecords() {
		l.disk.damaged.add(l)
	}
}

// LacksRecords reports whether the log has Damage or Lost offsets.
func (l *Log) LacksRecords() bool { return len(l.Damage()) > 0 || len(l.Lost()) > 0 }

// DamagedLogs returns the open logs that lack records. It does no I/O.
func (d *Disk) DamagedLogs() []*Log {
	d.damaged.mu.Lock()
	defer d.damaged.mu.Unlock()
	maps.DeleteFunc(d.damaged.logs, func(l *Log, _ bool) bool { return !l.LacksRecords() })
	return slices.Collect(maps.Keys(d.damaged.logs))
}

// DamageFound returns a channel that is signalled when DamagedLogs has news. It is for one receiver.
func (d *Disk) DamageFound() <-chan struct{} { return d.damaged.wake }

// TopicPartition returns the partition that the log belongs to.
func (l *Log) TopicPartition() model.TopicPartition { return l.tp }
