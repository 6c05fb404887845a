package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/model"
)

// Kept is the log of a deleted topic's partition, which can be brought back (ADR 28). Its
// directory is called
//
//	<topic>.<topic id>.<partition>.<recovery point>.<start>.<cleaned end>-kept
//
// The checkpoint files know logs by their names, and a new topic may take the name. So the points
// go into the directory's name, and one rename does everything. The topic's name is there for
// people, and may be cut.
type Kept struct {
	Topic     model.TopicID
	Partition model.Partition
	Bytes     int64

	name   string
	points savedPoints
}

func keptName(tp model.TopicPartition, topic model.TopicID, p savedPoints) string {
	rest := fmt.Sprintf(".%s.%d.%d.%d.%d%s", topic, tp.Partition, p.recovery, p.start, p.cleaned, keptDirSuffix)
	return tp.Topic[:min(len(tp.Topic), directoryNameMax-len(rest))] + rest
}

// FindKept returns the kept log in a subdirectory; false if the name is not that of one.
func (d *Disk) FindKept(name string) (Kept, bool) {
	rest, ok := strings.CutSuffix(name, keptDirSuffix)
	if !ok {
		return Kept{}, false
	}
	var numbers [4]int64
	fields := strings.Split(rest, ".")
	first := len(fields) - len(numbers)
	if first < 2 {
		return Kept{}, false
	}
	topic, err := model.ParseUUID(fields[first-1])
	for i := 0; i < len(numbers) && err == nil; i++ {
		numbers[i], err = strconv.ParseInt(fields[first+i], 10, 64)
	}
	if err != nil || model.Partition(numbers[0]) < 0 {
		return Kept{}, false
	}
	return Kept{
		Topic: topic, Partition: model.Partition(numbers[0]), Bytes: d.sizeOf(name), name: name,
		points: savedPoints{model.Offset(numbers[1]), model.Offset(numbers[2]), model.Offset(numbers[3])},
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

// Keep closes the logs of partitions if they are open, and durably renames their directories.
// Their records are synced, and the rest is left to recovery: a checkpoint would cost each log
// several syncs. Any failure fences the disk.
//
// Crash: a directory has its old name, and its points are still in the checkpoint files, or it has
// the new name.
func (d *Disk) Keep(topics map[model.TopicPartition]model.TopicID) ([]Kept, error) {
	var all []Kept
	for tp, topic := range topics {
		kept, err := d.keepOne(tp, topic)
		if err != nil {
			return nil, d.fail("keep "+tp.String(), err)
		}
		all = append(all, kept)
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

func (d *Disk) keepOne(tp model.TopicPartition, topic model.TopicID) (_ Kept, err error) {
	dir := filepath.Join(d.dir, tp.String())
	d.points.mu.Lock()
	l := d.points.open[tp]
	d.points.mu.Unlock()
	if l != nil {
		err = l.syncAndShut()
	} else {
		err = d.syncSegments(dir)
	}
	if err != nil {
		return Kept{}, err
	}
	points, err := d.loadedPoints(tp)
	if err != nil {
		return Kept{}, err
	}
	kept := Kept{Topic: topic, Partition: tp.Partition, Bytes: d.sizeOf(tp.String()), name: keptName(tp, topic, points), points: points}
	return kept, d.fs.Rename(dir, filepath.Join(d.dir, kept.name))
}

// syncAndShut closes a log whose records are durable, without a checkpoint.
func (l *Log) syncAndShut() error {
	l.stopping.Store(true)
	l.cleaning.Lock()
	defer l.cleaning.Unlock()
	l.upkeep.Lock()
	defer l.upkeep.Unlock()
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	l.syncing.Lock()
	defer l.syncing.Unlock()
	defer l.shut(false)
	return l.syncAll()
}

// syncSegments syncs the records of a log that is not open. A process that was killed may have
// left them in the page cache. Files that cannot be opened are passed over: they may be why the
// topic was deleted, and must not stop the node.
func (d *Disk) syncSegments(dir string) error {
	if err := d.Err(); err != nil {
		return err
	}
	var found survey
	if err := found.list(d.fs, dir); err != nil {
		d.logger.Warn("could not look into a deleted partition; it is kept as it is", "err", err)
		return nil
	}
	for _, base := range found.segments {
		f, err := d.fs.OpenReadWrite(segmentPath(dir, base) + logSuffix)
		if err != nil {
			d.logger.Warn("could not open a segment of a deleted partition; it is kept as it is", "err", err)
			continue
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return d.fs.SyncDir(dir)
}

// Intact reports whether a kept log's directory still has segments, and says whose they are.
// Somebody may have removed files by hand.
func (d *Disk) Intact(k Kept) bool {
	var found survey
	dir := filepath.Join(d.dir, k.name)
	topic, err := ReadTopicID(d.fs, dir)
	return err == nil && topic == k.Topic && found.list(d.fs, dir) == nil && len(found.segments) > 0
}

// BringBack durably gives kept logs their names again, which have to be free. They must be opened
// as after a crash. Any failure fences the disk.
//
// Crash: a directory is still kept, or it has its name, and its points are in the checkpoint files.
func (d *Disk) BringBack(logs map[model.TopicPartition]Kept) error {
	for tp, k := range logs {
		if err := d.setPoints(tp, k.points); err != nil {
			return d.fail("bring back "+k.name, err)
		}
	}
	if err := d.writeAll(); err != nil {
		return err
	}
	for tp, k := range logs {
		if err := d.fs.Rename(filepath.Join(d.dir, k.name), filepath.Join(d.dir, tp.String())); err != nil {
			return d.fail("bring back "+k.name, err)
		}
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return d.fail("sync "+d.dir, err)
	}
	return nil
}

// Discard has kept logs removed. They are renamed first, so that a crash leaves no part of one
// under a name that can be brought back.
func (d *Disk) Discard(logs []Kept) error {
	paths := make([]string, len(logs))
	for i, k := range logs {
		paths[i] = filepath.Join(d.dir, uniqueName(model.TopicPartition{Topic: k.Topic.String(), Partition: k.Partition}, deletedDirSuffix))
		if err := d.fs.Rename(filepath.Join(d.dir, k.name), paths[i]); err != nil && !isNotExist(err) {
			return d.fail("discard "+k.name, err)
		}
	}
	if err := d.fs.SyncDir(d.dir); err != nil {
		return d.fail("sync "+d.dir, err)
	}
	for _, path := range paths {
		d.remover.later(path, 0)
	}
	return nil
}

// Short reports whether the disk needs the space of kept logs.
func (d *Disk) Short() bool {
	usage, err := d.fs.Usage(d.dir)
	return err == nil && d.room.short(usage)
}

// RemoveDeleted removes the files that wait for file.delete.delay.ms, and returns when they are
// gone.
func (d *Disk) RemoveDeleted() {
	d.remover.hurry()
	d.remover.removeDue(d)
}
