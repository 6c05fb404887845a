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
// # Group commit
//
// An append writes to the page cache. A small one is also copied to the disk's journal, which one goroutine writes and syncs
// for all logs (ADR 33). Any other queues its log for an fsync: eight goroutines per disk sync one log each (ADR 9). Either
// way, what arrives during an fsync waits for the next one, so batches form without a timer. Small writes overwrite zeros
// that were written ahead, so that their fsync does not extend the file (ADR 8). After an fsync the log tells its partition
// how far it is durable. That call may come before Append has returned.
//
// # Checkpoints
//
// A log with less than 64 KiB of unchecked records gets no checkpoint. A checkpoint costs half a dozen fsyncs, and
// checking so little at the next start costs less than opening the log. With ten thousand slowly written partitions the
// disk would otherwise do nothing else. A disk with much to check gets checkpoints at once, which bounds the time of a recovery.
//
// The marker of a clean shutdown is written last, and is durably removed before anything else is written, so that a
// crash in between is recognized as one.
//
// The package itself has no code.
package log
