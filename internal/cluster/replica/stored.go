package replica

import (
	"sort"

	"github.com/chronik/chronik/internal/kafka/model"
)

// All records in the object store are committed. A replica that is elected without some of them refills its log from
// there before it leads. This file compares a log with the store, by leader epochs alone.

// StoredTail describes a partition's records in a restore point. The zero value has none.
type StoredTail struct {
	// End is the offset after the last record, and Epoch is that record's leader epoch.
	End   model.Offset
	Epoch model.LeaderEpoch
	// LeaderEpoch is the partition's epoch when the point was taken.
	LeaderEpoch model.LeaderEpoch
}

// Superseded reports whether a leader has written to the log or the remote log since the point. That leader either had
// the point's records, or was allowed to go on without them.
func (t StoredTail) Superseded(log StartLog, remote *model.RemoteLog) bool {
	if copied, _ := RemoteEpochAt(remote, remote.End-1); copied > t.LeaderEpoch {
		return true
	}
	last, known := log.EpochAt(log.EndOffset() - 1)
	return known && last > t.LeaderEpoch
}

// LacksTail reports whether a log needs records of a restore point that are neither deleted nor in the remote log.
func LacksTail(log StartLog, start model.Offset, remote *model.RemoteLog, t StoredTail) bool {
	return t.End > max(start, remote.End) && !HasRecord(log, t.End-1, t.Epoch) && !t.Superseded(log, remote)
}

// HasRecord reports whether a log has an offset in the given epoch. It then equals that epoch's log up to there.
func HasRecord(log StartLog, offset model.Offset, epoch model.LeaderEpoch) bool {
	ours, known := log.EpochAt(offset)
	return known && ours == epoch && offset < log.EndOffset()
}

// LacksRemote reports whether a log ends before the remote log or differs from it, unless those records are deleted.
func LacksRemote(log StartLog, start model.Offset, remote *model.RemoteLog) bool {
	return remote.End > start && (log.EndOffset() < remote.End || Diverges(log, remote, remote.End))
}

// PlanRefill returns the offset from which a log that lacks remote records has to copy them. The caller truncates the
// log there, or starts it over there.
//
// A compacted log is copied whole, since the remote log may no longer have the tombstones for its records (ADR 32).
func PlanRefill(log StartLog, start model.Offset, remote *model.RemoteLog) StartPlan {
	local := max(start, remote.LocalStart)
	if agreed := AgreedEnd(log, remote); agreed > max(local, log.StartOffset()) && !remote.Compacted {
		return StartPlan{Start: agreed}
	}
	return StartPlan{Start: local, StartOver: true}
}

// AgreedEnd returns the offset up to which a log has the records of the remote log.
func AgreedEnd(log StartLog, remote *model.RemoteLog) model.Offset {
	end := min(log.EndOffset(), remote.End)
	if !Diverges(log, remote, end) {
		return end
	}
	return model.Offset(sort.Search(int(end), func(offset int) bool { return Diverges(log, remote, model.Offset(offset)+1) }))
}

// Refilled reports that the log was refilled durably, and has the store's records below an offset.
func (r *Replica) Refilled(committed model.Offset) {
	r.durable = r.log.EndOffset()
	r.hw = max(r.hw, min(committed, r.durable))
}
