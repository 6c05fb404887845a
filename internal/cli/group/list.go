package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/coordinator/group/insight"
)

func listCommand(env *cli.Env) *cobra.Command {
	var topic string
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List groups with their lag",
		Long: `List groups of all types. LAG counts the records that a group has not read, and AGE is
the age of the oldest of them. A figure that is not known is "-", or null in JSON.
Apache Kafka does not tell the age.

If a node does not answer, the groups of the others are listed, and the exit code is 1.`,
		Example: "  chronik group list\n  chronik group list --topic orders --format json",
		Args:    cobra.NoArgs,
		RunE:    connected(env, func(s session, ctx context.Context, _ []string) error { return s.list(ctx, topic) }),
	}
	cmd.Flags().StringVarP(&topic, "topic", "t", "", "only the groups that have offsets of this `topic`, with their lag in it")
	cli.CompleteFlag(cmd, "topic", env.CompleteTopics)
	return cmd
}

func (s session) list(ctx context.Context, topic string) error {
	nodes, err := s.cluster.ListBrokers(ctx)
	if err != nil {
		return fmt.Errorf("list the nodes: %w", err)
	}
	progress := s.env.Progress("asking the nodes", int64(len(nodes)))
	parts, failures := make([][]*summary, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			listing := s.retry(ctx, func(ctx context.Context) (err error) {
				parts[i], err = s.groupsOf(ctx, node.NodeID)
				return err
			})
			failures[i] = cmp.Or(listing, s.measure(ctx, parts[i]...))
			progress.Add(1)
		})
	}
	asking.Wait()
	progress.Done()
	groups := []*summary{}
	for _, g := range slices.Concat(parts...) {
		if topic != "" {
			g.lag = slices.DeleteFunc(g.lag, func(p insight.PartitionLag) bool { return p.Topic != topic })
			g.Behind = g.lag.Total()
		}
		if topic == "" || len(g.lag) > 0 {
			groups = append(groups, g)
		}
	}
	slices.SortFunc(groups, func(a, b *summary) int { return cmp.Compare(a.Group, b.Group) })
	return cmp.Or(s.env.Print(groups, func(p *cli.Page) {
		rows := p.Table("group", "type", "state", "coordinator", "lag", "age")
		for _, g := range groups {
			records, age := g.Words()
			rows.Row(g.Group, g.Type, g.State, g.Coordinator, records, age)
		}
	}), errors.Join(failures...))
}
