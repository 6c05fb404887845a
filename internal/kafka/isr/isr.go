// Package isr is the quorum arithmetic of the in-sync replica set (ISR): how many members must have a record for it to
// be committed, and how many must answer before a leader is elected. It imports nothing.
package isr

// Majority returns ⌊n/2⌋+1. Any two majorities of an ISR of n members overlap.
func Majority(n int) int { return n/2 + 1 }

// CommitQuorum returns how many members of an ISR of n, including the leader, must have a record durably before it is
// committed. Kafka requires all n; setting minInsync to the replication factor restores that rule.
func CommitQuorum(n, minInsync int) int { return max(Majority(n), minInsync) }

// ElectionAnswers returns how many members of an ISR of n must answer before one is elected: enough to include a
// member of every majority. It derives from the majority and not from the commit quorum, so min.insync.replicas may
// change at any moment without making an election unsafe.
func ElectionAnswers(n int) int { return n - Majority(n) + 1 }

// RacksMin is how many racks a partition's replicas must be in for its commits to need two. With fewer, the outage of any one
// rack would stop all commits.
const RacksMin = 3
