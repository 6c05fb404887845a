// Package storage is one partition's log on a disk: segments of record batches with their indexes, leader epochs and
// producers, their recovery, retention and compaction, and the group commit that the logs of one data directory
// share. It knows offsets and batches. It does not know who leads or what is replicated. Package segment has the file
// formats of a segment, and reads them. Package producers has the rules of idempotence and transactions.
//
// # Parts
//
// Log is one partition. Disk owns what the logs of a data directory share: the journal, the queue of logs to sync, the offset
// files, the files that are open for reading, the removal of deleted files, and the fence. A segment is a .log file
// and its indexes. The last segment, the active one, is appended to. The others are sealed, and change only by being
// truncated, replaced or removed.
//
// Three parts of a Log own a state each, and list its invariants: activeEnd what is written to, savedState the recovery point and the
// manifest, and Compactor how far the log is compacted. The active segment's file has a write buffer.
//
// Package partition has a log's high watermark and passes it to the methods that need it
// (RetentionStart, Clean, LastStableOffset). Options.Durable reports what is durable.
// docs/internals/format.md has the files.
//
// # Invariants
//
// These hold whenever Log.mu is free. With invariants.Enabled they are checked each time that it is released (check.go).
//
//  1. Segments ascend by base offset, and first base ≤ start ≤ end. The start may pass the durable end, since other replicas can
//     commit what this one has not synced yet.
//  2. Leader epochs ascend, and so do their start offsets.
//  3. recovery point ≤ synced end ≤ durable end ≤ end. Package durability has the rules for the two in the middle.
//  4. No record counts as synced while the name of its segment may be lost.
//  5. No record counts as synced while it is only in the write buffer.
//  6. Only the active segment has a file for writing. A log that has closed it, for lack of open files, is synced.
//  7. If an append waits for a sync of its segment, the log is queued for one.
//  8. The journal's writes are not cancelled while records are durable only through them.
//  9. Unless Log.generation is increased, a log only grows: its start and end do not fall, and its segments stay.
//
// # Goroutines
//
// Disk.Run owns all of them:
//
//   - commit, syncsAtOnce of them: each takes the log that has waited for longest, and
//     syncs it (Log.commit). Two of them never have the same log
//   - serveJournal commits the journal, and serveJournalRotations syncs the logs that have writes in a full or old file of it
//   - writeBuffers.serve writes what is deferred once a second, while any write buffer has memory
//   - report calls Options.Durable if no commit does: for logs that flush.messages or
//     flush.ms relax, and after other syncs
//   - writeBehind hands dirty pages to the disk, so that the kernel does not write them all at once
//   - serveRecoveryPoints, with four goroutines, advances the recovery points of logs that have many bytes above them or have rolled,
//     and updates the ledger
//   - remover removes deleted files after file.delete.delay.ms, and one more goroutine polls the free space while the
//     disk is full
//
// Everything else runs on its caller's goroutine: appends and reads on those of
// connections; Open with its recovery, retention, Clean and AdvanceRecoveryPoints on their callers'. The
// timer of flush.ms only queues the log for commit. All that no producer waits for takes its pace from one scheduler (scheduler.go).
//
// # Locks
//
// In the order in which they are taken:
//
//	Compactor.running           during a pass of the cleaner, Close and Delete
//	  Log.maintenance           to sync, truncate, replace or remove what is no longer
//	                            written: sealed segments, snapshots, epochs
//	    Log.write               to change the log; keeps appends in order
//	      Log.syncing           while the segments' .log files are synced
//	        diskJournal.writing during a commit of the journal; then Log.mu of any log
//	        offsetFiles.write   while the offset files are written
//	          offsetFiles.mu    for the points in memory
//	            Log.mu          for what readers see, and what is durable
//	              leaves: writeBuffer.writing and then writeBuffer.mu, writeBuffers.mu, diskJournal.mu, queue, remover, handleCache, WriteFiles.mu,
//	                      indexFile, cursors, removal.file, scheduler.mu, diskLimit.mu, appendRate
//
// An append holds write while it writes to the file, but never during a sync. Its
// acknowledgement needs syncing. So a slow sync of sealed segments holds up neither:
// new recovery points, retention, AdvanceStart and the cleaner sync with maintenance at most, and take write
// for a moment, to read the log's state and to change it. Segments are added without maintenance.
// Truncating, closing and moving the log hold write and syncing throughout, since nothing can
// be appended then anyway. When open files are short, a log that needs one takes write of another log, without waiting for
// it, and then its syncing, to sync that log and close its file (WriteFiles).
//
// Log.mu is not held during I/O, except for renames that replace segments (replaceFiles, and replaceAll, which also
// creates the empty file): no consistent view of the log exists meanwhile. Durable is called with no lock held.
//
// Readers take a view under mu: the segments, the end, the size of the last one. Bytes below
// that size change only by operations that increase generation; then the read starts again
// (readConsistently). Nobody reads beyond that size, where there may be zeros or a half-written batch.
//
// # Order of effects
//
// Each step is durable before the next begins. The list says what a crash after it leaves.
// The code of an operation may say more.
//
// Append: see the top of commit.go. Crash: all that was reported as durable, and any prefix of the rest. Truncation, Clean, Move,
// Close and soft deletion begin by cancelling the log's writes in the journal, once their segments are synced; Delete ends with it.
//
// Roll (roll.go) syncs nothing: the sealed file and the new name are part of the next commit. Indexes and
// snapshot are above the recovery point, so recovery does not trust them.
//
// Advancing the recovery point (recovery_point.go) makes durable, in this order and as of one offset: indexes of sealed
// segments, records, indexes of the last segment, the producers' snapshot, leader epochs and
// the directory; last the manifest, which lists it all. Appends go on behind that offset. Then the recovery points, starts and
// cleaner offsets of all logs are written at once (disk_offsets.go, ledger.go). Crash before the manifest is
// replaced: the old point counts, and everything above it is checked and rebuilt. Below the
// point nothing is read again, and a batch that fails there is damage: the log does not open,
// rather than end early. A segment that ends right at the point counts as above it, since it
// may have been sealed later.
//
// The log's start (AdvanceStart, FollowStart) is in the log-start file before anything below it is
// removed. It stays there until the first segment's own name is durable, and those before it
// are durably gone (savedState.update). Crash: removed segments may be back, all or some. They are below
// the start, and Open removes them.
//
// TruncateTo, StartOver (truncate.go, start_over.go): first the recovery point is lowered, so that recovery will
// check. Then the epochs, snapshots and cleaner offset of the truncated range are removed; then segments, the last
// first; then the file with the cut is truncated. Crash: a prefix of the old log, not shorter than what was to
// remain; when starting over, a prefix, nothing, or the empty log with its producers.
//
// Clean (compact_swap.go): the cleaned segment is whole and synced, and the tombstones that it lacks
// are recorded, before its name says so. That name is durable before the segments that it replaces
// are renamed away. Crash: the old segments, or a swap that recovery finishes.
//
// Open: see the top of recover.go. Crash: the next Open finds the same, or less of the torn end.
//
// Close: the last file is truncated to its batches and synced, then the recovery point is advanced. With
// Disk.AdvanceRecoveryPoints after it, and the mark that the whole directory was closed (package datadir), the
// next start checks nothing. CloseLogs takes each of these steps for many logs at once (close_together.go).
//
// Move (move.go): a copy is whole, synced and marked before it has the log's name. The mark is
// removed when the original has been renamed away. Crash: the old log or the copy, and the mark
// says which.
//
// Delete renames the directory. The offset files keep its points until they are written next, or
// until the name is used again (Disk.Forget).
//
// Small files (offset files, epochs, snapshots of a recovery point) are replaced by
// vfs.WriteFileAtomically: a crash leaves the old file or the new one.
//
// A file that has a second link is never written: see linked.go.
//
// # Failure
//
// The first write or sync that fails fences the Disk. Every later operation of every log on it
// returns ErrFenced, and so do all waits. Nothing is tried again: after a failed sync nobody knows
// what is on the disk, and the next start makes sure of it (recover_rewrite.go). A read that fails is damage of one segment, and the
// rest of the log goes on (damage.go). repair.go replaces such a segment.
package storage
