package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// commitMemberEpochs is the version of OffsetCommit from which it carries a member's epoch.
const commitMemberEpochs = 9

func (c *consumers) checkCommit(r *kmsg.OffsetCommitRequest) *kerr.Error {
	if m := c.members[r.MemberID]; c.kind == Consumer && m != nil && !m.classic() && r.Version < commitMemberEpochs {
		return kerr.UnsupportedVersion
	}
	return c.checkCommitter(r.MemberID, r.Generation, func() (list holdings) {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				list = list.with(t.TopicID, []int32{p.Partition}, 0)
			}
		}
		return list
	})
}

func (c *consumers) checkTxnCommit(r *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	if c.kind == Consumer && r.Generation < 0 && r.MemberID == "" && r.InstanceID == nil {
		return nil // as in a classic group, the transaction fences
	}
	code := c.checkCommitter(r.MemberID, r.Generation, func() (list holdings) {
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				list = list.with(t.TopicID, []int32{p.Partition}, 0)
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
func (c *consumers) checkCommitter(id string, epoch int32, committed func() holdings) *kerr.Error {
	m := c.members[id]
	switch {
	case c.kind == Share:
		return kerr.GroupIDNotFound
	case epoch < 0 && len(c.members) == 0:
		return nil
	case m == nil:
		return kerr.UnknownMemberID
	case epoch == m.epoch:
		return nil
	case epoch > m.epoch:
		return m.stale()
	}
	for _, p := range committed() {
		h, ok := m.assigned.find(p.Partition)
		if !ok {
			h, ok = m.revoking.find(p.Partition)
		}
		if !ok || epoch < h.since {
			return m.stale()
		}
	}
	return nil
}

// stale is the error for a wrong epoch, in the member's protocol.
func (m *consumer) stale() *kerr.Error {
	if m.classic() {
		return kerr.IllegalGeneration
	}
	return kerr.StaleMemberEpoch
}

func (c *consumers) checkFetch(id *string, epoch int32) *kerr.Error {
	switch m := c.members[text(id)]; {
	case c.kind == Share, text(id) == "" && epoch < 0:
		return nil
	case m == nil:
		return kerr.UnknownMemberID
	case m.epoch != epoch:
		return m.stale()
	}
	return nil
}

func (c *consumers) subscribesTo(topic string) bool {
	for _, s := range c.subscriptions {
		if c.covers(s, topic) {
			return true
		}
	}
	return false
}

// unusedSince counts from when the group became empty, so that a restart of all members does not
// lose the offsets of a quiet topic.
func (c *consumers) unusedSince(topic string, committed time.Time) (time.Time, bool) {
	if c.emptySince.After(committed) {
		return c.emptySince, true
	}
	return committed, !c.subscribesTo(topic)
}

// abandoned is never so for a share group, whose offsets are elsewhere and do not expire.
func (c *consumers) abandoned() bool { return c.kind == Consumer && len(c.members) == 0 }
