// Package datadir locks and identifies a node's directories: the data directory, and the log directories, which hold
// the partitions. It also records whether the last shutdown was clean, which replicas may lack records, and how far a
// directory of Kafka's is adopted.
//
// Open refuses directories that belong to another node or program, and an incomplete set of them. It writes nothing
// before these checks have passed, and never reads the partitions' content. The package starts no goroutine.
package datadir
