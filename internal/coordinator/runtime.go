package coordinator

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// Options configure a Runtime.
type Options[M Machine] struct {
	Logger *slog.Logger
	// New returns an empty machine for a shard and its leader epoch.
	New func(model.Partition, model.LeaderEpoch) M
	// Open returns the log of a shard, bound to its leader epoch.
	Open func(model.Partition, model.LeaderEpoch) (Log, error)
	// Perform carries out an effect that a shard's machine asked for; epoch is the shard's leader epoch. It must not
	// block. It may be nil if the machine has no effects.
	Perform func(p model.Partition, epoch model.LeaderEpoch, effect any)
	// Gate holds events back while a restore point is cut. It may be nil.
	Gate *partition.Gate
	// Limits bound the reading of the log's batches.
	Limits record.Limits
	// Budget bounds the machines' memory. It may be nil.
	Budget *Budget
	// Weight returns how many bytes of memory a byte of a record's value stands for, or 0 if the record is not counted.
	// If it is nil, all have UsualWeight.
	Weight func(Record) int
}

// Runtime runs the shards of one internal topic that this node leads. All methods may be called concurrently.
type Runtime[M Machine] struct {
	options Options[M]
	// started tells Run that there are pending shards.
	started chan struct{}
	// allowed is what the Allowances of all shards hold.
	allowed atomic.Int64

	mu struct {
		sync.Mutex
		shards  map[model.Partition]*shard[M]
		pending []*shard[M] // shards whose goroutine Run has not started yet
	}
}

// New makes a runtime without shards.
func New[M Machine](o Options[M]) *Runtime[M] {
	r := &Runtime[M]{options: o, started: make(chan struct{}, 1)}
	r.mu.shards = make(map[model.Partition]*shard[M])
	return r
}

// Run starts the shards' goroutines. It returns when ctx has ended and they all have stopped.
func (r *Runtime[M]) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	defer loops.Wait()
	for {
		for _, s := range r.takePending() {
			loops.Go(func() { s.loop(ctx) })
		}
		select {
		case <-r.started:
		case <-ctx.Done():
			r.mu.Lock()
			defer r.mu.Unlock()
			for _, s := range r.mu.shards {
				s.resign()
			}
			clear(r.mu.shards)
			return nil
		}
	}
}

func (r *Runtime[M]) takePending() []*shard[M] {
	r.mu.Lock()
	defer r.mu.Unlock()
	pending := r.mu.pending
	r.mu.pending = nil
	return pending
}

// Elected starts a shard for a partition that this node leads from epoch on, and stops the shard of an older epoch.
// It does not block.
func (r *Runtime[M]) Elected(p model.Partition, epoch model.LeaderEpoch) {
	s := &shard[M]{
		partition: p, epoch: epoch, logger: r.options.Logger, limits: r.options.Limits, gate: r.options.Gate,
		newMachine: func() M { return r.options.New(p, epoch) },
		newLedger:  func() *Ledger { return newLedger(r.options.Budget, r.options.Weight, &r.allowed) },
		open:       func() (Log, error) { return r.options.Open(p, epoch) },
		perform:    func(effect any) { r.options.Perform(p, epoch, effect) },
		wake:       make(chan struct{}, 1),
	}
	s.mu.verifications, s.mu.openTxns = make(map[*verification]struct{}), make(map[model.ProducerID]producers.TxnID)
	s.elected, s.resign = context.WithCancel(context.Background())
	r.mu.Lock()
	defer r.mu.Unlock()
	if old := r.mu.shards[p]; old != nil {
		if old.epoch >= epoch {
			return // a repeated notification
		}
		old.resign()
	}
	r.mu.shards[p] = s
	r.mu.pending = append(r.mu.pending, s)
	select {
	case r.started <- struct{}{}:
	default:
	}
}

// Resigned stops the shard of a partition that this node no longer leads. It does not block. Waiting requests fail
// with ErrNotLeader.
func (r *Runtime[M]) Resigned(p model.Partition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.mu.shards[p]; s != nil {
		s.resign()
		delete(r.mu.shards, p)
	}
}

// Do runs an event in a shard, and returns the response to w. It returns w's failure response if there is no such
// shard, the shard is not active, or ctx ends first.
func (r *Runtime[M]) Do(ctx context.Context, p model.Partition, w *Waiter, event func(M, time.Time) Outcome) any {
	s := r.shard(p)
	if s == nil {
		return w.fail(ErrNotLeader)
	}
	return s.do(ctx, w, event)
}

// shard returns a partition's shard, or nil if this node does not lead the partition.
func (r *Runtime[M]) shard(p model.Partition) *shard[M] {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.shards[p]
}

// Shards lists the partitions that have a shard here, in whatever state.
func (r *Runtime[M]) Shards() []model.Partition {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := make([]model.Partition, 0, len(r.mu.shards))
	for p := range r.mu.shards {
		list = append(list, p)
	}
	return list
}

// Inspect calls look with each active machine, uncommitted state included. It is for monitoring, which must work
// while nothing commits.
func (r *Runtime[M]) Inspect(look func(M)) {
	for _, p := range r.Shards() {
		if s := r.shard(p); s != nil {
			s.mu.Lock()
			if s.mu.state == Active {
				look(s.mu.machine)
			}
			s.mu.Unlock()
		}
	}
}

// Tell queues an event in every shard, without waiting for its result. It does not block.
func (r *Runtime[M]) Tell(event func(M, time.Time) Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.mu.shards {
		s.enqueue(event)
	}
}

// TellShard is Tell for one shard. It does nothing if the partition has no shard with that epoch.
func (r *Runtime[M]) TellShard(p model.Partition, epoch model.LeaderEpoch, event func(M, time.Time) Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.mu.shards[p]; s != nil && s.epoch == epoch {
		s.enqueue(event)
	}
}
