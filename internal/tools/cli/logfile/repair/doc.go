// Package repair gives up the records that a partition's only copy has lost, and brings back all others. Its node is stopped.
//
// A hole is a range of offsets whose batches are missing or damaged. Each is filled with a batch without records, so that the log
// has no gap, consumers pass it, and its offsets are not used again.
//
//  1. examine.go reads all segments, and finds the holes. It changes nothing.
//  2. transactions.go decides, without I/O, how the transactions ended whose markers may have been in a hole.
//  3. rewrite.go writes new files for the segments that change.
//  4. install.go swaps them in, and keeps the originals. It lists the crash points.
//
// It starts no goroutine. Memory is bounded by the largest batch and the log's transaction indexes.
package repair
