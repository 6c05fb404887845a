// Package deadletter writes the records that a share group has given up to the group's
// dead-letter topic (KIP-1191). Each gets there at least once: a write whose answer is lost is
// repeated.
//
// The node writes with nobody's rights. So a topic takes letters only if its name has the brokers'
// prefix and its own setting allows it.
//
// It starts no goroutines and has no locks. It must not know when a record is given up.
package deadletter
