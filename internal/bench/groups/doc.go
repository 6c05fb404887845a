// Package groups measures consumer groups of KIP-848 and share groups, of any cluster that serves them.
//
// Its members send the protocol's requests themselves, each on connections of its own. A client
// library would hide what is measured here: which heartbeat brought an assignment, and which
// records the broker confirmed with an answer. Members follow no leader that moves, so the cluster
// has to be at rest.
//
// A member is a goroutine, and so is a share session while it reads. The first error ends all of
// them, and Run waits for them. roster and ledger keep the books, each under a lock of its own.
package groups
