package bootstrap

import (
	"cmp"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// voterWait and nonVoterWait are how long a cluster that starts as a whole waits for an absent node before its first election.
	// Nodes that are started together are up by then. A voter on the newest copy is usually missed for longer, since the others lack
	// its vote, or wait for it after a crash.
	voterWait    = time.Second
	nonVoterWait = 3 * time.Second
	// copyWait replaces nonVoterWait once the disks are known to be copies from different moments.
	copyWait = 30 * time.Second
)

// survey is what the nodes have said about their metadata. It decides how a cluster begins whose nodes all start, and so may be on
// copies of their disks (ADR 41).
type survey struct {
	self model.NodeID
	// answers include this node's own.
	answers map[model.NodeID]peer.Hello
	// brokers are those of this node's metadata.
	brokers meta.Brokers
}

// wholeStart reports whether no node has been running.
func (s survey) wholeStart() bool {
	for _, h := range s.answers {
		if h.State == peer.StateRunning {
			return false
		}
	}
	return true
}

// newest returns the answer of the node that has applied the latest entry. This node wins a tie.
func (s survey) newest() peer.Hello {
	newest := s.answers[s.self]
	for _, h := range s.answers {
		if isNewer(h, newest) {
			newest = h
		}
	}
	return newest
}

// isNewer reports whether a has applied a later entry than b. The term counts first, since a node that the others have left behind may
// have a longer log.
func isNewer(a, b peer.Hello) bool {
	return cmp.Or(cmp.Compare(a.AppliedTerm, b.AppliedTerm), cmp.Compare(a.Applied, b.Applied)) > 0
}

// lackOf returns which voters lack the entry that proof has applied, or nil unless this node is one of them. A voter with metadata that
// makes no claim about its log may have the entry.
func (s survey) lackOf(proof peer.Hello) *lack {
	l := &lack{proof: proof}
	for _, node := range s.answers[s.self].Voters {
		h, answered := s.answers[node]
		if !answered {
			l.silent = append(l.silent, node)
		}
		if len(h.Voters) == 0 || h.Logged > 0 && h.Logged < proof.Applied {
			l.voters = append(l.voters, node)
		}
	}
	if !slices.Contains(l.voters, s.self) {
		return nil
	}
	return l
}

// count returns how many of the nodes have answered in one of the states.
func (s survey) count(nodes []model.NodeID, states ...peer.State) (n int) {
	for _, node := range nodes {
		if h, ok := s.answers[node]; ok && slices.Contains(states, h.State) {
			n++
		}
	}
	return n
}

// absent returns the members that have not answered, sorted: the voters that this node knows, and the other brokers.
func (s survey) absent() (voters, others []model.NodeID) {
	own := s.answers[s.self].Voters
	for _, node := range own {
		if _, ok := s.answers[node]; !ok {
			voters = append(voters, node)
		}
	}
	for _, b := range s.brokers.Sorted() {
		if _, ok := s.answers[b.ID]; !ok && !slices.Contains(own, b.ID) {
			others = append(others, b.ID)
		}
	}
	return voters, others
}

// electionWait returns how long this node holds back its vote for absent nodes. After a crash the quorum itself waits for voters.
func (s survey) electionWait(crashed bool) time.Duration {
	own := s.answers[s.self].Voters
	switch voters, others := s.absent(); {
	case !slices.Contains(own, s.self) || 2*s.count(own, peer.StateStarting) <= len(own):
		return 0 // no election depends on this node yet
	case !s.wholeStart():
		return 0 // a node that has been running has the newest metadata, or nearly
	case len(others) > 0:
		return nonVoterWait
	case len(voters) > 0 && !crashed:
		return voterWait
	}
	return 0
}

// votersBehind reports whether all voters lack an entry that a node without a vote has applied. A majority of them has had it, so they
// are old copies, and Raft would never look at that node's log.
func (s survey) votersBehind() bool {
	newest := s.newest()
	for _, node := range newest.Voters {
		h := s.answers[node]
		if h.State != peer.StateOutdated && (h.State != peer.StateStarting || h.Logged == 0 || h.Logged >= newest.Applied) {
			return false
		}
	}
	return len(newest.Voters) > 0
}

// isAhead reports whether this node is the newest voter, and has applied an entry that most voters lack.
func (s survey) isAhead() bool {
	own, lacking := s.answers[s.self], 0
	for _, node := range own.Voters {
		if h, ok := s.answers[node]; ok && h.Logged < own.Applied {
			lacking++
		}
	}
	return s.newest().Node == s.self && slices.Contains(own.Voters, s.self) && 2*lacking > len(own.Voters)
}

// oldCopies returns how many nodes are known to be on old copies.
func (s survey) oldCopies() (n int) {
	for node, h := range s.answers {
		if h.State == peer.StateOutdated || rejectOutdated(h, s.brokers.ByID(node), s.answers[s.self].AppliedTerm) != nil {
			n++
		}
	}
	return n
}

// mayGiveCopy reports whether this node may give its metadata to outdated nodes in the place of a leader.
//
// That is so if they keep the voters from electing one, and nothing newer can come: every voter has answered, none has damaged metadata,
// and none has applied more. The outdated ones have less than the node that has proved them so. One old copy, a voter that lags and one
// that is down therefore still wait for the third. A node without a vote may have been running.
func (s survey) mayGiveCopy() bool {
	voters := s.answers[s.self].Voters
	return len(voters) > 0 && s.newest().Node == s.self &&
		s.count(voters, peer.StateStarting, peer.StateOutdated) == len(voters) && 2*s.count(voters, peer.StateStarting) <= len(voters)
}
