package quorum

import (
	"cmp"
	"errors"

	"go.etcd.io/raft/v3/raftpb"
)

// A voter is unconfirmed from a crash until it hears from a leader. Its disk may have lost its newest writes, as a restored snapshot
// has, which looks exactly like the crash itself (ADR 39). Together with a voter that lags, it could then elect a leader that lacks
// committed entries.
//
// So an unconfirmed voter supports a candidate, itself included, only when it knows where the logs of all other voters end, and none is
// ahead of the candidate. A majority would do for one bad disk, but not for snapshots of all disks. It learns the ends from their
// requests for votes. This only drops messages, so Raft's guarantees are not affected.

// unconfirmedTicks is how long an unconfirmed voter waits for further voters after it has heard from a new one. It is more than two
// election timeouts, within which every voter without a leader asks for votes.
const unconfirmedTicks = 30

// logEnd is the term and the index of a log's last entry.
type logEnd struct{ term, index uint64 }

func (a logEnd) isBehind(b logEnd) bool {
	return cmp.Or(cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index)) < 0
}

// unconfirmed is the state of an unconfirmed voter.
type unconfirmed struct {
	ticks int               // since ends last got a new entry
	ends  map[uint64]logEnd // of other voters; zero for one that is only known not to be ahead of this node
}

// note records where a voter's log ends. A new voter restarts the wait: it may have the best log, and need several rounds to win.
func (u *unconfirmed) note(voter uint64, end logEnd) {
	if _, known := u.ends[voter]; !known {
		u.ticks = 0
	}
	u.ends[voter] = end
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
		u.note(message.GetFrom(), candidate)
	case kind == raftpb.MsgPreVoteResp && !message.GetReject():
		last := m.lastIndex()
		term, err := m.storage.Term(last)
		if err != nil {
			return err
		}
		candidate = logEnd{term, last}
		u.note(message.GetFrom(), logEnd{})
	default:
		return nil
	}
	if len(u.ends) < len(m.conf.GetVoters())-1 {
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
	m.skipTerms(forgottenTermsMax)
}
