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
	KindPing                                  // empty → Member.PingAnswer
	KindJoin                                  // to any node: JoinRequest → memberChangeResponse
	KindMembers                               // to the controller: memberChange → memberChangeResponse
	KindLoadReport                            // empty → balance.Report
	KindRaftPiece                             // a part of a large Raft message: package peer
	KindRegistration                          // to any node: the sender's model.BrokerEpoch → registrationStatus
	KindThrottle                              // since Protocol2: throttle.Paced → empty
	KindFound                                 // package bootstrap
	KindAddToTransaction                      // since Protocol3: package transaction/service
	KindMarkers                               // since Protocol3: package transaction/service
	KindAppend                                // since Protocol3: package relay
	KindBounds                                // since Protocol3: package relay
	KindShareState                            // since Protocol3: package sharestate
	KindMarkersByID                           // since Protocol4: KindMarkers with topic ids
	KindInquiry                               // since Protocol4: package transaction/service
	KindConfirmedIndex                        // since Protocol4: KindIndex, after the controller has confirmed its leadership
	KindTicket                                // since Protocol4: forward.Ticket → forward.User in JSON
	KindRestore                               // since Protocol4: package restore
	KindRestorePoint                          // since Protocol4: package restorepoint
	KindMirrorLeaders                         // since Protocol4: package mirror/fetch
	KindMirrorGroups                          // since Protocol4: package mirror/site
	KindMirrorVerify                          // since Protocol4: package mirror/verify
	KindRegistry                              // since Protocol4: package node/registry
	KindAdoption                              // since Protocol4: package adopt/firststart
	KindCopy                                  // since Protocol5: see Copies
	KindStoreProbe                            // since Protocol5: package tiering
	KindRepair                                // since Protocol5: package tiering
	KindProducerRoom                          // message, which nodes before Protocol5 drop: producers.Room or null
	KindSettle                                // from a node that stops: its applied index in 8 bytes → empty; earlier releases refuse it
	KindSegment                               // package repair; earlier releases answer that they do not know it
	KindMirrorJob                             // to a dedicated controller, which earlier releases cannot be: package node/broker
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
	RequestSince(ctx context.Context, since model.Protocol, to model.NodeID, kind peer.Kind, body []byte) ([]byte, error)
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
