package bootstrap

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// foundBackoff is the pause between attempts to found a cluster.
	foundBackoff = 100 * time.Millisecond
	// foundTimeout bounds one round of requests to the other voters.
	foundTimeout = time.Second
)

// foundRequest is sent between voters that found a cluster by agreement. It asks for the receiver's voterState;
// with an image it also offers the cluster's initial metadata.
type foundRequest struct {
	Voters []model.NodeID `json:"voters,omitempty"`
	Image  []byte         `json:"image,omitempty"`
}

// voterState returns what this node reports to the other voters.
func (n *Node) voterState() voterState {
	voters := n.voters()
	s := voterState{New: len(voters) == 0, Registration: n.o.Registration(), ConfiguredID: n.o.ClusterID}
	switch {
	case n.o.Adopted, len(voters) == 0 && (n.o.Dir.ClusterID() != "" || n.exists.Load()):
		s.New = false // so that no empty cluster is founded in its place
	case s.New && n.o.Agreement:
		s.Voters = n.InitialVoters()
	case !s.New && n.clusterID() == "":
		s.Bootstrapped, s.Voters = true, voters
	}
	return s
}

// found founds a cluster by agreement (ADR 22), until there is a leader or ctx ends. Every node that has the
// initial image and nothing more passes it on, because the node that made it may be gone.
func (n *Node) found(ctx context.Context) {
	var states map[model.NodeID]voterState
	listened := time.Now().Add(ListenBeforeFounding)
	for {
		applied, voters := n.quorum.Applied(), n.voters()
		switch {
		case n.quorum.Withdrawn() != nil:
			return
		case len(voters) == 0 && n.o.Agreement && !n.o.Adopted:
			if time.Now().After(listened) {
				states = n.tryToFound(ctx, states)
			}
		case len(voters) == 0, n.quorum.Leader() != model.NoNode, applied.Index != quorum.BeginningIndex || applied.ClusterID == "":
			return
		default:
			if !n.o.Adopted {
				n.askVoters(ctx, voters, foundRequest{Voters: voters, Image: meta.EncodeSnapshot(applied)})
			}
			if err := n.MaybeCampaign(); err != nil {
				n.logger.Debug("no election was called", "error", err)
			}
		}
		if retry.Sleep(ctx, foundBackoff) != nil {
			return
		}
	}
}

// tryToFound asks the other voters for their states, and founds the cluster if that is up to this node. It returns
// the states, which the next attempt takes as earlier.
func (n *Node) tryToFound(ctx context.Context, earlier map[model.NodeID]voterState) map[model.NodeID]voterState {
	own := n.voterState()
	states := n.askVoters(ctx, own.Voters, foundRequest{})
	configured := own.ConfiguredID
	for _, s := range states {
		if configured = cmp.Or(configured, s.ConfiguredID); s.ConfiguredID != "" && !model.SameClusterID(configured, s.ConfiguredID) {
			return nil // the two refuse each other's handshakes, and log that
		}
	}
	image, blocked, err := initialImage(own, earlier, states, newClusterID(configured))
	n.blockers.Store(&blocked)
	if err == nil && image != nil && ctx.Err() == nil {
		n.logger.Info("All voters are up and empty: founding a new cluster", "cluster", image.ClusterID, "voters", own.Voters)
		err = n.quorum.Begin(ctx, own.Voters, image)
	}
	if err != nil && !errors.Is(err, quorum.ErrBegun) && ctx.Err() == nil {
		n.logger.Warn("Founding the cluster has failed", "error", err)
	}
	return states
}

// askVoters sends a request to all other voters, and returns the states of those that have answered.
func (n *Node) askVoters(ctx context.Context, voters []model.NodeID, request foundRequest) map[model.NodeID]voterState {
	ctx, cancel := context.WithTimeout(ctx, foundTimeout)
	defer cancel()
	body, err := json.Marshal(request)
	if err != nil {
		panic("bootstrap: BUG: a request cannot be encoded: " + err.Error())
	}
	var mu sync.Mutex
	states := make(map[model.NodeID]voterState)
	var asking sync.WaitGroup
	for _, node := range voters {
		if node == n.o.Node {
			continue
		}
		asking.Go(func() {
			response, err := n.network.Request(ctx, node, membership.KindFound, body)
			var s voterState
			if err == nil {
				err = json.Unmarshal(response, &s)
			}
			if err != nil || s.Registration.Node != node {
				n.logger.Debug("a voter has not reported its state", "asked", node, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			states[node] = s
		})
	}
	asking.Wait()
	return states
}

// HandleFound serves membership.KindFound: it adopts the initial image, if one is offered, and returns this node's state.
func (n *Node) HandleFound(ctx context.Context, body []byte) ([]byte, error) {
	var request foundRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, fmt.Errorf("decode a request to found a cluster: %w", err)
	}
	if len(request.Image) > 0 {
		image, err := meta.DecodeSnapshot(request.Image)
		if err != nil {
			return nil, err
		}
		err = checkInitialImage(n.voterState(), request.Voters, image)
		if err == nil {
			n.logger.Info("Another voter has founded the cluster", "cluster", image.ClusterID, "voters", request.Voters)
			err = n.quorum.Begin(ctx, request.Voters, image)
		}
		if err != nil && !errors.Is(err, quorum.ErrBegun) {
			return nil, err
		}
	}
	return json.Marshal(n.voterState())
}
