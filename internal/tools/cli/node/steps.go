package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client/admin/nodeplan"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/client/rebalance"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/cluster"
)

// lateEffectTimeout is how long to wait for the effect of a change whose request has failed.
const lateEffectTimeout = 2 * time.Second

// execute runs one step, and returns when the cluster shows its effect.
func (g *guide) execute(ctx context.Context, st *nodeplan.Step) error {
	progress := g.env.Progress(activity(st), 0)
	defer progress.Done()
	id := model.NodeID(st.Node)
	switch st.Action {
	case nodeplan.AwaitNode:
		if err := g.noteStart(ctx, st.Node); err != nil {
			return err
		}
		return g.awaitNode(ctx, st.Node, survey.Node.Runs)
	case nodeplan.AwaitSync:
		return g.awaitNode(ctx, st.Node, func(n survey.Node) bool {
			progress.Set(int64(n.Replicas-n.OutOfSync), int64(n.Replicas))
			return n.Serves() && n.OutOfSync == 0 && !g.unready(ctx, n.ID)
		})
	case nodeplan.AddVote:
		return g.awaitEffect(ctx, g.cluster.AddVoter(ctx, id), st.Node, survey.Node.Votes)
	case nodeplan.RemoveVote:
		return g.awaitEffect(ctx, g.cluster.RemoveVoter(ctx, id), st.Node, func(n survey.Node) bool { return !n.Votes() })
	case nodeplan.Cordon, nodeplan.Uncordon:
		shows := func(n survey.Node) bool { return n.Cordoned == (st.Action == nodeplan.Cordon) }
		return g.awaitEffect(ctx, st.SetCordon(ctx, g.cluster), st.Node, shows)
	case nodeplan.Drain, nodeplan.Balance:
		return g.move(ctx, st, progress)
	case nodeplan.Unregister:
		// Topics may have been created since the drain.
		if err := g.move(ctx, &nodeplan.Step{Action: nodeplan.Drain, Node: st.Node}, progress); err != nil {
			return err
		}
		return g.awaitEffect(ctx, g.cluster.Unregister(ctx, id), st.Node, func(n survey.Node) bool { return n.State == "" })
	case nodeplan.EndThrottle:
		return rebalance.EndThrottle(ctx, g.plan.MoveOptions(g.cluster, st, g.throttle))
	}
	panic("node: BUG: unknown action " + st.Action)
}

// activity names a running step in the progress line, which has to be short.
func activity(st *nodeplan.Step) string {
	if st.Action == nodeplan.AwaitNode {
		return fmt.Sprintf("waiting for you to start node %d", st.Node)
	}
	if st.Action == nodeplan.AwaitSync {
		return "replicas in sync"
	}
	return strings.ReplaceAll(string(st.Action), "_", " ")
}

// await surveys the cluster until try is done. Nodes come and go meanwhile, so it tolerates failing surveys for --timeout.
func (g *guide) await(ctx context.Context, try func(*survey.State) (bool, error)) error {
	good := time.Now()
	return cluster.Await(ctx, func() (bool, error) {
		s, err := survey.Take(ctx, g.cluster, g.env.Timeout())
		if err == nil {
			err = nodeplan.CheckChangeable(s)
		}
		switch {
		case err == nil:
			s.AddCordons(ctx, g.cluster, g.env.Timeout())
			defer func() { good = time.Now() }()
			return try(s)
		case time.Since(good) > g.env.Timeout():
			return false, err
		}
		return false, nil
	})
}

func (g *guide) awaitNode(ctx context.Context, id int32, done func(survey.Node) bool) error {
	return g.await(ctx, func(s *survey.State) (bool, error) { return done(s.Node(id)), nil })
}

// awaitEffect waits until a change shows in a node's state. failure is the error of the change's request, which counts
// only if the effect does not appear: a removed node may stop before it answers, and the retried request is then
// rejected.
func (g *guide) awaitEffect(ctx context.Context, failure error, id int32, done func(survey.Node) bool) error {
	if failure != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lateEffectTimeout)
		defer cancel()
	}
	if err := g.awaitNode(ctx, id, done); err != nil {
		return cmp.Or(failure, err)
	}
	return nil
}

// errStale means that a balance plan was made from the stale metadata of a lagging node.
var errStale = errors.New("the plan lacks a node")

// move drains or balances. It first waits for the reassignments of an earlier run, and repeats a drain until the node is empty.
func (g *guide) move(ctx context.Context, st *nodeplan.Step, progress *cli.Progress) error {
	earlier := 0
	return g.await(ctx, func(s *survey.State) (bool, error) {
		if st.Action == nodeplan.Drain && s.Node(st.Node).Replicas == 0 {
			return true, nil
		}
		if n := moving(s, st); n > 0 {
			if earlier == 0 {
				g.env.Notef("Waiting for running reassignments (%d). "+
					"If they are throttled, chronik cluster balance --end-throttle lifts that.", n)
			}
			earlier = max(earlier, n)
			progress.Set(int64(earlier-n), int64(earlier))
			return false, nil
		}
		o := g.plan.MoveOptions(g.cluster, st, g.throttle)
		o.Progress = func(done, all int) { progress.Set(int64(done), int64(all)) }
		o.Planned = func(p *balance.Plan) error {
			for _, id := range s.IDs(survey.Node.Serves) {
				if !slices.ContainsFunc(p.Before, func(x balance.Share) bool { return x.Broker == model.NodeID(id) }) {
					return errStale
				}
			}
			// The plan that was shown lacks this note if a node had yet to be started.
			if note := o.UnevenBytes(p); note != "" && !slices.Contains(g.plan.Notes, note) {
				g.env.Notef("Note: %s.", note)
			}
			return rebalance.CheckEmptied(p, st.Node)
		}
		if err := rebalance.Run(ctx, o); !errors.Is(err, errStale) {
			return st.Action == nodeplan.Balance, err
		}
		return false, nil
	})
}

// moving counts the running reassignments that a step has to wait for.
func moving(s *survey.State, st *nodeplan.Step) int {
	return len(s.Names(func(p *survey.Partition) bool {
		return p.Moving && (st.Action == nodeplan.Balance || slices.Contains(p.Replicas, st.Node))
	}))
}

// unready reports whether the node's /readyz says that it is not ready; it is false if the admin listener is
// unreachable. An ISR that could not shrink still lists a replica whose disk was lost, and the Kafka protocol does not
// reveal that.
func (g *guide) unready(ctx context.Context, id int32) bool {
	status, answered := errors.AsType[*cli.StatusError](g.env.Admin(ctx, id, "/readyz", new([]byte)))
	return answered && status.Code == http.StatusServiceUnavailable
}
