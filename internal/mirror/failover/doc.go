// Package failover takes a mirror's checkpoints, and makes the mirror's topics writable at the last checkpoint when the
// source is lost (ADR 36). It runs on the active controller, and starts no goroutines of its own.
//
// Partitions are copied independently, so at any moment the local logs may have only a part of a transaction. A
// checkpoint is a state in which no transaction is split: a consistent cut of the source (a physical cut, in the terms
// of package client/cut), with the matching group offsets, whose records this cluster has committed. Checkpoints are
// taken continuously, because finding one needs the source.
//
// While a checkpoint is stored, retention, compaction and tiering stay below its end offsets, and deletions at the
// source are copied only up to its start offsets.
//
// A failover has these steps. Each is idempotent, so running the command again continues an interrupted failover.
//
//  1. The topics enter the held phase. Copying stops, and the controller accepts no newer checkpoint.
//  2. The plan is stored in the failover's journal, so that a repeated run can still report what was truncated.
//  3. The leaders save the records above the checkpoint to files, and truncate the logs. The journal records that,
//     because a repeated truncation would remove the markers of step 4.
//  4. The leaders commit the open transactions that the checkpoint includes, and abort the others.
//  5. The groups' offsets are reset to those of the checkpoint.
//  6. The topics are promoted, all in one command.
package failover
