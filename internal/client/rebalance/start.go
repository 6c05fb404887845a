package rebalance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/metadata/balance"
)

// Proposal is a plan that has not been started.
type Proposal struct {
	*balance.Plan
	// Even says when the planner takes a broker's load for even.
	Even    balance.Options
	session *session
	up      []int32 // the live brokers
}

// Propose makes the plan that Run would execute, and changes nothing. Options.Cluster has to be set.
func Propose(ctx context.Context, options Options) (*Proposal, error) {
	o := &session{Options: options, admin: options.Cluster}
	s, plan, err := o.propose(ctx)
	if err != nil {
		return nil, err
	}
	if len(s.short) > 0 { // Run prints these as a table
		var raised []string
		for _, x := range s.short {
			raised = append(raised, fmt.Sprintf("%s (%d → %d)", x.Topic, x.Copies, x.Wanted))
		}
		plan.Remarks = append(plan.Remarks, "these topics get more replicas, as the cluster's settings ask for: "+survey.Some(raised)+
			". To leave them as they are, run chronik cluster balance --replication-factor 1 instead")
	}
	return &Proposal{Plan: plan, Even: balance.DefaultOptions(), session: o, up: s.up}, nil
}

// Start sets the throttle and requests all moves, which the cluster then finishes without the caller. That is safe because
// a plan does not count on the disk space that its own moves free. The throttle stays until EndThrottle.
//
// Leaders are elected only for the moves that copy nothing, and only if that works at once. The others are left to
// auto.leader.rebalance.enable.
func (p *Proposal) Start(ctx context.Context) error {
	var moves, elections []*balance.Move
	for i := range p.Moves {
		m := &p.Moves[i]
		if !slices.Equal(m.From, m.To) {
			moves = append(moves, m)
		}
		if m.Elect && len(m.Targets()) == 0 {
			elections = append(elections, m)
		}
	}
	t := &throttle{session: p.session}
	if err := t.set(ctx, moves, p.up); err != nil {
		_ = t.cleanUp(ctx) // it fails where set has failed
		return fmt.Errorf("no partition was moved: %w", err)
	}
	started, refusal := 0, error(nil)
	for some := range slices.Chunk(moves, batchMax) {
		var ask kadm.AlterPartitionAssignmentsReq
		for _, m := range some {
			assign(&ask, m)
		}
		answers, err := p.session.admin.AlterPartitionAssignments(ctx, ask)
		if err != nil { // these moves may have begun, so the throttle stays
			return fmt.Errorf("only %d of %d moves are known to have started; when those are done, plan again for the rest: %w",
				started, len(moves), err)
		}
		n, err := accepted(answers)
		started, refusal = started+n, cmp.Or(refusal, err)
	}
	if refusal != nil && started == 0 {
		return errors.Join(fmt.Errorf("no partition was moved: %w", refusal), t.cleanUp(ctx))
	}
	if refusal != nil {
		return fmt.Errorf("only %d of %d moves have started: %w", started, len(moves), refusal)
	}
	for some := range slices.Chunk(elections, ordersMax) {
		_, _ = p.session.electFirst(ctx, some) // see above
	}
	return nil
}

// Cancel cancels all reassignments that the client may see, and returns their number. The throttle stays.
func Cancel(ctx context.Context, c *client.Cluster) (cancelled int, _ error) {
	moving, err := c.Reassigning(ctx)
	if err != nil {
		return 0, err
	}
	var refusal error
	for some := range slices.Chunk(slices.Collect(maps.Keys(moving)), batchMax) {
		var ask kadm.AlterPartitionAssignmentsReq
		for _, name := range some {
			ask.CancelAssign(name.Topic, int32(name.Partition))
		}
		answers, err := c.AlterPartitionAssignments(ctx, ask)
		if err != nil {
			return cancelled, fmt.Errorf("cancel reassignments: %w", err)
		}
		n, err := accepted(answers)
		cancelled, refusal = cancelled+n, cmp.Or(refusal, err)
	}
	return cancelled, refusal
}

// accepted counts the partitions for which a request has succeeded, and returns the first refusal. A move that has finished
// before it could be cancelled is neither.
func accepted(answers kadm.AlterPartitionAssignmentsResponses) (n int, refusal error) {
	for _, a := range answers.Sorted() {
		switch {
		case a.Err == nil:
			n++
		case refusal == nil && !errors.Is(a.Err, kerr.NoReassignmentInProgress):
			refusal = fmt.Errorf("%s-%d: %w", a.Topic, a.Partition, client.Explain(a.Err, a.ErrMessage))
		}
	}
	return n, refusal
}
