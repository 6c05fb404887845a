package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/tasks"
)

func (a *application) checkCommit(r *kmsg.OffsetCommitRequest) *kerr.Error {
	if a.members[r.MemberID] != nil && r.Version < commitMemberEpochs {
		return kerr.UnsupportedVersion
	}
	return a.checkCommitter(r.MemberID, r.Generation, func(each func(string, int32)) {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				each(t.Topic, p.Partition)
			}
		}
	})
}

func (a *application) checkTxnCommit(r *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	if r.Generation < 0 && r.MemberID == "" && r.InstanceID == nil {
		return nil // as in a classic group, the transaction fences
	}
	code := a.checkCommitter(r.MemberID, r.Generation, func(each func(string, int32)) {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				each(t.Topic, p.Partition)
			}
		}
	})
	if code == kerr.StaleMemberEpoch && r.Version < txnCommitGroupNotFound {
		return kerr.IllegalGeneration
	}
	return code
}

// checkCommitter takes an older epoch for tasks that the member has run ever since: a commit may
// cross the heartbeat that raises it.
func (a *application) checkCommitter(id string, epoch int32, committed func(each func(topic string, partition int32))) (code *kerr.Error) {
	m := a.members[id]
	switch {
	case epoch < 0 && len(a.members) == 0:
		return nil
	case m == nil:
		return kerr.UnknownMemberID
	case epoch > m.epoch || epoch < firstEpoch:
		return kerr.StaleMemberEpoch
	case epoch == m.epoch:
		return nil
	}
	committed(func(topic string, partition int32) {
		if !slices.ContainsFunc(a.readers[topic], func(subtopology string) bool {
			since, runs := m.since[tasks.Task{Subtopology: subtopology, Partition: partition}]
			return runs && since <= epoch
		}) {
			code = kerr.StaleMemberEpoch
		}
	})
	return code
}

func (a *application) checkFetch(id *string, epoch int32) *kerr.Error {
	switch m := a.members[text(id)]; {
	case text(id) == "" && epoch < 0:
		return nil
	case m == nil:
		return kerr.UnknownMemberID
	case m.epoch != epoch:
		return kerr.StaleMemberEpoch
	}
	return nil
}

func (a *application) subscribesTo(topic string) bool {
	return len(a.members) > 0 && a.readers[topic] != nil
}

// unusedSince counts from when the group became empty, as in a consumer group.
func (a *application) unusedSince(topic string, committed time.Time) (time.Time, bool) {
	if a.emptySince.After(committed) {
		return a.emptySince, true
	}
	return committed, !a.subscribesTo(topic)
}

func (a *application) abandoned() bool { return len(a.members) == 0 }
