package quorum

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Voters that are started on old copies of their disks begin a second history if they elect a leader without the newest node. Raft does
// not compare committed entries, and would go on with both. So an election that may lack such a node skips terms, which tells the
// entries of the two histories apart, and a node that finds the other history stops.

// forgottenTermsMax is how many terms are skipped at least. Absent nodes may have entries of terms that the others have forgotten.
const forgottenTermsMax = 1000

// errDiverged stops a node that has returned too late for such an election. It cannot follow: the cluster may have used the leader
// epochs and producer ids of the lost entries again, for other records than this node has.
var errDiverged = errors.New("the cluster has lost committed metadata that this node has, as when another voter was started on a " +
	"snapshot of its disk while this one was down. Keep this data directory: it may have the last copy of topics and records " +
	"that the other nodes have forgotten, and so do not report as missing. To go on from it, stop all nodes that still run, " +
	"start the other nodes that have stopped with this message, repeat this node's command with `recover`, and start this node. " +
	"The nodes that still ran then need new directories, and what clients have written to them meanwhile stays only in their old ones. " +
	"To go on without what only this node has, replace it with a new directory, and keep this one")

// SkipTerms makes the next election skip terms, if this node wins it. The number is random, because the lost history may have begun with
// the same election.
func (q *Quorum) SkipTerms(ctx context.Context) error {
	terms := forgottenTermsMax + rand.Uint64N(forgottenTermsMax)
	return q.enqueue(ctx, func(m *Machine) {
		m.termsToSkip = terms
		if m.onlyVoter() { // it gets no pre-vote
			q.held = false
			m.skipAndCampaign()
		}
	})
}

// skipsBeforeElection reports whether a message shows that the election is near for which terms are to be skipped. Skipping earlier
// would depose a leader that this node has not heard from yet.
func (m *Machine) skipsBeforeElection(message *Message) bool {
	if m.leader != 0 {
		m.termsToSkip = 0
	}
	return m.termsToSkip > 0 && message.GetType() == raftpb.MsgPreVoteResp && !message.GetReject()
}

func (m *Machine) skipAndCampaign() {
	m.skipTerms(m.termsToSkip)
	m.termsToSkip = 0
	if err := m.Campaign(); err != nil {
		m.logger.Debug("no election was called", "error", err)
	}
}

func (m *Machine) skipTerms(terms uint64) {
	// Raft has no call to raise its term, but adopts that of any response.
	term := m.node.BasicStatus().GetTerm() + terms
	if err := m.node.Step(&Message{Type: raftpb.MsgAppResp.Enum(), From: new(m.id), To: new(m.id), Term: new(term)}); err != nil {
		m.logger.Debug("no terms were skipped", "error", err)
	}
}

// LastApplied returns the index and the term of the last entry that this node has applied, or zeros if it has withdrawn.
func (q *Quorum) LastApplied() (index, term uint64) {
	last := q.status.Load().applied
	return last.index, last.term
}

// Opened returns the index and the term of the last entry that the log had at the start, or when it was last replaced by a copy.
func (q *Quorum) Opened() (index, term uint64) {
	if end := q.opened.Load(); end != nil {
		return end.index, end.term
	}
	return 0, 0
}

// CompareHistory makes Run fail if the last entry that another node has applied is not of this node's history. It does not wait, and
// takes effect before any later message.
func (q *Quorum) CompareHistory(ctx context.Context, node model.NodeID, index, term uint64) error {
	return q.enqueue(ctx, func(m *Machine) {
		if q.Withdrawn() == nil && q.outdated == nil {
			q.outdated = m.compareEntry(node, logEnd{term, index})
		}
	})
}

// checkSameHistory returns errDiverged if a leader has another entry in the place of one that this node has applied.
func (m *Machine) checkSameHistory(message *Message) error {
	if message.GetType() != raftpb.MsgApp || message.GetTerm() < m.node.BasicStatus().GetTerm() {
		return nil
	}
	theirs := logEnd{message.GetLogTerm(), message.GetIndex()}
	for _, e := range message.GetEntries() {
		if e.GetIndex() <= m.applied {
			theirs = logEnd{e.GetTerm(), e.GetIndex()}
		}
	}
	return m.compareEntry(NodeOf(message.GetFrom()), theirs)
}

// compareEntry returns errDiverged if another node's entry cannot be in one log with those that this node has applied. Terms never
// decrease along a log, which decides about entries that this node has compacted or has never had.
func (m *Machine) compareEntry(node model.NodeID, theirs logEnd) error {
	diverged := theirs.term < m.appliedTerm
	if theirs.index <= m.applied {
		term, err := m.storage.Term(theirs.index)
		diverged = theirs.term > m.appliedTerm || err == nil && term != theirs.term
	}
	if !diverged || EraOf(theirs.index) != EraOf(m.applied) {
		return nil
	}
	return fmt.Errorf("this node has applied entry %d of term %d, and node %d has entry %d of term %d: %w",
		m.applied, m.appliedTerm, node, theirs.index, theirs.term, errDiverged)
}
