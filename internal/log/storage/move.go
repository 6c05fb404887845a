package storage

import (
	"context"
	"errors"
	"fmt"
	iofs "io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Move copies a log to another log directory while the log is in use (KIP-113). The copy, Kafka's future replica, has
// the log's files byte for byte. A Move is used by one goroutine at a time.
//
//  1. <topic>-<partition>.<uuid>-future is made in the other directory (NewFuture), and
//     filled: Copy, again and again, until little is missing
//  2. appends are blocked and the recovery point is advanced; what is missing is copied; all of it is synced, with the file
//     .moved beside it
//  3. the recovery point, start offset and cleaner offset are written to the other directory's offset files
//  4. the copy gets its name, <topic>-<partition>, which is synced: it has taken over.
//     The log is opened there, and goes on (Finish)
//  5. the old directory is renamed to -delete, which is synced, and the log is removed from its offset files
//  6. .moved is removed, which is synced (Retire)
//
// Crash points: before 4 is durable there is a -future directory, which the next start removes, and the old log, to
// which nothing has been added since 2. From then on the copy has the partition's name and contains .moved; a
// directory of the same name elsewhere is the original, and the next start does steps 5 and 6. No other move of the
// log begins before 6.
type Move struct {
	log       *Log
	to        *Disk
	dir       string
	pace      func(ctx context.Context, bytes int) error
	segments  map[*logSegment]*copiedSegment
	snapshots map[model.Offset]bool // snapshots in the copy that will not change
	buf       []byte

	size atomic.Int64 // size of the copy's batches in bytes
	end  atomic.Int64 // the offset at which the copy ends
}

// copiedSegment records how much of a segment has been copied.
type copiedSegment struct {
	truncations int   // logSegment.truncations when it was copied
	position    int64 // how much of the .log was copied
	whole       bool  // the segment was sealed; its indexes and snapshot were copied too, and all is synced
}

// moveBytes is how much is read and written at a time.
const moveBytes = 256 << 10

// movedFile is in a partition's directory from the end of the copying until the original
// directory is gone.
const movedFile = ".moved"

// ErrNoSpace reports that a directory's disk has too little free space for a write or a copy.
var ErrNoSpace = errors.New("not enough space is free")

// Future is a directory for a copy of a partition's log. It is durable, and a restart recognizes
// the move by it.
type Future struct {
	to  *Disk
	dir string
}

// NewFuture makes a directory for a copy.
func (d *Disk) NewFuture(tp model.TopicPartition, topic model.TopicID) (Future, error) {
	if err := d.Err(); err != nil {
		return Future{}, fmt.Errorf("move %s: %w", tp, err)
	}
	f := Future{d, filepath.Join(d.dir, uniqueName(tp, futureDirSuffix))}
	if err := d.fs.MkdirAll(f.dir); err != nil {
		return Future{}, d.copyFailed("make "+f.dir, err)
	}
	if err := WriteTopicID(d.fs, f.dir, topic); err != nil {
		f.Remove()
		return Future{}, d.copyFailed("write "+f.dir, err)
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return Future{}, d.fail("sync directory of "+f.dir, err)
	}
	return f, nil
}

// Remove schedules the removal of an abandoned copy.
func (f Future) Remove() {
	if f.to.Err() == nil {
		f.to.remover.schedule(f.dir, 0)
	}
}

// StartMove begins a copy. pace is called with the number of bytes copied, and waits if that was
// too fast. The copy also yields to the commits of both disks.
func (l *Log) StartMove(future Future, pace func(ctx context.Context, bytes int) error) (*Move, error) {
	to := future.to
	if err := to.CheckNameFree(l.tp); err != nil {
		return nil, err
	}
	m := &Move{
		log: l, to: to, dir: future.dir,
		segments: make(map[*logSegment]*copiedSegment), snapshots: make(map[model.Offset]bool), buf: make([]byte, moveBytes),
	}
	var reading, writing pacing.Floor
	m.pace = func(ctx context.Context, bytes int) error {
		growth := l.Growth()
		l.disk.Yield(ctx, &reading, bytes, growth)
		to.Yield(ctx, &writing, bytes, growth)
		return pace(ctx, bytes)
	}
	m.end.Store(int64(l.StartOffset()))
	return m, nil
}

// Size returns how many bytes of batches have been copied.
func (m *Move) Size() int64 { return m.size.Load() }

// EndOffset returns how far the copy reaches.
func (m *Move) EndOffset() model.Offset { return model.Offset(m.end.Load()) }

// failed returns the error for a failed write to the copy. A full disk does not fence the
// directory: only the copy is lost.
func (m *Move) failed(operation string, err error) error { return m.to.copyFailed(operation, err) }

// copyFailed returns the error for a failed write to a copy, by a move or by compaction. It fences the directory
// unless the disk is merely full.
func (d *Disk) copyFailed(operation string, err error) error {
	if vfs.IsNoSpace(err) {
		return fmt.Errorf("%s: %w: %w", operation, ErrNoSpace, err)
	}
	return d.fail(operation, err)
}

// moveStep is the state of a segment when a round of copying began.
type moveStep struct {
	s           *logSegment
	truncations int
	size        int64
	sealed      bool
}

// plan returns the log's current segments, and a view that the caller releases.
func (m *Move) plan() ([]moveStep, view) {
	l := m.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	v := l.viewLocked()
	steps := make([]moveStep, len(v.segments))
	for i, s := range v.segments {
		steps[i] = moveStep{s, s.truncations, s.size.Load(), i+1 < len(v.segments)}
	}
	return steps, v
}

// Copy copies the log's current content, and returns how many bytes were appended meanwhile. It first removes from
// the copy what was truncated, compacted or deleted since the last call.
func (m *Move) Copy(ctx context.Context) (behind int64, err error) {
	steps, v := m.plan()
	defer v.release()
	if v.closed {
		return 0, fmt.Errorf("move %s: %w", m.log.tp, ErrClosed)
	}
	err = m.copySteps(ctx, steps, &v)
	switch {
	case err == nil:
		m.end.Store(int64(v.end))
	case ctx.Err() != nil, m.to.Err() != nil, errors.Is(err, ErrNoSpace), m.log.sameSince(v.generation):
		return 0, fmt.Errorf("move %s: %w", m.log.tp, err)
	} // otherwise the file may have changed during the read
	return m.lagBytes(), nil
}

// lagBytes returns how many bytes the copy lacks.
func (m *Move) lagBytes() int64 {
	steps, v := m.plan()
	defer v.release()
	var n int64
	for _, step := range steps {
		n += step.size
		if c := m.segments[step.s]; c != nil && c.truncations == step.truncations {
			n -= c.position
		}
	}
	return n
}

func (m *Move) copySteps(ctx context.Context, steps []moveStep, v *view) error {
	if err := m.dropStale(steps); err != nil {
		return err
	}
	if err := m.checkRoom(steps); err != nil {
		return err
	}
	for i, step := range steps {
		if err := m.copySegment(ctx, v, i, step); err != nil {
			return err
		}
	}
	return nil
}

// dropStale removes from the copy what the log no longer has, or has truncated.
func (m *Move) dropStale(steps []moveStep) error {
	truncations := make(map[*logSegment]int, len(steps))
	for _, step := range steps {
		truncations[step.s] = step.truncations
	}
	for s, c := range m.segments {
		if now, ok := truncations[s]; ok && now == c.truncations {
			continue
		}
		m.size.Add(-c.position)
		delete(m.segments, s)
		delete(m.snapshots, s.base)
		for _, name := range append(s.fileNames(), m.log.snapshotPath(s.base)) {
			if err := removeIfExists(m.to.fs, m.path(filepath.Base(name))); err != nil {
				return m.failed("remove from "+m.dir, err)
			}
		}
	}
	return nil
}

// checkRoom returns an error if the disk has no room for the copy: a full disk would stop the
// logs that are there.
func (m *Move) checkRoom(steps []moveStep) error {
	var need int64
	for _, step := range steps {
		need += step.size
		if c := m.segments[step.s]; c != nil {
			need -= c.position
		}
	}
	usage, err := m.to.fs.Usage(m.to.dir)
	if err != nil || need <= 0 || uint64(need) < usage.FreeBytes {
		return nil //nolint:nilerr // a file system that does not tell may have room
	}
	return fmt.Errorf("%w in %s: %d bytes are to be copied, and %d are free", ErrNoSpace, m.to.dir, need, usage.FreeBytes)
}

func (m *Move) path(name string) string { return filepath.Join(m.dir, name) }

// copySegment copies what is missing of one segment.
func (m *Move) copySegment(ctx context.Context, v *view, i int, step moveStep) (err error) {
	c := m.segments[step.s]
	if c != nil && c.position == step.size && (c.whole || !step.sealed) {
		return nil
	}
	open := m.to.fs.OpenReadWrite
	if c == nil {
		open = m.to.fs.Create
		c = &copiedSegment{truncations: step.truncations}
	}
	name := m.path(filepath.Base(step.s.logPath))
	f, err := open(name)
	if err != nil {
		return m.failed("open "+name, err)
	}
	m.segments[step.s] = c
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := m.copyBatches(ctx, f, v, i, step, c); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil {
		return m.to.fail("sync "+name, err)
	}
	if !step.sealed {
		return nil
	}
	f.Evict(0, c.position) // later readers get it from the disk
	if err := m.copyIndexes(step.s); err != nil {
		return err
	}
	c.whole = true
	return nil
}

// copyBatches copies batches and checks their checksums: damaged ones must not be spread.
func (m *Move) copyBatches(ctx context.Context, f vfs.File, v *view, i int, step moveStep, c *copiedSegment) error {
	source, err := v.open(m.log.disk, i)
	if err != nil {
		return err
	}
	defer source.release()
	source.size = step.size
	for c.position < step.size {
		n := min(int64(len(m.buf)), step.size-c.position)
		cached := source.h.ReadCached(m.buf[:n], c.position) == int(n)
		batches, err := source.log().ReadVerified(m.buf, c.position)
		if err != nil {
			return asDamage(step.s, err)
		}
		m.buf = batches[:cap(batches)]
		if _, err := f.WriteAt(batches, c.position); err != nil {
			return m.failed("write "+m.dir, err)
		}
		size := int64(len(batches))
		f.WriteBack(c.position, size)
		if !cached {
			source.h.Evict(c.position, size)
		}
		c.position += size
		m.size.Add(size)
		if err := m.pace(ctx, len(batches)); err != nil {
			return err
		}
	}
	return nil
}

// copyIndexes copies a segment's indexes and producer snapshot.
func (m *Move) copyIndexes(s *logSegment) error {
	for _, suffix := range []string{indexSuffix, timeSuffix, txnSuffix} {
		// An index without entries has no file yet, and would be taken for a lost one.
		if err := m.copyFile(filepath.Base(s.path)+suffix, suffix != txnSuffix); err != nil {
			return err
		}
	}
	m.snapshots[s.base] = true
	return m.copyFile(baseName(s.base)+snapshotSuffix, false)
}

// copyFile copies a small file and syncs it. If the original is missing and must is set, it creates an empty file.
func (m *Move) copyFile(name string, must bool) error {
	data, err := vfs.ReadFile(m.log.fs, m.log.path(name), indexBytesMax)
	switch {
	case errors.Is(err, iofs.ErrNotExist) && must:
	case errors.Is(err, iofs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("read %s: %w", m.log.path(name), err)
	}
	if err := vfs.WriteFileAtomically(m.to.fs, m.path(name), data); err != nil {
		return m.failed("write "+m.path(name), err)
	}
	return nil
}

// indexBytesMax limits files that are read as a whole. An index has entries of at most 12 bytes
// for the 2^31 offsets of a segment, but segment.index.bytes is an int.
const indexBytesMax = 1 << 31

// AdvanceRecoveryPoint advances the log's recovery point, so that Finish has little left to sync while nobody may
// append.
func (m *Move) AdvanceRecoveryPoint() error { return m.log.saved.advanceRecoveryPoint() }

// HoldCleaner keeps the cleaner away from the log until release is called. It waits for a pass in progress, which
// Finish must not do while appends are blocked.
func (m *Move) HoldCleaner() (release func()) {
	m.log.compactor.running.Lock()
	return m.log.compactor.running.Unlock
}

// Finish makes the copy take the log's place: steps 2 to 4. The caller has called HoldCleaner,
// and makes sure that nobody appends. replaced is called with the new log before the old one is
// closed, and must call neither. After an error the old log goes on, unless the directory is
// fenced.
func (m *Move) Finish(durable func(model.Offset), replaced func(*Log)) error {
	l := m.log
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	defer l.write.Unlock()
	l.syncing.Lock()
	defer l.syncing.Unlock()
	if err := errors.Join(l.checkUsable(), m.to.Err()); err != nil {
		return fmt.Errorf("move %w", err)
	}
	if err := l.active().seal(l.fs); err != nil {
		return l.disk.fail("write index of "+l.active().logPath, err)
	}
	if err := l.saved.advanceRecoveryPointLocked(); err != nil {
		return err
	}
	if err := l.leaveJournal(); err != nil { // the log may move back
		return err
	}
	if err := m.complete(); err != nil {
		return fmt.Errorf("move %s: %w", l.tp, err)
	}
	if err := m.to.CheckNameFree(l.tp); err != nil {
		return fmt.Errorf("move %s: %w", l.tp, err)
	}
	saved := savedPoints{Recovery: l.end, Cleaned: l.compactor.cleanedTo}
	if l.start > l.segments[0].base {
		saved.Start = l.start
	}
	if err := m.to.adopt(l.tp, saved); err != nil {
		return err
	}
	dir := filepath.Join(m.to.dir, l.tp.String())
	if err := m.to.fs.Rename(m.dir, dir); err != nil {
		return m.to.fail("rename "+m.dir, err)
	}
	if err := m.to.fs.SyncDir(m.to.dir); err != nil {
		return m.to.fail("sync directory of "+dir, err)
	}
	m.dir = dir
	next, _, err := Open(Options{
		FS: m.to.fs, Disk: m.to, Dir: dir, TopicPartition: l.tp, Config: *l.config(), Logger: l.logger,
		CleanShutdown: true, Durable: durable, Reported: l.reported,
	})
	if err == nil && next.EndOffset() != l.end {
		err = fmt.Errorf("the copy ends at %d, and the log at %d", next.EndOffset(), l.end)
	}
	if err != nil {
		return m.to.fail("open "+dir, err) // the copy has taken over: the old log must not go on
	}
	next.isFollower.Store(l.isFollower.Load())
	next.takeProducers(l)
	next.takeLost(l)
	next.compactor.removal.raise(model.Offset(l.compactor.removal.end.Load()))
	next.compactor.removal.count.Store(l.compactor.removal.count.Load())
	replaced(next)
	l.markClosed(true)
	return nil
}

// complete is step 2. The caller holds the log's locks.
func (m *Move) complete() error {
	l := m.log
	steps, v := m.plan()
	defer v.release()
	for i := range steps {
		steps[i].sealed = true
	}
	pace := m.pace
	m.pace = func(context.Context, int) error { return nil }
	defer func() { m.pace = pace }()
	if err := m.copySteps(context.Background(), steps, &v); err != nil {
		return err
	}
	m.end.Store(int64(v.end))
	snapshots := l.write.snapshots
	for i, at := range snapshots {
		if m.snapshots[at] && i < len(snapshots)-2 {
			continue
		}
		m.snapshots[at] = true
		if err := m.copyFile(baseName(at)+snapshotSuffix, false); err != nil {
			return err
		}
	}
	for at := range m.snapshots {
		if !slices.Contains(snapshots, at) {
			if err := removeIfExists(m.to.fs, m.path(baseName(at)+snapshotSuffix)); err != nil {
				return m.failed("remove from "+m.dir, err)
			}
		}
	}
	if err := vfs.WriteFileAtomically(m.to.fs, m.path(epochsFile), l.epochs.format()); err != nil {
		return m.failed("write "+m.path(epochsFile), err)
	}
	for _, name := range []string{removalFile, compactionMarkFile, ManifestFile} {
		if err := m.copyFile(name, false); err != nil {
			return err
		}
	}
	if err := vfs.WriteFileAtomically(m.to.fs, m.path(movedFile), nil); err != nil { // syncs the directory
		return m.failed("write "+m.path(movedFile), err)
	}
	return nil
}

// Retire removes the old directory: steps 5 and 6.
func (m *Move) Retire() error {
	l := m.log
	if err := l.deleteDir(); err != nil {
		return err
	}
	if err := l.disk.Forget(l.tp); err != nil { // or the old directory would seem to have lost the log
		return err
	}
	if err := EndTakeover(m.to.fs, m.dir); err != nil {
		return m.to.fail("end the move of "+l.tp.String(), err)
	}
	return nil
}

// TookOver reports whether a partition's directory is a copy that has taken over and whose
// original may still exist.
func TookOver(fs vfs.FS, dir string) (bool, error) {
	_, err := fs.Stat(filepath.Join(dir, movedFile))
	if errors.Is(err, iofs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// EndTakeover durably records that the original of a copy is gone.
func EndTakeover(fs vfs.FS, dir string) error {
	if err := removeIfExists(fs, filepath.Join(dir, movedFile)); err != nil {
		return err
	}
	return fs.SyncDir(dir)
}

// SetForRemoval durably renames a subdirectory of a data directory, so that the next Disk.Run removes it. It is for
// an unfinished copy, or an original that was replaced.
func SetForRemoval(fs vfs.FS, dataDir, name string, tp model.TopicPartition) error {
	if err := fs.Rename(filepath.Join(dataDir, name), filepath.Join(dataDir, uniqueName(tp, deletedDirSuffix))); err != nil {
		return err
	}
	return fs.SyncDir(dataDir)
}

// ParseFutureDir returns the partition of a copy that has not taken over. The partition is
// unknown if its name was too long for the directory's name.
func ParseFutureDir(name string) (tp model.TopicPartition, known, ok bool) {
	rest, ok := strings.CutSuffix(name, futureDirSuffix)
	dir, _, hasID := strings.CutLast(rest, ".")
	if !ok || !hasID {
		return tp, false, false
	}
	tp, known = ParsePartitionDir(dir)
	return tp, known, true
}
