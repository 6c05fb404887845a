package copyback

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// retryTimeout is how long one operation may keep failing. It covers a broker's restart.
	retryTimeout = 2 * time.Minute
	// fencePropagationMax is how long Kafka's brokers may still enforce a write fence after it was lifted.
	fencePropagationMax = 10 * time.Second
	// transactionVersionMax selects the transaction protocol from before KIP-890, in which a client can add a partition to a
	// transaction without producing to it. Fillers depend on that.
	transactionVersionMax = 3
	// produceVersionMax keeps Produce at a version that identifies topics by name, since not every Kafka has topic ids.
	produceVersionMax = 11
)

// Options configures a Copier.
type Options struct {
	// Chronik is the promoted cluster. From connects to it, and To to Kafka.
	Chronik  *client.Cluster
	From, To client.Options
	// Journal is the topic on chronik that records the progress. It is also the prefix of the transactional ids at
	// Kafka.
	Journal string
	// Translate turns the filling of offset gaps off. Records after a gap get lower offsets at Kafka, and the groups'
	// offsets are translated.
	Translate bool
	// DeleteRecords deletes at Kafka the records that are below the log starts in chronik.
	DeleteRecords bool
	// Accept must also cover the exceptions that arise during the copy, or Finish or CommitGroups fails.
	Accept loss.Consent
	// Groups says which groups' offsets may be copied.
	Groups func(id string) bool
	// Step runs a step at the promoted cluster's mirror, and Unfence lifts write fences at Kafka. Both may be repeated.
	Step    func(context.Context, mirrorjob.CopyBackStep, []mirrorjob.WayBack) (*mirrorjob.CopyBackResult, error)
	Unfence func(ctx context.Context, topics []string) error
	// Progress is called with the number of offsets that a step has processed. It must not be nil.
	Progress func(step string, done, total int64)
}

// Copier copies topics from chronik to Kafka. Call Plan, CatchUp, Finish and CommitGroups, in that order. After an
// error a Copier cannot be used again; a new one resumes from the journal.
type Copier struct {
	Options
	kafka      *client.Cluster
	journal    *kgo.Client // produces to the journal topic
	journalEnd int64       // the offset that the next journal entry must get
	// histories has the partitions that were in the journal when Open read it.
	histories map[partitionKey]*history
	// ownProducers has the producer ids with which any run has written to Kafka.
	ownProducers map[int64]bool

	plan       *Plan
	planned    time.Time // when Plan began
	unfencedAt time.Time // when this run last lifted a fence
	announced  bool      // the mirror knows of this run
	// unselected has the groups that have committed in chronik, and that the mirror's patterns leave out.
	unselected loss.Holdings
	// all has the plan's partitions in order, and existing those that Kafka had at the time of planning.
	all, existing []*partition
	partitions    map[partitionKey]*partition
	leaders       kadm.TopicDetails // cached metadata of Kafka; nil after a failed Produce request
	producer      producer          // the newest idempotent producer id from Kafka, with sequence number 0
	fillers       [2][]*filler      // two teams, which take turns
	fillRounds    int               // how often fillOnce has run
	// journaledFillers is how many transactional ids the journal lists as used, by this run or an earlier one.
	journaledFillers int
	// committing is held by the one group at a time that is committed in a transaction.
	committing sync.Mutex
}

type partitionKey struct {
	topic string
	index int32
}

func (k partitionKey) name() model.TopicPartition {
	return model.TopicPartition{Topic: k.topic, Partition: model.Partition(k.index)}
}

func (k partitionKey) String() string { return k.name().String() }

// copies reports whether a partition is in the plan.
func (c *Copier) copies(key partitionKey) bool { return c.partitions[key] != nil }

// partition is the state of one partition's copy.
type partition struct {
	partitionKey
	*history
	of      *TopicPlan
	backlog backlog
	strays  strays
	erasure erasure
	// unseen has the offsets below the common point that chronik has, and that Kafka has deleted.
	unseen scan.Range
	// deleted counts the offsets that chronik had deleted when they were to be read.
	deleted int64
	// fillsGaps is set if offsets without a committed record are filled at Kafka, so that records keep their offsets.
	fillsGaps bool
	// target is the offset up to which the next gap is to be filled.
	target int64
	// producer has the id, epoch and sequence number for the next batch.
	producer producer
	// handedOver is set if an earlier run has completed the way back, so that clients may be at Kafka already.
	handedOver bool
	// producerExpired is set if Kafka has dropped its state for producer. The next attempt needs a new producer id.
	producerExpired bool
	// readOffset is the next offset to read from chronik. Every committed record below it is at Kafka, or in queue.
	readOffset int64
	// queue has the batches to send, in offset order. Only queue[0] can be in flight.
	queue []*batch
	// kafkaEnd is the log end offset at Kafka, as last seen.
	kafkaEnd int64
	// ownEnd is where Kafka's log would end if only this run had written to it since the plan. It is never too high.
	ownEnd int64
}

// in returns the partition's offset in a list.
func (p *partition) in(listed kadm.ListedOffsets) int64 { return listed[p.topic][p.index].Offset }

// span returns the partition's offsets [from, to).
func (p *partition) span(from, to int64) scan.Range {
	return scan.Range{Topic: p.topic, Partition: p.index, From: from, To: to}
}

// Open returns a Copier that has read the journal of earlier runs. It changes nothing in either cluster.
func Open(ctx context.Context, o Options) (*Copier, error) {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.EndTxn.Int16(), transactionVersionMax)
	versions.SetMaxKeyVersion(kmsg.AddPartitionsToTxn.Int16(), transactionVersionMax)
	versions.SetMaxKeyVersion(kmsg.TxnOffsetCommit.Int16(), transactionVersionMax)
	versions.SetMaxKeyVersion(kmsg.Produce.Int16(), produceVersionMax)
	o.To.Tuning = append(slices.Clip(o.To.Tuning), kgo.MaxVersions(versions))
	kafka, err := client.New(o.To)
	if err != nil {
		return nil, err
	}
	journal, err := kgo.NewClient(append(o.From.Kafka(), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
		kgo.RecordDeliveryTimeout(retryTimeout), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		kafka.Close()
		return nil, err
	}
	c := &Copier{
		Options: o, kafka: kafka, journal: journal,
		histories: map[partitionKey]*history{}, partitions: map[partitionKey]*partition{}, ownProducers: map[int64]bool{},
	}
	if err := c.loadJournal(ctx); err != nil {
		c.Close()
		return nil, fmt.Errorf("read the progress of earlier runs from topic %s: %w", o.Journal, err)
	}
	return c, nil
}

// Close closes the connections that Open has made.
func (c *Copier) Close() {
	c.journal.Close()
	c.kafka.Close()
}

// Began reports whether an earlier run has begun to copy a topic.
func (c *Copier) Began(topic string) bool { return c.histories[partitionKey{topic, 0}] != nil }

// BeganUnrecorded is Began for a run of an older release, of which the mirror has no record.
func (c *Copier) BeganUnrecorded(topic, id string) bool {
	h := c.histories[partitionKey{topic, 0}]
	return h != nil && h.begin.TopicID == id && h.begin.KafkaPartitions == nil
}

// where returns the partitions of which something is true.
func where(partitions []*partition, is func(*partition) bool) []*partition {
	return slices.DeleteFunc(slices.Clone(partitions), func(p *partition) bool { return !is(p) })
}

// notHandedOver reports whether clients are still meant to use the partition in chronik.
func notHandedOver(p *partition) bool { return !p.handedOver }

// topicsOf returns the topics of partitions, sorted.
func topicsOf(partitions []*partition) (names []string) {
	for _, p := range partitions {
		names = append(names, p.topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// unfence lifts the fences of the partitions' topics. It is called once there is something to write, so a topic that has
// nothing to copy keeps its fence until it is closed in chronik.
func (c *Copier) unfence(ctx context.Context, partitions []*partition) error {
	fenced := where(partitions, func(p *partition) bool { return !p.of.unfenced })
	if len(fenced) == 0 {
		return nil
	}
	if err := c.Unfence(ctx, topicsOf(fenced)); err != nil {
		return err
	}
	for _, p := range fenced {
		p.of.unfenced = true
	}
	c.unfencedAt = time.Now()
	// The fence has hidden the topics' max.message.bytes, and a broker may still report the fence's.
	for {
		err := c.readSettings(ctx)
		stale := slices.ContainsFunc(partitions, func(p *partition) bool { return p.of.batchBytesMax <= record.HeaderSize })
		if err != nil || !stale || time.Since(c.unfencedAt) > fencePropagationMax {
			return err
		}
		if err := retry.Sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}

// retriableIfFenced strips the Kafka error code from an error that the recently lifted write fence may have caused, so
// that withRetries repeats the request. It returns other errors unchanged.
func (c *Copier) retriableIfFenced(err error) error {
	typicalOfFence := errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.TopicAuthorizationFailed)
	if time.Since(c.unfencedAt) < fencePropagationMax && typicalOfFence {
		return errors.New(err.Error())
	}
	return err
}

// withRetries repeats an operation until it succeeds, fails with a permanent or non-retriable error, retryTimeout has
// passed, or ctx ends.
func withRetries(ctx context.Context, do func() error) error {
	began := time.Now()
	retriable := func(err error) bool {
		return (client.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions)) && time.Since(began) <= retryTimeout
	}
	err := retry.Backoff{Min: time.Millisecond, Max: 500 * time.Millisecond, Factor: 1.5}.Do(ctx, retriable, do)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w (%w)", context.Cause(ctx), err)
	}
	return err
}

// retried is withRetries for an operation that has a result.
func retried[T any](ctx context.Context, do func() (T, error)) (result T, _ error) {
	err := withRetries(ctx, func() (err error) {
		result, err = do()
		return err
	})
	return result, err
}

// ask sends a request, with retries. outcome returns the error that a response has.
func ask[R any](ctx context.Context, to kmsg.Requestor, send func(context.Context, kmsg.Requestor) (R, error), outcome func(R) error) error {
	return withRetries(ctx, func() error {
		response, err := send(ctx, to)
		if err != nil {
			return err
		}
		return outcome(response)
	})
}

// inOrder runs steps until one fails.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// refreshEnds sets each partition's kafkaEnd to its current log end offset at Kafka.
func (c *Copier) refreshEnds(ctx context.Context, partitions []*partition) error {
	ends, err := holdings.ListOffsets(ctx, c.kafka.ListEndOffsets, topicsOf(partitions)...)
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

// topicSettings has what a copy needs to know of a topic's settings in both clusters.
type topicSettings struct {
	// ours and theirs have the settings in chronik and at Kafka. They are nil if they cannot be read.
	ours, theirs settingValues
	// batchBytesMax bounds a batch, so that it passes the topic's max.message.bytes at Kafka.
	batchBytesMax int
}

// compacted reports whether either cluster compacts the topic. Without the right to read chronik's settings, any topic may be compacted.
func (s *topicSettings) compacted() bool {
	return s.ours == nil || s.ours.policy().Compacts() || s.theirs.policy().Compacts()
}

// settingValues has a topic's settings by name.
type settingValues map[string]string

func (v settingValues) policy() model.CleanupPolicy { return model.CleanupPolicy(v["cleanup.policy"]) }

// duration returns a setting in milliseconds. It is negative if the setting is missing or unlimited.
func (v settingValues) duration(name string) time.Duration {
	ms, err := strconv.ParseInt(v[name], 10, 64)
	if err != nil || ms < 0 || ms > int64(1<<63-1)/int64(time.Millisecond) {
		return -1
	}
	return time.Duration(ms) * time.Millisecond
}

// readSettings reads the topics' settings. It ignores a failed request to Kafka, because a hosted service may refuse
// DescribeConfigs.
func (c *Copier) readSettings(ctx context.Context) error {
	atKafka, _ := holdings.Settings(ctx, c.kafka, loss.Lower, topicsOf(c.all)...)
	atChronik, err := retried(ctx, func() (map[string]map[string]string, error) {
		return holdings.Settings(ctx, c.Chronik, loss.Raise, topicsOf(c.all)...)
	})
	if err != nil {
		return fmt.Errorf("read the topics' settings: %w", err)
	}
	for i := range c.plan.Topics {
		t := &c.plan.Topics[i]
		t.topicSettings = topicSettings{ours: atChronik[t.Topic], theirs: atKafka[t.Topic], batchBytesMax: batchBytesMax}
		t.NewTimestamps = t.theirs["message.timestamp.type"] == "LogAppendTime"
		if limit, err := strconv.Atoi(t.theirs["max.message.bytes"]); err == nil && limit > record.HeaderSize {
			t.batchBytesMax = min(batchBytesMax, limit*3/4) // leaves room, since compression can enlarge a batch
		}
	}
	return nil
}
