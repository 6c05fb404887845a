//go:build linux

// Package disk is a file system that simulates power loss: it tracks what has been fsynced in every file and directory, and
// discards the rest on request. It can also be full, and fail or delay fsyncs. Package mount exposes it to processes.
//
// It guarantees only what POSIX does. An fsync of a file makes its content and length durable, but not its name. An fsync of
// a directory makes its entries durable, but nothing below them. Of the rest, a power loss discards nothing, everything, a
// suffix, or scattered pages, depending on a seed.
//
// Each file's current content is in a numbered backing file, with an undo journal in memory. Names exist only in memory. The
// backing files are never fsynced, because the real machine keeps its power.
//
// Methods may be called concurrently. Lock order: Disk.mu → content.mu.
package disk
