package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/tools/cli"
)

// healthReport is the output of "chronik cluster health".
type healthReport struct {
	Time            time.Time     `json:"time"`
	Status          health.Status `json:"status"`
	Reasons         []string      `json:"reasons"`
	Nodes           int           `json:"nodes"`
	Partitions      int           `json:"partitions"`
	QuorumLeader    int32         `json:"quorum_leader"`
	NodesDown       []int32       `json:"nodes_down"`
	Offline         []string      `json:"offline_partitions"`
	UnderMinISR     []string      `json:"under_min_isr_partitions"`
	UnderReplicated []string      `json:"under_replicated_partitions"`
	Stalled         []string      `json:"stalled_partitions"`
	// Lost has the partitions with a replica that may have lost records.
	Lost      []string         `json:"lost_replica_partitions"`
	Findings  []health.Finding `json:"findings"`
	Unchecked []string         `json:"unchecked"`
	Store     *survey.Store    `json:"store,omitempty"`

	verdict    health.Verdict
	quorumLost bool
}

// inspect surveys the cluster for a verdict. Without a quorum the usual client may not connect, so it then asks each node directly.
func inspect(ctx context.Context, env *cli.Env) (*survey.State, error) {
	c, s, err := Survey(ctx, env)
	if err == nil {
		err = s.OldNodes()
	}
	if err == nil {
		s.Inspect(ctx, c, env.Timeout())
		return s, nil
	}
	if o, invalid := env.Options(); invalid == nil && errors.As(err, new(*client.NoQuorumError)) {
		if d, failed := survey.TakeDirect(ctx, o); failed == nil {
			defer d.Close()
			if d.QuorumLost() { // otherwise it has just come back, and the mirrors would go unchecked
				d.AddReports(ctx, d, env.Timeout())
				return d.State, d.OldNodes()
			}
		}
	}
	return nil, err
}

// checkHealth surveys the cluster once.
func checkHealth(ctx context.Context, env *cli.Env, skip []health.Area) healthReport {
	var v health.Verdict
	s, err := inspect(ctx, env)
	if err != nil {
		s, v = &survey.State{Leader: -1}, health.Unreached(err)
	} else {
		v = health.Examine(s, skip...)
	}
	for i := range v.Findings {
		f := &v.Findings[i]
		f.IfGone = env.Suggest(f.IfGone)
		for i, command := range f.Commands {
			f.Commands[i] = env.Suggest(command)
		}
	}
	down := s.Down()
	return healthReport{
		Status: v.Status, Reasons: v.Reasons(), Nodes: len(s.Nodes), Partitions: len(s.Partitions), QuorumLeader: s.Leader, NodesDown: down,
		Offline:         s.Names(func(p *survey.Partition) bool { return p.Offline(down) }),
		UnderMinISR:     s.Names(func(p *survey.Partition) bool { return p.UnderMinISR(down) }),
		UnderReplicated: s.Names(func(p *survey.Partition) bool { return p.UnderReplicated(down) }),
		Stalled:         s.Names(func(p *survey.Partition) bool { return len(p.Stalled) > 0 }),
		Lost:            s.Names(func(p *survey.Partition) bool { return len(p.Lost) > 0 }),
		Findings:        v.Findings, Unchecked: v.Unchecked(), Store: s.Store(), verdict: v, quorumLost: s.QuorumLost(),
	}
}

// sameAs ignores figures and errors that change all the time, such as the store's.
func (r healthReport) sameAs(o healthReport) bool { return r.essence() == o.essence() }

func (r healthReport) essence() string {
	var text strings.Builder
	text.WriteString(fmt.Sprint(r.Status, r.Nodes, r.Partitions, r.QuorumLeader, r.NodesDown, r.Offline, r.UnderMinISR, r.UnderReplicated, r.Stalled,
		r.Lost, r.Unchecked))
	if r.Status == health.Unknown {
		text.WriteString(fmt.Sprint(r.Reasons))
	}
	for _, f := range r.Findings {
		text.WriteString(string(f.Kind))
		if f.Node != nil {
			text.WriteString(fmt.Sprint(*f.Node))
		}
	}
	return text.String()
}

// counts continues the status in the first line.
func (r healthReport) counts() string {
	up := fmt.Sprintf(": %d of %d nodes up", r.Nodes-len(r.NodesDown), r.Nodes)
	switch {
	case r.Nodes == 0:
		return ""
	case r.quorumLost:
		return up
	case r.verdict.Served == r.Partitions && len(r.UnderReplicated) == 0:
		return fmt.Sprintf("%s, %d of %[2]d partitions in sync", up, r.Partitions)
	}
	return fmt.Sprintf("%s, %d of %d partitions served", up, r.verdict.Served, r.Partitions)
}

// describe adds each cause with its effects, and what was not checked. With advice, each has its remedy below it.
func (r healthReport) describe(p *cli.Page, advice bool) {
	for _, f := range r.verdict.Causes() {
		switch {
		case f.Status != health.Healthy:
			p.Line("  %s", f.Reason)
		case f.Severity == health.Note:
			p.Line("note: %s", f.Reason)
		default:
			p.Line("%s: %s", cli.Warn("warning"), f.Reason)
		}
		for _, effect := range f.Effects {
			p.Line("    - %s", effect.What)
		}
		if !advice {
			continue
		}
		if len(f.Effects) == 0 || f.Kind != health.NodeDown { // its effects say what it means
			p.Line("    %s", f.Meaning)
		}
		p.Line("    %s", f.Remedy)
		for _, command := range f.Commands {
			p.Line("      %s", command)
		}
		if f.IfGone != "" {
			p.Line("    Only if node %d is gone for good:", *f.Node)
			p.Line("      %s", f.IfGone)
		}
	}
	for _, g := range r.verdict.Gaps {
		switch {
		case g.Denied:
		case g.Vital:
			p.Line("  %s could not be checked: %s", g.What, g.Why)
		default:
			p.Line("%s: %s: %s", cli.Warn("not checked"), g.What, g.Why)
		}
	}
	if withheld := r.verdict.Withheld(); withheld != "" {
		p.Line("%s", cli.Grey("not checked, for lack of rights: "+withheld))
	}
}
