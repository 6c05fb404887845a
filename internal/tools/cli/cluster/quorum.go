package cluster

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

const quorumDescription = `Show the voters and non-voters (Kafka's observers) of the metadata quorum. One voter is the
active controller. The metadata can only change while a majority of the voters is up.

The subcommands are single steps. chronik node join, remove and replace run
them in the right order.`

func quorumCommand(env *cli.Env) *cobra.Command {
	describe := func(cmd *cobra.Command, _ []string) error { return describeQuorum(cmd.Context(), env) }
	c := &cobra.Command{
		Use: "quorum", Short: "Show and change the voters of the metadata quorum", Long: quorumDescription,
		Example: "  chronik cluster quorum", Args: cobra.NoArgs, RunE: describe,
	}
	c.AddCommand(&cobra.Command{
		Use: "describe", Short: "Show the voters and non-voters of the metadata quorum, and their lag",
		Example: "  chronik cluster quorum describe", Args: cobra.NoArgs, RunE: describe,
	})
	for _, change := range client.MemberChanges() {
		c.AddCommand(&cobra.Command{
			Use: change.Name + " ID", Short: change.Short, Example: "  " + printable.Command("chronik cluster quorum %s 4", change.Name),
			Args: cobra.ExactArgs(1), ValidArgsFunction: CompleteNodes(env),
			RunE: func(cmd *cobra.Command, args []string) error {
				return changeMember(cmd.Context(), env, change, args[0])
			},
		})
	}
	return c
}

func describeQuorum(ctx context.Context, env *cli.Env) error {
	c, err := env.Connect(ctx)
	if err != nil {
		return err
	}
	q, err := c.Quorum(ctx)
	if err != nil {
		return err
	}
	members := client.Members(q)
	return env.Print(struct {
		Leader        int32           `json:"leader"`
		Epoch         int32           `json:"epoch"`
		HighWatermark int64           `json:"high_watermark"`
		Members       []client.Member `json:"members"`
	}{q.LeaderID, q.LeaderEpoch, q.HighWatermark, members}, func(p *cli.Page) {
		rows := client.MemberTable(members)
		t := p.Table(rows[0]...)
		for _, r := range rows[1:] {
			t.Row(r[0], client.RoleName(r[1]), r[2], r[3], r[4])
		}
	})
}

func changeMember(ctx context.Context, env *cli.Env, change client.MemberChange, word string) error {
	id, err := ParseNode(word)
	if err != nil {
		return err
	}
	c, err := env.Connect(ctx)
	if err != nil {
		return err
	}
	progress := env.Progress(change.Name, 0)
	if err = NeedChronik(ctx, c); err == nil {
		err = change.Apply(c, ctx, model.NodeID(id))
	}
	progress.Done()
	if err != nil {
		return err
	}
	return env.Print(struct {
		Node   int32  `json:"node"`
		Change string `json:"change"`
	}{id, change.Name}, func(p *cli.Page) { p.Line("Node %d %s.", id, change.Done) })
}

// NeedChronik fails unless the cluster runs chronik. Membership changes are not safe on Apache Kafka, which needs a
// voter's listeners and directory id, and unregisters a broker even if it holds the only replica of a partition.
func NeedChronik(ctx context.Context, c *client.Cluster) error {
	metadata, err := c.BrokerMetadata(ctx)
	if err != nil {
		return err
	}
	rows, err := (&configScope{cluster: c, nodes: []int32{metadata.Controller}}).describe(ctx)
	if err == nil && !rows.areChroniks() {
		return errors.New("changing voters and removing nodes needs chronik; " +
			"with Apache Kafka, use chronik node drain, kafka-metadata-quorum and kafka-cluster")
	}
	return err
}
