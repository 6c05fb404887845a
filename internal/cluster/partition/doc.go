// Package partition holds the partitions of one node. Each has a role, which the metadata image
// gives, a log, a high watermark, and waiters for them.
//
// A Set owns these parts:
//
//   - The table has one entry for each partition name: its open log, why it is offline, its loss, and its directories.
//   - The reconciler applies metadata. It gathers facts, has package lifecycle decide, and carries out the plans.
//   - LogDirs finds, makes and renames directories, Mover moves logs between them, and Asides lists what is set aside.
//   - Retention, Cleaner, LossReporter, Refills, the normal epochs and the scrubbers do the background work, which Set.Run starts.
//
// A Partition starts no goroutine. The reconciler gives it its role, on the goroutine that applies metadata; its log reports
// durable progress, on the disk's syncing goroutines; clients append and read on theirs.
//
// Only its mirror writes to a mirrored log (mirrored.go), and that log's leader may have to truncate it.
//
// A log may move to another log directory while it is in use (moves.go). Partition.log returns
// the log that is in use.
//
// Lock order: Partition.moving → storage's cleaning lock → Streams.receiving → Partition.role →
// storage's locks → Partition.mu → the table's lock.
// The role lock is held shared during an append, I/O included.
// Otherwise the leadership could change in the middle of the append, and a record be written
// under an epoch that has ended.
//
// The package must not know of connections, requests or error codes.
package partition
