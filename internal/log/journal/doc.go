// Package journal has the files of a log directory's journal, a redo log for the segment files of all its partitions
// (ADR 33). It knows bytes and positions; package storage decides what goes into the journal, and when.
//
// A journal is two files that take turns. Each holds one generation: a header, and then one frame for each commit. A
// frame has entries of two kinds. A write repeats bytes that were written to a segment. A cancellation voids the earlier
// writes of a log, which is about to be truncated, compacted, renamed or closed. docs/internals/format.md has the layout.
//
// Invariants:
//
//   - A frame is synced before the next is written, so only the last frame of the newest generation can be torn. An
//     invalid frame anywhere else is damage.
//   - A generation is retired only after the one before it, so no write outlives its cancellation.
//   - Each generation has a random salt that all its frames repeat, so what a recycled file held before, and what a
//     client has put into a record, is never taken for a frame.
//
// ControlFile is a witness outside the journal. It names a generation from its first commit on, before anything is acknowledged, and
// calls it retired before its file goes. So a journal that is missing, or an old copy, is noticed.
//
// The package starts no goroutine.
package journal
