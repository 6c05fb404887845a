package broker

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/pacing"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// The write buffers of the logs may have 1/32 of the memory, and at most writeBuffersBytesMax: full pieces for 8,000 busy replicas.
const tailsShare, writeBuffersBytesMax = 32, 1 << 30

// newDisks creates a storage.Disk for each directory, in the order of datadir.Directories.All, which begins with
// the data directory. If any of them fails, the node stops (ADR 6).
func (b *Broker) newDisks() {
	all, writeFiles := b.dirs.All(), storage.NewWriteFiles(b.logFilesMax)
	b.producers = producers.NewBudget(b.producerUserBytesMax(), b.replicasOf, time.Now, b.logger)
	for _, dir := range all {
		o := storage.DiskOptions{
			FS: b.fs, Dir: dir.Path, Logger: b.logger, RecoveryPointInterval: b.config.Storage.RecoveryPointInterval,
			Reserve: b.config.Storage.ReserveBytes, OnLowSpace: b.wakePurger,
			ReadFilesMax: max(b.files.reading()/len(all), 1), SendFilesMax: max(b.files.sending()/len(all), 1), WriteFiles: writeFiles,
			WriteBufferBytes:   min(b.config.Memory.AvailableBytes/tailsShare, writeBuffersBytesMax) / int64(len(all)),
			SmallSegmentsMax:   b.smallSegmentsMax(dir.Path),
			FollowerCacheBytes: b.config.Memory.AvailableBytes / followedShare / int64(len(all)), Failed: b.fail,
			CleanShutdown: dir.Clean, Producers: b.producers,
		}
		if len(b.disks) > 0 {
			o.CountWith, o.CheckDataDir = b.disks[0], b.dir.CheckPresent
		}
		b.disks = append(b.disks, storage.NewDisk(o))
		if dir.KeepsKafkaFiles() {
			b.logger.Warn("Kafka's files are kept as a way back, so deleting adopted records frees no space; "+
				"end that with chronik-server adopt --finish", "directory", dir.Absolute())
		}
	}
	b.disk = b.disks[0]
}

// replayJournals completes the segments after a crash. If a journal is damaged or missing, any replica may lack its
// newest records.
func (b *Broker) replayJournals() error {
	if err := b.takeOverJournalAlarms(); err != nil {
		return err
	}
	var g errgroup.Group
	for _, dir := range b.dirs.All() {
		g.Go(func() error {
			return b.diskOf(dir).ReplayJournal(func() error { return b.markJournalLost(dir) }, b.disks...)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	moved, err := storage.FollowMovedLogs(b.disks)
	if !b.dirs.Clean() { // a clean shutdown leaves no records in a journal
		b.dir.Losses.Moved = moved
	}
	return err
}

// recovered reports whether the node has opened all its logs. One that stayed offline after a crash is still as the crash left it, and
// nobody knows exactly where it ends.
func (b *Broker) recovered() bool {
	return started(b.ready) && len(maps.Collect(b.partitions.EachOffline)) == 0
}

// enableJournals lets the disks use their journals. It has no effect after the first call.
func (b *Broker) enableJournals() {
	for _, disk := range b.disks {
		disk.EnableJournal()
	}
}

func (b *Broker) runDisks(ctx context.Context) error {
	var g errgroup.Group
	for _, disk := range b.disks {
		g.Go(func() error { return disk.Run(ctx) })
	}
	return g.Wait()
}

// applyColdReadLimit passes log.cold.read.bytes.per.second to the disks. pacing.Limit has the setting's values.
func (b *Broker) applyColdReadLimit(image *meta.Image) {
	values, _ := image.TopicLayers(new(meta.Topic), b.config.NodeID, b.config.Static).TopicValues() // checked when they were set
	for _, disk := range b.disks {
		disk.SetColdReadLimit(pacing.Limit(values.ColdReadRate))
	}
}

// openLogs is how many logs are open.
func (b *Broker) openLogs() int {
	logs := 0
	for _, disk := range b.disks {
		logs += disk.Logs()
	}
	return logs
}

// diskErr returns the error of the first failed directory, or nil.
func (b *Broker) diskErr() error { return b.firstDiskError((*storage.Disk).Err) }

// diskFull returns the error with which the first full directory refuses producers, or nil.
func (b *Broker) diskFull() error { return b.firstDiskError((*storage.Disk).Full) }

func (b *Broker) firstDiskError(check func(*storage.Disk) error) error {
	for _, disk := range b.disks {
		if err := check(disk); err != nil {
			return err
		}
	}
	return nil
}

func (b *Broker) diskOf(dir *datadir.Directory) *storage.Disk {
	return b.disks[slices.Index(b.dirs.All(), dir)]
}

// partitionDirectories describes the log directories for partition.Set.
func (b *Broker) partitionDirectories() []partition.Directory {
	var all []partition.Directory
	for _, dir := range b.dirs.Logs {
		all = append(all, partition.Directory{
			Path: dir.Path, Name: dir.Absolute(), Disk: b.diskOf(dir), CleanShutdown: dir.Clean, Rebooted: b.dir.Rebooted,
		})
	}
	return all
}

// logDirs describes the log directories for DescribeLogDirs.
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

// logDirUsages describes the log directories for the metrics.
func (b *Broker) logDirUsages() []metrics.LogDir {
	var all []metrics.LogDir
	for _, dir := range b.dirs.Logs {
		all = append(all, metrics.LogDir{
			Path: dir.Absolute(), Full: b.diskOf(dir).Full,
			Usage:            func() (vfs.Usage, error) { return b.fs.Usage(dir.Path) },
			SoftDeletedBytes: func() int64 { return b.partitions.Dirs.SoftDeletedBytes(dir.Absolute()) },
			KafkaFiles:       dir.KeepsKafkaFiles,
			Background:       b.diskOf(dir).BackgroundStats,
			Scrubbed:         func() storage.ScrubStats { return b.partitions.Dirs.ScrubStats(dir.Absolute()) },
		})
	}
	return all
}
