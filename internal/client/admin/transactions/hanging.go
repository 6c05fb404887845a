package transactions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
)

// Open is an open transaction as a partition's leader reports it in a DescribeProducers response.
type Open struct {
	Place
	StartOffset      int64 `json:"start_offset"`
	ProducerID       int64 `json:"producer_id"`
	ProducerEpoch    int16 `json:"producer_epoch"`
	CoordinatorEpoch int32 `json:"coordinator_epoch"`
	LastMillis       int64 `json:"last_timestamp_ms"`
}

// FindOpen lists the open transactions of the given partitions. It fails if any partition cannot be queried, so that a
// missing response is not mistaken for "no open transaction".
func FindOpen(ctx context.Context, c *client.Cluster, in kadm.TopicsSet) (all []Open, _ error) {
	if len(in) == 0 {
		return nil, nil
	}
	topics, err := c.DescribeProducers(ctx, in)
	if err != nil {
		return nil, err
	}
	for _, p := range topics.SortedPartitions() {
		at := Place{p.Topic, p.Partition}
		if p.Err != nil {
			return nil, fmt.Errorf("%s: %w", at, p.Err)
		}
		for _, d := range p.ActiveProducers.Sorted() {
			if d.CurrentTxnStartOffset >= 0 {
				all = append(all, Open{at, d.CurrentTxnStartOffset, d.ProducerID, d.ProducerEpoch, d.CoordinatorEpoch, d.LastTimestamp})
			}
		}
	}
	return all, nil
}

// Coordinated holds the transactions that coordinators know, by producer id.
type Coordinated map[int64]kadm.DescribedTransaction

// WillEnd reports whether a coordinator will commit or abort o: the producer's current transaction includes o's
// partition.
func (c Coordinated) WillEnd(o Open) bool { return c[o.ProducerID].Topics.Lookup(o.Topic, o.Partition) }

// describeAtCoordinators returns the current transactions of the given producers, as their coordinators know them.
func describeAtCoordinators(ctx context.Context, c *client.Cluster, about []Open) (Coordinated, error) {
	var producers []int64
	for _, o := range about {
		producers = append(producers, o.ProducerID)
	}
	ids, err := c.ListTransactions(ctx, producers, nil) // fails if a coordinator is missing, whose transactions would seem to hang
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	all, err := c.DescribeTransactions(ctx, ids.TransactionalIDs()...)
	known := Coordinated{}
	for _, t := range all.Sorted() {
		if !errors.Is(t.Err, kerr.TransactionalIDNotFound) {
			known[t.ProducerID] = t
			err = cmp.Or(err, t.Err)
		}
	}
	return known, err
}

// FilterHanging returns the suspects that no coordinator will end, and what the coordinators know. It queries the
// suspects' partitions a second time, because a transaction that has just ended is also unknown to its coordinator.
func FilterHanging(ctx context.Context, c *client.Cluster, suspects []Open) ([]Open, Coordinated, error) {
	if len(suspects) == 0 {
		return nil, nil, nil
	}
	known, err := describeAtCoordinators(ctx, c, suspects)
	if err != nil {
		return nil, nil, err
	}
	var in kadm.TopicsSet
	unknown := map[Open]bool{}
	for _, o := range suspects {
		if !known.WillEnd(o) {
			unknown[o] = true
			in.Add(o.Topic, o.Partition)
		}
	}
	still, err := FindOpen(ctx, c, in)
	return slices.DeleteFunc(still, func(o Open) bool { return !unknown[o] }), known, err
}

// FindHanging searches the named topics, or all, for hanging transactions whose last record is at least idle old.
func FindHanging(ctx context.Context, c *client.Cluster, names []string, idle time.Duration) ([]Open, error) {
	topics, err := c.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, t := range topics.Sorted() {
		if t.Err != nil {
			return nil, fmt.Errorf("topic %s: %w", t.Topic, t.Err)
		}
	}
	all, err := FindOpen(ctx, c, topics.TopicsSet())
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(o Open) bool { return idle > 0 && time.Since(time.UnixMilli(o.LastMillis)) < idle })
	all, _, err = FilterHanging(ctx, c, all)
	return all, err
}
