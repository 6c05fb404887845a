// Package txn implements "chronik txn", which shows transactions and aborts those that block consumers (KIP-664).
package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/tools/cli"
)

const ongoing = "Ongoing"

var states = [...]string{"Empty", ongoing, "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "PrepareEpochFence"}

// Command is "chronik txn".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "txn", Short: "Show transactions, and abort those that block consumers"}
	c.AddCommand(listCommand(env), describeCommand(env), findHangingCommand(env), abortCommand(env))
	return c
}

func completeIDs(env *cli.Env) cobra.CompletionFunc {
	return env.Complete(func(ctx context.Context, c *client.Cluster) ([]string, error) {
		all, err := c.ListTransactions(ctx, nil, nil)
		return all.TransactionalIDs(), err
	})
}

func listCommand(env *cli.Env) *cobra.Command {
	var wanted []string
	c := &cobra.Command{
		Use:     "list",
		Short:   "List the transactional ids and their states",
		Example: "  chronik txn list --state ongoing",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for i, name := range wanted {
				at := slices.IndexFunc(states[:], func(s string) bool { return strings.EqualFold(s, name) })
				if at < 0 {
					return cli.Usagef("--state %s is none of %s", name, strings.Join(states[:], ", "))
				}
				wanted[i] = states[at]
			}
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			found, err := cluster.ListTransactions(cmd.Context(), nil, wanted)
			if err != nil && len(found) == 0 {
				return err
			}
			all := []transactions.Listed{}
			for _, t := range found.Sorted() {
				all = append(all, transactions.Listed{ID: t.TxnID, State: t.State, ProducerID: t.ProducerID, Coordinator: t.Coordinator})
			}
			return errors.Join(err, env.Print(all, func(p *cli.Page) {
				rows := p.Table("id", "state", "producer", "coordinator")
				for _, t := range all {
					rows.Row(t.ID, t.State, t.ProducerID, t.Coordinator)
				}
			}))
		},
	}
	c.Flags().StringSliceVar(&wanted, "state", nil, "only those in a `state`, such as Ongoing")
	cli.CompleteFlag(c, "state", cli.Words(states[:]...))
	return c
}

// formatMillis formats a Kafka timestamp, or returns "" if it is negative.
func formatMillis(millis int64) string {
	if millis < 0 {
		return ""
	}
	return time.UnixMilli(millis).Format(time.RFC3339)
}

func describeCommand(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "describe ID",
		Short:             "Show a transaction and its partitions",
		Example:           "  chronik txn describe my-job",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeIDs(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			d, err := transactions.Describe(cmd.Context(), cluster, args[0])
			if err != nil {
				return err
			}
			return env.Print(d, func(p *cli.Page) {
				p.Field("id", d.ID)
				p.Field("state", d.State)
				p.Field("producer", fmt.Sprintf("%d, epoch %d", d.ProducerID, d.ProducerEpoch))
				p.Field("coordinator", d.Coordinator)
				p.Field("began", formatMillis(d.StartMillis))
				p.Field("timeout", time.Duration(d.TimeoutMillis)*time.Millisecond)
				p.Field("partitions", strings.Trim(fmt.Sprint(d.Partitions), "[]"))
			})
		},
	}
}
