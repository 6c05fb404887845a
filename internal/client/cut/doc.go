// Package cut finds a consistent cut through partitions that are being written: an end offset for each partition, the
// transactions that are omitted below it, and the matching group offsets (ADR 30). It is pure.
//
// The logs do not say which writes to different partitions belong to the same transaction. The caller therefore
// repeatedly samples the high watermarks of all partitions, and feeds the batches below them to a [Finder]. The samples
// order events across partitions. A "part" is what one transaction wrote to one partition; if the samples cannot prove
// that two parts belong to different transactions, the cut includes both or neither.
//
// Samples are numbered from 1. The "round" of an offset is the number of the first sample whose high watermark is above
// the offset. If three samples of a partition are 10, 10 and 14, offset 9 is of round 1, and offsets 10 to 13 are of
// round 3.
//
// For example, a transaction writes offsets 5-6 of partition A, with its commit marker at 7, and offsets 20-21 of B,
// with its marker at 22. The first sample gets 20 for B and, a moment later, 8 for A. Ending there would split the
// transaction. Later samples show the part in B, and nothing proves that it belongs to a later transaction. So the cut
// ends at 8 in A, and at 23 in B.
//
// Invariants of a [Cut]:
//
//   - The cut includes every non-transactional record below the first sample, and every transaction that was
//     committed before that sample.
//   - The cut includes either all records and group offsets of a transaction, or none. It includes no aborted or
//     open transaction.
//   - If the cut includes a transaction, it also includes that transaction's dependencies: the earlier transactions
//     of the same producer id, the transactions that committed earlier offsets for the same group and partition, and
//     all committed records below the group offsets that the transaction commits.
//
// [Finder.PhysicalCut] finds a cut with the same invariants that a mirror can reach by truncating its logs.
package cut
