// Package record is Kafka's record batch, version 2 (KIP-98): a view of its
// bytes in place, the full check of what a client sent, the streaming reader of
// its records, the builder, transaction markers and other control records, the
// filter of read_committed, the codecs, and the conversion of older formats for
// clients.
//
// Nothing here trusts a length: memory grows as bytes arrive and stops at
// Limits. A Batch, Builder and Reader belong to one caller at a time; functions
// on different batches may run concurrently. The package starts no goroutine
// and holds no lock; its only shared state are pools of codec buffers. Of the
// project it imports model only.
package record
