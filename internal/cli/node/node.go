// Package node is "chronik node": it lists nodes, and guides them into and out of a cluster.
//
// Each guided command surveys the cluster, makes a plan or refuses (plan.go, which is pure), shows
// the plan, asks, and takes the steps (guide.go). It starts no process: the operator does that.
package node

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/cli/cluster"
	"github.com/chronik/chronik/internal/client/survey"
)

const guided = `

It checks first, shows its steps, and asks. Ctrl+C is safe at any time: moves under
way go on, and the same command continues from there.`

const joinDescription = `join waits for new nodes, and moves a fair share of the partitions to them. Start
them before or after, with an empty directory and --peers that name any member.

Nodes get votes on the metadata until there are three voters. --vote gives them one
in any case, and --vote=false none.`

const drainDescription = `drain moves all replicas off a node, and nothing else. No partition has fewer copies
at any time. The node may be down. It stays a member, keeps its vote, and still gets
new partitions.`

const removeDescription = `remove drains a node, hands its vote to a node that has none, and takes it out of the
cluster. The node may be down; if it runs, it stops.

It refuses if a partition would lose a copy or has no leader to copy from, and if the
quorum would be lost or survive fewer failures.`

const replaceDescription = `replace gives the replicas and the vote of node OLD to node NEW, and removes OLD. It
waits for you to start NEW. OLD may be down.

Without NEW, the node comes back under its own id with an empty directory, as after a
lost disk. Stop it first, and start it when replace says so.`

// Command returns "chronik node".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "node", Short: "List, add, drain, remove and replace nodes"}
	c.AddCommand(listCommand(env), joinCommand(env), drainCommand(env), removeCommand(env), replaceCommand(env))
	return c
}

func listCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the nodes, also those that are down", Example: "  chronik node list", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, s, err := cluster.Survey(cmd.Context(), env)
			if err != nil {
				return err
			}
			return env.Print(s.Nodes, func(p *cli.Page) { cluster.NodeTable(p, s.Nodes) })
		},
	}
}

func joinCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "join ID...", Short: "Give new nodes their partitions and votes", Long: joinDescription,
		Example: "  chronik node join 4 --dry-run", Args: cobra.MinimumNArgs(1),
	}
	vote := c.Flags().Bool("vote", false, "whether they vote on the metadata (default: until three do)")
	stay := c.Flags().Bool("no-balance", false, "move no partitions")
	return guidedCommand(env, c, func(p *plan, s *survey.State, ids []int32) error {
		if !c.Flags().Changed("vote") {
			vote = nil
		}
		p.join(s, ids, vote, !*stay)
		return nil
	})
}

func drainCommand(env *cli.Env) *cobra.Command {
	return guidedCommand(env, &cobra.Command{
		Use: "drain ID", Short: "Move all replicas off a node", Long: drainDescription,
		Example: "  # with 20 MiB/s at most on each node\n  chronik node drain 4 --throttle 20971520 --yes", Args: cobra.ExactArgs(1),
	}, func(p *plan, s *survey.State, ids []int32) error { return p.drain(s, ids[0]) })
}

func removeCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "remove ID", Short: "Drain a node, and take it out of the cluster", Long: removeDescription,
		Example: "  chronik node remove 4 --dry-run", Args: cobra.ExactArgs(1),
	}
	fewer := c.Flags().Bool("fewer-voters", false, "hand its vote to nobody, though the quorum then survives fewer failures")
	return guidedCommand(env, c, func(p *plan, s *survey.State, ids []int32) error { return p.remove(s, ids[0], *fewer) })
}

func replaceCommand(env *cli.Env) *cobra.Command {
	return guidedCommand(env, &cobra.Command{
		Use: "replace OLD [NEW]", Short: "Replace a node by another, or by itself with an empty disk", Long: replaceDescription,
		Example: "  # node 4 takes the place of node 1\n  chronik node replace 1 4 --dry-run\n\n  # node 1 has lost its disk\n  chronik node replace 1 --dry-run",
		Args:    cobra.RangeArgs(1, 2),
	}, func(p *plan, s *survey.State, ids []int32) error {
		if len(ids) == 1 {
			return p.renew(s, ids[0])
		}
		return p.replace(s, ids[0], ids[1])
	})
}

// guidedCommand completes a command whose arguments are ids.
func guidedCommand(env *cli.Env, c *cobra.Command, fill func(*plan, *survey.State, []int32) error) *cobra.Command {
	g := &guide{env: env, plan: newPlan()}
	c.Long += guided
	c.ValidArgsFunction = cluster.CompleteNodes(env)
	c.Flags().BoolVar(&g.dryRun, "dry-run", false, "check and show the steps, and change nothing")
	c.Flags().Int64Var(&g.throttle, "throttle", 0, "`bytes` a second that a node sends or is sent for moves at most (0: no limit)")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		var ids []int32
		for _, word := range args {
			id, err := cluster.ParseNode(word)
			if err != nil {
				return err
			}
			if slices.Contains(ids, id) {
				return cli.Usagef("node %d is named twice", id)
			}
			ids = append(ids, id)
		}
		if g.throttle < 0 {
			return cli.Usagef("--throttle takes no negative number")
		}
		if err := g.check(cmd.Context(), func(s *survey.State) error { return fill(g.plan, s, ids) }); err != nil {
			return err
		}
		return g.run(cmd.Context())
	}
	return c
}
