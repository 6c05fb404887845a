package load

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/measure"
	"github.com/chronik/chronik/internal/tools/bench/payload"
	"github.com/chronik/chronik/internal/tools/bench/verify"
)

// Names of the sides.
const (
	sideProduce  = "produce"
	sideConsume  = "consume" // without latencies
	sideEndToEnd = "end-to-end"
)

// Sides returns the names of the sides of the traffic that a mode measures.
func (m Mode) Sides() []string {
	switch m {
	case Consume:
		return []string{sideConsume}
	case Mixed, CatchUp:
		return []string{sideProduce, sideConsume}
	case EndToEnd:
		return []string{sideProduce, sideEndToEnd}
	default:
		return []string{sideProduce}
	}
}

// Timed reports whether a side has latencies.
func Timed(side string) bool { return side != sideConsume }

// openSenders creates the plan's senders and their clients.
func (r *run) openSenders(ctx context.Context) error {
	if !r.Plan.Produces() {
		return nil
	}
	r.schedule = &schedule{timekeeper: r.timekeeper, rate: r.Plan.Rate, limit: r.Plan.Records}
	writers := r.Plan.Clients
	if !r.Plan.Async && !r.Plan.Transactional {
		writers = r.Plan.Concurrency
	}
	r.ledger = verify.NewLedger(writers)
	if len(r.Program) > 0 {
		return r.openProgram(ctx)
	}
	var clients []*kgo.Client
	for i := range min(r.Plan.Clients, writers) {
		c, err := r.openProducer(i, writers)
		if err != nil {
			return err
		}
		clients = append(clients, c)
	}
	for i := range writers {
		r.addSender(clients[i%len(clients)], i)
	}
	return nil
}

func (r *run) openProducer(i, writers int) (*kgo.Client, error) {
	if r.Producer != nil {
		return r.Producer, nil
	}
	buffered := writers
	switch {
	case r.Plan.Async:
		buffered = r.Plan.buffered()
	case r.Plan.Transactional:
		buffered = r.Plan.TransactionRecords
	}
	opts, err := r.Plan.producer(r.Topic, buffered)
	if err != nil {
		return nil, err
	}
	if r.Plan.CountBatches {
		opts = append(opts, kgo.WithHooks(&r.batches))
	}
	if r.Plan.Transactional {
		opts = append(opts, kgo.TransactionalID(fmt.Sprintf("chronik-bench-%016x-%d", r.Run, i)))
	}
	return r.client(opts...)
}

// openProgram starts the program, and adds an asynchronous sender for each of its producers.
func (r *run) openProgram(ctx context.Context) (err error) {
	if !r.Plan.Async {
		return errors.New("a program's producers need asynchronous senders")
	}
	if r.program, err = startProgram(ctx, r.Program); err != nil {
		return err
	}
	for i := range r.Plan.Clients {
		r.senders = append(r.senders, newAsyncSender(r.sender(r.program.producer(i), i), r.Plan.buffered()))
	}
	return nil
}

// sender returns the state of sender i.
func (r *run) sender(to producer, i int) sender {
	return sender{
		schedule: r.schedule, to: to, recorder: r.collectors[0].Recorder(), page: r.ledger.Page(i),
		maker: payload.NewMaker(r.Plan.Shape, r.Plan.Keys, r.Run, uint64(i+1)), hooks: r.Hooks,
	}
}

func (r *run) addSender(to *kgo.Client, i int) {
	w := r.sender(to, i)
	switch {
	case r.Plan.Async:
		r.senders = append(r.senders, newAsyncSender(w, r.Plan.buffered()))
	case r.Plan.Transactional:
		r.senders = append(r.senders, newTransactions(w, to, r.Plan.TransactionRecords, r.Plan.DeliveryTimeout))
	default:
		r.senders = append(r.senders, newSyncSender(w))
	}
}

// openConsumers creates the collectors of all sides, and the plan's consumers with their clients.
func (r *run) openConsumers() error {
	if r.Plan.Produces() {
		r.side(sideProduce)
	}
	switch r.Plan.Mode {
	case Consume:
		side, together := r.side(sideConsume), &rateLimit{rate: r.Plan.Rate}
		for i := range r.Plan.Clients {
			own := func(partition int32) bool { return int(partition)%r.Plan.Clients == i }
			if err := r.addConsumer(side, r.Starts, own, together); err != nil {
				return err
			}
		}
	case Mixed, CatchUp:
		return r.addTopicConsumers(r.side(sideConsume), r.Starts)
	case EndToEnd:
		return r.addTopicConsumers(r.side(sideEndToEnd), r.Ends)
	case Produce:
	}
	return nil
}

// addTopicConsumers adds the consumers that run beside the producers. Each reads all partitions.
func (r *run) addTopicConsumers(side *measure.Collector, from map[int32]int64) error {
	for range max(1, r.Plan.Consumers) {
		if err := r.addConsumer(side, from, func(int32) bool { return true }, new(rateLimit)); err != nil {
			return err
		}
	}
	return nil
}

// addConsumer adds a consumer of the wanted partitions, starting at the given offsets.
func (r *run) addConsumer(side *measure.Collector, from map[int32]int64, wanted func(int32) bool, together *rateLimit) error {
	offsets := map[int32]kgo.Offset{}
	added := &consumer{timekeeper: r.timekeeper, recorder: side.Recorder(), run: r.Run, stamped: r.Plan.Mode == EndToEnd, limit: together}
	if r.Plan.ReadsBacklog() {
		added.ends = map[int32]int64{}
	}
	for partition, offset := range from {
		if !wanted(partition) || r.Plan.ReadsBacklog() && offset == r.Ends[partition] {
			continue
		}
		offsets[partition] = kgo.NewOffset().At(offset)
		if added.ends != nil {
			added.ends[partition] = r.Ends[partition]
		}
	}
	if len(offsets) == 0 {
		return nil // there are more clients than partitions, or these partitions are empty
	}
	opts := []kgo.Opt{kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{r.Topic: offsets})}
	if r.Plan.ReadsBacklog() {
		opts = append(opts, kgo.KeepControlRecords()) // the last offset may be a control record
	}
	if r.Plan.Transactional {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	client, err := r.client(opts...)
	if err != nil {
		return err
	}
	if r.Plan.Mode == CatchUp {
		client.PauseFetchTopics(r.Topic) // until the warm-up is over
	}
	added.client = client
	r.consumers = append(r.consumers, added)
	return nil
}
