package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
)

// AwaitNoTransactions waits until no coordinator and no partition, including internal ones, has an open transaction, and
// every last stable offset has reached its high watermark.
func (a *Admin) AwaitNoTransactions(ctx context.Context) error {
	return withRetries(ctx, func(asked context.Context) error {
		open, err := a.openTransactions(asked)
		if err == nil && len(open) > 0 {
			err = errors.New("open transactions: " + strings.Join(open, "; "))
		}
		return err
	})
}

// openTransactions describes each sign of an open transaction.
func (a *Admin) openTransactions(ctx context.Context) ([]string, error) {
	listed, err := a.admin.ListTransactions(ctx, nil, nil)
	if err != nil {
		return nil, err
	}
	var open []string
	for _, t := range listed.Sorted() {
		if !slices.Contains([]string{"Empty", "CompleteCommit", "CompleteAbort", "Dead"}, t.State) {
			open = append(open, fmt.Sprintf("%s is %s", t.TxnID, t.State))
		}
	}
	described, err := a.admin.DescribeProducers(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, p := range described.SortedPartitions() {
		if p.Err != nil {
			return nil, fmt.Errorf("the producers of %s-%d: %w", p.Topic, p.Partition, p.Err)
		}
		for _, producer := range p.ActiveProducers {
			if producer.CurrentTxnStartOffset >= 0 {
				open = append(open, fmt.Sprintf("%s-%d has one of producer %d since %d", p.Topic, p.Partition,
					producer.ProducerID, producer.CurrentTxnStartOffset))
			}
		}
	}
	unstable, err := a.unstable(ctx)
	return append(open, unstable...), err
}

// unstable lists the partitions whose last stable offset is below the high watermark.
func (a *Admin) unstable(ctx context.Context) (list []string, err error) {
	ends, err := a.admin.ListEndOffsets(ctx)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, err
	}
	stable, err := a.admin.ListCommittedOffsets(ctx)
	if err == nil {
		err = stable.Error()
	}
	if err != nil {
		return nil, err
	}
	ends.Each(func(end kadm.ListedOffset) {
		if at, _ := stable.Lookup(end.Topic, end.Partition); at.Offset < end.Offset { // it may have grown
			list = append(list, fmt.Sprintf("%s-%d ends at %d, and is stable up to %d", end.Topic, end.Partition, end.Offset, at.Offset))
		}
	})
	return list, nil
}
