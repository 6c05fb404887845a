package copyback

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// retryTimeout is how long one operation may keep failing. It covers a broker's restart.
	retryTimeout = 2 * time.Minute
	// fenceLinger is how long Kafka's brokers may still apply a fence that has been lifted.
	fenceLinger = 10 * time.Second
	// endTxnVersionMax and the next stay with the transactions before KIP-890, which may have a partition and no record.
	endTxnVersionMax        = 3
	addPartitionsVersionMax = 3
	// produceVersionMax has topics' names, which every Kafka knows.
	produceVersionMax = 11
)

// Options says what to copy.
type Options struct {
	From, To client.Options
	// Journal is the topic on chronik that records the progress. Its name also begins the transactional ids at Kafka.
	Journal string
	// Translate fills no offsets.
	Translate bool
	// Progress, which must be set, is told how many offsets of a step are done.
	Progress func(step string, done, total int64)
}

// Copier copies topics back. Plan comes first. After an error it cannot be used again; a new one goes on from the journal.
type Copier struct {
	Options
	from, to   *client.Cluster
	journal    *kgo.Client
	journalEnd int64
	histories  map[partitionKey]*history

	plan       *Plan
	began      time.Time // of the first write
	partitions map[partitionKey]*partition
	leaders    kadm.TopicDetails // Kafka's metadata
	producer   producer
	fillers    []*filler
	// fillersBefore is how many fillers the journal knows of.
	fillersBefore int
}

type partitionKey struct {
	topic string
	index int32
}

func (k partitionKey) String() string { return fmt.Sprintf("%s-%d", k.topic, k.index) }

// partition is the state of one partition's copy.
type partition struct {
	partitionKey
	*history
	fills         bool
	batchBytesMax int
	producer      producer // of the next batch
	finished      bool     // an earlier run has copied all, so clients may be at Kafka already
	forgotten     bool     // Kafka has refused producer, whose state it has dropped
	read          int64    // chronik's offset up to which records are copied or queued
	queue         []*batch
	end           int64 // of Kafka's log, as last seen
}

// Open reads the journal of earlier runs. It changes nothing.
func Open(ctx context.Context, o Options) (_ *Copier, err error) {
	c := &Copier{Options: o, histories: map[partitionKey]*history{}, partitions: map[partitionKey]*partition{}}
	defer func() {
		if err != nil {
			c.Close()
		}
	}()
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.EndTxn.Int16(), endTxnVersionMax)
	versions.SetMaxKeyVersion(kmsg.AddPartitionsToTxn.Int16(), addPartitionsVersionMax)
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), produceVersionMax)
	o.To.Tuning = append(slices.Clip(o.To.Tuning), kgo.MaxVersions(versions))
	if c.to, err = client.New(o.To); err != nil {
		return nil, err
	}
	if c.from, err = client.New(o.From); err != nil {
		return nil, err
	}
	c.journal, err = kgo.NewClient(append(o.From.Kafka(), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.RecordDeliveryTimeout(retryTimeout), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	if err := c.load(ctx); err != nil {
		return nil, fmt.Errorf("read the progress of earlier runs from topic %s: %w", o.Journal, err)
	}
	return c, nil
}

// Close closes the connections.
func (c *Copier) Close() {
	if c.journal != nil {
		c.journal.Close()
	}
	for _, cluster := range []*client.Cluster{c.from, c.to} {
		if cluster != nil {
			cluster.Close()
		}
	}
}

// Began reports whether an earlier run has begun to copy a topic.
func (c *Copier) Began(topic string) bool { return c.histories[partitionKey{topic, 0}] != nil }

func (c *Copier) topicNames() (names []string) {
	for _, t := range c.plan.Topics {
		names = append(names, t.Topic)
	}
	return names
}

// unlessFenced hides the code of a refusal that may come from a fence, so that the request is repeated.
func (c *Copier) unlessFenced(err error) error {
	if time.Since(c.began) < fenceLinger && (errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.TopicAuthorizationFailed)) {
		return errors.New(err.Error())
	}
	return err
}

// withRetries repeats an operation until it succeeds, a broker refuses it for good, or retryTimeout has passed.
func withRetries(ctx context.Context, do func() error) error {
	began := time.Now()
	var err error
	interrupted := retry.Backoff{Min: time.Millisecond, Max: 500 * time.Millisecond, Factor: 1.5}.Until(ctx, func() bool {
		err = do()
		refusal, refused := errors.AsType[*kerr.Error](err)
		refusedForGood := refused && !refusal.Retriable && !errors.Is(err, kerr.ConcurrentTransactions)
		return err == nil || refusedForGood || retry.IsPermanent(err) || time.Since(began) > retryTimeout
	})
	if interrupted != nil {
		return fmt.Errorf("%w (%w)", context.Cause(ctx), err)
	}
	return err
}

// Lister is one of kadm's List…Offsets.
type Lister func(context.Context, ...string) (kadm.ListedOffsets, error)

// ListOffsets calls a Lister until it has answered for all partitions.
func ListOffsets(ctx context.Context, list Lister, topics ...string) (all kadm.ListedOffsets, _ error) {
	if len(topics) == 0 {
		return nil, nil
	}
	err := withRetries(ctx, func() (err error) {
		if all, err = list(ctx, topics...); err != nil {
			return err
		}
		for _, topic := range topics {
			if len(all[topic]) == 0 {
				return fmt.Errorf("topic %s: %w", topic, kerr.UnknownTopicOrPartition)
			}
			for _, o := range all[topic] {
				if o.Err != nil {
					return fmt.Errorf("offsets of %s-%d: %w", topic, o.Partition, o.Err)
				}
			}
		}
		return nil
	})
	return all, err
}

// refreshEnds asks Kafka where its logs end.
func (c *Copier) refreshEnds(ctx context.Context, partitions []*partition) error {
	var names []string
	for _, p := range partitions {
		names = append(names, p.topic)
	}
	slices.Sort(names)
	ends, err := ListOffsets(ctx, c.to.ListEndOffsets, slices.Compact(names)...)
	if err != nil {
		return err
	}
	for _, p := range partitions {
		end, ok := ends.Lookup(p.topic, p.index)
		if !ok {
			return fmt.Errorf("%s: %w", p, kerr.UnknownTopicOrPartition)
		}
		p.end = end.Offset
	}
	return nil
}
