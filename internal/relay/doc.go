// Package relay takes what a node itself wants of a partition to the partition's leader, which
// may be this node: an append, a question about its offsets, a request to its coordinator.
//
// It has no locks. Its goroutines end with the call that has started them, or with their read of the disk.
//
// It must not know what the records and requests mean, and checks nobody's rights.
package relay
