package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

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
}

// checkHealth surveys the cluster once.
func checkHealth(ctx context.Context, env *cli.Env, skip []health.Area) healthReport {
	var v health.Verdict
	c, s, err := Survey(ctx, env)
	if err != nil {
		s, v = &survey.State{Leader: -1}, health.Unreached(err)
	} else {
		s.Inspect(ctx, c, env.Timeout())
		v = health.Examine(s, skip...)
	}
	for _, f := range v.Findings {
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
		Findings:        v.Findings, Unchecked: v.Unchecked(), Store: s.Store(),
	}
}

// sameAs ignores figures and errors that change all the time, such as the store's.
func (r healthReport) sameAs(o healthReport) bool { return r.essence() == o.essence() }

func (r healthReport) essence() string {
	text := fmt.Sprint(r.Status, r.Nodes, r.Partitions, r.QuorumLeader, r.NodesDown, r.Offline, r.UnderMinISR, r.UnderReplicated, r.Stalled,
		r.Lost, r.Unchecked)
	if r.Status == health.Unknown {
		text += fmt.Sprint(r.Reasons)
	}
	for _, f := range r.Findings {
		text += string(f.Kind)
		if f.Node != nil {
			text += fmt.Sprint(*f.Node)
		}
	}
	return text
}

// counts continues the status in the first line.
func (r healthReport) counts() string {
	switch {
	case r.Nodes > 0:
		return fmt.Sprintf(": %d of %d nodes up, %d of %d partitions in sync",
			r.Nodes-len(r.NodesDown), r.Nodes, r.Partitions-len(r.UnderReplicated), r.Partitions)
	case r.Status == health.Unavailable: // see health.Unreached
		return ": the metadata quorum is lost"
	}
	return ""
}

// describe adds the reasons, the notices and what was not checked. With advice, each has its remedy below it.
func (r healthReport) describe(p *cli.Page, advice bool) {
	advise := func(of func(health.Finding) bool) {
		var lines []string
		for _, f := range r.Findings {
			if !advice || !of(f) {
				continue
			}
			own := []string{f.Meaning + " " + f.Remedy}
			for _, command := range f.Commands {
				own = append(own, "  "+command)
			}
			for _, line := range own {
				if !slices.Contains(lines, line) {
					lines = append(lines, line)
					p.Line("    %s", line)
				}
			}
		}
	}
	for _, reason := range r.Reasons {
		p.Line("  %s", reason)
		advise(func(f health.Finding) bool { return f.Reason == reason })
	}
	for _, notice := range r.Findings {
		if notice.Status != health.Healthy {
			continue
		}
		if notice.Severity == health.Note {
			p.Line("note: %s", notice.Reason)
		} else {
			p.Line("%s: %s", cli.Warn("warning"), notice.Reason)
		}
		advise(func(f health.Finding) bool { return f.Reason == notice.Reason })
	}
	for _, gap := range r.Unchecked {
		p.Line("%s: %s", cli.Warn("not checked"), gap)
	}
}
