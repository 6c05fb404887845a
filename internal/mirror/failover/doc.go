// Package failover takes a mirror's checkpoints, and makes its topics writable at the last one when the source is gone
// (ADR 36). It runs on the active controller, and starts no goroutines of its own.
//
// A checkpoint is a physical cut of the source (package cut) that this cluster's logs have committed. While it is stored,
// nothing irreversible happens to the logs above its ends, and their starts do not pass its starts.
//
// A failover has these steps. Each can be repeated, so running it again continues after a crash.
//
//  1. The topics are held. The controller then accepts no newer checkpoint.
//  2. The plan is stored in a note, so that a repetition can still report what is cut off.
//  3. The leaders save and cut the records above the checkpoint. The note then says so: from here on the logs grow again.
//  4. The leaders end the open transactions, committing those that the checkpoint includes.
//  5. The groups get the checkpoint's offsets.
//  6. The topics are promoted, all in one command.
package failover
