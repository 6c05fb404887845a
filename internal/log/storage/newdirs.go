package storage

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// NewDir is the directory of a new partition.
type NewDir struct {
	Name  string // in the data directory
	Topic model.TopicID
}

// ErrNameTaken reports that a partition cannot have its directory, since something else answers to that name.
var ErrNameTaken = errors.New("the name of the partition's directory is taken")

// CheckNameFree returns ErrNameTaken if something answers to the name of a partition's directory.
func (d *Disk) CheckNameFree(tp model.TopicPartition) error {
	path := filepath.Join(d.dir, tp.String())
	_, err := d.fs.Stat(path)
	switch {
	case isNotExist(err):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%w: %s exists. If the disk ignores case, as is usual on Windows and macOS, it may belong to a topic whose "+
		"name differs only in case: delete one of the two topics. Otherwise move it away, and restart the node", ErrNameTaken, path)
}

// ReserveDir makes an empty directory for a partition that has none here, which MakeDirs completes. It accepts an existing
// one only if that belongs to the topic: on a disk that ignores case, orders-0 and Orders-0 are the same directory.
func (d *Disk) ReserveDir(tp model.TopicPartition, topic model.TopicID) error {
	d.reserving.Lock()
	defer d.reserving.Unlock()
	path := filepath.Join(d.dir, tp.String())
	if err := d.CheckNameFree(tp); err != nil && !d.belongsTo(tp.String(), topic) {
		return err
	}
	if err := d.fs.MkdirAll(path); err != nil {
		return fmt.Errorf("make %s: %w", path, err)
	}
	return nil
}

// belongsTo reports whether a subdirectory has exactly this name, and no other topic's id.
func (d *Disk) belongsTo(name string, topic model.TopicID) bool {
	if owner, err := ReadTopicID(d.fs, filepath.Join(d.dir, name)); owner != topic && !isNotExist(err) {
		return false
	}
	entries, _ := d.fs.ReadDir(d.dir) // in doubt it does not
	return slices.ContainsFunc(entries, func(e vfs.Info) bool { return e.Name == name })
}

// MakeDirs creates directories with their partition.metadata, and returns when they are durable.
// Otherwise a power loss could take a directory whose records were synced.
//
// If the file system can be synced as a whole, many directories share two syncs: the first makes the files durable
// under temporary names, the second their final names. Otherwise each directory takes three syncs. A crash leaves a
// directory with a whole partition.metadata, or without one, which is made again. After an error any of them may
// exist, and may be made again.
func (d *Disk) MakeDirs(dirs []NewDir) (err error) {
	if err := d.Err(); err != nil {
		return err
	}
	if len(dirs) < volumeSyncLogsMin {
		return d.makeDirsOneByOne(dirs)
	}
	volume, err := d.fs.Volume(d.dir)
	if err != nil {
		return d.makeDirsOneByOne(dirs)
	}
	defer func() { err = errors.Join(err, volume.Close()) }()
	finish := make([]func() error, len(dirs))
	for i, dir := range dirs {
		path := filepath.Join(d.dir, dir.Name)
		if err := d.fs.MkdirAll(path); err != nil {
			return fmt.Errorf("make %s: %w", path, err)
		}
		if finish[i], err = vfs.WriteFileAside(d.fs, filepath.Join(path, metadataFile), formatTopicID(dir.Topic)); err != nil {
			return err
		}
	}
	if d.syncThrough(volume) {
		if err = callEach(finish); err == nil && d.syncThrough(volume) {
			return nil
		}
	}
	if err == nil {
		err = d.makeDirsOneByOne(dirs)
	}
	if err != nil { // the names of the others may not be durable
		return d.fail("make directories of new partitions", err)
	}
	return nil
}

func (d *Disk) makeDirsOneByOne(dirs []NewDir) error {
	for _, dir := range dirs {
		path := filepath.Join(d.dir, dir.Name)
		if err := d.fs.MkdirAll(path); err != nil {
			return fmt.Errorf("make %s: %w", path, err)
		}
		if err := WriteTopicID(d.fs, path, dir.Topic); err != nil {
			return err
		}
	}
	if err := d.fs.SyncDir(d.dir); err != nil { // a retry would find the directories and take them for durable
		return d.fail("sync "+d.dir, err)
	}
	return nil
}
