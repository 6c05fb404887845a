// Package partition holds the partitions of one node. A Partition joins two things: a storage.Log, which keeps the records, and a
// replica.Replica, a pure state machine that decides what is committed. The Partition tells the replica what has happened (an
// event), and carries out what the replica answers (its effects). The metadata gives it its role: leader, follower, or neither.
//
// Read append.go (a producer's batch), then effects.go, then partition.go (the state, and a change of role).
//
// # A batch with acks=all
//
// Node 1 leads, and nodes 2 and 3 follow. All three are in the ISR, and their logs end at offset 40. A batch of 10 records arrives.
//
//  1. Node 1, Partition.Append: checks that it leads and may take records. The log gives the batch the offsets [40, 50) and writes
//     it, but does not wait for an fsync. The replica is told (Appended), and a waiter for offset 50 is registered.
//  2. Node 1, still in Append: the batch is pushed to the followers, for which package replication gets it from Streams.Next. So
//     the fsyncs of the leader and of the followers overlap.
//  3. Nodes 2 and 3, Streams.Receive: the replica checks the leader epoch and the offset, and answers with the effect Append.
//  4. Every node, durableTo: its log reports that it is durable below 50, and the replica is told (Synced). A follower's replica
//     answers with the effect Send: an acknowledgement of 50 to the leader.
//  5. Node 1, Streams.Receive: the acknowledgement of node 2 arrives. A commit quorum is a majority of the ISR, at least
//     min.insync.replicas, and always includes the leader. If that setting is at most 2, nodes 1 and 2 suffice, so whichever comes
//     last of this acknowledgement and node 1's own fsync has the replica answer with the effect Committed: the high watermark is 50.
//  6. Node 1, applyOneInMemoryLocked: wakes the fetches that wait, and then the waiter. Pending.Wait checks that the node still has
//     its lease, and returns; the producer gets its response. The followers learn the high watermark from the leader's next message.
//
// If node 1's leader epoch ends before step 6, the waiter gets ErrNotLeader. The batch may survive or not, and the producer sends it
// again. With acks=1 the waiter is for node 1's own fsync, and with acks=0 there is none; the batch is replicated all the same.
//
// # The rest of the package
//
// A Set has the partitions, and owns these parts:
//
//   - The table has one entry for each partition name: its open log, why it is offline, its loss, and its directories.
//   - The reconciler applies metadata. It gathers facts, has package lifecycle decide, and carries out the plans.
//   - LogDirs finds, makes and renames directories, Mover moves logs between them, and Asides lists what is set aside.
//   - Retention, Cleaner, LossReporter, the scrubbers and normalEpochs (which saves what elections need) do the background work,
//     which Set.Run starts.
//
// Mirroring, tiered storage, restore points and adoption are optional, and have files with their names. The general code asks them
// through a partition's rules, to which an ordinary topic gives trivial answers; see features.go.
//
// # Goroutines and locks
//
// A Partition starts no goroutine. The reconciler gives it its role, while it applies metadata; its log reports fsyncs, on the disk's
// goroutines; clients and other nodes' streams call it on theirs.
//
// Lock order: Partition.moving → storage's cleaning lock → Streams.receiving → Partition.role →
// storage's locks → Partition.mu → the table's lock. The fields of Partition say what each is for.
//
// The package must not know of connections, requests or error codes.
package partition
