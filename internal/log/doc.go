// Package log is the folder for what a node keeps on disk (docs/internals/format.md) and in an object store.
//
//   - pacing decides how fast records may be read from a disk that producers write to.
//   - segment reads one segment and its indexes over an io.ReaderAt, wherever they are stored.
//   - journal has the files of the redo log that the partitions of a log directory share.
//   - producers decides whether a batch is new, a retry or out of order, and knows the open transactions. It is pure.
//   - durability decides how far a log is durable, from its appends, its syncs and the journal's commits.
//   - storage is one partition's log: append, fsync, recovery, truncation, retention and compaction.
//   - tier writes logs as objects and manifests, and reads them through a cache (docs/internals/objects.md).
//   - datadir locks and identifies the data directory and the log directories.
//
// The top of storage/commit.go tells how an append becomes durable, and that of storage/recover.go what follows a crash.
//
// # Recovery points
//
// A log with less than 64 KiB of unchecked records keeps its recovery point. Advancing it costs half a dozen fsyncs, and
// checking so little at the next start costs less than opening the log. With ten thousand slowly written partitions the
// disk would otherwise do nothing else. A disk with much to check advances them at once, which bounds the time of a recovery.
//
// The marker of a clean shutdown is written last, and is durably removed before anything else is written, so that a
// crash in between is recognized as one.
//
// The package itself has no code.
package log
