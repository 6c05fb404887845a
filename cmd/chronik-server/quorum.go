package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/model"
)

const quorumDescription = `quorum shows and changes which nodes are of a running cluster. A node that joins, which it
does when it is started with an empty --data-dir, without --bootstrap, and with --peers that
name any member, is a broker without a vote. add-controller gives it one, remove-controller
takes it, and unregister-broker has the cluster forget a node that holds no partitions.

A majority of those who vote has to be there for anything to be decided: three or five are
what a cluster needs. kafka-metadata-quorum and kafka-cluster do the same.`

const quorumExamples = `  # who votes, and how far they are
  chronik-server quorum describe --bootstrap-servers localhost:9092

  # node 4 takes the place of node 3
  chronik-server balance --empty 3
  chronik-server quorum add-controller --controller-id 4
  chronik-server quorum remove-controller --controller-id 3
  chronik-server quorum unregister-broker --id 3

  # node 3 has lost its disk, and comes back with an empty directory under the same id
  chronik-server quorum remove-controller --controller-id 3
  chronik-server --node-id 3 --kafka-port 9094 --data-dir ./data/new3 \
    raft-cluster --raft-addr localhost:9194 --peers "1@localhost:9192" &
  chronik-server quorum add-controller --controller-id 3`

// quorumFlags are how the cluster is reached, and which node is meant.
type quorumFlags struct {
	cluster client.Flags
	node    int32
}

func newQuorumCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "quorum",
		Short:   "Show and change the nodes of a running cluster",
		Long:    quorumDescription,
		Example: quorumExamples,
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(newQuorumStep("describe", "Show who votes on the metadata, and who learns it", "", "",
		func(cmd *cobra.Command, cluster *client.Cluster, _ model.NodeID) error {
			return describeQuorum(cmd.Context(), cmd.OutOrStdout(), cluster)
		}))
	for _, change := range client.MemberChanges() {
		c.AddCommand(newQuorumStep(change.Name, change.Short, change.Flag, change.Done,
			func(cmd *cobra.Command, cluster *client.Cluster, node model.NodeID) error {
				return change.Apply(cluster, cmd.Context(), node)
			}))
	}
	return c
}

// newQuorumStep makes one of the commands; id names the flag that says which node is meant, "":
// none does. done is what that node is afterwards.
func newQuorumStep(use, short, id, done string, step func(*cobra.Command, *client.Cluster, model.NodeID) error) *cobra.Command {
	q := new(quorumFlags)
	c := &cobra.Command{Use: use, Short: short, Args: noArguments, RunE: func(cmd *cobra.Command, _ []string) error {
		if id != "" && q.node < 0 {
			return &usageError{fmt.Errorf("--%s is missing: the node.id of the node that is meant", id)}
		}
		cluster, err := q.open(cmd.Context())
		if err != nil {
			return err
		}
		defer cluster.Close()
		if err := step(cmd, cluster, model.NodeID(q.node)); err != nil || id == "" {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "Node %d %s.\n", q.node, done)
		return err
	}}
	f := c.Flags()
	q.cluster.Add(f)
	if id != "" {
		f.Int32Var(&q.node, id, -1, "`node.id` of the node that is meant")
	}
	return c
}

func (q *quorumFlags) open(ctx context.Context) (*client.Cluster, error) {
	o, err := q.cluster.Options()
	if err != nil {
		return nil, err
	}
	if err := o.Check(); err != nil {
		return nil, &usageError{err}
	}
	return client.Open(ctx, o)
}

// describeQuorum writes a table of who votes on the metadata, and who learns it.
func describeQuorum(ctx context.Context, out io.Writer, cluster *client.Cluster) error {
	q, err := cluster.Quorum(ctx)
	if err != nil {
		return err
	}
	t := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	for _, row := range client.MemberTable(client.Members(q)) {
		fmt.Fprintln(t, strings.Join(row, "\t")) //nolint:errcheck // Flush tells
	}
	return t.Flush()
}
