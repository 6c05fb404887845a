// Package cut finds a consistent cut through partitions that are being written: an end offset for each partition, the
// transactions that are omitted below it, and the matching group offsets (ADR 30). It is pure.
//
// The logs do not say which writes to different partitions belong to the same transaction. The caller therefore
// repeatedly samples the high watermarks of all partitions, and feeds the batches below them to a [Finder]. The samples
// order events across partitions. A "part" is what one transaction wrote to one partition; if the samples cannot prove
// that two parts belong to different transactions, the cut includes both or neither.
//
// Invariants of a [Cut]:
//
//   - It has every non-transactional record below the first sample, and every transaction committed before that sample.
//   - It has all records and group offsets of a transaction, or none. It has nothing that is aborted or open.
//   - With a transaction it has the earlier ones of the same producer id, those that committed earlier offsets for the
//     same group and partition, and all committed records below the offsets that it commits.
//
// [Finder.PhysicalCut] finds a cut with the same invariants that a mirror can reach by truncating its logs.
package cut
