// Package rebalance rebalances a cluster from outside, over the Kafka protocol. It implements "chronik cluster balance",
// "chronik-server balance", and the reassignments of "chronik node" and "chronik topic alter".
//
// It fetches the metadata and log directory sizes, lets package balance make a plan, and prints the plan with its
// reasons. It executes the plan with AlterPartitionReassignments, a few partitions at a time, and with ElectLeaders.
// Kafka's replication throttles apply meanwhile.
//
// The console cannot stay to run a plan, so Propose and Start hand all moves to the cluster at once.
//
// Running reassignments are part of the cluster's metadata. They continue when the command ends, and the next run
// resumes from there. Run starts no goroutine that outlives it.
package rebalance
