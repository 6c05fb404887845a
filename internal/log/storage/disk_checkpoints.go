package storage

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// checkpoints has the content of a data directory's three checkpoint files: recovery points, log start offsets and
// cleaner offsets, together called a partition's points. Open logs supply theirs whenever the files are written;
// those of other logs stay as they were read.
type checkpoints struct {
	// write is held while the files are written, so that an older state cannot
	// overwrite a newer one.
	write sync.Mutex
	mu    sync.Mutex // guards the rest; taken after write and before Log.mu

	loaded   bool
	open     map[model.TopicPartition]*Log
	opened   atomic.Int64 // number of open logs, for callers without mu
	recovery map[model.TopicPartition]model.Offset
	start    map[model.TopicPartition]model.Offset
	cleaned  map[model.TopicPartition]model.Offset
	ledger   ledger // the fourth file, which is not Kafka's

	// deleted has the deleted partitions whose points may still be in the files, each with a sequence number. The
	// files are not rewritten for every deletion, since there may be thousands at once.
	deleted   map[model.TopicPartition]uint64
	deletions uint64

	// startsRaised counts the changes of log start offsets, and startsSaved how many of them a checkpoint has saved.
	startsRaised, startsSaved atomic.Int64

	// inOrder makes checkpoints sync one file after the other, for tests that need a fixed order.
	inOrder bool
}

// savedPoints has what the files say about one partition.
type savedPoints struct {
	recovery, start, cleaned model.Offset
}

// loadedPoints returns a partition's points, and reads the checkpoint files first if that was not
// done. Broken files do not prevent a start: without a recovery point everything is checked, and
// without a start the first segment's base is used.
func (d *Disk) loadedPoints(tp model.TopicPartition) (saved savedPoints, err error) {
	p := &d.points
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.loaded {
		if p.recovery, err = d.readPoints(RecoveryPointCheckpoint); err != nil {
			return savedPoints{}, err
		}
		if p.start, err = d.readPoints(LogStartCheckpoint); err != nil {
			return savedPoints{}, err
		}
		if p.cleaned, err = d.readPoints(CleanerCheckpoint); err != nil {
			return savedPoints{}, err
		}
		if p.ledger, err = d.loadLedger(); err != nil {
			return savedPoints{}, err
		}
		p.loaded = true
	}
	return savedPoints{p.recovery[tp], p.start[tp], p.cleaned[tp]}, nil
}

func (d *Disk) readPoints(name string) (map[model.TopicPartition]model.Offset, error) {
	points, err := ReadOffsetCheckpoint(d.fs, d.dir, name)
	if isCorrupt(err) {
		d.logger.Warn("checkpoint file is corrupt and will be rewritten", "dir", d.dir, "file", name, "err", err)
		return make(map[model.TopicPartition]model.Offset), nil
	}
	return points, err
}

// register adds an open log.
func (d *Disk) register(l *Log) error {
	p := &d.points
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open[l.tp] != nil {
		return fmt.Errorf("open %s: it is open already", l.tp)
	}
	p.open[l.tp] = l
	p.opened.Store(int64(len(p.open)))
	return nil
}

// unregister removes a closed log. Its points stay as they are now, or are removed with it.
func (d *Disk) unregister(l *Log, deleted bool) {
	p := &d.points
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.open, l.tp)
	p.opened.Store(int64(len(p.open)))
	if deleted {
		p.dropLocked(l.tp)
		return
	}
	p.recovery[l.tp] = l.RecoveryPoint()
	l.putStart(p.start)
	l.putCleaned(p.cleaned)
	l.putEntry(p.ledger)
}

// dropLocked removes a partition's points from memory. The files still have them.
func (p *checkpoints) dropLocked(tp model.TopicPartition) {
	delete(p.recovery, tp)
	delete(p.start, tp)
	delete(p.cleaned, tp)
	delete(p.ledger, tp)
	p.deletions++
	p.deleted[tp] = p.deletions
}

// adopt durably saves the points of a log that has been moved here from another directory.
func (d *Disk) adopt(tp model.TopicPartition, saved savedPoints) error {
	if err := d.setPoints(tp, saved); err != nil {
		return err
	}
	return d.writeAll()
}

// setPoints replaces the points of a log that is not open, in memory.
func (d *Disk) setPoints(tp model.TopicPartition, saved savedPoints) error {
	if _, err := d.loadedPoints(tp); err != nil {
		return fmt.Errorf("adopt %s: %w", tp, err)
	}
	p := &d.points
	p.mu.Lock()
	p.dropLocked(tp)
	delete(p.deleted, tp)
	p.recovery[tp] = saved.recovery
	if saved.start > 0 {
		p.start[tp] = saved.start
	}
	if saved.cleaned > 0 {
		p.cleaned[tp] = saved.cleaned
	}
	p.mu.Unlock()
	return nil
}

// Forget durably removes the points of a partition that is not open. Call it before the directory
// of a new partition is made. Otherwise the points of a deleted partition of the same name would
// apply to the new one after a crash: records below its recovery point would be missing, which
// counts as damage. For a new name it costs nothing.
func (d *Disk) Forget(tp model.TopicPartition) error {
	saved, err := d.loadedPoints(tp)
	if err != nil {
		return fmt.Errorf("forget %s: %w", tp, err)
	}
	p := &d.points
	p.mu.Lock()
	if saved != (savedPoints{}) || p.ledger[tp] != (ledgerEntry{}) {
		p.dropLocked(tp)
	}
	_, inFiles := p.deleted[tp]
	p.mu.Unlock()
	if !inFiles {
		return nil
	}
	return d.writeAll()
}

// writeAll writes the four files. Afterwards they have nothing about partitions that were
// deleted before it began.
func (d *Disk) writeAll() error {
	p := &d.points
	p.mu.Lock()
	before := p.deletions
	p.mu.Unlock()
	if err := d.writeRecoveryPoints(); err != nil {
		return err
	}
	if err := d.writeStarts(); err != nil {
		return err
	}
	if err := d.writeCleaned(); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.deleted, func(_ model.TopicPartition, n uint64) bool { return n <= before })
	return nil
}

// openLogs returns the open logs, in no particular order.
func (d *Disk) openLogs() []*Log {
	d.points.mu.Lock()
	defer d.points.mu.Unlock()
	return slices.Collect(maps.Values(d.points.open))
}

// Checkpoint moves the recovery points of all open logs to what is durable now,
// removes the journal's files, and writes the directory's recovery-point, log-start and cleaner checkpoints. Call it
// after the logs were closed: what it records need not be checked after a crash.
// Meanwhile Run does the same for logs that need it (serveCheckpoints).
func (d *Disk) Checkpoint() error {
	for _, l := range d.openLogs() {
		if err := l.checkpoint(); err != nil {
			return err
		}
	}
	if err := d.emptyJournal(); err != nil {
		return err
	}
	return d.writeAll()
}

// lowerRecoveryPoint durably lowers a partition's recovery point. It also works while the log is still being opened,
// and so is not registered.
//
// It lowers the recovery points of all small logs too, which are as quick to check as to open. A node that rejoins
// truncates thousands of logs one after the other, and this way the file is written only for the first.
func (d *Disk) lowerRecoveryPoint(tp model.TopicPartition, to model.Offset) error {
	p := &d.points
	p.mu.Lock()
	p.recovery[tp] = min(p.recovery[tp], to)
	p.mu.Unlock()
	lowered := make(map[*Log]model.Offset)
	return d.writePoints(RecoveryPointCheckpoint, func(p *checkpoints) map[model.TopicPartition]model.Offset {
		for tp, l := range p.open {
			p.recovery[tp] = l.RecoveryPoint()
			if start, small := l.isQuickToCheck(); small && start < p.recovery[tp] {
				p.recovery[tp], lowered[l] = start, start
			}
		}
		return p.recovery
	}, func() {
		for l, start := range lowered {
			l.mu.Lock()
			l.recoveryPoint = min(l.recoveryPoint, start)
			l.mu.Unlock()
		}
	})
}

// isQuickToCheck reports whether checking all of a log costs less than a checkpoint of it, and
// where checking would begin.
func (l *Log) isQuickToCheck() (from model.Offset, quickly bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.segments) != 1 || l.closed {
		return 0, false
	}
	s := l.segments[0]
	return s.base, s.size.Load() < l.disk.uncheckedBytesMax
}

func (d *Disk) writeRecoveryPoints() error {
	return d.writePoints(RecoveryPointCheckpoint, func(p *checkpoints) map[model.TopicPartition]model.Offset {
		for tp, l := range p.open {
			p.recovery[tp] = l.RecoveryPoint()
		}
		return p.recovery
	}, nil)
}

// writeStarts makes the logs' starts durable: in the ledger, and in Kafka's file.
func (d *Disk) writeStarts() error {
	if err := d.writeLedger(); err != nil {
		return err
	}
	return d.writePoints(LogStartCheckpoint, func(p *checkpoints) map[model.TopicPartition]model.Offset {
		for _, l := range p.open {
			l.putStart(p.start)
		}
		return p.start
	}, nil)
}

// lowerCleaned durably lowers the offset up to which a partition counts as compacted. It also works while the log is
// still being opened.
func (d *Disk) lowerCleaned(tp model.TopicPartition, to model.Offset) error {
	p := &d.points
	p.mu.Lock()
	if p.cleaned[tp] > to {
		p.cleaned[tp] = to
	}
	p.mu.Unlock()
	return d.writeCleaned()
}

func (d *Disk) writeCleaned() error {
	return d.writePoints(CleanerCheckpoint, func(p *checkpoints) map[model.TopicPartition]model.Offset {
		for _, l := range p.open {
			l.putCleaned(p.cleaned)
		}
		return p.cleaned
	}, nil)
}

// writePoints writes one of the files. written, if not nil, is called when that is durable, and
// before the file is written again.
func (d *Disk) writePoints(name string, collect func(*checkpoints) map[model.TopicPartition]model.Offset, written func()) error {
	return d.writeCheckpointFile(name, func(p *checkpoints) []byte { return formatOffsetCheckpoint(collect(p)) }, written)
}

// writeCheckpointFile is writePoints for any content.
func (d *Disk) writeCheckpointFile(name string, content func(*checkpoints) []byte, written func()) error {
	p := &d.points
	p.write.Lock()
	defer p.write.Unlock()
	p.mu.Lock()
	if !p.loaded { // no log was ever opened: the files are still right
		p.mu.Unlock()
		return nil
	}
	data := content(p)
	p.mu.Unlock()
	if err := d.WriteFile(name, data); err != nil {
		return err
	}
	if written != nil {
		written()
	}
	return nil
}

// WriteFile durably replaces a small file of the directory. If that fails, the directory is
// fenced.
func (d *Disk) WriteFile(name string, data []byte) error {
	if err := d.Err(); err != nil {
		return err
	}
	if err := vfs.WriteFileAtomically(d.fs, filepath.Join(d.dir, name), data); err != nil {
		return d.fail("write "+name, err)
	}
	return nil
}

// putStart puts the log start offset into the entries of the log-start checkpoint, unless the first segment's name
// already gives it. That name is not enough while it may be lost in a crash, or while removed segments may come back.
//
// It is called for all open logs whenever the file is written, so possibly in the middle of another goroutine's
// change to this log. Therefore each of the three flags stays set until the directory's sync has returned, not only
// until it was requested, and dropOldest sets removalUnsynced together with the new first segment.
func (l *Log) putStart(starts map[model.TopicPartition]model.Offset) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	unsynced := l.dirDirty || l.dirSyncing || l.removalUnsynced
	if len(l.segments) > 0 && l.start > l.segments[0].base || l.start > 0 && unsynced {
		starts[l.tp] = l.start
	} else {
		delete(starts, l.tp)
	}
}

// putCleaned puts the offset up to which the log is compacted into the entries of the cleaner checkpoint.
func (l *Log) putCleaned(cleaned map[model.TopicPartition]model.Offset) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.cleanedTo > 0 {
		cleaned[l.tp] = l.cleanedTo
	} else {
		delete(cleaned, l.tp)
	}
}
