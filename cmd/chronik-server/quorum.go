package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
)

const quorumDescription = `quorum shows and changes the members of a running cluster. "chronik cluster quorum" has the
same commands, and "chronik node" runs them in a safe order: prefer those. kafka-metadata-quorum
and kafka-cluster work too.

A node joins when it is started with an empty --data-dir, without --bootstrap, and with --peers
that list any member. It is then a broker, but not a voter of the metadata quorum. add-controller
makes it a voter, remove-controller undoes that, and unregister-broker removes a node that has no
replicas from the cluster.

The metadata can only change while a majority of the voters is up. Use three or five voters.`

const quorumExamples = `  # the voters and their lag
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

// quorumFlags holds the flags of a "chronik-server quorum" subcommand.
type quorumFlags struct {
	cluster client.Flags
	node    int32
}

func newQuorumCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "quorum",
		Short:   "Show and change the metadata quorum (see also: chronik cluster quorum)",
		Long:    quorumDescription,
		Example: quorumExamples,
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(newQuorumStep("describe", "Show the voters and non-voters of the metadata quorum, and their lag", "", "",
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

// newQuorumStep builds one subcommand. id is the name of the flag that selects a node, or "" if there is no such flag.
// done completes the sentence "Node N ..." that is printed on success.
func newQuorumStep(use, short, id, done string, step func(*cobra.Command, *client.Cluster, model.NodeID) error) *cobra.Command {
	q := new(quorumFlags)
	c := &cobra.Command{Use: use, Short: short, Args: noArguments, RunE: func(cmd *cobra.Command, _ []string) error {
		if id != "" && q.node < 0 {
			return &usageError{fmt.Errorf("--%s is missing: the node.id of the node to change", id)}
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
		f.Int32Var(&q.node, id, -1, "`node.id` of the node to change")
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

// describeQuorum prints a table of the voters and non-voters of the metadata quorum. Scripts have no JSON here, so the roles keep
// the names that they have in the JSON of chronik.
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
