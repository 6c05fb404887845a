// Package cluster is the folder for replication and membership (docs/internals/replication.md).
//
//   - replica is the pure state machine of one replica; lifecycle plans when it is created, opened and given up.
//   - partition is the shell of both, with the log and the waiters.
//   - peer connects nodes; replication carries all partitions' batches over it; throttle limits followers out of sync.
//   - membership registers a node, holds its lease and backing, and runs the active controller; bootstrap founds and joins a cluster.
//   - relay takes a node's own requests to a partition's leader; balancer reassigns partitions automatically.
//   - repair replaces damaged segments with the other replicas' records.
//   - tierpolicy decides which records of a tiered topic are copied, evicted and expired. The folder bucket acts on it.
//
// # A node joins
//
//	bootstrap   node 4 has an empty directory and --peers: it sends its registration to a peer
//	membership  the active controller registers it, and adds it to the quorum as an observer
//	quorum      sends it a snapshot, in which it finds its own registration
//	membership  node 4 sends heartbeats, is unfenced, and serves; it votes only after AddRaftVoter
//
// The voters in controller.quorum.voters found a cluster by agreement (ADR 22). Only a node that has never registered
// stops when a peer rejects it. A member of a running cluster goes on without that peer.
//
// # The start of a log moves
//
//	partition   on the leader, for DeleteRecords or retention: checks the new start against the high watermark
//	controller  AdvanceLogStarts records it, if that leadership still holds (ADR 31)
//	partition   on every replica: the start in the image becomes the log's
//	storage     later removes the segments below it
//
// ADR 32 says how a follower copies a log that has been compacted meanwhile.
//
// # Ordering
//
// A partition does not trust the offset in a notice of an fsync, because the log may have been truncated since: it asks
// the log again under its lock. A waiter is registered after its append, and so first checks whether it is already done.
//
// Partition.mu is held while a replica's effects are carried out, and released where one waits for the disk. replication,
// membership and peer are called under that lock, so they queue and never block. The comment of package partition has the full lock order.
//
// The package itself has no code.
package cluster
