// Package remote balances a cluster from outside, by Kafka's protocol: chronik cluster balance,
// chronik-server balance, and the moves of chronik node.
//
// It asks for metadata and log directories, lets package balance make a plan, prints
// the plan with its reasons, and carries it out with AlterPartitionReassignments, a few moves at
// a time, and ElectLeaders. Kafka's settings throttle replication meanwhile.
//
// Moves under way are part of the cluster's metadata. They go on when the command ends, and the
// next run continues from there. Run starts no goroutine that outlives it.
package remote
