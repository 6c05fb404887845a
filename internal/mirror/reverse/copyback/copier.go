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
	// fencePropagationMax is how long Kafka's brokers may still enforce a write fence after it was lifted.
	fencePropagationMax = 10 * time.Second
	// These versions select the transaction protocol from before KIP-890, in which a client can add a partition to a
	// transaction without producing to it. Fillers depend on that.
	endTxnVersionMax        = 3
	addPartitionsVersionMax = 3
	// produceVersionMax keeps Produce at a version that identifies topics by name, since not every Kafka has topic ids.
	produceVersionMax = 11
)

// Options configures a Copier.
type Options struct {
	// From connects to the promoted chronik cluster, and To to Kafka.
	From, To client.Options
	// Journal is the topic on chronik that records the progress. It is also the prefix of the transactional ids at
	// Kafka.
	Journal string
	// Translate turns the filling of offset gaps off. Records after a gap get lower offsets at Kafka, and the groups'
	// offsets are translated.
	Translate bool
	// Progress is called with the number of offsets that a step has processed. It must not be nil.
	Progress func(step string, done, total int64)
}

// Copier copies topics from chronik to Kafka. Call Plan, CatchUp, Finish and CommitGroups, in that order. After an
// error a Copier cannot be used again; a new one resumes from the journal.
type Copier struct {
	Options
	chronik, kafka *client.Cluster
	journal        *kgo.Client // produces to the journal topic
	journalEnd     int64       // the offset that the next journal entry must get
	// histories has the partitions that were in the journal when Open read it.
	histories map[partitionKey]*history

	plan       *Plan
	began      time.Time // when this run began to produce
	partitions map[partitionKey]*partition
	leaders    kadm.TopicDetails // cached metadata of Kafka; nil after a failed Produce request
	producer   producer          // the newest idempotent producer id from Kafka, with sequence number 0
	fillers    []*filler
	// journaledFillers is how many transactional ids the journal lists as used, by this run or an earlier one.
	journaledFillers int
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
	// fillsGaps is set if offsets without a committed record are filled at Kafka, so that records keep their offsets.
	fillsGaps bool
	// batchBytesMax bounds a batch, so that it passes the topic's max.message.bytes at Kafka.
	batchBytesMax int
	// producer has the id, epoch and sequence number for the next batch.
	producer producer
	// finishedEarlier is set if an earlier run had copied every record. Consumers may then be at Kafka already.
	finishedEarlier bool
	// producerExpired is set if Kafka has dropped its state for producer. The next attempt needs a new producer id.
	producerExpired bool
	// readOffset is the next offset to read from chronik. Every committed record below it is at Kafka, or in queue.
	readOffset int64
	// queue has the batches to send, in offset order. Only queue[0] can be in flight.
	queue []*batch
	// kafkaEnd is the log end offset at Kafka, as last seen.
	kafkaEnd int64
}

// Open returns a Copier that has read the journal of earlier runs. It changes nothing in either cluster.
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
	if c.kafka, err = client.New(o.To); err != nil {
		return nil, err
	}
	if c.chronik, err = client.New(o.From); err != nil {
		return nil, err
	}
	c.journal, err = kgo.NewClient(append(o.From.Kafka(), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.RecordDeliveryTimeout(retryTimeout), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		return nil, err
	}
	if err := c.loadJournal(ctx); err != nil {
		return nil, fmt.Errorf("read the progress of earlier runs from topic %s: %w", o.Journal, err)
	}
	return c, nil
}

// Close closes the connections.
func (c *Copier) Close() {
	if c.journal != nil {
		c.journal.Close()
	}
	for _, cluster := range []*client.Cluster{c.chronik, c.kafka} {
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

// retriableIfFenced strips the Kafka error code from an error that the recently lifted write fence may have caused, so
// that withRetries repeats the request. It returns other errors unchanged.
func (c *Copier) retriableIfFenced(err error) error {
	typicalOfFence := errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.TopicAuthorizationFailed)
	if time.Since(c.began) < fencePropagationMax && typicalOfFence {
		return errors.New(err.Error())
	}
	return err
}

// withRetries repeats an operation until it succeeds, fails with a permanent or non-retriable error, retryTimeout has
// passed, or ctx ends.
func withRetries(ctx context.Context, do func() error) error {
	began := time.Now()
	var err error
	interrupted := retry.Backoff{Min: time.Millisecond, Max: 500 * time.Millisecond, Factor: 1.5}.Until(ctx, func() bool {
		err = do()
		code, hasCode := errors.AsType[*kerr.Error](err)
		nonRetriable := hasCode && !code.Retriable && !errors.Is(err, kerr.ConcurrentTransactions)
		return err == nil || nonRetriable || retry.IsPermanent(err) || time.Since(began) > retryTimeout
	})
	if interrupted != nil {
		return fmt.Errorf("%w (%w)", context.Cause(ctx), err)
	}
	return err
}

// Lister lists offsets of topics, as kadm's ListStartOffsets, ListEndOffsets and ListCommittedOffsets do.
type Lister func(context.Context, ...string) (kadm.ListedOffsets, error)

// ListOffsets calls list, with retries, until it returns an offset for every partition of topics.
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

// refreshEnds sets each partition's kafkaEnd to its current log end offset at Kafka.
func (c *Copier) refreshEnds(ctx context.Context, partitions []*partition) error {
	var names []string
	for _, p := range partitions {
		names = append(names, p.topic)
	}
	slices.Sort(names)
	ends, err := ListOffsets(ctx, c.kafka.ListEndOffsets, slices.Compact(names)...)
	if err != nil {
		return err
	}
	for _, p := range partitions {
		end, ok := ends.Lookup(p.topic, p.index)
		if !ok {
			return fmt.Errorf("%s: %w", p, kerr.UnknownTopicOrPartition)
		}
		p.kafkaEnd = end.Offset
	}
	return nil
}
