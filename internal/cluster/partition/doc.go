// Package partition holds the partitions of one node. Each has a role, which the metadata image
// gives, a log, a high watermark, and waiters for them.
//
// A Partition starts no goroutine. The Set gives it its role, on the goroutine that applies metadata; its log reports
// durable progress, on the disk's syncing goroutines; clients append and read on theirs. Set.Run does the background
// work: retention, compaction, saving normal epochs, moves between log directories, and producer snapshots for
// followers that start over.
//
// Only its mirror writes to a mirrored log (mirrored.go), and that log's leader may have to truncate it.
//
// A log may move to another log directory while it is in use (moves.go). Partition.log returns
// the log that is in use.
//
// Lock order: Partition.moving → storage's cleaning lock → Partition.receiving → Partition.role →
// storage's locks → Partition.mu → recentBuffer.mu. The role lock is held shared during an append, I/O included.
// Otherwise the leadership could change in the middle of the append, and a record be written
// under an epoch that has ended.
//
// The package must not know of connections, requests or error codes.
package partition
