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
// Normally a log begins at the local start: the greater of start, below which records are deleted, and remote.LocalStart, below which
// only the object store needs them. The exceptions are for logs that lack committed records, as after an unclean election.
func PlanStart(node model.NodeID, v *View, log StartLog, start model.Offset, remote *model.RemoteLog) StartPlan {
	local := max(start, remote.LocalStart)
	if v.Leader != node {
		if Diverges(log, remote, min(log.EndOffset(), local)) {
			// The follower keeps its records until a leader truncates them. The local start would remove the epochs that show the
			// divergence, which it needs if it is elected uncleanly before that.
			return raiseStart(log, start)
		}
		return raiseStart(log, local)
	}
	// stored is the end of the records that the leader has to continue because the object store has them. A compacted log has none:
	// it is whole on disk, and the remote log is rewritten from it.
	stored := remote.End
	if remote.Compacted {
		stored = 0
	}
	switch next := max(local, stored); {
	case log.EndOffset() < next:
		// The log is too short. If it ends at 5 and the store at 8, new records would get the offsets 5 to 7 a second time.
		return StartPlan{Start: next, StartOver: true}
	case len(v.ISR()) == 1 && start < stored && Diverges(log, remote, stored):
		// The log has other records than the store, and not only among the deleted ones. Only an unclean election makes such a log
		// the leader's, and it stays the whole ISR until it has started over.
		return StartPlan{Start: next, StartOver: true}
	}
	return raiseStart(log, local)
}

// raiseStart returns the plan to keep a log, and to move its start towards an offset: never back, and not beyond its end.
func raiseStart(log StartLog, to model.Offset) StartPlan {
	return StartPlan{Start: max(log.StartOffset(), min(to, log.EndOffset()))}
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
