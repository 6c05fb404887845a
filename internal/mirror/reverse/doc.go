// Package reverse implements "chronik mirror reverse": it moves the records that were produced since a promotion or a
// failover back to the mirror's former source, called the old side. It runs in the command line, as a client of both
// clusters. A partition's common point is the offset below which both clusters' logs are equal.
//
// If the old side is chronik, it mirrors the reversed topics, and clients stay where they are (follow.go):
//
//  1. The old side gets a paused mirror of the same name, unless it has one. The promoted cluster records that the
//     topics are being reversed, and its status warns from then on.
//  2. The topics that both clusters have enter the held phase at the old side, in which they accept no writes.
//  3. The old side's leaders save the records that it will cut or abort (save.go).
//  4. The old side's offsets are reset (account.go), its logs are truncated, and the topics follow.
//  5. The promotion's fence is lifted. The old side's mirror gets its new spec (selection.go), and creates the new topics.
//  6. The promoted cluster records that the topics are reversed. They stay in its mirror, as promoted topics, until
//     that has no others. Then it is deleted.
//
// Until the topics follow, reopen.go can undo the steps. The account (account.go) is computed for the plan, and again after step 2.
//
// Invariant: the old side loses only its saved records, and what users have erased. Package follow keeps its settings and log starts.
//
// If the old side is Kafka, package copyback produces the new records to it, and clients move back (copy.go):
//
//  1. The changes at Kafka are recorded, and the copy catches up while clients still produce. A topic's fence is lifted
//     just before its first write.
//  2. The topics are closed to writes, the remaining records are copied, and the groups' offsets are committed.
//  3. Kafka becomes the topics' owner. Instead, reopen.go gives the way back up.
//
// Every step is idempotent, and all state is in the clusters, so running the command again resumes after any
// interruption. A Reversal belongs to one goroutine. No goroutine outlives the call that starts it.
package reverse
