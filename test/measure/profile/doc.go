// Package profile shows where three nodes spend their time. It puts a cluster under one of a few loads, and collects each
// node's Go profiles, metrics and system calls. It prints each node's cost per batch, record and gigabyte, and the most
// expensive functions over all nodes, and saves the profiles.
//
// A run has four phases, so that they do not disturb each other: counters; CPU and allocation profiles; block and mutex
// profiles; and system calls. strace slows a node down a lot, so system calls are divided by the batches of their own phase.
//
// The first phase also gives the clients' throughput and latency, and the disk's writes. chronik-bench measures them in detail.
//
// With -recovery it kills a node after the load instead, and prints how long the node takes to serve again.
package profile
