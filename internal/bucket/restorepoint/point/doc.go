// Package point defines the formats of restore points and their tail objects, and lists, reads and writes them in an
// object store. docs/internals/restore-points.md describes the formats.
//
// A covered partition's records are in two places. Those below Partition.From are in the remote log that the point's
// image refers to. The rest, up to Partition.Cut, is called the tail, and is in tail objects that many partitions
// share.
//
// The package needs no running cluster. Only Point.ReadTails starts goroutines, and it waits for them.
package point
