package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Close makes the log durable and closes it. With Disk.AdvanceRecoveryPoints after the last log, the next
// start can skip all checks.
func (l *Log) Close() error {
	defer l.lockForClosing()()
	if l.closed {
		return nil
	}
	err := l.checkUsable()
	if err == nil {
		err = l.closeFiles()
	}
	l.markClosed(false)
	if err != nil {
		return fmt.Errorf("close %s: %w", l.tp, err)
	}
	return nil
}

// lockForClosing stops the cleaner, and takes every lock of the log but mu.
func (l *Log) lockForClosing() (unlock func()) {
	l.compactor.stopping.Store(true)
	locks := []sync.Locker{&l.compactor.running, &l.maintenance, &l.write, &l.syncing}
	for _, lock := range locks {
		lock.Lock()
	}
	return func() {
		for _, lock := range slices.Backward(locks) {
			lock.Unlock()
		}
	}
}

// closeFiles seals and syncs the active segment, and advances the recovery point to the end.
func (l *Log) closeFiles() error {
	if err := l.activeEnd.checkPlace(); err != nil {
		return errors.Join(err, l.syncAll(), l.leaveJournal())
	}
	if err := l.sealActive(); err != nil {
		return err
	}
	if err := l.active().file.Sync(); err != nil {
		return l.disk.fail("sync "+l.active().logPath, err)
	}
	if err := l.saved.advanceRecoveryPointLocked(); err != nil {
		return err
	}
	return l.leaveJournal()
}

// sealActive completes the files of the active segment, and syncs nothing.
func (l *Log) sealActive() error {
	s := l.active()
	if s.file == nil {
		if err := l.activeEnd.reopenFile(); err != nil {
			return err
		}
	}
	if err := s.seal(l.fs); err != nil {
		return l.disk.fail("write index of "+s.logPath, err)
	}
	if err := l.activeEnd.trim(s); err != nil {
		return l.disk.fail("trim "+s.logPath, err)
	}
	return nil
}

// markClosed marks the log as closed and releases its files. Reads in progress keep theirs open.
func (l *Log) markClosed(deleted bool) {
	l.mu.Lock()
	l.closed = true
	l.saved.clearUncheckedLocked()
	l.generation++
	if l.flushTimer != nil {
		l.flushTimer.Stop()
		l.flushTimer = nil
	}
	if l.syncEnded != nil {
		close(l.syncEnded)
		l.syncEnded = nil
	}
	dirty := l.sealedDirty
	l.sealedDirty = nil
	if active := l.active().file; active != nil {
		dirty = append(dirty, active)
	}
	l.countSmallSegmentsLocked()
	l.mu.Unlock()
	l.disk.writeFiles.remove(l)
	for _, h := range dirty {
		h.release()
	}
	for _, s := range l.segments {
		for _, name := range s.fileNames() {
			l.disk.handles.forget(name)
		}
	}
	l.write.producers.ReleaseAll()
	l.disk.unregister(l, deleted)
}

// directoryNameMax is what file systems allow for a name.
const directoryNameMax = 255

// Delete closes logs and renames their directories to <name>.<uuid>-delete, durably. They are
// removed after file.delete.delay.ms. From then on the partitions can be created again. Thousands
// of logs share one sync. An error for one log, such as one that is closed, does not stop the
// others.
func (d *Disk) Delete(logs ...*Log) error {
	var failures []error
	var deleted []*Log
	removals := make(map[string]time.Duration, len(logs))
	for _, l := range logs {
		away, err := l.closeForDeletion()
		if err != nil {
			failures = append(failures, err)
			continue
		}
		removals[away], deleted = l.config().FileDeleteDelay, append(deleted, l)
	}
	if len(removals) > 0 {
		if err := d.fs.SyncDir(d.dir); err != nil {
			return errors.Join(append(failures, d.fail("sync "+d.dir, err))...)
		}
	}
	for path, delay := range removals {
		d.remover.schedule(path, delay)
	}
	// This comes last, since a full disk may have no room for it before the removals. Until then a replay finds the renamed directories.
	return errors.Join(append(failures, d.cancelJournalWrites(allSegments, deleted...))...)
}

// closeForDeletion closes a log and renames its directory for deletion. It returns the new path.
func (l *Log) closeForDeletion() (away string, err error) {
	defer l.lockForClosing()()
	if err := l.checkUsable(); err != nil {
		return "", fmt.Errorf("delete %w", err)
	}
	l.markClosed(true)
	return l.renameDir()
}

// deleteDir durably renames the directory of a closed log, and schedules its removal.
func (l *Log) deleteDir() error {
	away, err := l.renameDir()
	if err != nil {
		return err
	}
	if err := l.fs.SyncDir(filepath.Dir(l.dir)); err != nil {
		return l.disk.fail("sync directory of "+l.dir, err)
	}
	l.disk.remover.schedule(away, l.config().FileDeleteDelay)
	return nil
}

// renameDir renames the directory of a closed log, not durably yet.
func (l *Log) renameDir() (away string, err error) {
	away = filepath.Join(filepath.Dir(l.dir), uniqueName(l.tp, deletedDirSuffix))
	if err := l.fs.Rename(l.dir, away); err != nil {
		return "", l.disk.fail("rename "+l.dir, err)
	}
	return away, nil
}

// uniqueName returns <topic>-<partition>.<uuid><suffix>, shortened to what file systems allow.
func uniqueName(tp model.TopicPartition, suffix string) string {
	id := strings.NewReplacer("-", "", "_", "").Replace(model.NewUUID().String())
	suffix = "." + id + suffix
	name := tp.String()
	if over := len(name) + len(suffix) - directoryNameMax; over > 0 {
		name = name[:len(name)-over]
	}
	return name + suffix
}

// isUniqueName reports whether uniqueName may have returned a name.
func isUniqueName(name string, tp model.TopicPartition, suffix string) bool {
	rest, ok := strings.CutSuffix(name, suffix)
	own := rest[:max(strings.LastIndexByte(rest, '.'), 0)]
	return ok && (own == tp.String() || len(name) == directoryNameMax && strings.HasPrefix(tp.String(), own))
}
