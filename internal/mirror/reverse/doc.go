// Package reverse implements "chronik mirror reverse": it moves the records that were produced since a promotion or a
// failover back to the mirror's former source, called the old side. It runs in the command line, as a client of both
// clusters. A partition's common point is the offset below which both clusters' logs are equal.
//
// If the old side is chronik, it becomes a mirror of the promoted cluster, and clients stay where they are (follow.go):
//
//  1. The promoted cluster's mirror is paused.
//  2. The old side gets a paused mirror of the same name. The topics that both clusters have enter its held phase, in
//     which they accept no writes and fetch nothing.
//  3. The old side's records above the common point are saved to files, and then truncated.
//  4. The promotion's write fence is lifted, the new mirror is resumed, and the original mirror is deleted.
//
// If the old side is Kafka, package copyback produces the new records to it, and clients move back (copy.go):
//
//  1. The mirror is paused, and the write fence is lifted.
//  2. The copy catches up while clients still produce.
//  3. The topics are closed to writes, the remaining records are copied, and the groups' offsets are committed.
//
// Every step is idempotent, and all state is in the clusters, so running the command again resumes after any
// interruption. A Reversal belongs to one goroutine. No goroutine outlives the call that starts it.
package reverse
