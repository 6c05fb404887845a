package storage

import (
	"errors"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// recoveryPointState is what advanceRecoveryPoint makes durable: the state of a log at one offset, which recovery would
// otherwise have to rebuild.
type recoveryPointState struct {
	end         model.Offset
	segments    []*logSegment // the last one was written to
	producers   []byte        // a snapshot
	epochs      epochCache
	epochsDirty bool // their file is out of date

	start, cleaned model.Offset
	activeSizes    segmentSizes
	activeLast     batchID
	activeGaps     []gapSum
}

// advanceRecoveryPoint makes everything durable that recovery would otherwise rebuild, and moves the
// recovery point to where the log ended when the call began. If the log has not changed
// since the last call, it costs nothing.
//
// Appends continue meanwhile, and are acknowledged. The write lock is held only to read the log's state and to store
// the result, the syncing lock while records are synced, and the maintenance lock for the rest. Sealed segments are
// synced first, a few at a time, so that a truncation or retention waits for those few only.
//
// Crash points: the new recovery point takes effect with the manifest, which is written last, and for a log without one
// when Disk writes it to its file. Indexes, epochs and snapshots that are durable before do no harm: recovery cuts them back to the old
// point.
func (st *savedState) advanceRecoveryPoint() error {
	l := st.log
	if !l.activeEnd.isInPlace() {
		return nil // its appends fail, and the other logs go on
	}
	if err := st.syncSealed(); err != nil {
		return err
	}
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	if st.unchangedSinceRecoveryPoint() {
		l.mu.Lock()
		st.clearUncheckedLocked() // truncated since they were counted
		l.mu.Unlock()
		l.write.Unlock()
		return nil
	}
	s, err := st.beginRecoveryPoint()
	l.write.Unlock()
	if err != nil {
		return err
	}
	l.syncing.Lock()
	err = l.syncAll()
	l.syncing.Unlock()
	if err == nil {
		err = st.syncRecoveryPoint(&s)
	}
	if err != nil {
		return err
	}
	l.write.Lock()
	defer l.write.Unlock()
	return st.endRecoveryPoint(&s)
}

// unchangedSinceRecoveryPoint reports whether advanceRecoveryPoint has nothing to do. The caller holds maintenance and write.
func (st *savedState) unchangedSinceRecoveryPoint() bool {
	l := st.log
	return l.closed || l.RecoveryPoint() == l.end && !l.write.epochsDirty && !st.incomplete
}

// advanceRecoveryPointLocked is advanceRecoveryPoint for callers that exclude appends: they hold maintenance, write and syncing.
func (st *savedState) advanceRecoveryPointLocked() error {
	s, err := st.beginRecoveryPoint()
	if err != nil {
		return err
	}
	if err := st.log.syncAll(); err != nil {
		return err
	}
	if err := st.syncRecoveryPoint(&s); err != nil {
		return err
	}
	return st.endRecoveryPoint(&s)
}

// sealedSyncsAtOnce is how many sealed segments have their files synced at a time. Each sync of a new
// file makes the file system write its journal, for which the appends' syncs wait. One such write
// serves all syncs that wait for it.
const sealedSyncsAtOnce = 32

// syncSealed syncs the indexes and producer snapshots of all sealed segments.
func (st *savedState) syncSealed() error {
	l := st.log
	l.mu.RLock()
	end := l.active().base
	l.mu.RUnlock()
	for {
		if more, err := st.syncSomeSealed(end); !more || err != nil {
			return err
		}
	}
}

// syncSomeSealed syncs the indexes and snapshots of the next few sealed segments that need it and begin below end. It
// reports whether there were any.
func (st *savedState) syncSomeSealed(end model.Offset) (more bool, err error) {
	l := st.log
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.mu.RLock()
	segments, closed := l.segments, l.closed
	l.mu.RUnlock()
	sealed := segments[firstUnsynced(segments) : len(segments)-1]
	if closed || len(sealed) == 0 || sealed[0].base >= end {
		return false, nil
	}
	if err := l.checkUsable(); err != nil {
		return false, err
	}
	return true, st.syncIndexesAndSnapshots(sealed[:min(len(sealed), sealedSyncsAtOnce)])
}

// firstUnsynced returns the index of the first sealed segment whose indexes may not be durable,
// or that of the last segment. All before it are durable, since they are synced in order.
func firstUnsynced(segments []*logSegment) int {
	i := len(segments) - 1
	for i > 0 && !segments[i-1].indexesSynced {
		i--
	}
	return i
}

// syncIndexesAndSnapshots syncs the indexes of sealed segments, and the snapshots at their bases. The
// caller holds maintenance.
func (st *savedState) syncIndexesAndSnapshots(sealed []*logSegment) error {
	l := st.log
	group := l.disk.syncGroup(sealedSyncsAtOnce)
	for _, s := range sealed {
		group.Go(func() error {
			if err := errors.Join(s.syncIndexes(l.fs), l.syncSnapshot(s.base)); err != nil {
				return l.disk.fail("sync indexes of "+s.logPath, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	for _, s := range sealed {
		s.indexesSynced = true
	}
	return nil
}

// beginRecoveryPoint returns what has to be made durable. The caller holds maintenance and write.
func (st *savedState) beginRecoveryPoint() (recoveryPointState, error) {
	l := st.log
	if err := l.checkUsable(); err != nil {
		return recoveryPointState{}, err
	}
	active := l.active()
	if err := active.flushIndexes(l.fs); err != nil {
		return recoveryPointState{}, l.disk.fail("write index of "+active.logPath, err)
	}
	l.write.producers.Expire(nowOr(0), l.config().ProducerIDExpiration)
	s := recoveryPointState{end: l.end, segments: l.segments, producers: l.write.producers.Snapshot()}
	st.nextRecoveryPoint = s.end
	s.epochs, s.epochsDirty, l.write.epochsDirty = l.epochs, l.write.epochsDirty, false
	s.start, s.cleaned, s.activeSizes = l.start, l.compactor.cleanedTo, active.lastingSizes()
	s.activeLast, s.activeGaps = active.last, active.gaps.all()
	l.mu.Lock()
	st.clearUncheckedLocked() // later records belong to the next recovery point
	l.mu.Unlock()
	return s, nil
}

// syncRecoveryPoint makes a recovery point's state durable, except for the records. The caller holds maintenance.
func (st *savedState) syncRecoveryPoint(s *recoveryPointState) error {
	l := st.log
	last := len(s.segments) - 1
	if err := st.syncIndexesAndSnapshots(s.segments[firstUnsynced(s.segments):last]); err != nil {
		return err
	}
	active := s.segments[last] // may have been sealed since
	if err := errors.Join(active.syncIndexes(l.fs), l.syncSnapshot(active.base)); err != nil {
		return l.disk.fail("sync indexes of "+active.logPath, err)
	}
	for _, f := range st.smallFiles(s) {
		if err := vfs.WriteFileAtomically(l.fs, f.path, f.data); err != nil {
			return l.disk.fail("write "+f.path, err)
		}
	}
	if err := l.compactor.save(); err != nil {
		return err
	}
	if err := l.fs.SyncDir(l.dir); err != nil { // the names of indexes and snapshots
		return l.disk.fail("sync directory", err)
	}
	m, changed, err := st.nextManifest(s)
	if !changed {
		return err
	}
	return st.writeManifest(m)
}

// smallFile is a file that is replaced as a whole.
type smallFile struct {
	path string
	data []byte
}

// smallFiles returns the producer snapshot of a recovery point, and its leader epochs if they have changed.
func (st *savedState) smallFiles(s *recoveryPointState) []smallFile {
	files := []smallFile{{st.log.snapshotPath(s.end), s.producers}}
	if s.epochsDirty {
		files = append(files, smallFile{st.log.path(epochsFile), s.epochs.format()})
	}
	return files
}

// endRecoveryPoint moves the recovery point. The caller holds maintenance and write.
func (st *savedState) endRecoveryPoint(s *recoveryPointState) error {
	l := st.log
	st.nextRecoveryPoint = 0
	l.noteSnapshot(s.end)
	if err := l.dropStraySnapshots(); err != nil {
		return l.disk.fail("remove producer snapshots", err)
	}
	l.mu.Lock()
	st.recoveryPoint = s.end
	l.mu.Unlock()
	return nil
}
