//go:build linux

package load

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
)

// ProbePartitions is the number of partitions of each of the probe's topics: one for each node to lead.
const ProbePartitions = 3

// ProbeTopics returns the probe's topics, with the numbers of replicas that they begin with.
func ProbeTopics() map[string]int { return map[string]int{"probe-1": 1, "probe-2": 2, "probe-3": 3} }

// Place is a partition of a topic.
type Place struct {
	Topic     string
	Partition int32
}

func (p Place) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// ProbePlaces returns all partitions of the probe's topics.
func ProbePlaces() (all []Place) {
	for _, topic := range slices.Sorted(maps.Keys(ProbeTopics())) {
		for partition := range int32(ProbePartitions) {
			all = append(all, Place{topic, partition})
		}
	}
	return all
}

// Probe is a producer and a consumer of topics with one, two and three replicas. Its producers are not idempotent, so a record may
// be in the log twice. It keeps its own account of what was acknowledged.
type Probe struct {
	o    Options
	sent atomic.Int64

	mu    sync.Mutex
	acked []receipt
}

// receipt is an acknowledgement.
type receipt struct {
	Place
	offset   int64
	value    string
	byLeader bool // with acks=1
}

// ProbeCounts counts the acknowledgements with acks=all and with acks=1.
type ProbeCounts struct{ ByAll, ByLeader int }

// NewProbe returns a probe that has written nothing.
func NewProbe(o Options) *Probe { return &Probe{o: o} }

func (p *Probe) producer(acks kgo.Acks) (*kgo.Client, error) {
	return p.o.client(kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0), kgo.ProduceRequestTimeout(requestMax), kgo.UnknownTopicRetries(-1))
}

func (p *Probe) newRecord(at Place) *kgo.Record {
	return &kgo.Record{Topic: at.Topic, Partition: at.Partition, Value: fmt.Append(nil, p.sent.Add(1))}
}

func (p *Probe) note(r *kgo.Record, byLeader bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.acked = append(p.acked, receipt{Place{r.Topic, r.Partition}, r.Offset, string(r.Value), byLeader})
}

// attemptMin is how long Serve first waits for a client. It is short, so that one that waits for a faulty node is soon replaced.
const attemptMin = 2 * time.Second

// Serve writes a record to each partition with acks=all, and reads each from its start up to that record. It tries until ctx ends.
// Later attempts get more time, since the machine may be slow.
func (p *Probe) Serve(ctx context.Context, places []Place) error {
	var last error
	for began := time.Now(); ; {
		attempt, cancel := context.WithTimeout(ctx, attemptMin+time.Since(began)/2)
		err := p.writeAndRead(attempt, places)
		cancel()
		switch {
		case err == nil:
			return nil
		case ctx.Err() == nil, last == nil: // an attempt that had all its time says more
			last = err
		}
		if retry.Sleep(ctx, 100*time.Millisecond) != nil {
			return last
		}
	}
}

func (p *Probe) writeAndRead(ctx context.Context, places []Place) error {
	client, err := p.producer(kgo.AllISRAcks())
	if err != nil {
		return err
	}
	closeClient := sync.OnceFunc(client.Close)
	defer closeClient()
	defer context.AfterFunc(ctx, closeClient)() // a request in flight ignores ctx
	var records []*kgo.Record
	for _, at := range places {
		records = append(records, p.newRecord(at))
	}
	last := map[Place]int64{}
	for _, r := range client.ProduceSync(ctx, records...) {
		at := Place{r.Record.Topic, r.Record.Partition}
		if r.Err != nil {
			err = errors.Join(err, fmt.Errorf("write to %s: %w", at, r.Err))
			continue
		}
		p.note(r.Record, false)
		last[at] = r.Record.Offset
	}
	if err == nil {
		_, err = p.read(ctx, last)
	}
	return err
}

// read returns the values of some partitions by offset, from their starts at least up to the last offsets.
func (p *Probe) read(ctx context.Context, last map[Place]int64) (map[Place]map[int64]string, error) {
	from, values, unread := map[string]map[int32]kgo.Offset{}, map[Place]map[int64]string{}, maps.Clone(last)
	for at := range last {
		if from[at.Topic] == nil {
			from[at.Topic] = map[int32]kgo.Offset{}
		}
		from[at.Topic][at.Partition], values[at] = kgo.NoResetOffset().At(0), map[int64]string{}
	}
	client, err := p.o.client(kgo.ConsumePartitions(from), kgo.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for len(unread) > 0 {
		if ctx.Err() != nil {
			return values, fmt.Errorf("no read reaches the offsets %v", unread)
		}
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			at := Place{r.Topic, r.Partition}
			values[at][r.Offset] = string(r.Value)
			if r.Offset >= last[at] {
				delete(unread, at)
			}
		})
	}
	return values, nil
}

// StartUnreplicated keeps writing to all partitions with acks=1, until stop is called. The caller guarantees that nothing but planned
// work happens meanwhile, so these records must not be lost either.
func (p *Probe) StartUnreplicated(ctx context.Context) (stop func() error) {
	writing, ctx := newPhase(ctx)
	writing.start(func() error {
		client, err := p.producer(kgo.LeaderAck())
		if err != nil {
			return err
		}
		var inFlight sync.WaitGroup
		defer inFlight.Wait()
		defer client.Close()
		for places := ProbePlaces(); retry.Sleep(ctx, sendEvery) == nil; {
			for _, at := range places {
				inFlight.Add(1)
				client.TryProduce(context.Background(), p.newRecord(at), func(r *kgo.Record, err error) {
					defer inFlight.Done()
					if err == nil {
						p.note(r, true)
					}
				})
			}
		}
		return nil
	})
	return writing.end
}

// Verify reads all partitions, and returns an error unless each acknowledged record is at its offset.
func (p *Probe) Verify(ctx context.Context) (ProbeCounts, error) {
	p.mu.Lock()
	acked := slices.Clone(p.acked)
	p.mu.Unlock()
	last := map[Place]int64{}
	for _, r := range acked {
		last[r.Place] = max(last[r.Place], r.offset)
	}
	ctx, cancel := context.WithTimeout(ctx, finalMax)
	defer cancel()
	values, err := p.read(ctx, last)
	counts, lost := compareReceipts(acked, values)
	return counts, errors.Join(err, lost)
}

func compareReceipts(acked []receipt, values map[Place]map[int64]string) (counts ProbeCounts, _ error) {
	var lost []receipt
	for _, r := range acked {
		if r.byLeader {
			counts.ByLeader++
		} else {
			counts.ByAll++
		}
		if values[r.Place][r.offset] != r.value {
			lost = append(lost, r)
		}
	}
	if len(lost) > 0 {
		return counts, fmt.Errorf("%d acknowledged records are lost, the first at offset %d of %s (acks=1: %t)",
			len(lost), lost[0].offset, lost[0].Place, lost[0].byLeader)
	}
	return counts, nil
}
