package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/nodeplan"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/cluster"
)

// guide runs one plan: it checks it, shows it, asks, and executes its steps.
type guide struct {
	env      *cli.Env
	dryRun   bool
	throttle int64

	cluster *client.Cluster
	plan    *nodeplan.Plan
}

// check calls fill to make the plan, and fails if the plan cannot work. It changes nothing in the cluster.
func (g *guide) check(ctx context.Context, fill func(*survey.State) error) (err error) {
	var s *survey.State
	if g.cluster, err = g.env.Connect(ctx); err != nil {
		return err
	}
	progress := g.env.Progress("checking", 0)
	defer progress.Done()
	if err := g.await(ctx, func(now *survey.State) (bool, error) { s = now; return true, fill(s) }); err != nil {
		return err
	}
	if g.plan.Find(nodeplan.AddVote, nodeplan.RemoveVote, nodeplan.Unregister) != nil {
		if err := cluster.NeedChronik(ctx, g.cluster); err != nil {
			return err
		}
	}
	if err := g.plan.CheckCordon(ctx, g.cluster); err != nil {
		return err
	}
	if leaves := g.plan.Find(nodeplan.Unregister); leaves != nil {
		g.noteDeleted(ctx, leaves.Node)
	}
	if g.throttle > 0 {
		if g.plan.Find(nodeplan.AwaitSync) != nil {
			return cli.Usagef("--throttle limits moves, and a node that comes back under its own id needs none")
		}
		g.plan.Add(nodeplan.EndThrottle, nodeplan.NoNode, "remove all replication throttles, also those of an interrupted run")
	}
	move := g.plan.Find(nodeplan.Drain, nodeplan.Balance)
	if move == nil || g.plan.Find(nodeplan.AwaitNode, nodeplan.Uncordon) != nil || moving(s, move) > 0 {
		return nil // disk space is then checked before the first move
	}
	o := g.plan.MoveOptions(g.cluster, move, g.throttle)
	o.DryRun, o.Planned = true, func(p *balance.Plan) error {
		g.plan.Note("%d partitions change, and %s are copied", len(p.Moves), printable.Bytes(p.Bytes()))
		g.plan.Notes = append(g.plan.Notes, p.Remarks...)
		if note := o.UnevenBytes(p); note != "" {
			g.plan.Note("%s", note)
		}
		return rebalance.CheckEmptied(p, move.Node)
	}
	return rebalance.Run(ctx, o)
}

// noteDeleted adds a note about soft-deleted topics, because draining a node does not move their replicas.
func (g *guide) noteDeleted(ctx context.Context, id int32) {
	kept, _ := client.SoftDeletedTopics(ctx, g.cluster) // Kafka has none, and returns an error
	var names []string
	for _, t := range kept {
		if !slices.Contains(names, t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) > 0 {
		g.plan.Note("soft-deleted topics cannot be undeleted afterwards if they had a replica on node %d; "+
			"run chronik topic undelete first for any that you need: %s", id, survey.Some(names))
	}
}

// run shows the plan, asks, and executes the steps. JSON and YAML output comes last, and says which steps are done.
func (g *guide) run(ctx context.Context) error {
	page := func(p *cli.Page) {
		for _, line := range lines(g.plan) {
			p.Line("%s", line)
		}
	}
	if g.dryRun || len(g.plan.Steps) == 0 {
		return g.env.Print(g.plan, page)
	}
	g.env.Notef("%s", strings.Join(lines(g.plan), "\n"))
	if err := g.env.Confirm("Take these steps?"); err != nil {
		return err
	}
	for i := range g.plan.Steps {
		s := &g.plan.Steps[i]
		g.env.Notef("[%d/%d] %s", i+1, len(g.plan.Steps), s.Description)
		if err := g.execute(ctx, s); err != nil {
			if ctx.Err() != nil {
				err = errors.New("it is not finished; running reassignments continue")
			}
			return errors.Join(fmt.Errorf("step %d: %w\nRun the same command again to resume", i+1, err),
				g.env.Print(g.plan, func(*cli.Page) {}))
		}
		s.Done = true
	}
	return g.env.Print(g.plan, func(p *cli.Page) { p.Line("%s", cli.Good("Done.")) })
}

func lines(p *nodeplan.Plan) []string {
	lines := []string{"Steps:"}
	if len(p.Steps) == 0 {
		lines[0] = "Nothing is to be done."
	}
	for i, s := range p.Steps {
		lines = append(lines, fmt.Sprintf("  %d. %s", i+1, s.Description))
	}
	for _, note := range p.Notes {
		lines = append(lines, "Note: "+note+".")
	}
	return lines
}
