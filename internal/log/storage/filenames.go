package storage

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
)

// These are all the file names that this package uses. Most are Kafka's, so that Kafka's tools can read the
// directory.
//
//	<data dir>/
//	  recovery-point-offset-checkpoint   offsets below which recovery checks nothing
//	  log-start-offset-checkpoint        starts that lie inside a segment
//	  cleaner-offset-checkpoint          how far compacted logs have been cleaned
//	  replication-offset-checkpoint      high watermarks; only Kafka writes it
//	  durable-offset-checkpoint          how far logs are synced; not Kafka's (ledger.go)
//	  journal-checkpoint                 what the journal has to have; not Kafka's (package journal)
//	  .journal/0, .journal/1             small appends whose segments may not be synced yet (package journal)
//	  <topic>-<partition>/
//	    00000000000000000000.log         record batches
//	    00000000000000000000.index       offset → position, sparse
//	    00000000000000000000.timeindex   timestamp → offset, sparse
//	    00000000000000000000.txnindex    aborted transactions, where there are any
//	    00000000000000000042.snapshot    producers as they were before offset 42
//	    leader-epoch-checkpoint          where each leader epoch begins
//	    tombstone-removal-checkpoint     how far compaction may have removed tombstones; not Kafka's
//	    manifest.tmp                     which files there have to be; not Kafka's (manifest.go)
//	    first-snapshot.tmp               a copy of the first segment's snapshot; not Kafka's (first_snapshot.go)
//	    compaction-mark.tmp              how far passes of the cleaner may have come; not Kafka's (compact_mark.go)
//	    holes-checkpoint                 where records are lost; not Kafka's (holes.go)
//	    00000000000000000042.torn        batches that recovery has cut off (recover_torn.go)
//	    lost-offsets                     where fillers begin; not Kafka's (lost_offsets.go)
//	    *.repair.tmp                     the replacement of a damaged segment (repair.go)
//	    partition.metadata               topic id
//	    *.deleted                        dropped, removed after file.delete.delay.ms
//	    *.cleaned, *.swap                a cleaning under way (see compact_swap.go)
//	  <topic>-<partition>.<uuid>-delete/ a deleted partition, removed likewise
//	  <topic>-<partition>.<uuid>-future/ a future replica, being copied from another directory (move.go)
//	  <topic>.<topic id>.…-kept/         a soft-deleted partition (soft_delete.go)
const (
	logSuffix      = ".log"
	indexSuffix    = ".index"
	timeSuffix     = ".timeindex"
	txnSuffix      = ".txnindex"
	snapshotSuffix = ".snapshot"
	deletedSuffix  = ".deleted"
	cleanedSuffix  = ".cleaned"
	swapSuffix     = ".swap"
	tempSuffix     = ".tmp"
	tornSuffix     = ".torn"

	deletedDirSuffix     = "-delete"
	futureDirSuffix      = "-future"
	softDeletedDirSuffix = "-kept"

	// MetadataLogDir is the subdirectory with the metadata log. Its name looks like a partition's, but it is none.
	MetadataLogDir = "__cluster_metadata-0"

	epochsFile   = "leader-epoch-checkpoint"
	removalFile  = "tombstone-removal-checkpoint"
	metadataFile = "partition.metadata"
	lostFile     = "lost-offsets"

	// These files are permanent, despite their suffix. A release that does not know one of them removes it as temporary
	// when it opens the log, so none is stale in the data of such a release.
	ManifestFile       = "manifest" + tempSuffix
	compactionMarkFile = "compaction-mark" + tempSuffix
	firstSnapshotFile  = "first-snapshot" + tempSuffix

	// The offset files of a data directory.
	LedgerFile        = "durable-offset-checkpoint"
	RecoveryPointFile = "recovery-point-offset-checkpoint"
	LogStartFile      = "log-start-offset-checkpoint"
	CleanerFile       = "cleaner-offset-checkpoint"
	HighWatermarkFile = "replication-offset-checkpoint"
)

// baseName returns the 20 digits that a segment's file names begin with.
func baseName(base model.Offset) string { return fmt.Sprintf("%020d", base) }

// segmentPath returns a segment's path without suffix.
func segmentPath(dir string, base model.Offset) string { return filepath.Join(dir, baseName(base)) }

// ParsePartitionDir returns the partition that a directory's name stands for.
func ParsePartitionDir(name string) (model.TopicPartition, bool) {
	topic, digits, ok := strings.CutLast(name, "-")
	if !ok || topic == "" {
		return model.TopicPartition{}, false
	}
	number, err := strconv.ParseInt(digits, 10, 32)
	tp := model.TopicPartition{Topic: topic, Partition: model.Partition(number)}
	return tp, err == nil && number >= 0 && tp.String() == name
}

// parseName splits the name of a segment's file; ok is false for other files.
func parseName(name string) (base model.Offset, suffix string, ok bool) {
	digits, suffix, found := strings.Cut(name, ".")
	if !found || len(digits) != 20 {
		return 0, "", false
	}
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 0 {
		return 0, "", false
	}
	return model.Offset(n), "." + suffix, true
}
