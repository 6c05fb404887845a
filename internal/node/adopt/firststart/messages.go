package firststart

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
	"github.com/chronik/chronik/internal/node/adopt/plan"
)

const (
	// statusTimeout bounds a request for a status, and transferTimeout one with an inventory or a plan.
	statusTimeout   = time.Second
	transferTimeout = time.Minute
)

// request asks a node for its status. Its field names, and those of status, are sent as JSON.
type request struct {
	Registration controller.RegisterBroker
	Voters       []model.NodeID `json:",omitempty"` // the sender's Options.Voters
	// Inventory is the sender's encoded inventory. It is sent only after a status with WantsInventory.
	Inventory []byte `json:",omitempty"`
	// WantsPlan asks for status.Plan.
	WantsPlan bool `json:",omitempty"`
}

// status is the response to a request.
type status struct {
	// ClusterID is the id of the Kafka cluster, or "" if the responding node was not adopted.
	ClusterID string
	// PlanID identifies the node's stored plan, and is zero if there is none. Plan is the encoded plan, if it was
	// requested. Chosen is set if the node knows that a majority of the voters has stored the plan.
	PlanID model.UUID
	Plan   []byte `json:",omitempty"`
	Chosen bool   `json:",omitempty"`
	// WantsInventory is set by the founder until it has an inventory from the requesting node's current incarnation.
	WantsInventory bool `json:",omitempty"`
	// Blocked is the founder's explanation of why it cannot make the plan yet.
	Blocked string `json:",omitempty"`
}

// submission is what one broker has sent to the founder: its inventory, registration and configured voters. It is
// immutable.
type submission struct {
	plan.Broker
	voters []model.NodeID
}

// Handle answers a peer's request of the kind membership.KindAdoption. n is nil on a node that was not adopted.
func (n *Node) Handle(from model.NodeID, body []byte) ([]byte, error) {
	if n == nil {
		return json.Marshal(status{})
	}
	var r request
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, fmt.Errorf("decode a request about the adoption: %w", err)
	}
	var submitted *submission
	if len(r.Inventory) > 0 {
		i, err := inventory.Decode[inventory.Inventory](r.Inventory)
		switch {
		case err != nil:
			return nil, fmt.Errorf("the inventory of node %d: %w", from, err)
		case i.Node != from || r.Registration.Node != from || i.ClusterID != n.clusterID || i.Metadata == nil:
			return nil, errors.New("the inventory belongs to another node or cluster")
		}
		submitted = &submission{plan.Broker{Inventory: i, Registration: r.Registration}, r.Voters}
	}
	return json.Marshal(n.respond(from, &r, submitted))
}

// respond returns this node's status. On the founder it also records the sender's submission, which may be nil.
func (n *Node) respond(from model.NodeID, r *request, submitted *submission) status {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := status{ClusterID: n.clusterID, Chosen: n.mu.stored.chosen}
	if stored := n.mu.stored; stored.plan != nil {
		s.PlanID = stored.plan.ID
		if r.WantsPlan {
			s.Plan = stored.encoded
		}
	}
	if n.mu.submissions == nil {
		return s
	}
	if submitted != nil {
		n.addSubmissionLocked(submitted)
	}
	have := n.mu.submissions[from]
	s.WantsInventory = have == nil || have.Registration.Incarnation != r.Registration.Incarnation
	s.Blocked = n.mu.blocked
	return s
}

// addSubmissionLocked records a submission. To save memory, inventories whose metadata ends at the same position share
// one copy of the metadata, which is by far their largest part.
func (n *Node) addSubmissionLocked(submitted *submission) {
	for _, other := range n.mu.submissions {
		if kafka := other.Inventory.Metadata; kafka.Position == submitted.Inventory.Metadata.Position {
			submitted.Inventory.Metadata = kafka
		}
	}
	n.mu.submissions[submitted.Inventory.Node] = submitted
}

// sendRequest adds this node's registration and voters to r, sends r to a peer, and returns the peer's status.
func sendRequest(ctx context.Context, o *Options, node model.NodeID, r request) (s status, err error) {
	timeout := statusTimeout
	if r.WantsPlan || len(r.Inventory) > 0 {
		timeout = transferTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	r.Registration = o.Registration
	r.Voters = o.Voters
	body, err := json.Marshal(r)
	if err == nil {
		body, err = o.Network.Request(ctx, node, membership.KindAdoption, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	return s, err
}
