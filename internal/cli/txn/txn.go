// Package txn has the commands that show transactions, and end those that hold readers up (KIP-664).
package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client"
)

const ongoing = "Ongoing"

var states = [...]string{"Empty", ongoing, "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "PrepareEpochFence"}

// Command is "chronik txn".
func Command(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "txn", Short: "Show transactions, and abort those that hold readers up"}
	c.AddCommand(listCommand(env), describeCommand(env), findHangingCommand(env), abortCommand(env))
	return c
}

func completeIDs(env *cli.Env) cobra.CompletionFunc {
	return env.Complete(func(ctx context.Context, c *client.Cluster) ([]string, error) {
		all, err := c.ListTransactions(ctx, nil, nil)
		return all.TransactionalIDs(), err
	})
}

type listed struct {
	ID          string `json:"transactional_id"`
	State       string `json:"state"`
	ProducerID  int64  `json:"producer_id"`
	Coordinator int32  `json:"coordinator"`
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
			all := []listed{}
			for _, t := range found.Sorted() {
				all = append(all, listed{t.TxnID, t.State, t.ProducerID, t.Coordinator})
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

type partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

func (p partition) set() kadm.TopicsSet { return kadm.TopicsSet{p.Topic: {p.Partition: {}}} }

type described struct {
	listed
	ProducerEpoch int16       `json:"producer_epoch"`
	TimeoutMillis int32       `json:"timeout_ms"`
	StartMillis   int64       `json:"start_time_ms"` // -1: none has begun
	Partitions    []partition `json:"partitions"`
}

func describe(ctx context.Context, c *client.Cluster, id string) (d described, _ error) {
	all, err := c.DescribeTransactions(ctx, id)
	t, ok := all[id]
	if err != nil {
		return d, err
	}
	if !ok || errors.Is(t.Err, kerr.TransactionalIDNotFound) {
		return d, fmt.Errorf("there is no transactional id %q; see chronik txn list", id)
	}
	d = described{listed{id, t.State, t.ProducerID, t.Coordinator}, t.ProducerEpoch, t.TimeoutMillis, t.StartTimestamp, []partition{}}
	for _, topic := range t.Topics.Sorted() {
		for _, p := range topic.Partitions {
			d.Partitions = append(d.Partitions, partition{topic.Topic, p})
		}
	}
	return d, t.Err
}

func moment(millis int64) string {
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
			d, err := describe(cmd.Context(), cluster, args[0])
			if err != nil {
				return err
			}
			return env.Print(d, func(p *cli.Page) {
				p.Field("id", d.ID)
				p.Field("state", d.State)
				p.Field("producer", fmt.Sprintf("%d, epoch %d", d.ProducerID, d.ProducerEpoch))
				p.Field("coordinator", d.Coordinator)
				p.Field("began", moment(d.StartMillis))
				p.Field("timeout", time.Duration(d.TimeoutMillis)*time.Millisecond)
				p.Field("partitions", strings.Trim(fmt.Sprint(d.Partitions), "[]"))
			})
		},
	}
}
