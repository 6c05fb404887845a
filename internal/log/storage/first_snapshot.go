package storage

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// The first snapshot is the producer snapshot at the base of a log's first segment. Every later one can be derived from it and the
// batches, but it cannot be derived itself: if the log begins at 32, only 32.snapshot knows of a transaction that is open since 14.
// So firstSnapshotFile has a copy, with its offset. A copy for another offset is outdated, and is ignored. A snapshot without
// producers needs none.
//
// Crash points: the copy is written only while the snapshot is whole, and the other way round. A torn file fails its checksum,
// and the next start writes it again.

const firstSnapshotMagic = "CFSN\x00\x00\x00\x01"

// readFirstSnapshotCopy returns the producers in the copy. The table is empty unless there is a whole copy for the offset.
func (l *Log) readFirstSnapshotCopy(at model.Offset) (*producers.Table, error) {
	data, err := readChecked(l.fs, l.path(firstSnapshotFile), firstSnapshotMagic)
	if err != nil && !isNotExist(err) && !isCorrupt(err) {
		return nil, err
	}
	var copiedAt model.Offset
	if !cutFixed(&data, &copiedAt) || copiedAt != at {
		return producers.NewTable(), nil
	}
	return producers.DecodeSnapshot(data, nowOr(0))
}

// copyFirstSnapshot writes and syncs the copy. On a full disk it leaves that to the next start, since retention has to go on.
// The caller syncs the directory.
func (l *Log) copyFirstSnapshot(at model.Offset, table *producers.Table) error {
	if table.Len() == 0 {
		return nil
	}
	path := l.path(firstSnapshotFile)
	data := append(appendFixed([]byte(firstSnapshotMagic), at), table.Snapshot()...)
	if err := vfs.WriteFile(l.fs, path, appendChecksum(data)); err != nil {
		return ignoreNoSpace(err)
	}
	return syncFile(l.fs, path)
}

func ignoreNoSpace(err error) error {
	if vfs.IsNoSpace(err) {
		return nil
	}
	return err
}

// restoreSnapshot replaces a missing or damaged snapshot, unless it would be empty. The caller holds maintenance, or is recovery.
func (l *Log) restoreSnapshot(at model.Offset, table *producers.Table) error {
	if table.Len() == 0 {
		return nil
	}
	l.logger.Warn("a producer snapshot is missing or damaged, and is rebuilt", "tp", l.tp.String(), "offset", at)
	if err := l.writeSnapshotUnsynced(at, table.Snapshot()); err != nil {
		return ignoreNoSpace(err)
	}
	l.write.Lock()
	l.noteSnapshot(at)
	l.write.Unlock()
	return l.syncSnapshot(at)
}

// prepareFirstSnapshot makes the snapshot at first durable and copies it, before the segments in [oldFirst, first) are removed. This
// is the last chance to derive it from them. The caller holds maintenance, and syncs the directory.
func (l *Log) prepareFirstSnapshot(oldFirst, first model.Offset) error {
	table, from, err := l.readSnapshot(oldFirst, first)
	if err != nil {
		return err
	}
	if from == first {
		err = l.syncSnapshot(first)
	} else if err = l.replayRange(table, from, first); err == nil {
		err = l.restoreSnapshot(first, table)
	}
	if isCorrupt(err) || isNotExist(err) { // a segment is damaged too; keeping it would save nothing
		l.logger.Warn("a producer snapshot cannot be rebuilt", "tp", l.tp.String(), "offset", first, "err", err)
		return nil
	}
	if err != nil {
		return err
	}
	return l.copyFirstSnapshot(first, table)
}

// mendFirstSnapshot restores the first snapshot from its copy, or the copy from the snapshot.
func (r *recovery) mendFirstSnapshot() error {
	l, first := r.log, r.log.segments[0].base
	if first == 0 {
		return nil
	}
	copied, err := l.readFirstSnapshotCopy(first)
	if err != nil {
		return err
	}
	if !slices.Contains(l.write.snapshots, first) {
		return l.restoreSnapshot(first, copied)
	}
	data, err := readFile(l.fs, l.snapshotPath(first))
	if err != nil {
		return err
	}
	table, err := producers.DecodeSnapshot(data, 0)
	switch {
	case err != nil:
		return l.restoreSnapshot(first, copied)
	case copied.Len() == 0:
		return l.copyFirstSnapshot(first, table)
	}
	return nil
}
