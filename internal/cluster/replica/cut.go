package replica

import "github.com/chronik/chronik/internal/kafka/model"

// PlanCut decides whether a node has to truncate its log to v.Cut.Offset before it applies v. Only a leader does; its
// followers then truncate as after any election. The caller truncates durably, before PlanStart, and calls CutDone.
//
// The plan depends on no earlier event. So whichever replica is elected next repeats a cut that a crash has interrupted, and
// none removes what was written in the cut's epoch or later.
func PlanCut(node model.NodeID, v *View, log Log) bool {
	return v.Leader == node && hasVoidRecords(log, v.Cut)
}

// hasVoidRecords reports whether a log has records that a cut voids.
func hasVoidRecords(log Log, cut model.LogCut) bool {
	if cut.Epoch <= 0 {
		return false
	}
	epoch, end := log.EpochEnd(cut.Epoch - 1)
	return epoch != model.NoLeaderEpoch && end > max(cut.Offset, log.StartOffset())
}

// CutDone reports that the log was truncated as PlanCut has asked. The high watermark goes back with it.
func (r *Replica) CutDone() {
	end := r.log.EndOffset()
	r.durable, r.hw = min(r.durable, end), min(r.hw, end)
	r.committedBefore = min(r.committedBefore, end)
}
