// Package verify checks that mirrored logs equal the source's, over the offsets that both have (chronik mirror verify).
//
// The job runs on the active controller, in rounds. In each round, every leader reads its partitions from its own log
// and from the source for about two seconds, checks the CRCs of both, and reports up to which offset the logs are
// equal. So no record passes through the controller, and a leader change in either cluster costs only one round.
//
// Batches are first compared as bytes, ignoring the leader epoch. If the bytes differ, the batches are compared record
// by record, because each cluster compacts and converts old formats independently. In a compacted topic, a record that
// only one cluster has is counted, and is not a difference.
//
// Goroutines end with the call that started them, and share no lock.
package verify
