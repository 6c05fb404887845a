package cluster

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/client/admin/nodeplan"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/model"
)

const (
	// surveyTimeout bounds each step of the survey that a plan begins with.
	surveyTimeout = 5 * time.Second
	// listedMovesMax bounds the moves that a preview lists.
	listedMovesMax = 100
)

// plan is the preview of draining a node, or of balancing the cluster.
type plan struct {
	// Cordons is set if the node is cordoned first.
	Cordons    bool          `json:"cordons"`
	Partitions int           `json:"partitions"`
	Bytes      int64         `json:"bytes"`
	Nodes      []plannedNode `json:"nodes"`
	Moves      []plannedMove `json:"moves"` // the first listedMovesMax
	Notes      []string      `json:"notes"`
	// A node's stored bytes count as even within Tolerance, a fraction of the average, plus SlackBytes.
	Tolerance  float64 `json:"tolerance"`
	SlackBytes int64   `json:"slack_bytes"`
	// Digest identifies the nodes and replicas that the plan begins with. It leaves out sizes, which change all the time.
	Digest string `json:"digest"`

	cordon   *nodeplan.Step      // nil: none
	proposal *rebalance.Proposal // nil: the node is empty already
}

// plannedNode has each figure of a node before and after the moves.
type plannedNode struct {
	ID       model.NodeID `json:"id"`
	Rack     string       `json:"rack"`
	Replicas [2]int64     `json:"replicas"`
	Leaders  [2]int64     `json:"leaders"`
	Bytes    [2]int64     `json:"bytes"`
}

type plannedMove struct {
	place
	From   []model.NodeID `json:"from"`
	To     []model.NodeID `json:"to"`
	Bytes  int64          `json:"bytes"`
	Reason string         `json:"reason"`
}

// getPlan previews the drain of the query's node. Without a node, it previews balancing.
func getPlan(ctx context.Context, c endpoint.Call) (*plan, error) {
	if !c.Query.Has("node") {
		return makePlan(ctx, c, nil, 0)
	}
	id, err := nodeOf(c)
	if err != nil {
		return nil, err
	}
	return makePlan(ctx, c, &id, 0)
}

// surveyForChange fetches the cluster's state, and fails if its nodes cannot be changed now.
func surveyForChange(ctx context.Context, c endpoint.Call) (*survey.State, error) {
	s, err := survey.Take(ctx, c.Cluster, surveyTimeout)
	if err != nil {
		return nil, err
	}
	if err := nodeplan.CheckChangeable(s); err != nil {
		return nil, refused(err)
	}
	s.AddCordons(ctx, c.Cluster, surveyTimeout)
	return s, nil
}

func refused(why error) error { return endpoint.Conflict("Nothing was changed: %w", why) }

// makePlan plans to drain a node, or to balance if drained is nil. It changes nothing.
func makePlan(ctx context.Context, c endpoint.Call, drained *int32, bytesPerSecond int64) (*plan, error) {
	if err := needAlter(ctx, c); err != nil {
		return nil, err
	}
	s, err := surveyForChange(ctx, c)
	if err != nil {
		return nil, err
	}
	// A plan would count both the old and the new replicas of those partitions, and replace their throttle.
	if busy := s.Names(func(p *survey.Partition) bool { return p.Moving }); len(busy) > 0 {
		return nil, refused(fmt.Errorf("partitions are being reassigned already (%s). Wait until they are done, or cancel the moves",
			survey.Some(busy)))
	}
	steps := nodeplan.New()
	if drained == nil {
		steps.Balance(s)
	} else if err := steps.Drain(s, *drained); err != nil {
		return nil, refused(err)
	}
	if err := steps.CheckCordon(ctx, c.Cluster); err != nil {
		return nil, err
	}
	p := &plan{Nodes: []plannedNode{}, Moves: []plannedMove{}, Notes: steps.Notes, Digest: digest(s), cordon: steps.Find(nodeplan.Cordon)}
	p.Cordons = p.cordon != nil
	move := steps.Find(nodeplan.Drain, nodeplan.Balance)
	if move == nil {
		return p, nil
	}
	if p.proposal, err = rebalance.Propose(ctx, steps.MoveOptions(c.Cluster, move, bytesPerSecond)); err != nil {
		return nil, err
	}
	if err := rebalance.CheckEmptied(p.proposal.Plan, move.Node); err != nil {
		return nil, refused(err)
	}
	p.describe(s)
	return p, nil
}

// describe fills the preview in from the proposal.
func (p *plan) describe(s *survey.State) {
	of := p.proposal
	p.Partitions, p.Bytes, p.Notes = len(of.Moves), of.Bytes(), append(p.Notes, of.Remarks...)
	p.Tolerance, p.SlackBytes = of.Even.Tolerance, of.Even.BytesSlack
	for i, a := range of.Before {
		b := of.After[i]
		p.Nodes = append(p.Nodes, plannedNode{
			ID: a.Broker, Rack: s.Node(int32(a.Broker)).Rack,
			Replicas: [2]int64{a.Replicas, b.Replicas}, Leaders: [2]int64{a.Leaders, b.Leaders}, Bytes: [2]int64{a.Bytes, b.Bytes},
		})
	}
	for _, m := range of.Moves[:min(len(of.Moves), listedMovesMax)] {
		p.Moves = append(p.Moves, plannedMove{place{m.Partition.Topic, int32(m.Partition.Partition)}, m.From, m.To, m.Bytes, m.Reason})
	}
}

func digest(s *survey.State) string {
	var text []byte
	for _, n := range s.Nodes {
		text = fmt.Appendln(text, n.ID, n.State, n.Rack, n.Cordoned)
	}
	for i := range s.Partitions {
		text = fmt.Appendln(text, s.Partitions[i].Name, s.Partitions[i].Replicas)
	}
	return fmt.Sprintf("%x", sha256.Sum256(text))
}
