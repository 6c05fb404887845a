package scan

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/record"
)

// retryPause is the backoff between a failure and the next metadata refresh.
const retryPause = 50 * time.Millisecond

// ErrFetchedMax means that a Reader has reached FetchedMax.
var ErrFetchedMax = errors.New("the limit of fetched bytes is reached")

// RefusedError is the error of a connection that does not take a response. Read does not try again.
type RefusedError struct{ Err error }

func (e RefusedError) Error() string { return e.Err.Error() }
func (e RefusedError) Unwrap() error { return e.Err }

// Reader reads records from a cluster. It serves one Read at a time, and its rate limit spans all of them.
type Reader struct {
	Cluster        *client.Cluster
	Uncommitted    bool          // also read open and aborted transactions
	BytesPerSecond int64         // 0: no limit
	RetryTimeout   time.Duration // how long a bounded range may keep failing; an Endless one keeps retrying
	// Known, if set, is metadata that saves each Read its first Metadata request.
	Known kadm.TopicDetails
	// PartitionBytes, if set, is the fetch size per partition, for a reader that wants only a few records of each.
	PartitionBytes int32
	// BatchBytesMax bounds a decompressed batch; 0 is decompressedBytesMax.
	BatchBytesMax int
	// Reserve, if set, is told how much memory the decoding of a batch is about to hold, and 0 afterwards. Its error ends Read.
	Reserve func(bytes int) error
	// FetchedMax, if set, ends Read with ErrFetchedMax after so many bytes. Unlike a Visitor's error, this waits for the
	// requests in flight, so that their connections stay open.
	FetchedMax int64

	pace    pace
	fetched int64
}

// Fetched returns the bytes of all responses so far.
func (r *Reader) Fetched() int64 { return r.fetched }

// Visitor receives what is read. An error from one of its functions ends Read, which returns it.
type Visitor struct {
	// Record gets each partition's records in order. The record and its bytes are valid only during
	// the call. The partition has its watermarks, and no records. If it is nil, batches are not decoded.
	Record func(*kgo.FetchPartition, *kgo.Record) error
	// Step, if set, is called after the records of each response.
	Step func(Step) error
	// Batch, if set, gets each batch, including markers, before its records, together with the rest of its range.
	Batch func(Range, record.Batch) error
	// Oversized gets the offsets that are skipped because of BatchBytesMax. If it is nil, Read fails there instead.
	Oversized func(Range)
	// Stalled, if set, is told once when an Endless range has kept failing for RetryTimeout, and when any range has waited
	// for the object store for StoreWaitMax.
	Stalled func(error)
}

// Step is a range of offsets that the reader has passed.
type Step struct {
	Range
	Deleted bool // they were deleted before they could be read
}

// cursor is what is left of a range.
type cursor struct {
	Range
	id           [16]byte  // of the topic; zero before the first metadata
	failingSince time.Time // zero if the last response was successful
	reported     bool      // Visitor.Stalled knows of this failure
	store        storeWait
	emptyFetches int // consecutive empty responses although the log has more offsets
}

// readState is one call of Read. Each unfinished cursor is in exactly one place: unplaced, a queue, or a fetch in flight.
type readState struct {
	*Reader
	visitor  Visitor
	placed   bool                // Known has been used
	unplaced []*cursor           // their leader is not known
	queues   map[int32][]*cursor // by leader
	busy     map[int32]bool      // leaders with a fetch in flight
}

// Read visits the records of ranges, at most one range a partition. It returns nil only if all
// were read to their ends. It follows leaders that change.
func (r *Reader) Read(ctx context.Context, ranges []Range, v Visitor) error {
	s := readState{Reader: r, visitor: v, queues: map[int32][]*cursor{}, busy: map[int32]bool{}}
	for _, one := range ranges {
		if one.From < one.To {
			s.unplaced = append(s.unplaced, &cursor{Range: one})
		}
	}
	if len(s.unplaced) > 0 {
		s.throttle(ctx, 0)
	}
	cursors := slices.Clone(s.unplaced)
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers, retry := make(chan *fetch, len(ranges)), time.After(0)
	for len(s.unplaced)+len(s.queues)+len(s.busy) > 0 {
		spent := r.FetchedMax > 0 && r.fetched >= r.FetchedMax
		if spent && len(s.busy) == 0 {
			return ErrFetchedMax
		}
		for leader, queue := range s.queues {
			if !s.busy[leader] && !spent {
				s.busy[leader] = true
				delete(s.queues, leader)
				pace := r.pace // a copy, for the goroutine
				requests.Go(func() { answers <- r.fetch(ctx, leader, queue, pace) })
			}
		}
		if retry == nil && len(s.unplaced) > 0 {
			retry = time.After(retryPause)
		}
		var err error
		select {
		case <-retry:
			retry, err = nil, s.place(ctx)
		case f := <-answers:
			delete(s.busy, f.leader)
			if err = s.handle(ctx, f); err == nil {
				s.throttle(ctx, f.bytes)
			} else {
				s.pace.spend(time.Now(), f.bytes, s.BytesPerSecond) // the next Read waits off this debt
			}
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return interruption(ctx, cursors)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// place looks up the leaders of the unplaced cursors, and queues the cursors there.
func (s *readState) place(ctx context.Context) error {
	cursors := s.unplaced
	s.unplaced = nil
	var names []string
	for _, c := range cursors {
		names = append(names, c.Topic)
	}
	slices.Sort(names)
	var asked error
	topics := s.Known
	if topics == nil || s.placed {
		topics, asked = s.Cluster.ListTopics(ctx, slices.Compact(names)...)
	}
	s.placed = true
	for _, c := range cursors {
		topic := topics[c.Topic]
		var err error
		switch partition, ok := topic.Partitions[c.Partition]; {
		case asked != nil:
			err = s.fail(c, asked)
		case topic.Err != nil:
			err = s.fail(c, topic.Err)
		case c.id != [16]byte{} && c.id != topic.ID:
			err = c.failure(errors.New("the topic was deleted and created again"))
		case !ok || partition.Leader < 0:
			topic.Partitions = kadm.PartitionDetails{c.Partition: partition}
			err = s.fail(c, cmp.Or[error](client.Offline(kadm.TopicDetails{c.Topic: topic}), kerr.LeaderNotAvailable))
		default:
			c.id = topic.ID
			s.queues[partition.Leader] = append(s.queues[partition.Leader], c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fail schedules a cursor for a retry, or returns the error if it is not retriable or RetryTimeout has passed.
func (s *readState) fail(c *cursor, err error) error {
	if c.failingSince.IsZero() {
		c.failingSince = time.Now()
	}
	refusal, refused := errors.AsType[*kerr.Error](err)
	waits := c.To == Endless && !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.CorruptMessage)
	if refused && !refusal.Retriable || errors.As(err, new(RefusedError)) || !waits && time.Since(c.failingSince) > s.RetryTimeout {
		return c.failure(err)
	}
	if s.visitor.Stalled != nil && !c.reported && time.Since(c.failingSince) > s.RetryTimeout {
		c.reported = true
		s.visitor.Stalled(c.failure(err))
	}
	s.unplaced = append(s.unplaced, c)
	return nil
}
