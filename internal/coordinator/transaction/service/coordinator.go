package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Options configure a Coordinator.
type Options struct {
	Relay *relay.Relay
	// AllocateIDs gets a block of producer ids from the controller.
	AllocateIDs func(context.Context) (controller.ProducerIDs, error)
	// Owners are the coordinators that write markers to internal topics, by the topic's name.
	Owners map[string]Owner
	Config transaction.Config
	Budget *coordinator.Budget
	Logger *slog.Logger
	// Ended is called with how long a transaction took from the decision to its last marker.
	Ended func(commit bool, took time.Duration)
}

// Owner is the coordinator of another internal topic. When it writes a marker there, it applies or discards the
// transaction's records.
type Owner interface {
	EndTransaction(context.Context, model.Partition, partition.Marker) error
}

// Coordinator serves the transactional ids whose partition of __transaction_state this node leads, and asks other
// coordinators on behalf of the partitions that this node leads. All methods may be called concurrently; those
// with a ctx may wait until it ends.
//
// Errors for clients are a *kerr.Error.
type Coordinator struct {
	options Options
	relay   *relay.Relay
	logger  *slog.Logger
	ids     *producerIDs
	runtime *coordinator.Runtime[*machine]

	deliveries struct {
		sync.WaitGroup
		ctx context.Context //nolint:containedctx // ends with Run
		end context.CancelFunc
	}
}

// New makes a coordinator that leads nothing yet.
func New(o Options) *Coordinator {
	c := &Coordinator{options: o, relay: o.Relay, logger: o.Logger.With("component", "transactions"), ids: newProducerIDs(o.AllocateIDs)}
	c.deliveries.ctx, c.deliveries.end = context.WithCancel(context.Background())
	c.runtime = coordinator.New(coordinator.Options[*machine]{
		Gate:   o.Relay.Partitions.Gate(),
		Logger: c.logger, Budget: o.Budget,
		New: func(_ model.Partition, epoch model.LeaderEpoch) *machine {
			s := transaction.NewTransactions(o.Config, epoch)
			s.SetImage(o.Relay.Image)
			return s
		},
		Open: func(p model.Partition, epoch model.LeaderEpoch) (coordinator.Log, error) {
			if err := c.awaitElection(p, epoch); err != nil {
				return nil, err
			}
			return coordinator.OpenLog(o.Relay.Partitions, model.TopicPartition{Topic: transaction.StateTopic, Partition: p}, epoch)
		},
		Perform: c.perform,
	})
	return c
}

// awaitElection waits until this node has published the metadata that made it a coordinator. An older image may
// lack topics that the previous coordinator's records name, which would then be taken for deleted.
func (c *Coordinator) awaitElection(p model.Partition, epoch model.LeaderEpoch) error {
	ctx, cancel := context.WithTimeout(c.deliveries.ctx, deliveryTimeout)
	defer cancel()
	_, err := c.relay.AwaitImage(ctx, func(image *meta.Image) bool {
		_, latest, exists := leaderOf(image, model.TopicPartition{Topic: transaction.StateTopic, Partition: p})
		return exists && latest >= epoch
	})
	return err
}

// Run serves until ctx ends.
func (c *Coordinator) Run(ctx context.Context) error {
	defer c.deliveries.Wait()
	defer c.deliveries.end()
	c.deliveries.Go(func() { c.watchHanging(ctx) })
	c.deliveries.Go(func() { c.followTopics(ctx) })
	c.deliveries.Go(func() { c.keepSpareIDs(ctx) })
	return c.runtime.Run(ctx)
}

// Elected begins to serve a partition's ids. It does not block.
func (c *Coordinator) Elected(p model.Partition, epoch model.LeaderEpoch) {
	c.runtime.Elected(p, epoch)
}

// Resigned stops serving a partition's ids. It does not block.
func (c *Coordinator) Resigned(p model.Partition) { c.runtime.Resigned(p) }

// NewProducerID returns an id for an idempotent producer without transactions.
func (c *Coordinator) NewProducerID(ctx context.Context) (model.ProducerID, error) {
	image := c.relay.Image()
	return c.ids.next(ctx, max(image.Bucket.Restore.FirstProducerID, image.Mirrors.Producers().First))
}

// Init serves InitProducerId for a transactional id.
func (c *Coordinator) Init(ctx context.Context, r transaction.Init) (transaction.Producer, error) {
	if r.Timeout <= 0 || r.Timeout > c.options.Config.TimeoutMax {
		return transaction.NoProducer(), kerr.InvalidTransactionTimeout
	}
	r.NewProducerID = model.NoProducerID
	return withProducerID(ctx, c, &r.NewProducerID, func() (transaction.Producer, error) {
		return ask[transaction.Producer](ctx, c, r.ID, func(s *machine, now time.Time, w *waiter) outcome {
			if r.NewProducerID != model.NoProducerID && !s.NeedsProducerID(r.ID) {
				// The transactional id was initialised while this request waited for the controller, probably by
				// its own retry. A client that still waits retries.
				return outcome{Answers: []coordinator.Answer{{Waiter: w, Response: kerr.CoordinatorLoadInProgress}}}
			}
			return s.Init(now, w, r)
		})
	})
}

// End commits or aborts a transaction, and returns the id and epoch that its producer continues with.
func (c *Coordinator) End(ctx context.Context, r transaction.End) (transaction.Producer, error) {
	r.NewProducerID = model.NoProducerID
	return withProducerID(ctx, c, &r.NewProducerID, func() (transaction.Producer, error) {
		return ask[transaction.Producer](ctx, c, r.ID, func(s *machine, now time.Time, w *waiter) outcome { return s.End(now, w, r) })
	})
}

// withProducerID calls do, and calls it again with *fresh set if it needs a new producer id. That is rare.
func withProducerID(
	ctx context.Context, c *Coordinator, fresh *model.ProducerID, do func() (transaction.Producer, error),
) (transaction.Producer, error) {
	got, err := do()
	if !errors.Is(err, transaction.ErrNeedsProducerID) {
		return got, err
	}
	if *fresh, err = c.NewProducerID(ctx); err != nil {
		c.logger.Warn("cannot allocate a producer id", "error", err)
		return transaction.NoProducer(), kerr.CoordinatorLoadInProgress // retriable
	}
	return do()
}

// Add adds partitions to a transaction that this node coordinates, or verifies that they are in it.
func (c *Coordinator) Add(ctx context.Context, r transaction.Add) (producers.TxnID, error) {
	if !r.VerifyOnly {
		c.catchUpIfUnknown(ctx, r.Partitions)
	}
	return ask[producers.TxnID](ctx, c, r.ID, func(s *machine, now time.Time, w *waiter) outcome { return s.Add(now, w, r) })
}

// catchUpIfUnknown fetches the newest metadata if a topic is unknown here: its leader may have learned of it
// first.
func (c *Coordinator) catchUpIfUnknown(ctx context.Context, partitions []model.TopicPartition) {
	topics := c.relay.Image().Topics
	if !slices.ContainsFunc(partitions, func(p model.TopicPartition) bool { return topics.ByName(p.Topic) == nil }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, transaction.WaitMax)
	defer cancel()
	if _, err := c.relay.Newest(ctx); err != nil {
		c.logger.Debug("a transaction's topic is not known", "error", err)
	}
}

// Describe serves DescribeTransactions for one transactional id.
func (c *Coordinator) Describe(ctx context.Context, id string) (description, error) {
	return ask[description](ctx, c, id, func(s *machine, _ time.Time, w *waiter) outcome {
		return s.Describe(w, id)
	})
}

// Ongoing describes the open transaction of an id that this node coordinates; nil if there is none. It does not wait,
// so the transaction's state record may not be replicated yet.
func (c *Coordinator) Ongoing(id string) (found *description) {
	c.runtime.Inspect(func(s *machine) { found = cmp.Or(found, s.DescribeOngoing(id)) })
	return found
}

// List returns this node's transactional ids that match a filter. It fails if it cannot list them all.
func (c *Coordinator) List(ctx context.Context, f *transaction.Filter) (list []listed, _ error) {
	topic := func() *meta.Topic { return c.relay.Image().Topics.ByName(transaction.StateTopic) }
	err := coordinator.ListLed(c.relay.Node, topic, func(p model.Partition) error {
		some, err := askPartition[[]listed](ctx, c, p, func(s *machine, now time.Time, w *waiter) outcome { return s.List(now, w, f) })
		list = append(list, some...)
		return err
	})
	if err != nil {
		return nil, coordinator.CodeOf(err)
	}
	return list, nil
}

// PartitionFor returns the partition of the state topic that holds a transactional id.
func (c *Coordinator) PartitionFor(id string) model.Partition {
	count := int(c.options.Config.StatePartitions)
	if topic := c.relay.Image().Topics.ByName(transaction.StateTopic); topic != nil {
		count = len(topic.Partitions)
	}
	return coordinator.PartitionFor(id, count)
}

type (
	machine     = transaction.Transactions
	outcome     = coordinator.Outcome
	waiter      = coordinator.Waiter
	description = kmsg.DescribeTransactionsResponseTransactionState
	listed      = kmsg.ListTransactionsResponseTransactionState
)

// ask runs an event on the machine of a transactional id, and returns the answer.
func ask[R any](ctx context.Context, c *Coordinator, id string, event func(*machine, time.Time, *waiter) outcome) (R, error) {
	return askPartition[R](ctx, c, c.PartitionFor(id), event)
}

func askPartition[R any](
	ctx context.Context, c *Coordinator, p model.Partition, event func(*machine, time.Time, *waiter) outcome,
) (answer R, err error) {
	w := coordinator.NewWaiter(func(err error) any { return coordinator.CodeOf(err) })
	got := c.runtime.Do(ctx, p, w, func(s *machine, now time.Time) outcome { return event(s, now, w) })
	switch got := got.(type) {
	case R:
		return got, nil
	case *kerr.Error:
		return answer, got
	}
	panic(fmt.Sprintf("transaction: answer is a %T, not a %T", got, answer))
}
