// Package metadata measures the metadata of very many partitions in one process, with the brokers' code but without brokers:
// by default thirty registered brokers with a million partitions of three replicas each, in a single-voter quorum with its
// log and snapshots on disk. It prints the image's memory, and the times of snapshots, commands, leader elections and a
// controller failover. No figure makes the run fail.
package metadata
