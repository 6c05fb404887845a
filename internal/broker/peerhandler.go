package broker

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/peer"
)

// peerHandler hands what other nodes send to whom it is for. It implements peer.Handler.
type peerHandler struct{ b *clustered }

// Message implements peer.Handler.
func (h peerHandler) Message(from model.NodeID, kind peer.Kind, body []byte) {
	var err error
	switch kind {
	case membership.KindRaft:
		err = peer.StepRaft(h.b.stopping, h.b.quorum, from, body)
	case membership.KindQuestion:
		err = h.b.member.Asked(from, body)
	case membership.KindStarted:
		err = h.b.maybeCampaign()
	case membership.KindAnswer:
		err = h.b.member.Answered(from, body)
	default:
		err = fmt.Errorf("kind %d is not known", kind)
	}
	if err != nil && h.b.stopping.Err() == nil {
		h.b.logger.Debug("a node's message is dropped", "from", from, "kind", kind, "error", err)
	}
}

// Request implements peer.Handler.
func (h peerHandler) Request(ctx context.Context, from model.NodeID, kind peer.Kind, body []byte) ([]byte, error) {
	switch kind {
	case membership.KindRaft:
		return nil, peer.StepRaft(ctx, h.b.quorum, from, body)
	case membership.KindRaftPiece:
		return nil, h.b.raft.TakePiece(ctx, h.b.quorum, from, body)
	case membership.KindCommand:
		return h.b.router.Decide(ctx, body)
	case membership.KindQuorum:
		return h.b.router.DescribeQuorum(), nil
	case membership.KindIndex:
		return h.b.router.Index(), nil
	case membership.KindHeartbeat:
		return h.b.member.HeardBeat(ctx, body)
	case membership.KindPresence:
		return nil, nil
	case membership.KindStanding:
		return h.b.router.Standing(from, body)
	case membership.KindJoin:
		return h.b.router.LetIn(ctx, body)
	case membership.KindMembers:
		return h.b.router.ChangeMembers(ctx, body)
	case membership.KindLoads:
		return h.b.reported()
	case membership.KindAddToTransaction:
		return h.b.transactions.HandleAdd(ctx, body)
	case membership.KindMarkers:
		return h.b.transactions.HandleMarkers(ctx, body)
	case membership.KindAppend:
		return h.b.relay.HandleAppend(ctx, body)
	case membership.KindBounds:
		return h.b.relay.HandleBounds(body)
	case membership.KindShareState:
		return h.b.shares.states.Handle(ctx, body)
	case membership.KindBeginning:
		return h.b.begun(ctx, body)
	case membership.KindPace:
		return nil, h.b.paced(body)
	}
	return nil, fmt.Errorf("requests of kind %d are not known", kind)
}

// Stream implements peer.Handler.
func (h peerHandler) Stream(ctx context.Context, from peer.Hello, s *peer.Stream) {
	h.b.streams.Serve(ctx, from.Node, stream{s})
}

// Lost implements peer.Handler.
func (h peerHandler) Lost(node model.NodeID) {
	h.b.suspects.add(node)
	h.b.namesakes.lost(node)
	h.b.raft.Lost(node)
	h.b.office.ConnectionLost(node)
	if h.b.quorum.Leader() == node {
		go h.b.replaceLeader(node) // ends within a second
	}
}

// Rejected implements peer.Handler. A node that has not been let in yet is the one
// that has to change something; one of a running cluster goes on without the other.
func (h peerHandler) Rejected(node model.NodeID, r *peer.Rejection) {
	if r.Final && !h.b.registered.Load() && h.b.rejections.final(node, r.Address, h.b.addresses(node), h.b.config.Cluster.Peers) {
		h.b.fail(h.b.rejectedBy(node, r))
	}
}
