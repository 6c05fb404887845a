package storage

import (
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// The files of the producers' snapshots. Each is named after the offset before which it has their state. Package producers has the format.

func (l *Log) snapshotPath(at model.Offset) string { return segmentPath(l.dir, at) + snapshotSuffix }

// writeSnapshot writes the producers' state as of the log's end. It is not durable yet; a torn
// file is recognized by its CRC. So it must not replace the snapshot of a recovery point at the same offset, on
// which the recovery point relies.
func (l *Log) writeSnapshot(at model.Offset) error {
	n := len(l.write.snapshots)
	if n > 0 && l.write.snapshots[n-1] == at {
		return nil
	}
	if at != l.saved.nextRecoveryPoint {
		if err := l.writeSnapshotUnsynced(at, l.write.producers.Snapshot()); err != nil {
			return err
		}
	}
	l.write.snapshots = append(l.write.snapshots, at)
	return l.dropStraySnapshots()
}

func (l *Log) writeSnapshotUnsynced(at model.Offset, data []byte) (err error) {
	f, err := l.fs.Create(l.snapshotPath(at))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	_, err = f.WriteAt(data, 0)
	return err
}

// noteSnapshot adds a snapshot to the list, unless it is there. The caller holds write.
func (l *Log) noteSnapshot(at model.Offset) {
	if i, known := slices.BinarySearch(l.write.snapshots, at); !known {
		l.write.snapshots = slices.Insert(l.write.snapshots, i, at)
	}
}

// syncSnapshot makes the snapshot at a segment's base durable, if there is one. The caller syncs
// the directory, and holds maintenance.
func (l *Log) syncSnapshot(at model.Offset) error {
	if _, err := l.fs.Stat(l.snapshotPath(at)); isNotExist(err) {
		return nil // OpenReadWrite would make it
	}
	return syncFile(l.fs, l.snapshotPath(at))
}

// dropStraySnapshots keeps the snapshot at each segment's base, which a truncation may need, and
// the newest two of all: if the newest is torn, there is still the one before it.
func (l *Log) dropStraySnapshots() error {
	list := l.write.snapshots
	keep := list[:0]
	for i, at := range list {
		s := l.segments[segmentFor(l.segments, at)]
		if s.base == at || i >= len(list)-2 {
			keep = append(keep, at)
			continue
		}
		if err := removeIfExists(l.fs, l.snapshotPath(at)); err != nil {
			return err
		}
	}
	l.write.snapshots = keep
	return nil
}

// dropSnapshots removes the snapshots for which drop is true.
func (l *Log) dropSnapshots(drop func(at model.Offset) bool) error {
	keep := l.write.snapshots[:0]
	for _, at := range l.write.snapshots {
		if !drop(at) {
			keep = append(keep, at)
			continue
		}
		if err := removeIfExists(l.fs, l.snapshotPath(at)); err != nil {
			return err
		}
	}
	l.write.snapshots = keep
	return nil
}

// dropAllSnapshots removes the snapshots, and the copy of the first.
func (l *Log) dropAllSnapshots() error {
	if err := removeIfExists(l.fs, l.path(firstSnapshotFile)); err != nil {
		return err
	}
	return l.dropSnapshots(func(model.Offset) bool { return true })
}

// readSnapshot is loadSnapshot for a log in use, and removes nothing. The caller holds maintenance.
func (l *Log) readSnapshot(from, end model.Offset) (*producers.Table, model.Offset, error) {
	l.write.Lock()
	snapshots := slices.Clone(l.write.snapshots)
	l.write.Unlock()
	return l.readSnapshotAmong(snapshots, from, end)
}

// readSnapshotAmong is readSnapshot with a list of the snapshots.
func (l *Log) readSnapshotAmong(snapshots []model.Offset, from, end model.Offset) (*producers.Table, model.Offset, error) {
	for _, at := range slices.Backward(snapshots) {
		if at < from || at > end {
			continue
		}
		data, err := readFile(l.fs, l.snapshotPath(at))
		if err != nil && !isNotExist(err) { // a new segment may have made it needless
			return nil, 0, err
		}
		if t, err := producers.DecodeSnapshot(data, nowOr(0)); err == nil {
			return t, at, nil
		}
	}
	t, err := l.readFirstSnapshotCopy(from)
	return t, from, err
}

// loadSnapshot loads the newest whole snapshot at or below end. Newer, torn or unreadable ones
// are removed. Without one the table is as of from, the first segment's base: that snapshot's copy, or empty.
func (l *Log) loadSnapshot(from, end model.Offset) (*producers.Table, model.Offset, error) {
	if err := l.dropSnapshots(func(at model.Offset) bool { return at > end }); err != nil {
		return nil, 0, err
	}
	for n := len(l.write.snapshots); n > 0; n-- {
		at := l.write.snapshots[n-1]
		if at < from {
			break
		}
		data, err := readFile(l.fs, l.snapshotPath(at))
		if err != nil && !isNotExist(err) {
			return nil, 0, err
		}
		t, err := producers.DecodeSnapshot(data, nowOr(0))
		if err == nil {
			return t, at, nil
		}
		l.logger.Warn("producer snapshot is corrupt and is dropped", "tp", l.tp.String(), "offset", at, "err", err)
		if err := l.dropSnapshots(func(o model.Offset) bool { return o == at }); err != nil {
			return nil, 0, err
		}
	}
	t, err := l.readFirstSnapshotCopy(from)
	return t, from, err
}
