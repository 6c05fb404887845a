// Package verify proves that mirrored logs equal their source's, over the offsets that both have (chronik mirror verify).
//
// The job runs on the active controller, in rounds. In each, every leader reads its partitions from its own log and from the
// source for about two seconds, checks the CRCs of both, and reports how far they are equal. So no record passes through the
// controller, and a change of leader on either side costs one round.
//
// Batches with equal bytes, apart from the leader epoch, are equal. Others are compared record by record: each side compacts
// and converts old formats on its own. In a compacted topic a record may be missing on either side, and is only counted.
//
// Goroutines end with the call that started them, and share no lock.
package verify
