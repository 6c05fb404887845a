// Package deadletter writes the records that a share group has rejected or delivered too often to the group's
// dead-letter topic (KIP-1191). Delivery is at least once: a write whose response is lost is repeated.
//
// Rights on the topic are checked when a client names it in the group's settings, and not here. View decides
// whether the topic takes dead letters: for the writer, for a change of the group's settings, and for the node's report.
//
// It starts no goroutines and has no locks. It must not know when a record becomes a dead letter.
package deadletter
