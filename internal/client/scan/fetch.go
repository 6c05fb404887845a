package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// fetchBytesMax keeps each response small, so that the broker soon serves its producers again.
	fetchBytesMax = 512 << 10
	// fetchWaitMax is Kafka's fetch.max.wait.ms. A broker that has records does not wait.
	fetchWaitMax = 500 * time.Millisecond
	// After emptyFetchesMax empty responses below the watermark, we conclude that compaction has left no batch at the
	// end of the log: a broker that has one must send it (KIP-74).
	emptyFetchesMax = 3
)

// fetch is one request to a leader, with its outcome.
type fetch struct {
	leader  int32
	cursors []*cursor

	err       error
	answers   map[address]*kmsg.FetchResponseTopicPartition
	bytes     int
	throttled bool
}

// address identifies a partition in a response: by topic id from Fetch v13 on, and by topic name before.
type address struct {
	topic     string
	id        [16]byte
	partition int32
}

// fetch sends one Fetch request for the cursors to their leader.
func (r *Reader) fetch(ctx context.Context, leader int32, cursors []*cursor, pace pace) *fetch {
	request, bytes := kmsg.NewPtrFetchRequest(), pace.fetchBytes()
	if pace.free > 0 {
		request.UnknownTags.Set(extension.UnpacedFetchTag, nil)
	}
	request.ReplicaID, request.SessionEpoch = -1, -1
	request.MinBytes, request.MaxBytes, request.MaxWaitMillis = 1, bytes, int32(fetchWaitMax.Milliseconds())
	if !r.Uncommitted {
		request.IsolationLevel = 1
	}
	indexes := map[string]int{}
	for _, c := range cursors {
		if _, ok := indexes[c.Topic]; !ok {
			indexes[c.Topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.FetchRequestTopic{Topic: c.Topic, TopicID: c.id})
		}
		topic, p := &request.Topics[indexes[c.Topic]], kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = c.Partition, c.From, cmp.Or(r.PartitionBytes, bytes)
		topic.Partitions = append(topic.Partitions, p)
	}
	response, err := request.RequestWith(ctx, r.Cluster.Broker(leader))
	f := &fetch{leader: leader, cursors: cursors, err: err, answers: map[address]*kmsg.FetchResponseTopicPartition{}}
	if err != nil {
		return f
	}
	f.err, f.throttled = kerr.ErrorForCode(response.ErrorCode), response.ThrottleMillis > 0
	for _, t := range response.Topics {
		for i, p := range t.Partitions {
			f.answers[address{t.Topic, t.TopicID, p.Partition}] = &t.Partitions[i]
			f.bytes += len(p.RecordBatches)
		}
	}
	return f
}

func (f *fetch) answer(c *cursor) *kmsg.FetchResponseTopicPartition {
	if answer, ok := f.answers[address{id: c.id, partition: c.Partition}]; ok {
		return answer
	}
	return f.answers[address{topic: c.Topic, partition: c.Partition}]
}

// handle visits the records of a fetch, and queues its cursors again. Those that got nothing go first, for fairness.
func (s *readState) handle(ctx context.Context, f *fetch) error {
	s.fetched += int64(f.bytes)
	var starved, served []*cursor
	for _, c := range f.cursors {
		var err error
		switch answer := f.answer(c); {
		case f.err != nil:
			err = s.fail(c, f.err)
		case s.needsStore(f, c, answer):
			err, starved = s.awaitStore(c, answer.ErrorCode != 0), append(starved, c)
		case f.throttled && (answer == nil || answer.ErrorCode == 0 && f.bytes == 0):
			// A quota, or another partition waits for the store; neither progress nor a failure. kgo delays the next request.
			starved = append(starved, c)
		case answer == nil:
			err = s.fail(c, errors.New("the leader leaves the partition out of its answer"))
		case answer.ErrorCode == kerr.OffsetOutOfRange.Code:
			err = s.skipDeleted(ctx, c)
		case answer.ErrorCode != 0:
			err = s.fail(c, kerr.ErrorForCode(answer.ErrorCode))
		case len(answer.RecordBatches) == 0 && c.To != Endless && s.watermark(answer) < c.To:
			err = s.fail(c, fmt.Errorf("the log now ends at %d", s.watermark(answer)))
		default:
			from := c.From
			err = s.advance(c, answer, f.bytes == 0)
			if c.From == from {
				starved = append(starved, c)
			} else if c.From < c.To {
				served = append(served, c)
			}
		}
		if err != nil {
			return err
		}
	}
	if queue := slices.Concat(s.queues[f.leader], starved, served); len(queue) > 0 {
		s.queues[f.leader] = queue
	}
	return nil
}

// throttle charges bytes and the decoding time to the budget, and waits while the budget is overdrawn.
func (s *readState) throttle(ctx context.Context, bytes int) {
	if wait := s.pace.spend(time.Now(), bytes, s.BytesPerSecond); wait > 0 {
		_ = retry.Sleep(ctx, wait)
	}
}

// watermark returns the offset up to which this reader may read: the high watermark or the last stable offset.
func (r *Reader) watermark(answer *kmsg.FetchResponseTopicPartition) int64 {
	if r.Uncommitted || answer.LastStableOffset < 0 { // Kafka before 0.11 has none
		return answer.HighWatermark
	}
	return answer.LastStableOffset
}

// advance moves a cursor past a successful response. silent means that the response had room, but no data at all.
func (s *readState) advance(c *cursor, answer *kmsg.FetchResponseTopicPartition, silent bool) error {
	from, began := c.From, time.Now()
	err := c.decode(answer, limits{cmp.Or(s.BatchBytesMax, decompressedBytesMax), s.Reserve}, s.visitor)
	s.pace.work += time.Since(began)
	if err != nil {
		return err
	}
	c.failingSince, c.reported = time.Time{}, false
	if !silent || c.To == Endless {
		c.emptyFetches = 0
	} else {
		c.emptyFetches++
	}
	if c.emptyFetches == emptyFetchesMax {
		c.From = c.To
	}
	return s.step(c, from, false)
}

// skipDeleted moves a cursor to the log start offset, after retention has deleted its position.
func (s *readState) skipDeleted(ctx context.Context, c *cursor) error {
	starts, err := s.Cluster.ListStartOffsets(ctx, c.Topic)
	start, ok := starts.Lookup(c.Topic, c.Partition)
	switch {
	case !ok || start.Err != nil:
		return s.fail(c, errors.Join(errors.New("the log's start is not known"), err, start.Err))
	case start.Offset <= c.From:
		return c.failure(kerr.OffsetOutOfRange)
	}
	from := c.From
	c.From = min(start.Offset, c.To)
	if c.From < c.To {
		s.unplaced = append(s.unplaced, c)
	}
	return s.step(c, from, true)
}

// step tells the visitor that a cursor has advanced from an offset, if it has.
func (s *readState) step(c *cursor, from int64, deleted bool) error {
	if c.From != from {
		c.store = storeWait{}
	}
	if s.visitor.Step == nil || c.From == from {
		return nil
	}
	return s.visitor.Step(Step{Range{c.Topic, c.Partition, from, c.From}, deleted})
}
