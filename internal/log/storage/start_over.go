package storage

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/durability"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// TruncateFullyAndStartAt removes everything and starts the log again at an offset, without producers.
func (l *Log) TruncateFullyAndStartAt(start model.Offset) error {
	_, err := l.StartOver(start, nil)
	return err
}

// StartOver removes everything and starts the log again at an offset. Followers do that if their log
// cannot be continued from their leader's. snapshot is the leader's StartState.Producers, or nil.
// It reports whether anything had to change.
func (l *Log) StartOver(start model.Offset, snapshot []byte) (changed bool, err error) {
	table := producers.NewTable()
	if len(snapshot) > 0 {
		if table, err = producers.DecodeSnapshot(snapshot, nowOr(0)); err != nil {
			return false, fmt.Errorf("start %s over with the leader's producers: %w", l.tp, err)
		}
	}
	l.maintenance.Lock()
	defer l.maintenance.Unlock()
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return false, err
	}
	if l.start == start && l.end == start && bytes.Equal(l.write.producers.Snapshot(), snapshot) {
		return false, nil // an idle partition without records comes here at every change of its leader
	}
	return true, l.startOver(start, table)
}

// startOver replaces the log by an empty one. It first lowers the recovery point to the log's start, so that recovery
// accepts what a crash in between leaves: a prefix of the log, or nothing. Segments are removed from the last to the
// first, and then the new one is created. Without any segment, recovery begins at the log-start file. The
// producers' snapshot is durable before the new segment is.
func (l *Log) startOver(start model.Offset, table *producers.Table) error {
	if err := l.activeEnd.needFile(); err != nil {
		return err
	}
	level := slog.LevelInfo
	if l.end == l.segments[0].base { // an empty log loses nothing
		level = slog.LevelDebug
	}
	l.syncing.Lock()
	defer l.syncing.Unlock()
	if err := l.leaveJournal(); err != nil { // the new segment may get the name of an old one
		return err
	}
	if err := l.saved.beginCut(emptyManifest(l.start, min(start, l.segments[0].base))); err != nil {
		return err
	}
	if err := l.saved.lowerRecoveryPoint(min(start, l.segments[0].base)); err != nil {
		return err
	}
	if err := l.forgetFrom(0); err != nil {
		return err
	}
	if err := l.compactor.forgetFrom(0); err != nil {
		return err
	}
	if err := l.dropAllSnapshots(); err != nil {
		return l.disk.fail("remove producer snapshots", err)
	}
	// Sync before any segment is removed: a snapshot that came back would be beyond the log's end, which recovery
	// takes for lost data.
	if err := l.fs.SyncDir(l.dir); err != nil {
		return l.disk.fail("sync directory", err)
	}
	if table.Len() > 0 {
		if err := vfs.WriteFileAtomically(l.fs, l.snapshotPath(start), table.Snapshot()); err != nil {
			return l.disk.fail("write producer snapshot", err)
		}
		l.write.snapshots = append(l.write.snapshots, start)
	}
	if err := l.copyFirstSnapshot(start, table); err != nil {
		return l.disk.fail("copy producer snapshot", err)
	}
	oldFile, dirty := l.active().file, l.sealedDirty
	if err := l.replaceAll(start); err != nil {
		return l.disk.fail("start over "+l.tp.String(), err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		return l.disk.fail("sync directory", err)
	}
	l.mu.Lock()
	l.dirSyncing = false
	l.mu.Unlock()
	m := emptyManifest(start, start)
	m.segments = []segmentRecord{bareRecord(start, 0)}
	if err := l.saved.beginCut(m); err != nil {
		return err
	}
	l.saved.endCut()
	// An older start that was recorded would be read back.
	if err := l.disk.writeStarts(); err != nil {
		return err
	}
	for _, h := range dirty {
		h.release()
	}
	oldFile.release()
	l.replaceProducers(table)
	l.activeEnd.noteTrimmed(false)
	l.committedTo.Store(0)
	l.noteTransactions()
	l.logger.Log(context.Background(), level, "log started over", "tp", l.tp.String(), "start", start)
	return nil
}

// replaceAll replaces all segments by an empty one. It holds mu during the renames, which take microseconds for each
// file, since no consistent view of the log exists meanwhile.
func (l *Log) replaceAll(start model.Offset) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.generation++
	for _, v := range slices.Backward(l.segments) {
		if err := l.renameForDeletion(v); err != nil {
			return err
		}
	}
	s, err := l.activeEnd.createSegment(start)
	if err != nil {
		return err
	}
	l.segments = []*logSegment{s}
	l.countSmallSegmentsLocked()
	l.start, l.end, l.saved.recoveryPoint, l.offsets = start, start, start, durability.At(start)
	l.sealedDirty, l.dirDirty, l.dirSyncing = nil, false, true
	return nil
}
