//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/faults/history"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	shareConsumerName = "share-go"
	// releaseOneIn is how rarely a first delivery is released. That leaves holes in the group's state.
	releaseOneIn = 20
)

// shareConsumer is a member of the share group. It waits for the results of a poll's acknowledgements before it polls again,
// because its client reports them by partition and not by record.
type shareConsumer struct{ o Options }

// answers are the results of one poll's acknowledgements.
type answers struct {
	mu          sync.Mutex
	byPartition map[int32]error
}

func (a *answers) add(_ *kgo.Client, results kgo.ShareAckResults) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range results {
		a.byPartition[r.Partition] = errors.Join(a.byPartition[r.Partition], r.Err)
	}
}

func (a *answers) take() map[int32]error {
	a.mu.Lock()
	defer a.mu.Unlock()
	taken := a.byPartition
	a.byPartition = map[int32]error{}
	return taken
}

// arrivals notes in each record's context when the client got it. A record may then wait for seconds while acknowledgements for
// another broker fail, and lose its lock meanwhile.
type arrivals struct{}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered. It extends the context, because Record.Ack does nothing
// without what the client keeps there.
func (a arrivals) OnFetchRecordBuffered(r *kgo.Record) {
	r.Context = context.WithValue(r.Context, a, history.Now())
}

// acceptance is what one poll has accepted of a partition.
type acceptance struct {
	records []history.Record
	arrived time.Duration // the first of them
}

// runOnce is one membership.
func (s *shareConsumer) runOnce(ctx context.Context) error {
	created, answered := history.Now(), &answers{byPartition: map[int32]error{}}
	client, err := s.o.client(kgo.ShareGroup(s.o.Group), kgo.ConsumeTopics(s.o.Topic),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.ShareAckCallback(answered.add), kgo.WithHooks(arrivals{}))
	if err != nil {
		return err
	}
	defer client.Close()
	for late := false; ctx.Err() == nil && !late; { // a late answer would be taken for the next poll's
		accepted := s.poll(ctx, client)
		flush, cancel := context.WithTimeout(context.WithoutCancel(ctx), commitMax)
		late = client.FlushAcks(flush) != nil
		cancel()
		outcomes := answered.take()
		for partition, a := range accepted {
			op := history.Op{Began: created, Ended: history.Now(), Client: shareConsumerName,
				Kind: history.Accept, Group: history.Share, Partition: partition,
				Polled: a.arrived, Records: a.records, Outcome: history.Unknown}
			if err, told := outcomes[partition]; err != nil {
				op.Note = err.Error()
			} else if told && !late {
				op.Outcome = history.Acked
			}
			s.o.History.Add(op)
		}
	}
	return nil
}

// poll acknowledges what one poll brings, and returns the records that it has accepted.
func (s *shareConsumer) poll(ctx context.Context, client *kgo.Client) map[int32]acceptance {
	fetches := client.PollFetches(ctx)
	fetches.EachError(func(_ string, partition int32, err error) {
		if ctx.Err() == nil {
			recordError(s.o.History, shareConsumerName, partition, err)
			_ = retry.Sleep(ctx, 200*time.Millisecond)
		}
	})
	accepted := map[int32]acceptance{}
	fetches.EachRecord(func(r *kgo.Record) {
		if r.DeliveryCount() == 1 && rand.N(releaseOneIn) == 0 {
			r.Ack(kgo.AckRelease)
			return
		}
		r.Ack(kgo.AckAccept)
		a, known := accepted[r.Partition]
		if !known {
			a.arrived = r.Context.Value(arrivals{}).(time.Duration)
		}
		a.records = append(a.records, history.Record{Offset: r.Offset, Value: Parse(r.Value)})
		accepted[r.Partition] = a
	})
	return accepted
}

// shareConsumerWorks returns nil once the broker has confirmed an acknowledgement of the franz-go member. Without that check,
// Java's members would do its work unnoticed.
func shareConsumerWorks(o Options) error {
	if slices.ContainsFunc(o.History.Ops(), func(op history.Op) bool { return op.Client == shareConsumerName && op.Outcome == history.Acked }) {
		return nil
	}
	return fmt.Errorf("%s has had no acknowledgement confirmed in %s without faults", shareConsumerName, extraGroupStartMax)
}

// checkShareLag fetches and records the share group's start offsets. It returns nil if the group has no lag.
func checkShareLag(ctx context.Context, client *kgo.Client, o Options) error {
	topic := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: o.Topic}
	for partition := range o.Partitions {
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: o.Group,
		Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{topic}}}
	began := history.Now()
	answer, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	lags, done := map[int32]int64{}, int32(0)
	for _, g := range answer.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil {
			return err
		}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return err
				}
				o.History.Add(history.Op{Began: began, Ended: history.Now(), Client: "observer",
					Kind: history.Committed, Group: history.Share,
					Partition: p.Partition, Offset: p.StartOffset})
				lags[p.Partition] = p.Lag
				if p.Lag == 0 {
					done++
				}
			}
		}
	}
	if done < o.Partitions {
		return fmt.Errorf("its lags by partition are %v", lags)
	}
	return nil
}
