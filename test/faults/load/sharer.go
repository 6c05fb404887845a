//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/faults/history"
)

const (
	sharerName = "share-go"
	// releaseOneIn is how rarely a first delivery is released. That leaves holes in the group's state.
	releaseOneIn = 20
)

// sharer is a member of the share group. It waits for the answers to a poll's acknowledgements before
// it polls again, because its client tells them by partition and not by record.
type sharer struct{ o Options }

// answers are those to one poll's acknowledgements.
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

// stay is one membership.
func (s *sharer) stay(ctx context.Context) error {
	born, answered := history.Now(), &answers{byPartition: map[int32]error{}}
	client, err := s.o.client(kgo.ShareGroup(s.o.Group), kgo.ConsumeTopics(s.o.Topic), kgo.FetchMaxWait(500*time.Millisecond), kgo.ShareAckCallback(answered.add))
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
		for partition, records := range accepted {
			op := history.Op{Began: born, Ended: history.Now(), Client: sharerName, Kind: history.Accept, Group: history.Share, Partition: partition,
				Records: records, Outcome: history.Unknown}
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
func (s *sharer) poll(ctx context.Context, client *kgo.Client) map[int32][]history.Record {
	fetches := client.PollFetches(ctx)
	fetches.EachError(func(_ string, partition int32, err error) {
		if ctx.Err() == nil {
			trouble(s.o.History, sharerName, partition, err)
			pause(ctx, 200*time.Millisecond)
		}
	})
	accepted := map[int32][]history.Record{}
	fetches.EachRecord(func(r *kgo.Record) {
		if r.DeliveryCount() == 1 && rand.N(releaseOneIn) == 0 {
			r.Ack(kgo.AckRelease)
			return
		}
		r.Ack(kgo.AckAccept)
		accepted[r.Partition] = append(accepted[r.Partition], history.Record{Offset: r.Offset, Value: parse(r.Value)})
	})
	return accepted
}

// noLag asks once for the share group's start offsets, and writes them down. It succeeds if the group
// has no record left.
func noLag(ctx context.Context, client *kgo.Client, o Options) error {
	topic := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: o.Topic}
	for partition := range o.Partitions {
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: o.Group, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{topic}}}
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
				o.History.Add(history.Op{Began: began, Ended: history.Now(), Client: "observer", Kind: history.Committed, Group: history.Share,
					Partition: p.Partition, Offset: p.StartOffset})
				if lags[p.Partition] = p.Lag; p.Lag == 0 {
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
