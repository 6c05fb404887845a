package copyback

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"
)

const (
	// fillersMax is how many transactions run at once, and so how many consecutive offsets are filled at once.
	fillersMax      = 16
	fillerTimeoutMs = 60_000
)

// filler is a transactional producer that writes no records. Each of its transactions leaves one marker in each partition
// that it names, whether it commits or aborts.
type filler struct {
	name string
	producer
}

// addFillers registers fillers until there are n. Kafka first ends any transaction that has the same id.
func (c *Copier) addFillers(ctx context.Context, n int) error {
	group, ctx := errgroup.WithContext(ctx)
	for len(c.fillers) < n {
		f := &filler{name: c.Journal + "." + strconv.Itoa(len(c.fillers))}
		c.fillers = append(c.fillers, f)
		group.Go(func() (err error) {
			f.producer, err = c.initProducer(ctx, &f.name)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return fmt.Errorf("use the transactional ids %s.* at Kafka, to keep the offsets: %w; allow that, or give --translate", c.Journal, err)
	}
	return nil
}

// settleFillers ends the transactions that an interrupted run or a failed request has left, if there may be any. Their
// markers would otherwise come at any time.
func (c *Copier) settleFillers(ctx context.Context) error {
	c.fillers = nil
	return c.addFillers(ctx, c.fillersBefore)
}

// fill writes markers until Kafka's logs end at the given offsets, or beyond.
func (c *Copier) fill(ctx context.Context, targets map[*partition]int64) error {
	var short []*partition
	for p, target := range targets {
		if p.fills && p.end < target && target-p.end <= gapsMax {
			short = append(short, p)
		}
	}
	for failures := 0; len(short) > 0; {
		failure := c.fillOnce(ctx, short, targets)
		if failure != nil {
			failures++
			if failures > fillersMax || errors.Is(failure, kerr.TopicAuthorizationFailed) || ctx.Err() != nil {
				return fmt.Errorf("write transaction markers to %s at Kafka: %w", short[0], failure)
			}
			if err := c.settleFillers(ctx); err != nil {
				return err
			}
			if err := c.refreshEnds(ctx, short); err != nil {
				return err
			}
		}
		short = slices.DeleteFunc(short, func(p *partition) bool { return p.end >= targets[p] })
	}
	return nil
}

// fillOnce runs one transaction on each filler that is needed, and waits for the markers.
func (c *Copier) fillOnce(ctx context.Context, short []*partition, targets map[*partition]int64) error {
	expected, needed := map[*partition]int64{}, 0
	for _, p := range short {
		expected[p] = min(targets[p], p.end+fillersMax)
		needed = max(needed, int(expected[p]-p.end))
	}
	if needed > c.fillersBefore {
		if err := c.record(ctx, entry{Fillers: needed}); err != nil {
			return err
		}
		c.fillersBefore = needed
	}
	if err := c.addFillers(ctx, needed); err != nil {
		return err
	}
	var group errgroup.Group
	for i, f := range c.fillers[:needed] {
		mine := slices.DeleteFunc(slices.Clone(short), func(p *partition) bool { return p.end+int64(i) >= expected[p] })
		group.Go(func() error { return c.mark(ctx, f, mine) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return withRetries(ctx, func() error {
		err := c.refreshEnds(ctx, short)
		if err == nil && slices.ContainsFunc(short, func(p *partition) bool { return p.end < expected[p] }) {
			return errors.New("the markers of committed transactions do not arrive")
		}
		return err
	})
}

// mark commits an empty transaction in some partitions. Kafka writes the markers after it has answered.
func (c *Copier) mark(ctx context.Context, f *filler, partitions []*partition) error {
	byTopic := map[string][]int32{}
	for _, p := range partitions {
		byTopic[p.topic] = append(byTopic[p.topic], p.index)
	}
	err := withRetries(ctx, func() error {
		add := &kmsg.AddPartitionsToTxnRequest{TransactionalID: f.name, ProducerID: f.ID, ProducerEpoch: f.Epoch}
		for topic, indexes := range byTopic {
			add.Topics = append(add.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: topic, Partitions: indexes})
		}
		answer, err := add.RequestWith(ctx, c.to)
		if err != nil {
			return err
		}
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 && p.ErrorCode != kerr.OperationNotAttempted.Code {
					return c.unlessFenced(kerr.ErrorForCode(p.ErrorCode))
				}
			}
		}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	if err != nil {
		return err
	}
	return withRetries(ctx, func() error {
		end := &kmsg.EndTxnRequest{TransactionalID: f.name, ProducerID: f.ID, ProducerEpoch: f.Epoch, Commit: true}
		answer, err := end.RequestWith(ctx, c.to)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
}
