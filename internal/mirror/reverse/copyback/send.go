package copyback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/retry"
)

// requestBytesMax bounds the batches of one Produce request, well below what brokers and hosted services accept.
const requestBytesMax = 1 << 20

// send writes the first queued batch of each partition to Kafka, after filling the offsets before it.
func (c *Copier) send(ctx context.Context, due []*partition) error {
	targets := map[*partition]int64{}
	for _, p := range due {
		targets[p] = p.queue[0].runs[0].From
	}
	if err := c.fill(ctx, targets); err != nil {
		return err
	}
	left, again := slices.Clone(due), false
	return withRetries(ctx, func() error {
		if again {
			if err := c.settle(ctx, left); err != nil {
				return err
			}
			left = slices.DeleteFunc(left, func(p *partition) bool { return p.doubt == nil })
		}
		again = true
		if err := c.announce(ctx, left); err != nil {
			return retry.Permanent(err)
		}
		failure := c.produce(ctx, left)
		if err := c.confirm(ctx, left); err != nil {
			return err
		}
		left = slices.DeleteFunc(left, func(p *partition) bool { return p.doubt == nil })
		return failure
	})
}

// announce enters the next batch of each partition into the journal.
func (c *Copier) announce(ctx context.Context, partitions []*partition) error {
	var entries []entry
	for _, p := range partitions {
		if p.forgotten {
			if err := c.renewProducer(ctx, p); err != nil {
				return err
			}
		}
		s := &step{producer: p.producer, Runs: slices.Clone(p.queue[0].runs)}
		s.After, _ = p.offsets.next()
		s.moveTo(p.end)
		p.doubt, entries = s, append(entries, entry{Topic: p.topic, Partition: p.index, Step: s})
	}
	return c.record(ctx, entries...)
}

// renewProducer gives a partition a producer id that it has not used yet.
func (c *Copier) renewProducer(ctx context.Context, p *partition) error {
	if p.producer.ID == c.producer.ID {
		if err := c.newProducer(ctx); err != nil {
			return err
		}
	}
	p.producer, p.forgotten = c.producer, false
	return nil
}

// produce sends the announced batches to their leaders, and marks those as found that Kafka acknowledges.
func (c *Copier) produce(ctx context.Context, partitions []*partition) (err error) {
	if c.leaders == nil {
		if c.leaders, err = c.to.ListTopics(ctx, c.topicNames()...); err != nil {
			return err
		}
	}
	byLeader := map[int32][]*partition{}
	for _, p := range partitions {
		leader := int32(-1)
		if known, ok := c.leaders[p.topic].Partitions[p.index]; ok {
			leader = known.Leader
		}
		byLeader[leader] = append(byLeader[leader], p)
	}
	var sending sync.WaitGroup
	failures := make(chan error, len(partitions))
	for leader, led := range byLeader {
		for len(led) > 0 {
			n := 1
			for bytes := led[0].queue[0].bytes; n < len(led) && bytes+led[n].queue[0].bytes <= requestBytesMax; n++ {
				bytes += led[n].queue[0].bytes
			}
			some := led[:n]
			sending.Go(func() { failures <- c.produceAt(ctx, leader, some) })
			led = led[n:]
		}
	}
	sending.Wait()
	close(failures)
	for failure := range failures {
		if failure != nil {
			err, c.leaders = cmp.Or(err, failure), nil
		}
	}
	return err
}

func (c *Copier) produceAt(ctx context.Context, leader int32, partitions []*partition) error {
	if leader < 0 {
		return fmt.Errorf("write %s to Kafka: %w", partitions[0], kerr.LeaderNotAvailable)
	}
	request, indexes := kmsg.NewPtrProduceRequest(), map[string]int{}
	request.Acks = -1
	for _, p := range partitions {
		if _, ok := indexes[p.topic]; !ok {
			indexes[p.topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{Topic: p.topic})
		}
		t := &request.Topics[indexes[p.topic]]
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p.index, Records: p.queue[0].encode(p.doubt.producer)})
	}
	response, failure := request.RequestWith(ctx, c.to.Broker(leader))
	if failure != nil {
		return fmt.Errorf("write to Kafka's node %d: %w", leader, failure)
	}
	answers := map[partitionKey]kmsg.ProduceResponseTopicPartition{}
	for _, t := range response.Topics {
		for _, answer := range t.Partitions {
			answers[partitionKey{t.Topic, answer.Partition}] = answer
		}
	}
	for _, p := range partitions {
		answer, ok := answers[p.partitionKey]
		switch err := client.ResponseError(answer.ErrorCode, answer.ErrorMessage); {
		case !ok || errors.Is(err, kerr.DuplicateSequenceNumber) || err == nil && answer.BaseOffset < 0:
			failure = fmt.Errorf("write %s to Kafka: the answer has no offset", p)
		case err == nil:
			p.doubt.locate(answer.BaseOffset)
		case errors.Is(err, kerr.UnknownProducerID) || errors.Is(err, kerr.OutOfOrderSequenceNumber):
			p.forgotten, failure = true, fmt.Errorf("write %s to Kafka: it has forgotten the producer", p)
		default:
			failure = fmt.Errorf("write %s from offset %d on to Kafka: %w%s", p, p.doubt.Runs[0].From, c.unlessFenced(err), remedy(err))
		}
	}
	return failure
}

func remedy(err error) string {
	switch {
	case errors.Is(err, kerr.MessageTooLarge), errors.Is(err, kerr.RecordListTooLarge):
		return "; raise the topic's max.message.bytes and segment.bytes there"
	case errors.Is(err, kerr.InvalidTimestamp):
		return "; raise the topic's limits for message.timestamp there"
	case errors.Is(err, kerr.UnsupportedForMessageFormat):
		return "; raise the topic's message.format.version there to 0.11.0 or later"
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return "; the login of --source-config needs WRITE on the topic"
	}
	return ""
}

// locate notes the offset at which Kafka has a step's first record.
func (s *step) locate(base int64) {
	s.found, s.moved = true, s.moved || s.Runs[0].To != base
	s.moveTo(base)
}

// settle finds out whether the steps in doubt have reached Kafka, and confirms those that have.
func (c *Copier) settle(ctx context.Context, partitions []*partition) error {
	if err := c.refreshEnds(ctx, partitions); err != nil {
		return err
	}
	if err := c.findDoubtful(ctx, partitions); err != nil {
		return err
	}
	return c.confirm(ctx, partitions)
}

// findDoubtful looks for the steps in doubt in Kafka's logs. Compaction keeps the header of a producer's last batch.
func (c *Copier) findDoubtful(ctx context.Context, partitions []*partition) error {
	var ranges []scan.Range
	for _, p := range partitions {
		if _, from := p.offsets.next(); p.doubt != nil && !p.doubt.found {
			ranges = append(ranges, scan.Range{Topic: p.topic, Partition: p.index, From: from, To: p.end})
		}
	}
	reader := scan.Reader{Cluster: c.to, Uncommitted: true, RetryTimeout: retryTimeout}
	return reader.Read(ctx, ranges, scan.Visitor{Batch: func(r scan.Range, b record.Batch) error {
		s := c.partitions[partitionKey{r.Topic, r.Partition}].doubt
		if int64(b.ProducerID()) != s.ID || int32(b.BaseSequence()) != s.Sequence {
			return nil
		}
		if int64(b.LastOffsetDelta())+1 != s.count() {
			return retry.Permanent(fmt.Errorf("at Kafka, %s-%d has a batch at offset %d that another run has sent; leave the topic out with --exclude-topics",
				r.Topic, r.Partition, b.BaseOffset()))
		}
		s.locate(int64(b.BaseOffset()))
		return nil
	}})
}

// confirm adds the steps that were found to the offset maps. It first corrects the journal where Kafka has assigned other
// offsets than expected.
func (c *Copier) confirm(ctx context.Context, partitions []*partition) error {
	found := slices.DeleteFunc(slices.Clone(partitions), func(p *partition) bool { return p.doubt == nil || !p.doubt.found })
	var corrections []entry
	for _, p := range found {
		if _, to := p.offsets.next(); p.doubt.Runs[0].To < to {
			return retry.Permanent(fmt.Errorf("at Kafka, %s has lost the records from offset %d on, which it had acknowledged", p, p.doubt.Runs[0].To))
		}
		if p.doubt.moved {
			corrections = append(corrections, entry{Topic: p.topic, Partition: p.index, Step: p.doubt})
		}
	}
	if err := c.record(ctx, corrections...); err != nil {
		return retry.Permanent(err)
	}
	for _, p := range found {
		p.producer, p.forgotten = p.doubt.producer, false
		p.producer.Sequence = int32((int64(p.producer.Sequence) + p.doubt.count()) & math.MaxInt32)
		p.confirm()
		_, to := p.offsets.next()
		p.end = max(p.end, to)
	}
	return nil
}

func (s *step) count() (records int64) {
	for _, r := range s.Runs {
		records += r.Count
	}
	return records
}
