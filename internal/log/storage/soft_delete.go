package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// SoftDeletedLog is the log of a soft-deleted topic's partition, which can still be undeleted (ADR 28). Its directory
// is called
//
//	<topic>.<topic id>.<partition>.<recovery point>.<start>.<cleaned end>-kept
//
// The offset files identify logs by name, and a new topic may reuse the name. So the log's points (the three
// offsets above) are stored in the directory's name, and one atomic rename does everything. The topic's name is only there
// for operators, and may be shortened or begin with an added underscore.
type SoftDeletedLog struct {
	Topic     model.TopicID
	Partition model.Partition
	Bytes     int64

	name   string
	points savedPoints
}

func softDeletedName(tp model.TopicPartition, topic model.TopicID, p savedPoints) string {
	rest := fmt.Sprintf(".%s.%d.%d.%d.%d%s", topic, tp.Partition, p.Recovery, p.Start, p.Cleaned, softDeletedDirSuffix)
	name := tp.Topic
	if vfs.ReservedOnWindows(name + rest) {
		name = "_" + name
	}
	return name[:min(len(name), directoryNameMax-len(rest))] + rest
}

// FindSoftDeleted returns the soft-deleted log in a subdirectory; false if the name is not that of one.
func (d *Disk) FindSoftDeleted(name string) (SoftDeletedLog, bool) {
	rest, ok := strings.CutSuffix(name, softDeletedDirSuffix)
	if !ok {
		return SoftDeletedLog{}, false
	}
	var numbers [4]int64
	fields := strings.Split(rest, ".")
	first := len(fields) - len(numbers)
	if first < 2 {
		return SoftDeletedLog{}, false
	}
	topic, err := model.ParseUUID(fields[first-1])
	for i := 0; i < len(numbers) && err == nil; i++ {
		numbers[i], err = strconv.ParseInt(fields[first+i], 10, 64)
	}
	if err != nil || model.Partition(numbers[0]) < 0 {
		return SoftDeletedLog{}, false
	}
	return SoftDeletedLog{
		Topic: topic, Partition: model.Partition(numbers[0]), Bytes: d.sizeOf(name), name: name,
		points: savedPoints{Recovery: model.Offset(numbers[1]), Start: model.Offset(numbers[2]), Cleaned: model.Offset(numbers[3])},
	}, true
}

// sizeOf returns the size of a subdirectory's files.
func (d *Disk) sizeOf(name string) (bytes int64) {
	entries, _ := d.fs.ReadDir(filepath.Join(d.dir, name)) // the size is only shown
	for _, e := range entries {
		bytes += e.Size
	}
	return bytes
}

// SoftDelete soft-deletes partitions: it closes their logs if they are open, and durably renames their directories. Their
// records are synced, and the rest is left to recovery: a new recovery point would cost each log several syncs. Any failure
// fences the disk.
//
// Crash: a directory has its old name, and its points are still in the offset files, or it has
// the new name.
func (d *Disk) SoftDelete(topics map[model.TopicPartition]model.TopicID) ([]SoftDeletedLog, error) {
	var all []SoftDeletedLog
	for tp, topic := range topics {
		deleted, err := d.softDeleteOne(tp, topic)
		if err != nil {
			return nil, d.fail("soft-delete "+tp.String(), err)
		}
		all = append(all, deleted)
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return nil, d.fail("sync "+d.dir, err)
	}
	d.points.mu.Lock()
	defer d.points.mu.Unlock()
	for tp := range topics {
		d.points.dropLocked(tp)
	}
	return all, nil
}

func (d *Disk) softDeleteOne(tp model.TopicPartition, topic model.TopicID) (_ SoftDeletedLog, err error) {
	dir := filepath.Join(d.dir, tp.String())
	d.points.mu.Lock()
	l := d.points.open[tp]
	d.points.mu.Unlock()
	if l != nil {
		err = l.syncAndClose()
	} else {
		err = d.syncSegments(dir, tp)
	}
	if err != nil {
		return SoftDeletedLog{}, err
	}
	record, err := d.record(tp)
	if err != nil {
		return SoftDeletedLog{}, err
	}
	deleted := SoftDeletedLog{
		Topic: topic, Partition: tp.Partition, Bytes: d.sizeOf(tp.String()), name: softDeletedName(tp, topic, record.kafka), points: record.kafka,
	}
	return deleted, d.fs.Rename(dir, filepath.Join(d.dir, deleted.name))
}

// syncAndClose closes a log whose records are durable, without advancing its recovery point.
func (l *Log) syncAndClose() error {
	defer l.lockForClosing()()
	if err := l.checkUsable(); err != nil {
		return err
	}
	defer l.markClosed(false)
	if err := l.syncAll(); err != nil {
		return err
	}
	return l.leaveJournal()
}

// syncSegments syncs the records of a log that is not open. A process that was killed may have left them in the page
// cache. Files that cannot be opened are skipped: they may be why the topic was deleted, and must not stop the node.
//
// After a power loss an empty log may have no segment at all. It gets an empty one, as from Open, so that Intact can
// tell it from a log whose files somebody removes later.
func (d *Disk) syncSegments(dir string, tp model.TopicPartition) error {
	if err := d.Err(); err != nil {
		return err
	}
	var found dirListing
	if err := found.list(d.fs, dir); err != nil {
		d.logger.Warn("could not list a soft-deleted partition's files; they are not fsynced", "err", err)
		return nil
	}
	if len(found.segments) == 0 {
		record, err := d.record(tp)
		if err != nil {
			return err
		}
		found.segments = []model.Offset{record.kafka.Start} // OpenReadWrite creates it
	}
	for _, base := range found.segments {
		f, err := d.fs.OpenReadWrite(segmentPath(dir, base) + logSuffix)
		if err != nil {
			d.logger.Warn("could not open a segment of a soft-deleted partition; it is not fsynced", "err", err)
			continue
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return d.fs.SyncDir(dir)
}

// Intact reports whether a soft-deleted log's directory still has segments and the right topic id. An operator may
// have removed files by hand.
func (d *Disk) Intact(k SoftDeletedLog) bool {
	var found dirListing
	dir := filepath.Join(d.dir, k.name)
	topic, err := ReadTopicID(d.fs, dir)
	return err == nil && topic == k.Topic && found.list(d.fs, dir) == nil && len(found.segments) > 0
}

// Undelete durably renames soft-deleted logs back to their partitions' names, which must be unused. They must be
// opened as after a crash. Any failure fences the disk.
//
// Crash: a directory is still soft-deleted, or it has its name, and its points are in the offset files.
func (d *Disk) Undelete(logs map[model.TopicPartition]SoftDeletedLog) error {
	for tp, k := range logs {
		if err := d.setPoints(tp, k.points); err != nil {
			return d.fail("undelete "+k.name, err)
		}
	}
	if err := d.writeAll(); err != nil {
		return err
	}
	for tp, k := range logs {
		if err := d.fs.Rename(filepath.Join(d.dir, k.name), filepath.Join(d.dir, tp.String())); err != nil {
			return d.fail("undelete "+k.name, err)
		}
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return d.fail("sync "+d.dir, err)
	}
	return nil
}

// Purge schedules soft-deleted logs for removal. They are renamed first, so that a crash cannot leave half a log
// that could be undeleted.
func (d *Disk) Purge(logs []SoftDeletedLog) error {
	paths := make([]string, len(logs))
	for i, k := range logs {
		paths[i] = filepath.Join(d.dir, uniqueName(model.TopicPartition{Topic: k.Topic.String(), Partition: k.Partition}, deletedDirSuffix))
		if err := d.fs.Rename(filepath.Join(d.dir, k.name), paths[i]); err != nil && !isNotExist(err) {
			return d.fail("purge "+k.name, err)
		}
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return d.fail("sync "+d.dir, err)
	}
	for _, path := range paths {
		d.remover.schedule(path, 0)
	}
	return nil
}

// LowOnSpace reports whether free space is so low that soft-deleted logs should be purged.
func (d *Disk) LowOnSpace() bool {
	usage, err := d.fs.Usage(d.dir)
	return err == nil && d.space.low(usage)
}

// RemoveDeleted removes the files that wait for file.delete.delay.ms, and returns when they are
// gone.
func (d *Disk) RemoveDeleted() {
	d.remover.expedite()
	d.remover.removeDue(d, d.scheduler.spread(nil, 0))
}
