// Package assignor decides which member of a group reads which partition: Uniform and Range for
// consumer groups (KIP-848), Simple for share groups (KIP-932).
//
// Each is a pure function of a Group, which it does not change. Each returns a sorted list of
// partitions for every member, in the order of Group.Members. Each returns its own result again if
// that is what the members have.
//
// Balance, racks and stickiness pull in different directions, and a greedy choice misses the best
// assignment where subscriptions or racks differ. So the assignors let partitions flow to members
// through a network: its capacities allow only balanced assignments, its costs count remote reads
// and moves, and the cheapest flow is the best assignment.
package assignor
