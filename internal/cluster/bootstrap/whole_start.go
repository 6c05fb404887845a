package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/retry"
)

// This file acts on a survey, while the cluster starts as a whole.

const (
	// surveyBackoff is the pause between surveys while a node waits for others.
	surveyBackoff = 100 * time.Millisecond
	// electRetry is the pause before ElectAfterCopy repeats its commands. A new controller has forgotten them.
	electRetry = 500 * time.Millisecond
)

// wholeStart is what a node remembers between surveys.
type wholeStart struct {
	// copiesEnd is the last index of the newest copy, once several nodes are known to be on older ones. Otherwise it is 0.
	copiesEnd atomic.Uint64
	// proof and lack are written by noteLack, during a turn of contacts.
	proof peer.Hello
	lack  atomic.Pointer[lack]

	mu sync.Mutex
	// electable is since when enough voters have been up for an election, and givable since when survey.mayGiveCopy has held.
	electable, givable time.Time
	given              uint64 // the index of the metadata that this node has given to outdated ones
}

// waited returns the time since the first call for one of the fields.
func (w *wholeStart) waited(since *time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if since.IsZero() {
		*since = time.Now()
	}
	return time.Since(*since)
}

// state returns Hello.State.
func (n *Node) state() peer.State {
	switch why, voters := n.quorum.Withdrawn(), n.voters(); {
	case errors.Is(why, quorum.ErrForgotten):
		return peer.StateOutdated
	case why != nil || len(voters) == 0:
		return peer.StateNoMetadata
	case n.registered.Load() || n.quorum.Leader() != model.NoNode:
		return peer.StateRunning
	}
	return peer.StateStarting
}

// newSurvey adds this node to the answers of askNodes, and notes if they show several old copies.
func (n *Node) newSurvey(answers map[model.NodeID]peer.Hello) survey {
	own := n.Hello()
	own.Node = n.o.Node
	answers[n.o.Node] = own
	s := survey{self: n.o.Node, answers: answers, brokers: n.quorum.Applied().Brokers}
	if s.wholeStart() && s.newest().Node == s.self && s.oldCopies() > 1 {
		n.start.copiesEnd.Store(own.Applied)
	}
	return s
}

// mayTakePart compares this node's metadata with the answers of askNodes, and reports whether it may hear Raft's messages. If the
// cluster starts as a whole, it waits briefly for absent nodes, which may have the newest metadata.
func (n *Node) mayTakePart(ctx context.Context, answers map[model.NodeID]peer.Hello) bool {
	for behind := false; n.state() == peer.StateStarting && n.clusterID() != ""; {
		s, repeated := n.newSurvey(answers), behind
		behind = s.votersBehind()
		for _, h := range s.answers {
			// Of two nodes with different histories the one stops that has been left behind. The errors mean that it stops anyway.
			if h.State == peer.StateRunning || h.AppliedTerm > s.answers[s.self].AppliedTerm {
				_ = n.quorum.CompareHistory(ctx, h.Node, h.Applied, h.AppliedTerm)
			}
		}
		n.noteLack(ctx, s)
		switch newest := s.newest(); {
		case behind && !s.wholeStart() && !repeated:
			// The voters may have elected a leader between their answers and that of the running node. The next round shows that.
		case behind:
			if slices.Contains(newest.Voters, n.o.Node) {
				_ = n.quorum.Outdated(ctx, fmt.Sprintf("node %d has applied entry %d, which no voter has", newest.Node, newest.Applied))
			}
			_ = retry.Sleep(ctx, surveyBackoff) // a survey makes the nodes that are asked take one too
			return false
		case !s.wholeStart() && !n.isOnlyVoter():
			return true
		case n.hasWaited(s):
			if voters, others := s.absent(); len(voters)+len(others) > 0 {
				_ = n.quorum.SkipTerms(ctx)
			}
			if s.isAhead() { // the others may be about to give up waiting for its request for votes
				_ = n.quorum.Campaign(ctx)
			}
			return true
		}
		if retry.Sleep(ctx, surveyBackoff) != nil {
			return false
		}
		answers, _ = n.askNodes(ctx, true)
	}
	return true
}

// hasWaited reports whether this node has held back its vote for long enough.
func (n *Node) hasWaited(s survey) bool {
	wait := s.electionWait(!n.o.Dir.Clean)
	return wait == 0 || n.start.waited(&n.start.electable) >= wait
}

// copyWithoutLeader returns this node's metadata for an outdated node, if the voters were started from copies and this is the newest.
func (n *Node) copyWithoutLeader(ctx context.Context) ([]byte, error) {
	applied, _ := n.quorum.LastApplied()
	n.start.mu.Lock()
	given := n.start.given == applied // the first nodes that have got it are no longer outdated
	n.start.mu.Unlock()
	if !given {
		answers, _ := n.askNodes(ctx, true)
		s := n.newSurvey(answers)
		if !s.mayGiveCopy() {
			return nil, &quorum.NotLeaderError{Leader: model.NoNode}
		}
		_, absent := s.absent()
		if n.start.waited(&n.start.givable) < copyWait && len(absent) > 0 {
			return nil, fmt.Errorf("the nodes %v may have newer metadata", absent)
		}
		n.logger.Warn("The voters were started from old copies of their disks; all go on with this node's metadata, which is the newest",
			"index", applied, "absent", absent)
		n.start.mu.Lock()
		n.start.given, n.start.givable = applied, time.Time{}
		n.start.mu.Unlock()
	}
	return n.quorum.CopyApplied(ctx)
}

// ElectAfterCopy carries out controller.ElectionsAfterCopy, if this node has had the newest of several copies. It returns when ctx ends.
// If the node stops earlier, the remaining partitions wait for an operator's unclean election.
func (n *Node) ElectAfterCopy(ctx context.Context, router *membership.Router) error {
	if end := n.start.copiesEnd.Load(); end > 0 {
		n.electAfterCopy(ctx, router, controller.NewElectionsAfterCopy(n.quorum.Image(), end))
	}
	<-ctx.Done()
	return nil
}

func (n *Node) electAfterCopy(ctx context.Context, router *membership.Router, elections *controller.ElectionsAfterCopy) {
	for {
		var commands []controller.Command
		_, err := n.quorum.Await(ctx, func(image *meta.Image) bool {
			commands = elections.Next(image)
			return len(commands) > 0 || elections.Done()
		})
		if err != nil || elections.Done() {
			return
		}
		for _, command := range commands {
			if _, err := router.Submit(ctx, command); err != nil {
				n.logger.Debug("a command for the elections after a copy is sent again", "type", command.Name(), "error", err)
			}
		}
		if retry.Sleep(ctx, electRetry) != nil {
			return
		}
	}
}
