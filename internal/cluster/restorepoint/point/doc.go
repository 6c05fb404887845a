// Package point is the format of restore points and of their tail objects, and finds and reads them in an object store.
// docs/internals/restore-points.md describes the format.
//
// A partition that a point covers has its records in two places: below Partition.From in the remote log of the point's
// image, and from there to Partition.Cut in the tail objects.
//
// The package knows no running cluster. Only Point.ReadTails starts goroutines, and waits for them.
package point
