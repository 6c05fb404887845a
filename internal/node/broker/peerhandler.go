package broker

import (
	"context"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/balancer"
	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
)

// peerHandler dispatches what other nodes send to the components. It implements peer.Handler.
type peerHandler struct{ b *clustered }

// Message implements peer.Handler.
func (h peerHandler) Message(from model.NodeID, kind peer.Kind, body []byte) {
	var err error
	switch kind {
	case membership.KindRaft:
		if h.b.bootstrap.MayHear(from) {
			err = peer.StepRaft(h.b.stopping, h.b.quorum, from, body)
		}
	case membership.KindQuestion:
		err = h.b.member.HandleQuestion(from, body)
	case membership.KindStarted:
		err = h.b.bootstrap.MaybeCampaign()
	case membership.KindAnswer:
		err = h.b.member.HandleAnswer(from, body)
	case membership.KindProducerRoom:
		err = h.b.handleProducerRoom(from, body)
	default:
		err = fmt.Errorf("kind %d is not known", kind)
	}
	if err != nil && h.b.stopping.Err() == nil {
		h.b.logger.Debug("a node's message is dropped", "from", from, "kind", kind, "error", err)
	}
}

// Request implements peer.Handler.
func (h peerHandler) Request(ctx context.Context, from model.NodeID, kind peer.Kind, body []byte) ([]byte, error) {
	if (kind == membership.KindRaft || kind == membership.KindRaftPiece) && !h.b.bootstrap.MayHear(from) {
		return nil, peer.ErrStopped
	}
	switch kind {
	case membership.KindRaft:
		return nil, peer.StepRaft(ctx, h.b.quorum, from, body)
	case membership.KindRaftPiece:
		return nil, h.b.raft.HandlePiece(ctx, h.b.quorum, from, body)
	case membership.KindCommand:
		return h.b.router.HandleCommand(ctx, body)
	case membership.KindQuorum:
		return h.b.router.HandleDescribeQuorum(), nil
	case membership.KindIndex:
		return h.b.router.HandleIndex(), nil
	case membership.KindConfirmedIndex:
		return h.b.router.HandleConfirmedIndex(ctx)
	case membership.KindHeartbeat:
		return h.b.member.HandleHeartbeat(ctx, body)
	case membership.KindBacking:
		return h.b.member.HandleBacking(from, body)
	case membership.KindSettle:
		return nil, h.b.handleSettle(ctx, from, body)
	case membership.KindPing:
		return nil, nil
	case membership.KindRegistration:
		return h.b.router.HandleRegistrationCheck(from, body)
	case membership.KindJoin:
		return h.b.router.HandleJoin(ctx, body)
	case membership.KindMembers:
		return h.b.router.HandleChangeMembers(ctx, body)
	case membership.KindCopy:
		return h.b.bootstrap.HandleCopy(ctx, from, body)
	case membership.KindLoadReport:
		return h.b.handleLoadReport()
	case membership.KindAddToTransaction:
		return h.b.transactions.HandleAdd(ctx, body)
	case membership.KindMarkersByID:
		return h.b.transactions.HandleMarkers(ctx, body)
	case membership.KindInquiry:
		return h.b.transactions.HandleInquiry(ctx, body)
	case membership.KindAppend:
		return h.b.relay.HandleAppend(ctx, body)
	case membership.KindBounds:
		return h.b.relay.HandleBounds(body)
	case membership.KindShareState:
		return h.b.shares.states.Handle(ctx, body)
	case membership.KindRestore:
		return h.b.restores.Handle(ctx, body)
	case membership.KindRestorePoint:
		return h.b.points.Handle(ctx, body)
	case membership.KindStoreProbe:
		return h.b.folder().Handle(ctx, body)
	case membership.KindRepair:
		return h.b.copier().HandleRepair(ctx, body)
	case membership.KindSegment:
		return h.b.repairs.Handle(ctx, body)
	case membership.KindMirrorLeaders:
		return h.b.mirrors.Leaders.Handle(ctx, body)
	case membership.KindMirrorGroups:
		return h.b.mirrors.Groups.Handle(ctx, body)
	case membership.KindMirrorVerify:
		return h.b.mirrors.Verifier.Handle(ctx, body)
	case membership.KindMirrorJob:
		return mirrorJobs{h.b.Broker}.handle(ctx, body)
	case membership.KindRegistry:
		return h.b.registry.Handle(ctx, body)
	case membership.KindFound:
		return h.b.bootstrap.HandleFound(ctx, body)
	case membership.KindAdoption:
		return h.b.adoption.Handle(from, body)
	case membership.KindTicket:
		return h.b.handleTicket(body)
	case membership.KindThrottle:
		return nil, balancer.HandleThrottle(body, h.b.streams.Pace)
	}
	return nil, fmt.Errorf("requests of kind %d are not known", kind)
}

// Stream implements peer.Handler.
func (h peerHandler) Stream(ctx context.Context, from peer.Hello, s *peer.Stream) {
	h.b.streams.Serve(ctx, from.Node, stream{s})
}

// Lost implements peer.Handler.
func (h peerHandler) Lost(node model.NodeID) {
	h.b.suspect(node)
	h.b.bootstrap.ConnectionLost(node)
	h.b.raft.Lost(node)
	h.b.controller.ConnectionLost(node)
	if h.b.quorum.Leader() == node {
		go h.b.replaceLeader(node) // ends within a second
	}
}

// Rejected implements peer.Handler.
func (h peerHandler) Rejected(node model.NodeID, r *peer.Rejection) {
	if !h.b.bootstrap.StopIfLeftOut(node, r) && !h.b.registered.Load() {
		h.b.bootstrap.Rejected(node, r)
	}
}
