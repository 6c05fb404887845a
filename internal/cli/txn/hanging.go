package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cli"
	"github.com/chronik/chronik/internal/client"
)

// open is a transaction as one partition knows it.
type open struct {
	partition
	StartOffset      int64 `json:"start_offset"`
	ProducerID       int64 `json:"producer_id"`
	ProducerEpoch    int16 `json:"producer_epoch"`
	CoordinatorEpoch int32 `json:"coordinator_epoch"`
	LastMillis       int64 `json:"last_timestamp_ms"`
}

// findOpen fails if any partition does not answer: its silence must not pass for health.
func findOpen(ctx context.Context, c *client.Cluster, in kadm.TopicsSet) (all []open, _ error) {
	if len(in) == 0 {
		return nil, nil
	}
	topics, err := c.DescribeProducers(ctx, in)
	if err != nil {
		return nil, err
	}
	for _, p := range topics.SortedPartitions() {
		at := partition{p.Topic, p.Partition}
		if p.Err != nil {
			return nil, fmt.Errorf("%s: %w", at, p.Err)
		}
		for _, d := range p.ActiveProducers.Sorted() {
			if d.CurrentTxnStartOffset >= 0 {
				all = append(all, open{at, d.CurrentTxnStartOffset, d.ProducerID, d.ProducerEpoch, d.CoordinatorEpoch, d.LastTimestamp})
			}
		}
	}
	return all, nil
}

// coordinated is what coordinators know, by producer id.
type coordinated map[int64]kadm.DescribedTransaction

// ends reports whether a coordinator will end the transaction.
func (c coordinated) ends(o open) bool { return c[o.ProducerID].Topics.Lookup(o.Topic, o.Partition) }

func askCoordinators(ctx context.Context, c *client.Cluster, about []open) (coordinated, error) {
	var producers []int64
	for _, o := range about {
		producers = append(producers, o.ProducerID)
	}
	// A node lists only what it coordinates, so nobody would speak for a partition without a leader.
	const stateTopic = "__transaction_state"
	topics, err := c.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range topics[stateTopic].Partitions.Sorted() {
		if p.Leader < 0 {
			return nil, fmt.Errorf("%s has no leader, so nobody can tell which transactions hang", partition{stateTopic, p.Partition})
		}
	}
	ids, err := c.ListTransactions(ctx, producers, nil)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	all, err := c.DescribeTransactions(ctx, ids.TransactionalIDs()...)
	known := coordinated{}
	for _, t := range all.Sorted() {
		if !errors.Is(t.Err, kerr.TransactionalIDNotFound) {
			known[t.ProducerID], err = t, cmp.Or(err, t.Err)
		}
	}
	return known, err
}

// hangingOf returns the transactions that no coordinator will end. It asks their partitions once
// more, since one that has just ended is unknown to its coordinator too.
func hangingOf(ctx context.Context, c *client.Cluster, suspects []open) ([]open, coordinated, error) {
	if len(suspects) == 0 {
		return nil, nil, nil
	}
	known, err := askCoordinators(ctx, c, suspects)
	if err != nil {
		return nil, nil, err
	}
	var in kadm.TopicsSet
	unknown := map[open]bool{}
	for _, o := range suspects {
		if !known.ends(o) {
			unknown[o] = true
			in.Add(o.Topic, o.Partition)
		}
	}
	still, err := findOpen(ctx, c, in)
	return slices.DeleteFunc(still, func(o open) bool { return !unknown[o] }), known, err
}

func findHanging(ctx context.Context, c *client.Cluster, names []string, idle time.Duration) ([]open, error) {
	topics, err := c.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, t := range topics.Sorted() {
		if t.Err != nil {
			return nil, fmt.Errorf("topic %s: %w", t.Topic, t.Err)
		}
	}
	all, err := findOpen(ctx, c, topics.TopicsSet())
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(o open) bool { return idle > 0 && time.Since(time.UnixMilli(o.LastMillis)) < idle })
	all, _, err = hangingOf(ctx, c, all)
	return all, err
}

func findHangingCommand(env *cli.Env) *cobra.Command {
	var idle time.Duration
	c := &cobra.Command{
		Use:   "find-hanging [TOPIC...]",
		Short: "Find open transactions that no coordinator will end",
		Long: `Find-hanging looks at all partitions, or those of some topics. Consumers with read_committed
cannot pass a hanging transaction until "chronik txn abort" ends it.

You need the right to describe all transactional ids: one that is hidden from you looks hanging.`,
		Example:           "  chronik txn find-hanging",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: env.CompleteTopics,
		RunE: func(cmd *cobra.Command, topics []string) error {
			if idle < 0 {
				return cli.Usagef("--older-than cannot be negative")
			}
			cluster, err := env.Connect(cmd.Context())
			if err != nil {
				return err
			}
			progress := env.Progress("asking partitions and coordinators", 0)
			all, err := findHanging(cmd.Context(), cluster, topics, idle)
			if progress.Done(); err != nil {
				return err
			}
			return env.Print(append([]open{}, all...), func(p *cli.Page) {
				if len(all) == 0 {
					p.Line("No transaction has been hanging for %s or more.", idle)
					return
				}
				rows := p.Table("partition", "producer", "last-record", "command")
				for _, o := range all {
					rows.Row(o.partition, o.ProducerID, moment(o.LastMillis),
						fmt.Sprintf("chronik txn abort --topic %s --partition %d --start-offset %d", o.Topic, o.Partition, o.StartOffset))
				}
			})
		},
	}
	c.Flags().DurationVar(&idle, "older-than", 15*time.Minute, "only those whose last record is this old")
	return c
}
