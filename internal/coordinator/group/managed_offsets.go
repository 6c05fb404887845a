package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
)

// Who may commit and fetch the offsets of a managed group.

// commitMemberEpochs is the version of OffsetCommit from which it carries a member's epoch.
const commitMemberEpochs = 9

// committer is a member, as far as offsets are concerned.
type committer struct {
	epoch   int32
	classic bool
	// hadAt reports whether the member has had a partition ever since an epoch.
	hadAt func(p model.TopicPartition, epoch int32) bool
}

// stale is the error for a wrong epoch, in the member's protocol.
func (m *committer) stale() *kerr.Error {
	if m.classic {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

func (g *group) checkCommit(r *kmsg.OffsetCommitRequest) *kerr.Error {
	if g.inForce() == nil {
		return g.classic.checkCommit(r)
	}
	m := g.inForce().committer(r.MemberID)
	if m != nil && !m.classic && r.Version < commitMemberEpochs {
		return kerr.UnsupportedVersion
	}
	return g.checkCommitter(m, r.Generation, func() (list []model.TopicPartition) {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				list = append(list, model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)})
			}
		}
		return list
	})
}

func (g *group) checkTxnCommit(r *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	switch {
	case g.inForce() == nil:
		return g.classic.checkTxnCommit(r)
	case g.managed[Share] == nil && r.Generation < 0 && r.MemberID == "" && r.InstanceID == nil:
		return nil // as in a classic group, the transaction fences
	}
	code := g.checkCommitter(g.inForce().committer(r.MemberID), r.Generation, func() (list []model.TopicPartition) {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				list = append(list, model.TopicPartition{Topic: t.Topic, Partition: model.Partition(p.Partition)})
			}
		}
		return list
	})
	if code == kerr.StaleMemberEpoch && r.Version < txnCommitGroupNotFound {
		return kerr.IllegalGeneration
	}
	return code
}

// checkCommitter takes an older epoch for partitions that the member has had ever since: a commit
// may cross the heartbeat that raises it (KIP-1251).
func (g *group) checkCommitter(m *committer, epoch int32, committed func() []model.TopicPartition) *kerr.Error {
	switch {
	case g.managed[Share] != nil:
		return kerr.GroupIDNotFound
	case epoch < 0 && g.empty():
		return nil
	case m == nil:
		return kerr.UnknownMemberID
	case epoch > m.epoch || epoch < 0:
		return m.stale()
	case epoch < m.epoch && slices.ContainsFunc(committed(), func(p model.TopicPartition) bool { return !m.hadAt(p, epoch) }):
		return m.stale()
	}
	return nil
}

// checkFetch lets anybody fetch who does not claim to be a member.
func (g *group) checkFetch(id string, epoch int32) *kerr.Error {
	if g.inForce() == nil || g.managed[Share] != nil || id == "" && epoch < 0 {
		return nil
	}
	switch m := g.inForce().committer(id); {
	case m == nil:
		return kerr.UnknownMemberID
	case m.epoch != epoch:
		return m.stale()
	}
	return nil
}
