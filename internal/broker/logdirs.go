package broker

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/api"
	"github.com/chronik/chronik/internal/datadir"
	"github.com/chronik/chronik/internal/metrics"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/storage"
	"github.com/chronik/chronik/internal/vfs"
)

// newDisks makes a disk of each directory, in the order of datadir.Directories.All: the data
// directory's is the first. The failure of any of them is the node's (ADR 6).
func (b *Broker) newDisks() {
	all := b.dirs.All()
	for _, dir := range all {
		o := storage.DiskOptions{
			FS: b.fs, Dir: dir.Path, Logger: b.logger, CheckpointInterval: b.config.Storage.CheckpointInterval,
			Reserve: b.config.Storage.ReserveBytes, Filled: b.becameFull, Short: b.reviewKept,
			ReadFilesMax:  max(b.files.reading()/len(all), 1),
			FollowedBytes: b.config.Memory.AvailableBytes / followedShare / int64(len(all)), Failed: b.fail,
		}
		if len(b.disks) > 0 {
			o.CountWith = b.disks[0]
		}
		b.disks = append(b.disks, storage.NewDisk(o))
	}
	b.disk = b.disks[0]
}

func (b *Broker) runDisks(ctx context.Context) error {
	var g errgroup.Group
	for _, disk := range b.disks {
		g.Go(func() error { return disk.Run(ctx) })
	}
	return g.Wait()
}

// openLogs is how many logs are open, each with a file.
func (b *Broker) openLogs() int {
	logs := 0
	for _, disk := range b.disks {
		logs += disk.Logs()
	}
	return logs
}

// diskErr is why one of the directories is fenced; nil where none is.
func (b *Broker) diskErr() error {
	for _, disk := range b.disks {
		if err := disk.Err(); err != nil {
			return err
		}
	}
	return nil
}

// diskFull is why producers of one of the directories are refused; nil where none are.
func (b *Broker) diskFull() error {
	for _, disk := range b.disks {
		if err := disk.Full(); err != nil {
			return err
		}
	}
	return nil
}

// diskOf is a directory's.
func (b *Broker) diskOf(dir *datadir.Directory) *storage.Disk {
	return b.disks[slices.Index(b.dirs.All(), dir)]
}

// partitionDirectories are the log directories as partition.Set has them.
func (b *Broker) partitionDirectories() []partition.Directory {
	var all []partition.Directory
	for _, dir := range b.dirs.Logs {
		all = append(all, partition.Directory{Path: dir.Path, Name: dir.Absolute(), Disk: b.diskOf(dir), CleanShutdown: dir.Clean})
	}
	return all
}

// logDirs are the log directories as DescribeLogDirs shows them.
func (b *Broker) logDirs() []api.LogDir {
	var all []api.LogDir
	for _, dir := range b.dirs.Logs {
		all = append(all, api.LogDir{
			Path: dir.Absolute(), Err: b.diskOf(dir).Err,
			Usage: func() (vfs.Usage, error) { return b.fs.Usage(dir.Path) },
		})
	}
	return all
}

// logDirUsages are the log directories as metrics has them.
func (b *Broker) logDirUsages() []metrics.LogDir {
	var all []metrics.LogDir
	for _, dir := range b.dirs.Logs {
		all = append(all, metrics.LogDir{
			Path: dir.Absolute(), Full: b.diskOf(dir).Full,
			Usage: func() (vfs.Usage, error) { return b.fs.Usage(dir.Path) },
			Kept:  func() int64 { return b.partitions.KeptBytes(dir.Absolute()) },
		})
	}
	return all
}
