package txnrecovery

import (
	"math"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// This file finds the owner of a partition's open records: the transaction that wrote the first of them.
//
// Before transaction version 2, many transactions of a producer have the same id and epoch, and a record does not say
// which one it belongs to. But the owner is the transaction that follows the producer's last marker in the partition,
// and a marker can be matched to its transaction by type, epochs and time. For example:
//
//	the partition's log                        candidates, from __transaction_state
//	offsets 40-41  records                     [0] committed: decided at 1000 ms, completed at 1010 ms
//	offset  42     commit marker at 1005 ms    [1] committed: decided at 2000 ms, completed at 2010 ms
//	offsets 43-44  records, open               [2] ongoing
//
// A marker is written between its transaction's decision and completion. The marker at offset 42 fits candidate 0
// exactly. It fits candidate 1 only if the leader's clock is at least 995 ms behind the coordinator's. So candidate 1
// owns offsets 43-44, and its commit marker is missing.
//
// In all functions here, candidates are the producer's transactions that may include the partition. They are ordered
// oldest first, and there is at least one.

const (
	// clockToleranceMs is the largest plausible difference between two machines' clocks. It also allows for records
	// that are slightly older than their transaction: a client creates a record before it adds the partition.
	clockToleranceMs = 1000
	// marginFactor is the lead that makes a match certain: every other candidate must require more than this many times
	// the clock skew of the best one.
	marginFactor = 4
	// impossibleSkew is the skew of a match that no difference of clocks can explain. It can be multiplied by
	// marginFactor without overflow.
	impossibleSkew = math.MaxInt64 / (2 * marginFactor)
)

// spans reports whether a record with the given timestamp can have been created during the transaction.
func (t *Transaction) spans(at model.Timestamp) bool {
	afterStart := at >= t.Started-clockToleranceMs
	beforeDecision := t.State == transaction.Ongoing || at <= t.Decided
	return afterStart && beforeDecision
}

// findOwner returns the index of the candidate that wrote the first open record, and whether the evidence is
// conclusive. If it is not, the index is that of the newest candidate, which is what Kafka would assume.
func findOwner(o *OpenTransaction, candidates []Transaction) (at int, certain bool) {
	if len(o.Before) == 0 {
		return ownerByRecords(o, candidates)
	}
	// Matching several markers rules out a candidate that fits one marker by coincidence. But a marker that Kafka has
	// written twice shifts the whole sequence, so the match of the last marker alone must agree.
	at, certain = ownerByMarkers(o.Before[:1], candidates)
	atBySequence, sequenceCertain := ownerByMarkers(o.markersWithSameClocks(), candidates)
	eitherCertain := certain || sequenceCertain
	switch {
	case atBySequence == at && eitherCertain:
		return at, true
	case atBySequence < 0 && certain: // the sequence fits no candidate, so only the last marker counts
		return at, true
	case at < 0: // the last marker fits no candidate
		return ownerByRecords(o, candidates)
	}
	last := len(candidates) - 1
	return last, createdOnlyDuring(o.FirstTime, candidates, last)
}

// markersWithSameClocks returns the newest markers of o.Before that have the same leader epoch and coordinator epoch.
// They involve the same two machines, so a single clock skew must explain all of them.
func (o *OpenTransaction) markersWithSameClocks() []LoggedMarker {
	for i, m := range o.Before {
		if m.LeaderEpoch != o.Before[0].LeaderEpoch || m.CoordinatorEpoch != o.Before[0].CoordinatorEpoch {
			return o.Before[:i]
		}
	}
	return o.Before
}

// newestHasMarker reports whether the marker of the newest candidate, which must be complete, precedes the open
// records. No known transaction owns the records then: they arrived after the end of their transaction.
func newestHasMarker(o *OpenTransaction, candidates []Transaction) bool {
	last := len(candidates) - 1
	return len(o.Before) > 0 && candidates[last].Partitions != nil &&
		requiredSkew(o.markersWithSameClocks(), candidates, last+1) == 0 && requiredSkew(o.Before[:1], candidates, last) > 0
}

// createdOnlyDuring reports whether a record's timestamp lies within candidates[i], and after all earlier candidates.
func createdOnlyDuring(at model.Timestamp, candidates []Transaction, i int) bool {
	afterPrevious := i == 0 || at > candidates[i-1].Decided
	return candidates[i].spans(at) && afterPrevious
}

// ownerByRecords uses record timestamps to find the transaction that wrote the open records. It is the fallback if no
// earlier marker was found, or none fits. A client may choose any timestamp, such as the time of a past event. So a
// timestamp only confirms a candidate that other evidence suggests.
func ownerByRecords(o *OpenTransaction, candidates []Transaction) (at int, certain bool) {
	if o.CoordinatorEpoch < 0 && candidates[0].spans(o.FirstTime) {
		return 0, true // the producer has never had a marker here, which suggests its oldest transaction
	}
	last := len(candidates) - 1
	for at = last; at > 0 && o.Written > 0 && candidates[at].Started > o.Written+clockToleranceMs; {
		at-- // this candidate began after the last write to the partition
	}
	if createdOnlyDuring(o.FirstTime, candidates, at) {
		return at, true
	}
	return last, false
}

// ownerByMarkers matches markers, which are ordered newest first, to consecutive candidates. It returns the index of
// the candidate that follows the matched ones, or -1 if the markers fit nowhere. Of several matches it takes the one
// that requires the least clock skew between the partition's leader and the coordinator.
func ownerByMarkers(markers []LoggedMarker, candidates []Transaction) (at int, certain bool) {
	at = -1
	best := model.Timestamp(impossibleSkew)
	secondBest := model.Timestamp(impossibleSkew)
	// The search begins at the newest committed candidate. That transaction has written to the partition, so with an
	// older owner the open records would include committed ones too, and the outcome would be the same.
	from := len(candidates) - 1
	for from > 0 && candidates[from].State != transaction.CompleteCommit {
		from--
	}
	for i := from; i < len(candidates); i++ {
		skew := requiredSkew(markers, candidates, i)
		if skew < impossibleSkew && skew <= best {
			at = i
			secondBest = best
			best = skew
		} else {
			secondBest = min(secondBest, skew)
		}
	}
	// A skew beyond the tolerance is less likely than a cause that this model does not cover.
	return at, best <= clockToleranceMs && secondBest > marginFactor*best
}

// requiredSkew tests the hypothesis that candidates[owner] wrote the open records. Then markers[0] belongs to
// candidates[owner-1], markers[1] to candidates[owner-2], and so on. It returns the smallest absolute clock skew, in
// milliseconds, that makes all those markers fit, or impossibleSkew.
//
// The skew is the leader's clock minus the coordinator's. Each marker confines it to the interval
// [marker.Time-Completed, marker.Time-Decided], and [low, high] is the intersection of these intervals. A marker at
// 1005 ms for a transaction that was decided at 2000 ms and completed at 2010 ms gives [-1005, -995], and so 995.
func requiredSkew(markers []LoggedMarker, candidates []Transaction, owner int) model.Timestamp {
	ended := candidates[:owner]
	oldest := &candidates[0]
	low := model.Timestamp(-impossibleSkew)
	high := model.Timestamp(impossibleSkew)
	for i, m := range markers {
		if i >= len(ended) { // the marker must belong to a transaction before the oldest candidate
			if oldest.First && m.Epoch >= oldest.MarkerEpoch && oldest.State != transaction.Ongoing {
				return impossibleSkew // there was no earlier transaction in the marker's epoch
			}
			low = max(low, m.Time-oldest.Started)
			break
		}
		t := &ended[len(ended)-1-i]
		low = max(low, m.Time-t.Completed)
		if t.Partitions == nil { // t may not include this partition, so the marker may be an earlier transaction's
			break
		}
		sameOutcomeAndEpoch := m.Commit == t.State.Committed() && m.Epoch == t.MarkerEpoch
		sameCoordinator := t.DecidedIn <= m.CoordinatorEpoch && m.CoordinatorEpoch <= t.CompletedIn
		if !sameOutcomeAndEpoch || !sameCoordinator {
			return impossibleSkew
		}
		high = min(high, m.Time-t.Decided)
	}
	if low > high+1 { // the intersection is empty, even with 1 ms for rounding
		return impossibleSkew
	}
	return max(low, -high, 0)
}
