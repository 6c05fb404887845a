package membership

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/retry"
)

// AddVoter promotes a learner to voter on the active controller; see reconfigurer.AddVoter.
func (r *Router) AddVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error {
	_, err := r.changeMembers(ctx, memberChange{AddVoter: &voter{node, directory}})
	return err
}

// RemoveVoter demotes a voter on the active controller, which resigns first if it is that voter; see
// reconfigurer.RemoveVoter.
func (r *Router) RemoveVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error {
	_, err := r.changeMembers(ctx, memberChange{RemoveVoter: &voter{node, directory}})
	return err
}

// Unregister removes a node from the cluster on the active controller; see reconfigurer.Unregister.
func (r *Router) Unregister(ctx context.Context, node model.NodeID) error {
	_, err := r.changeMembers(ctx, memberChange{Unregister: &node})
	return err
}

// notJoinedText ends the refusal of a node that has no cluster itself. Other releases match it: do not change it.
const notJoinedText = "waits to be let into a cluster itself"

// IsNotJoined reports whether a join was refused because the asked node is not in a cluster either.
func IsNotJoined(refused *wire.Error) bool { return strings.HasSuffix(refused.Error(), notJoinedText) }

// HandleJoin serves KindJoin: any node forwards the request to the active controller.
func (r *Router) HandleJoin(ctx context.Context, body []byte) ([]byte, error) {
	j, err := decode[JoinRequest](body)
	if err != nil {
		return nil, err
	}
	if len(r.quorum.Members().Voters) == 0 {
		return encode(memberChangeResponse{Refused: wire.Errorf(kerr.NotController, "node %d %s", r.quorum.Node(), notJoinedText)}), nil
	}
	changed, err := r.changeMembers(ctx, memberChange{Join: &j})
	if _, refused := errors.AsType[*wire.Error](err); err != nil && !refused {
		return nil, err
	}
	return encode(changed), nil
}

// Join asks a node to admit this one to its cluster. A refusal is a *wire.Error.
func Join(ctx context.Context, network Network, to model.NodeID, j JoinRequest) (JoinResponse, error) {
	answer, err := network.Request(ctx, to, KindJoin, encode(j))
	if err != nil {
		return JoinResponse{}, err
	}
	changed, err := decode[memberChangeResponse](answer)
	if err == nil {
		err = changed.err()
	}
	if err == nil && changed.Joined == nil {
		err = fmt.Errorf("node %d has not said where the other nodes are", to)
	}
	if err != nil {
		return JoinResponse{}, err
	}
	return *changed.Joined, nil
}

// changeMembers has the active controller change the cluster's membership, and returns when this node has applied
// the change. While there is no controller it waits, until ctx ends.
func (r *Router) changeMembers(ctx context.Context, change memberChange) (memberChangeResponse, error) {
	for {
		changed := r.changeLocally(ctx, change)
		if leader := r.quorum.Leader(); changed.NotLeader && leader != model.NoNode && leader != r.quorum.Node() {
			var err error
			if changed, err = r.forwardChange(ctx, leader, change); err != nil {
				return changed, err
			}
		}
		if !changed.NotLeader {
			return changed, changed.err()
		}
		if retry.Sleep(ctx, routeRetryBackoff) != nil {
			return changed, fmt.Errorf("change the nodes of the cluster: %w", ctx.Err())
		}
	}
}

func (r *Router) forwardChange(ctx context.Context, leader model.NodeID, change memberChange) (memberChangeResponse, error) {
	answer, err := r.network.Request(ctx, leader, KindMembers, encode(change))
	switch {
	case errors.Is(err, peer.ErrNotSent):
		return memberChangeResponse{NotLeader: true}, nil
	case err != nil:
		return memberChangeResponse{}, fmt.Errorf("change the nodes of the cluster: %w: %w", ErrOutcomeUnknown, err)
	}
	changed, err := decode[memberChangeResponse](answer)
	removed := change.Unregister != nil && *change.Unregister == r.quorum.Node() // then no more metadata arrives here
	if err == nil && changed.Index > 0 && !removed {
		_, err = r.quorum.Await(ctx, func(i *meta.Image) bool { return i.Index >= changed.Index })
	}
	return changed, err
}

// HandleChangeMembers serves KindMembers, which forwardChange sends.
func (r *Router) HandleChangeMembers(ctx context.Context, body []byte) ([]byte, error) {
	change, err := decode[memberChange](body)
	if err != nil {
		return nil, err
	}
	return encode(r.changeLocally(ctx, change)), nil
}

// changeLocally changes the cluster's membership if this node is the active controller.
func (r *Router) changeLocally(ctx context.Context, change memberChange) memberChangeResponse {
	var joined *JoinResponse
	var err error
	switch {
	case change.Join != nil:
		joined, err = r.members.Join(ctx, *change.Join)
	case change.AddVoter != nil:
		err = r.members.AddVoter(ctx, change.AddVoter.Node, change.AddVoter.Directory)
	case change.RemoveVoter != nil:
		err = r.members.RemoveVoter(ctx, change.RemoveVoter.Node, change.RemoveVoter.Directory)
	case change.Unregister != nil:
		err = r.members.Unregister(ctx, *change.Unregister)
	default:
		err = wire.Errorf(kerr.UnsupportedVersion, "the active controller's build does not know this change of the cluster's nodes")
	}
	if _, elsewhere := errors.AsType[*quorum.NotLeaderError](err); elsewhere {
		return memberChangeResponse{NotLeader: true}
	}
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return memberChangeResponse{Refused: refused}
	}
	if err != nil {
		return memberChangeResponse{Failure: err.Error()}
	}
	return memberChangeResponse{Index: r.quorum.Applied().Index, Joined: joined}
}
