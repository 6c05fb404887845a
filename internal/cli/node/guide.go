package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/balance"
	"github.com/chronik/chronik/internal/balance/remote"
	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/cli/cluster"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/survey"
)

const startHint = `Start it with an empty directory, the settings of the other nodes, and without --bootstrap:
  chronik-server --node-id %d --data-dir DIR --advertised-addr HOST raft-cluster --raft-addr HOST:PORT --peers ID@HOST:PORT
--peers names the id and the --raft-addr of any node that is up.`

// guide leads the operator through one plan.
type guide struct {
	env      *cli.Env
	dryRun   bool
	throttle int64

	cluster *client.Cluster
	plan    *plan
}

func (p *plan) find(actions ...action) *step {
	if i := slices.IndexFunc(p.Steps, func(s step) bool { return slices.Contains(actions, s.Action) }); i >= 0 {
		return &p.Steps[i]
	}
	return nil
}

// check has the plan filled, or refuses. It changes nothing in the cluster.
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
	if g.plan.find(addVote, removeVote, unregister) != nil {
		if err := cluster.NeedChronik(ctx, g.cluster); err != nil {
			return err
		}
	}
	if leaves := g.plan.find(unregister); leaves != nil {
		g.noteDeleted(ctx, leaves.Node)
	}
	if g.throttle > 0 {
		if g.plan.find(awaitSync) != nil {
			return cli.Usagef("--throttle limits moves, and a node that comes back under its own id needs none")
		}
		g.plan.add(endThrottle, noNode, "remove all replication throttles, also those of an interrupted run")
	}
	move := g.plan.find(drain, even)
	if move == nil || g.plan.find(awaitNode) != nil || moving(s, move) > 0 {
		return nil // room is checked before the first move
	}
	o := g.options(move)
	o.DryRun, o.Planned = true, func(p *balance.Plan) error {
		g.plan.note("%d partitions change, and %s are copied", len(p.Moves), balance.Bytes(p.Bytes()))
		g.plan.Notes = append(g.plan.Notes, p.Remarks...)
		return empties(p, move.Node)
	}
	return remote.Run(ctx, o)
}

// noteDeleted names the deleted topics that the cluster still keeps. No drain moves them.
func (g *guide) noteDeleted(ctx context.Context, id int32) {
	kept, _ := client.KeptTopics(ctx, g.cluster) // an earlier release keeps none, and says so by an error
	var names []string
	for _, t := range kept {
		names = append(names, t.Name)
	}
	if len(names) > 0 {
		g.plan.note("deleted topics cannot be brought back afterwards if they had a replica on node %d; run chronik topic undelete first for any that you need: %s", id, survey.Some(names))
	}
}

// run shows the plan, asks, and takes the steps. JSON and YAML come last, and say which are done.
func (g *guide) run(ctx context.Context) error {
	page := func(p *cli.Page) {
		for _, line := range g.plan.lines() {
			p.Line("%s", line)
		}
	}
	if g.dryRun || len(g.plan.Steps) == 0 {
		return g.env.Print(g.plan, page)
	}
	g.env.Notef("%s", strings.Join(g.plan.lines(), "\n"))
	if err := g.env.Confirm("Take these steps?"); err != nil {
		return err
	}
	for i := range g.plan.Steps {
		s := &g.plan.Steps[i]
		g.env.Notef("[%d/%d] %s", i+1, len(g.plan.Steps), s.Description)
		if err := g.take(ctx, s); err != nil {
			if ctx.Err() != nil {
				err = errors.New("it is not finished; moves under way go on")
			}
			return errors.Join(fmt.Errorf("step %d: %w\nRun the same command again to go on", i+1, err), g.env.Print(g.plan, func(*cli.Page) {}))
		}
		s.Done = true
	}
	return g.env.Print(g.plan, func(p *cli.Page) { p.Line("%s", cli.Good("Done.")) })
}

func (p *plan) lines() []string {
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
