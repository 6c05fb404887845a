// Package modeltest tests whole nodes against a model of what they must serve.
//
// A Scenario is a list of operations: client requests, administrative changes and faults. Run executes it on three to
// five real brokers in one process, with in-memory file systems and network, in the virtual time of testing/synctest.
// Clients use the Kafka protocol, and the model records what each response guarantees. The operation "check" repairs
// all faults, waits until the replicas are in sync, makes each of them the leader in turn, and compares what it serves
// with the model. Some scenarios also have an object store, from which they restore the cluster. Others have
// a second cluster, which mirrors the first and takes over from it.
//
// The model and all clients run on one goroutine. A violated guarantee is a Failure. If the model cannot continue after
// one, it ends the run by a panic, which Run recovers.
//
// docs/internals/model-test.md says how to run seeds and add operations.
package modeltest
