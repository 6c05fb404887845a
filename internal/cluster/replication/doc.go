// Package replication carries the messages of partitions' replicas between nodes. Each node has a stream to each
// node that leads partitions it follows, shared by all those partitions. On a machine with many
// cores it has several, each for a Shard of them.
//
//	follower's node                                   leader's node
//	  followerEnd ── Position, Ack ─────────────────▶ leaderEnd ──▶ Partition.Receive
//	  followerEnd ◀─ Diverged, Agreed, Data ───────── leaderEnd ◀── Partition.Next, round robin
//
// The producer's bytes go from the leader's file, or its write buffer, into the frame, and from the frame
// into the follower's file. Nothing is encoded again. Only the follower's acknowledgement waits for the disk.
//
// # Fairness
//
// A leader serves its partitions round robin, with at most one frame of each. A flow control window limits the bytes
// that a follower has been sent and has not synced, per partition and per stream. So a partition that catches up
// takes only its share of the window, and one with nothing in flight may always send. New records wait behind one
// window at most.
//
// Data for followers outside the ISR is also subject to package throttle. A throttled partition leaves the send
// queue, and is queued again when the throttle allows it, or when its follower is about to join the ISR.
//
// # Goroutines and locks
//
// A stream has two goroutines at each end, one that reads and one that writes. Run owns the
// follower's, the peer network's handler the leader's. If nothing else is in flight, the
// goroutine that has appended or synced sends the result itself, as far as that needs no waiting
// (sender).
//
// Partitions call Send and Wake with their lock held. So the locks here are leaves, and under them only such methods
// of a partition are called that take no lock. leaderEnd.mu is taken before throttler.mu.
package replication
