// Package sharestate keeps how far share groups have got (KIP-932): for each partition that a
// group reads, where it starts and what has become of the records from there on. The leaders of
// those partitions decide that. This package makes it outlive them.
//
// All state of a group is in one partition of __share_group_state. So the acknowledgements of a
// request share one append and one sync, however many partitions they are for.
//
// States is the pure machine of such a partition. Coordinator runs the machines of this node, and
// takes requests to those of other nodes.
//
// Goroutines: Coordinator.Run owns the runtime's, and one that drops the state of deleted topics.
// Locks: the runtime's → doubts.mu.
//
// It must not know of members, sessions or locks on records.
package sharestate
