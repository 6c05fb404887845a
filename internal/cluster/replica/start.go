package replica

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// StartLog is what PlanStart needs to know about a log.
type StartLog interface {
	StartOffset() model.Offset
	EndOffset() model.Offset
	// EpochAt returns the leader epoch of the record at an offset; false if the history does not go back that far.
	EpochAt(model.Offset) (model.LeaderEpoch, bool)
}

// StartPlan says where a replica's log has to begin.
type StartPlan struct {
	// Start is at least the log's present start.
	Start model.Offset
	// StartOver is set if the log has to be dropped, durably, and begun again at Start. The caller then calls StartedOver.
	// Otherwise Start is not beyond the log's end.
	StartOver bool
}

// PlanStart decides where the log of a node begins, given the log start offset and the remote log from the same
// metadata as v. The caller carries the plan out before it applies v. The plan depends on no earlier event, so after a
// crash it is simply made again.
//
// A log begins at the local start: the greater of start and remote.LocalStart. There are two exceptions, both for logs
// that lack committed records.
//
//   - A leader that cannot continue the deleted and the remote records starts over after them, so that none of their
//     offsets is used again.
//   - A follower that has diverged from the remote log keeps its records until a leader truncates them. Raising its start
//     would remove the epochs that show the divergence, should it be elected uncleanly before that.
func PlanStart(node model.NodeID, v *View, log StartLog, start model.Offset, remote *model.RemoteLog) StartPlan {
	end, local := log.EndOffset(), max(start, remote.LocalStart)
	binding := remote.End
	if remote.Compacted {
		binding = 0 // the log is whole, and the remote log is rewritten from it
	}
	switch {
	case v.Leader != node:
		if Diverges(log, remote, min(end, local)) {
			local = start
		}
	case end < max(local, binding),
		// Only an unclean election makes a diverged log the leader's. It stays the whole ISR until it has started over.
		Diverges(log, remote, binding) && binding > start && len(v.ISR()) == 1:
		return StartPlan{Start: max(local, binding), StartOver: true}
	}
	return StartPlan{Start: max(log.StartOffset(), min(local, end))}
}

// Diverges reports whether a log is known to have other records than the remote log below end, which is not beyond the
// log's end. Logs that have a record of the same epoch at one offset are equal up to there, so one comparison suffices.
func Diverges(log StartLog, remote *model.RemoteLog, end model.Offset) bool {
	if end <= log.StartOffset() {
		return false
	}
	theirs, copied := RemoteEpochAt(remote, end-1)
	if !copied {
		return false
	}
	ours, known := log.EpochAt(end - 1)
	return known && ours != theirs
}

// StartedOver reports that the log was dropped as PlanStart has asked. All below its new start is committed.
func (r *Replica) StartedOver() {
	r.durable, r.hw = r.log.EndOffset(), r.log.EndOffset()
}

// RemoteEpochAt returns the leader epoch in which the record at an offset was written; false if the remote log does not
// cover the offset.
func RemoteEpochAt(remote *model.RemoteLog, offset model.Offset) (model.LeaderEpoch, bool) {
	if offset < remote.End {
		for _, e := range slices.Backward(remote.Epochs) {
			if e.Start <= offset {
				return e.Epoch, true
			}
		}
	}
	return model.NoLeaderEpoch, false
}
