package cluster

import (
	"context"
	"fmt"
	"slices"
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

const (
	// healthTimeout is the default of --timeout for this command, and checkMin the time that a whole check may take with it. That leaves
	// the process time to start and to print within five seconds.
	healthTimeout = 2 * time.Second
	checkMin      = 4500 * time.Millisecond
)

// checker checks a cluster's health, once or again and again.
type checker struct {
	env     *cli.Env
	timeout time.Duration
	skip    []health.Area
	// answered has the addresses of the nodes that have answered in an earlier check. They stand in for a bootstrap server that restarts.
	answered []string
}

// check surveys the cluster once. It fails only if the flags or the profile cannot be used.
func (c *checker) check(ctx context.Context) (healthReport, error) {
	ctx, cancel := context.WithTimeout(ctx, max(2*c.timeout, checkMin))
	defer cancel()
	preparing, prepared := context.WithTimeout(ctx, c.timeout)
	defer prepared()
	o, err := c.env.OptionsWithin(preparing, c.timeout)
	if err != nil {
		return healthReport{}, err
	}
	s, err := c.inspect(ctx, o)
	return c.report(s, err), nil
}

// inspect asks each node directly. The usual client would choose the node for a request itself, and might wait for one that hangs.
func (c *checker) inspect(ctx context.Context, o client.Options) (*survey.State, error) {
	if err := c.env.CheckBrokers(ctx); err != nil {
		return nil, err
	}
	o.Servers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.Servers, c.answered))))
	d, err := survey.TakeDirect(ctx, o)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	c.answered = nil
	for id := range d.To {
		c.answered = append(c.answered, d.Node(id).Address)
	}
	return d.State, d.Inspect(ctx)
}

// report judges a state, or the failure to get one.
func (c *checker) report(s *survey.State, err error) healthReport {
	var v health.Verdict
	if err != nil {
		s, v = &survey.State{Leader: -1}, health.Unreached(err)
	} else {
		v = health.Examine(s, c.skip...)
	}
	for i := range v.Findings {
		f := &v.Findings[i]
		f.IfGone = c.env.Suggest(f.IfGone)
		for i, command := range f.Commands {
			f.Commands[i] = c.env.Suggest(command)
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
	case r.quorumLost && r.Partitions == 0:
		return up
	case !r.quorumLost && r.verdict.Served == r.Partitions && len(r.UnderReplicated) == 0:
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
