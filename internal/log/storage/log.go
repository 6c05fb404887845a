package storage

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Log is one partition's log: segments of record batches in [StartOffset, EndOffset). All methods
// may be called concurrently.
//
// The package's comment lists its invariants, and check.go checks them.
type Log struct {
	fs       vfs.FS
	disk     *Disk
	dir      string
	name     string // of dir, without its parent
	tp       model.TopicPartition
	logger   *slog.Logger
	durable  func(model.Offset)
	reported func()
	settings atomic.Pointer[Config]

	// write is held to change the log, also while the file is written: that keeps appends in
	// order. It is held during a sync only to truncate, close or move the log, when nothing can
	// be appended anyway, and when open files are short (WriteFiles). Readers do not need it.
	write struct {
		sync.Mutex
		producers   *producers.Table
		snapshots   []model.Offset // offsets of the producer snapshots on disk, ascending
		epochsDirty bool           // epochs have changed since their file was written
	}

	// maintenance is held to sync, truncate, replace or remove files that are no longer appended to: sealed segments and
	// their indexes, producer snapshots, and the file of leader epochs. Appends do not take it, so it may be held
	// during a sync.
	maintenance sync.Mutex
	stableCache stableAtCache // guarded by maintenance

	isFollower atomic.Bool  // the last records came from a leader, and this node was not elected since
	lastRead   atomic.Int64 // time of the last read by a client; Unix nanoseconds

	// Each of these owns a part of the log's state, and says which locks guard it.
	activeEnd activeEnd
	saved     savedState
	compactor Compactor

	entries journalEntries
	// smallSegments counts the sealed ones, each as 1 + extraSegmentWeight.
	smallSegments, extraSegmentWeight atomic.Int64

	// mu guards what readers see. It is never held during I/O, except for renames
	// (compact_swap.go).
	mu checkedMutex
	published
	commitState
	cursors cursors
}

// published is the state of a log that readers see. Log.mu guards it.
type published struct {
	segments []*logSegment // replaced, never changed in place
	start    model.Offset
	end      model.Offset
	recent   model.RecentOffset // of end
	epochs   epochCache
	// generation grows when bytes below end are about to change: when segments are truncated,
	// removed or replaced. A read during which it changes starts again, since it may have got a
	// mixture of old and new bytes.
	generation  uint64
	truncations uint64             // counts truncations, which abort a pass of the cleaner
	unstable    producers.Unstable // what holds back the last stable offset
	closed      bool
}

// config returns the settings in force.
func (l *Log) config() *Config { return l.settings.Load() }

// SetConfig changes the settings for what comes after. If they no longer relax syncing, records
// that were written without a sync are synced. If the settings turn compaction off, the cleaner removes nothing
// after SetConfig has returned.
func (l *Log) SetConfig(c Config) {
	c = c.withDefaults()
	if before := l.config(); before != nil && before.Compact && !c.Compact {
		l.maintenance.Lock() // waits for a swap
		defer l.maintenance.Unlock()
	}
	if before := l.config(); before != nil && !before.Relaxed() && c.Relaxed() { // from now on what is written counts as durable
		l.write.Lock()
		defer l.write.Unlock()
		_ = l.flushBuffer() // a failure fences the disk
	}
	if before := l.settings.Swap(&c); before != nil && before.Relaxed() && !c.Relaxed() {
		l.requestSync()
	}
}

// StartOffset returns the first offset that can be read.
func (l *Log) StartOffset() model.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.start
}

// EndOffset returns the offset that the next record will get.
func (l *Log) EndOffset() model.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.end
}

// RecentEnd returns where the end of the log stood in the last minutes.
func (l *Log) RecentEnd() model.RecentOffset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.recent
}

// Size returns the size of all segments in bytes.
func (l *Log) Size() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var n int64
	for _, s := range l.segments {
		n += s.size.Load()
	}
	return n
}

// LatestEpoch returns the greatest leader epoch in the log.
func (l *Log) LatestEpoch() (model.LeaderEpoch, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	e, ok := l.epochs.latest()
	return e.epoch, ok
}

// EpochEnd returns where a leader epoch ends (KIP-279).
func (l *Log) EpochEnd(asked model.LeaderEpoch) EpochEnd {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.epochs.end(asked, l.end)
}

// EpochAt returns the leader epoch in which the record at offset was written.
func (l *Log) EpochAt(offset model.Offset) (model.LeaderEpoch, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.epochs.at(offset)
}

// StartEpoch records that a leader epoch starts at the log's end, with this node as the leader. A known epoch is left
// as it is. The start becomes durable with the first record of the epoch, since recovery finds the epoch in the
// batch. A crash may lose an epoch without records, which is harmless, since no replica has any data from it. So a
// node that takes over thousands of partitions syncs nothing.
func (l *Log) StartEpoch(epoch model.LeaderEpoch) error {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	l.isFollower.Store(false)
	if last, ok := l.LatestEpoch(); ok && epoch <= last {
		if epoch < last {
			return fmt.Errorf("start epoch %d of %s after %d: %w", epoch, l.tp, last, ErrEpochBackwards)
		}
		return nil
	}
	l.assignEpoch(epoch, l.end)
	return nil
}

// assignEpoch adds an epoch. writeEpochs writes it to the file later. Until then recovery finds
// the epoch in the batches, since the recovery point stays below them.
func (l *Log) assignEpoch(epoch model.LeaderEpoch, start model.Offset) {
	if next, changed := l.epochs.assign(epoch, start); changed {
		l.mu.Lock()
		l.epochs = next
		l.mu.Unlock()
		l.write.epochsDirty = true
	}
}

// writeEpochs replaces the leader-epoch-checkpoint if it is out of date.
func (l *Log) writeEpochs() error {
	if !l.write.epochsDirty {
		return nil
	}
	if err := vfs.WriteFileAtomically(l.fs, l.path(epochsFile), l.epochs.format()); err != nil {
		return l.disk.fail("write leader epochs", err)
	}
	l.write.epochsDirty = false
	return nil
}

// Producers lists the producers that the log knows (DescribeProducers).
func (l *Log) Producers() []producers.State {
	l.write.Lock()
	defer l.write.Unlock()
	return l.write.producers.Describe()
}

// checkUsable returns an error if the log is closed or fenced. All operations except reading call it
// first. The caller holds maintenance or write.
func (l *Log) checkUsable() error {
	if err := l.disk.Err(); err != nil {
		return fmt.Errorf("%s: %w", l.tp, err)
	}
	if l.closed { // changed under maintenance, write and mu; each of them suffices to read it
		return fmt.Errorf("%s: %w", l.tp, ErrClosed)
	}
	return nil
}

// active returns the segment that is appended to. The caller holds write or mu.
func (l *Log) active() *logSegment { return l.segments[len(l.segments)-1] }

// segmentFor returns the index of the segment that has offset: the last one whose base is at most
// offset, or the first one.
func segmentFor(segments []*logSegment, offset model.Offset) int {
	return max(0, sort.Search(len(segments), func(i int) bool { return segments[i].base > offset })-1)
}

// nowOr returns t, or the current time if t is 0.
func nowOr(t model.Timestamp) model.Timestamp {
	if t == 0 {
		return model.TimestampOf(time.Now())
	}
	return t
}

func (l *Log) path(name string) string { return filepath.Join(l.dir, name) }
