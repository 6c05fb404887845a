package membership

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// The kinds of messages and requests between nodes. The numbers are sent: new kinds go at the end. A comment gives
// the body of the request and, after the arrow, that of the response, or the package that encodes both.
const (
	KindRaft             peer.Kind = iota + 1 // message, or request for a snapshot: package peer
	KindCommand                               // controller.EncodeCommand → commandResponse
	KindHeartbeat                             // controller.Heartbeat → controller.HeartbeatAnswer
	KindQuestion                              // message: controller.Question
	KindAnswer                                // message: controller.Answer
	KindQuorum                                // empty → quorum.Status
	KindIndex                                 // empty → the index of the newest applied image
	KindStarted                               // message: empty; the receiver connects back at once
	KindPing                                  // empty → empty
	KindJoin                                  // to any node: JoinRequest → memberChangeResponse
	KindMembers                               // to the controller: memberChange → memberChangeResponse
	KindLoadReport                            // empty → balance.Report
	KindRaftPiece                             // a part of a large Raft message: package peer
	KindRegistration                          // to any node: the sender's model.BrokerEpoch → registrationStatus
	KindThrottle                              // throttle.Paced → empty
	KindFound                                 // package bootstrap
	KindAddToTransaction                      // package transaction/service
	_                                         // not in use
	KindAppend                                // package relay
	KindBounds                                // package relay
	KindShareState                            // package sharestate
	KindMarkersByID                           // package transaction/service
	KindInquiry                               // package transaction/service
	KindConfirmedIndex                        // KindIndex, after the controller has confirmed its leadership
	KindTicket                                // forward.Ticket → forward.User in JSON
	KindRestore                               // package restore
	KindRestorePoint                          // package restorepoint
	KindMirrorLeaders                         // package mirror/fetch
	KindMirrorGroups                          // package mirror/site
	KindMirrorVerify                          // package mirror/verify
	KindRegistry                              // package node/registry
	KindAdoption                              // package adopt/firststart
	KindCopy                                  // see Copies
	KindStoreProbe                            // package tiering
	KindRepair                                // package tiering
	KindProducerRoom                          // message: producers.Room or null
	KindSettle                                // from a node that stops: its applied index in 8 bytes → empty
	KindSegment                               // package repair
	KindMirrorJob                             // to a dedicated controller: package node/broker
	KindBacking                               // replica.BackingRequest → replica.BackingAnswer
)

// commandResponse is the response to a forwarded command.
type commandResponse struct {
	// Result is the command's result or refusal (controller.EncodeResult).
	Result json.RawMessage `json:"result,omitempty"`
	// NotLeader means that the node is not the active controller.
	NotLeader bool `json:"notLeader,omitempty"`
	// Failure is any other error; the command may have been carried out.
	Failure string `json:"failure,omitempty"`
	// Index is the index of the image that contains the outcome.
	Index uint64 `json:"index,omitempty"`
}

// memberChange is a request to change the cluster's membership; exactly one field is set.
type memberChange struct {
	Join        *JoinRequest  `json:"join,omitempty"`
	AddVoter    *voter        `json:"addVoter,omitempty"`
	RemoveVoter *voter        `json:"removeVoter,omitempty"`
	Unregister  *model.NodeID `json:"unregister,omitempty"`
}

// memberChangeResponse is the response to a memberChange.
type memberChangeResponse struct {
	// Refused is the error to return to the requester.
	Refused *wire.Error `json:"refused,omitempty"`
	// NotLeader means that the node is not the active controller, and has changed nothing.
	NotLeader bool `json:"notLeader,omitempty"`
	// Failure is any other error; the change may have been made.
	Failure string `json:"failure,omitempty"`
	// Index is the index of an image that contains the outcome.
	Index uint64 `json:"index,omitempty"`
	// Joined is set in response to a join.
	Joined *JoinResponse `json:"joined,omitempty"`
}

// err is why the change was not made, or may not have been; nil where it was.
func (c *memberChangeResponse) err() error {
	switch {
	case c.Refused != nil:
		return c.Refused
	case c.NotLeader:
		return ErrNotController
	case c.Failure != "":
		return fmt.Errorf("%w: %s", ErrOutcomeUnknown, c.Failure)
	}
	return nil
}

// registrationStatus is what a node's metadata says about an incarnation of another node. Neither field is set if
// that incarnation is registered, or if the node does not know.
type registrationStatus struct {
	// Replaced means that another incarnation has registered since.
	Replaced bool `json:"replaced,omitempty"`
	// Removed means that the node is not registered any more.
	Removed bool `json:"removed,omitempty"`
}

// voter identifies a node by its id and, if known, its data directory.
type voter struct {
	Node      model.NodeID      `json:"node"`
	Directory model.DirectoryID `json:"directory,omitzero"`
}

// Network sends messages and requests to other nodes. *peer.Network implements it.
type Network interface {
	Send(to model.NodeID, kind peer.Kind, body []byte)
	Request(ctx context.Context, to model.NodeID, kind peer.Kind, body []byte) ([]byte, error)
	Probe(ctx context.Context, node model.NodeID) error
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("membership: BUG: %T cannot be encoded: %v", v, err))
	}
	return b
}

func decode[T any](body []byte) (v T, err error) {
	if err := json.Unmarshal(body, &v); err != nil {
		return v, fmt.Errorf("decode %T: %w", v, err)
	}
	return v, nil
}
