// Package waits measures how long producers wait for acknowledgements while something happens to a cluster.
//
// Two franz-go clients write at a fixed rate, each to all partitions of its own topic in turn. One has the default settings.
// The other hardly backs off, so its wait is the brokers' share.
package waits

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/verify"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/measure/harness"
)

const (
	// Backoff is the pause of the eager client before it retries or fetches metadata.
	Backoff = 20 * time.Millisecond
	// recoveryTimeout is how long a partition may go without an acknowledgement before the measurement fails.
	recoveryTimeout = time.Minute
	pollInterval    = 50 * time.Millisecond

	eagerTopic   = "eager"
	defaultTopic = "default"
)

// Topics returns the names of the producers' topics.
func Topics() []string { return []string{eagerTopic, defaultTopic} }

// CreateTopics creates the producers' topics, each with so many partitions.
func CreateTopics(ctx context.Context, c *harness.Cluster, partitions int) error {
	for _, name := range Topics() {
		topic := harness.Topic{Name: name, Partitions: partitions, Configs: map[string]string{"min.insync.replicas": "2"}}
		if err := c.CreateTopic(ctx, topic); err != nil {
			return err
		}
	}
	return nil
}

// Longest is the longest time from when a record was due until its acknowledgement, for each client.
type Longest struct{ Eager, Default time.Duration }

// Producers are the two clients.
type Producers struct {
	cluster         *harness.Cluster
	eager, standard producer
	metadata        harness.MetadataTimes // of standard
}

// Start starts the clients, each with a rate in records per second. The caller must call Close.
func Start(ctx context.Context, c *harness.Cluster, partitions int, rate float64) (*Producers, error) {
	manual := kgo.RecordPartitioner(kgo.ManualPartitioner())
	p := &Producers{cluster: c}
	eager, err := c.NewClient(manual, kgo.MetadataMinAge(Backoff), kgo.RetryBackoffFn(func(int) time.Duration { return Backoff }))
	if err != nil {
		return nil, err
	}
	standard, err := c.NewClient(manual, kgo.WithHooks(&p.metadata))
	if err != nil {
		eager.Close()
		return nil, err
	}
	p.eager.start(ctx, eager, eagerTopic, partitions, rate)
	p.standard.start(ctx, standard, defaultTopic, partitions, rate)
	return p, nil
}

func (p *Producers) both() []*producer { return []*producer{&p.eager, &p.standard} }

// Settle waits until all partitions have acknowledged a record, and the default client is free to fetch metadata.
func (p *Producers) Settle(ctx context.Context) error {
	const fetchTime = 500 * time.Millisecond // a fetch that was put off has ended by then
	return cluster.Await(ctx, recoveryTimeout, pollInterval, func(context.Context) error {
		if time.Since(p.metadata.NextRefresh()) < fetchTime {
			return errors.New("the client keeps fetching metadata")
		}
		return p.checkAcknowledged(time.Time{})
	})
}

// During runs a step, and then waits until every partition has acknowledged a record that was due after it.
func (p *Producers) During(ctx context.Context, step func() error) (Longest, error) {
	p.takeLongest()
	if err := step(); err != nil {
		return Longest{}, err
	}
	ended := time.Now()
	err := cluster.Await(ctx, recoveryTimeout, pollInterval, func(context.Context) error { return p.checkAcknowledged(ended) })
	return p.takeLongest(), err
}

func (p *Producers) takeLongest() Longest {
	return Longest{Eager: p.eager.takeLongest(), Default: p.standard.takeLongest()}
}

func (p *Producers) checkAcknowledged(after time.Time) error {
	return errors.Join(p.eager.checkAcknowledged(after), p.standard.checkAcknowledged(after))
}

// ReadBack stops the clients. It checks that no record has failed, and that each is stored once, in order, and at the offset
// of its acknowledgement. It returns their number.
func (p *Producers) ReadBack(ctx context.Context) (records int, err error) {
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	var acks []verify.Ack
	for _, one := range p.both() {
		_, err := one.sending.Stop(ctx)
		if err := cmp.Or(one.history.Err(), err); err != nil {
			return 0, err
		}
		acks = append(acks, one.history.Acks()...)
	}
	contents, err := verify.ReadContents(ctx, p.cluster.Connection().Kafka(), Topics()...)
	if err != nil {
		return 0, err
	}
	return len(acks), errors.Join(contents.CheckOrder(), contents.CheckAcknowledged(acks))
}

// Close stops the clients if necessary, and closes them.
func (p *Producers) Close() {
	for _, one := range p.both() {
		one.sending.Abort()
		one.client.Close()
	}
}

// producer is one client, and what has become of its records.
type producer struct {
	topic   string
	client  *kgo.Client
	sending *load.Background
	history verify.History

	mu struct {
		sync.Mutex
		longest time.Duration
		due     []time.Time // of each partition's newest acknowledged record
	}
}

func (p *producer) start(ctx context.Context, client *kgo.Client, topic string, partitions int, rate float64) {
	p.topic, p.client, p.mu.due = topic, client, make([]time.Time, partitions)
	var all []verify.Partition
	for i := range int32(partitions) {
		all = append(all, verify.Partition{Topic: topic, Index: i})
	}
	hooks := load.Numbered(&p.history, all...)
	hooks.Finished = p.finished
	plan := load.AsyncPlan(1, int(rate*recoveryTimeout.Seconds())) // so that sending goes on during any outage
	plan.Rate = rate
	p.sending = load.Start(ctx, load.Options{Plan: plan, Producer: client, Hooks: hooks})
}

func (p *producer) finished(r *kgo.Record, wait time.Duration, err error) {
	p.history.Record(r, err)
	if err != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.longest, p.mu.due[r.Partition] = max(p.mu.longest, wait), time.Now().Add(-wait)
}

// takeLongest returns the longest wait that has ended since the last call.
func (p *producer) takeLongest() (longest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	longest, p.mu.longest = p.mu.longest, 0
	return longest
}

func (p *producer) checkAcknowledged(after time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.mu.due, func(due time.Time) bool { return !due.After(after) }); i >= 0 {
		return errors.Join(fmt.Errorf("%s-%d has acknowledged no new record", p.topic, i), p.history.Err())
	}
	return nil
}
