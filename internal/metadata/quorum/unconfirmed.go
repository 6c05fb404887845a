package quorum

import (
	"cmp"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
)

// A voter is unconfirmed from a crash until it hears from a leader. Its disk may have lost its newest writes, as a restored snapshot
// has, which looks exactly like the crash itself (ADR 39). Together with a voter that lags, it could then elect a leader that lacks
// committed entries.
//
// So an unconfirmed voter supports a candidate, itself included, only when it knows where the logs of a majority of the voters end,
// without its own, and none is ahead of the candidate. It learns that from their requests for votes. This only drops messages, so
// Raft's guarantees are not affected.

// unconfirmedTicks is how long an unconfirmed voter waits for further voters after it has heard from the first. It is more than two
// election timeouts, within which every voter without a leader asks for votes.
const unconfirmedTicks = 30

// forgottenTermsMax is how many terms a voter skips when it has waited in vain. The absent voters may have entries of terms that
// this one has forgotten, and checkSameHistory tells entries apart by their terms.
const forgottenTermsMax = 1000

// logEnd is the term and the index of a log's last entry.
type logEnd struct{ term, index uint64 }

func (a logEnd) isBehind(b logEnd) bool {
	return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index)) < 0
}

// unconfirmed is the state of an unconfirmed voter.
type unconfirmed struct {
	ticks int               // since ends got its first entry
	ends  map[uint64]logEnd // of other voters; zero for one that is only known not to be ahead of this node
}

var errUnconfirmed = errors.New("this node has crashed, and waits for more voters before it votes")

// checkConfirmed returns errUnconfirmed for a message that would make this node support a candidate too early.
func (m *Machine) checkConfirmed(message *Message) error {
	if m.leader != 0 {
		m.unconfirmed = nil
	}
	u := m.unconfirmed
	if u == nil {
		return nil
	}
	var candidate logEnd
	switch kind := message.GetType(); {
	case kind == raftpb.MsgPreVote:
		candidate = logEnd{message.GetLogTerm(), message.GetIndex()}
		u.ends[message.GetFrom()] = candidate
	case kind == raftpb.MsgPreVoteResp && !message.GetReject():
		last := m.lastIndex()
		term, err := m.storage.Term(last)
		if err != nil {
			return err
		}
		candidate = logEnd{term, last}
		u.ends[message.GetFrom()] = logEnd{}
	default:
		return nil
	}
	if voters := len(m.conf.GetVoters()); len(u.ends) < min(voters/2+1, voters-1) {
		return errUnconfirmed
	}
	for _, end := range u.ends {
		if candidate.isBehind(end) {
			return errUnconfirmed
		}
	}
	return nil
}

// tickUnconfirmed ends the wait for other voters when its time is up.
func (m *Machine) tickUnconfirmed() {
	u := m.unconfirmed
	if u == nil || m.leader != 0 || len(u.ends) == 0 {
		return
	}
	u.ticks++
	if u.ticks < unconfirmedTicks {
		return
	}
	m.unconfirmed = nil
	// Raft has no call to raise its term, but adopts that of any response.
	term := m.node.BasicStatus().GetTerm() + forgottenTermsMax
	if err := m.node.Step(&Message{Type: raftpb.MsgAppResp.Enum(), From: new(m.id), To: new(m.id), Term: new(term)}); err != nil {
		m.logger.Debug("no terms were skipped", "error", err)
	}
}

// errDiverged stops a node that has returned too late for such an election. It cannot follow: the cluster may have used the leader
// epochs and producer ids of the lost entries again, for other records than this node has.
var errDiverged = errors.New("the cluster has lost committed metadata that this node has, as when another voter was started on a " +
	"snapshot of its disk while this one was down: keep this data directory, which may have records that the cluster lacks, " +
	"and replace it like a lost disk")

// checkSameHistory returns errDiverged if a leader has another entry in the place of one that this node has applied. Raft does not
// compare committed entries, and would go on with both histories.
func (m *Machine) checkSameHistory(message *Message) error {
	if message.GetType() != raftpb.MsgApp || message.GetIndex() > m.applied || message.GetTerm() < m.node.BasicStatus().GetTerm() {
		return nil
	}
	theirs := logEnd{message.GetLogTerm(), message.GetIndex()}
	for _, e := range message.GetEntries() {
		if e.GetIndex() <= m.applied {
			theirs = logEnd{e.GetTerm(), e.GetIndex()}
		}
	}
	if term, err := m.storage.Term(theirs.index); err == nil && term != theirs.term {
		return fmt.Errorf("entry %d has term %d here, and term %d on node %d: %w",
			theirs.index, term, theirs.term, NodeOf(message.GetFrom()), errDiverged)
	}
	return nil
}
