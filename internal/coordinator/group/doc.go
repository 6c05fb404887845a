// Package group coordinates groups of four types, and keeps them and their offsets in
// __consumer_offsets in Kafka's own record formats.
//
// Groups is the pure state machine of one partition of that topic: an event and
// the time go in; records, answers and deadlines come out. Coordinator (the files *_api.go) is the
// shell around it: requests in, responses out, one coordinator.Runtime. No
// goroutine of theirs outlives its call, but for that of package trend, which ends with Run.
//
// A group is the offsets that it has committed, its history, and the state of the protocol that
// its members speak. They are one package, since a group may change its protocol and keeps the rest.
//
//	classic_*    a member assigns, and all rebalance together
//	managed      what the three types have in common in which the broker assigns
//	consumer*    KIP-848; migration converts from classic and back
//	share        KIP-932: the same members, without owners. Package share has the records in flight
//	streams_*    KIP-1071
//
// Of a classic group the log keeps the last synced generation, or that the group is
// empty. A new coordinator starts from there, and members that do not fit are told to join again.
// Of the others it keeps every step, so their members go on where they were.
//
// It must not know of connections, or of how metadata is agreed upon.
package group
