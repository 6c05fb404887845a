//go:build linux

// Package cluster adds what fault injection needs to the nodes of internal/tools/nodes/cluster: a network namespace and a
// simulated disk for each node, copies of disks, counts of the faults that keep a node down or paused, and a restart after a
// crash.
//
// A Cluster and its nodes are safe for concurrent use, because faults overlap. Each process has a goroutine that restarts the
// node if it crashes. Locks: Node.diskMu → Node.mu; Cluster.netMu is a leaf.
package cluster
