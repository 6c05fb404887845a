package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
)

// recordOverheadMax is the most bytes that a record needs besides its key and value: its attributes, six varints and its
// owner.
const recordOverheadMax = 40

// dividedBytesMax bounds the batches of a Divisible outcome. It is far below any usable max.message.bytes.
const dividedBytesMax = 64 << 10

// shard is one partition of the internal topic under one leader epoch.
type shard[M Machine] struct {
	partition  model.Partition
	epoch      model.LeaderEpoch
	logger     *slog.Logger
	newMachine func() M
	newLedger  func() *Ledger
	open       func() (Log, error)
	limits     record.Limits
	gate       *partition.Gate

	perform func(effect any)

	// elected ends when the node stops leading the partition, which releases all waiting requests. resign cancels it,
	// and does not wait for an append in progress.
	elected context.Context
	resign  context.CancelFunc
	// effectRunners are the goroutines of effect queues. Invariant: none starts once the shard is closed.
	effectRunners sync.WaitGroup
	// wake tells the shard's goroutine that there is work: an earlier deadline, a queued event, or a failure.
	wake chan struct{}

	mu struct {
		sync.Mutex
		state   State
		machine M       // valid while Active
		log     Log     // valid while Active
		ledger  *Ledger // valid while Active
		// written is the log end offset after the shard's last append or load. Invariant: machine's state is the
		// replay of the records below written.
		written model.Offset
		// armed is when the goroutine will wake up next; zero if it has no deadline.
		armed time.Time
		// life ends when machine is discarded. The requests that wait in it then fail, and its effects are dropped.
		life    context.Context
		endLife context.CancelFunc
		effects *effectQueue // valid while Active

		verifications map[*verification]struct{} // in progress
		// openTxns has the transaction coordinator's id for each transaction that is open in this shard. It need not
		// be stored: a new leader refuses markers that were meant for the old one.
		openTxns map[model.ProducerID]producers.TxnID
	}

	// queue holds events that no request waits for. They survive a reload. It has its own lock, so that queueing does
	// not wait for an append.
	queue struct {
		sync.Mutex
		events []func(M, time.Time) Outcome
	}
}

// lockToWrite takes mu for an event that may append. It waits at the gate first, so that mu is free meanwhile.
func (s *shard[M]) lockToWrite() {
	s.gate.Enter()
	s.mu.Lock()
}

func (s *shard[M]) unlockAfterWrite() {
	s.mu.Unlock()
	s.gate.Leave()
}

// becomeLocked makes a transition of State's diagram.
func (s *shard[M]) becomeLocked(next State) {
	prev := s.mu.state
	if !prev.canBecome(next) {
		panic(fmt.Sprintf("coordinator: partition %d: no way from %s to %s", s.partition, prev, next))
	}
	s.mu.state = next
	if prev == Active {
		s.mu.endLife()
		s.mu.ledger.release()
	}
	// Debug, since a node leads fifty shards. Failures are logged separately as warnings.
	s.logger.Debug("coordinator state", "partition", s.partition, "epoch", s.epoch, "from", prev.String(), "to", next.String())
}

// do runs an event and waits for the answer to w.
func (s *shard[M]) do(ctx context.Context, w *Waiter, event func(M, time.Time) Outcome) any {
	life, log, err := s.run(ctx, w, event)
	if err != nil {
		return w.fail(err)
	}
	return s.await(ctx, w, life, log)
}

// await waits for the response to w, and then for its commit. life and log are those of the machine that has w.
func (s *shard[M]) await(ctx context.Context, w *Waiter, life context.Context, log Log) any {
	var answer released
	select {
	case answer = <-w.done:
	case <-life.Done():
		// The event that ended life may have answered w first.
		select {
		case answer = <-w.done:
		default:
			return w.fail(s.discardedError())
		}
	case <-ctx.Done():
		return w.fail(ErrUnavailable)
	}
	if err := log.WaitCommitted(ctx, answer.after); err != nil {
		return w.fail(clientError(err))
	}
	if s.resigned() {
		// The record committed at that offset may be another leader's.
		return w.fail(ErrNotLeader)
	}
	return answer.response
}

// discardedError returns the error for a request whose machine has been discarded.
func (s *shard[M]) discardedError() error {
	if s.resigned() {
		return ErrNotLeader
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.mu.state.requestError(); err != nil {
		return err
	}
	return ErrUnavailable // the shard has reloaded: the request is lost, and the client retries
}

// clientError returns the error that a client gets for err: one of those that clients tell apart, or else the retriable
// ErrUnavailable.
func clientError(err error) error {
	for _, known := range []error{ErrNotLeader, ErrLoading, ErrTooLarge, ErrProducerFenced, ErrFull} {
		if errors.Is(err, known) {
			return known
		}
	}
	return ErrUnavailable
}

// run runs the event of a request and carries out its outcome. It returns the arguments for await.
func (s *shard[M]) run(ctx context.Context, w *Waiter, event func(M, time.Time) Outcome) (life context.Context, log Log, err error) {
	s.lockToWrite()
	defer s.unlockAfterWrite()
	if err := s.mu.state.requestError(); err != nil {
		return nil, nil, err
	}
	life, log = s.mu.life, s.mu.log
	now := time.Now()
	s.mu.ledger.actFor(UserOf(ctx))
	defer s.mu.ledger.actFor(nil)
	o := event(s.mu.machine, now)
	s.applyLocked(o, w.Admission, now)
	return life, log, nil
}

// applyLocked carries out all steps of an outcome: it appends and replays their records, and releases their responses
// and effects.
func (s *shard[M]) applyLocked(o Outcome, a Admission, now time.Time) {
	err := s.appendLocked(o, a, now)
	for err == nil && o.Then != nil {
		s.releaseLocked(o)
		o = o.Then()
		err = s.appendLocked(o, a, now)
	}
	if err != nil {
		clientErr := clientError(err)
		if o.Failed != nil {
			o = o.Failed(clientErr)
			if again := s.appendLocked(o, Always, now); again != nil {
				// The rollback failed as well, so the machine's state and the log now differ.
				s.releaseFailedLocked(o.Answers, clientError(again))
				s.failLocked(again)
				return
			}
			s.releaseLocked(o)
		} else {
			s.releaseFailedLocked(o.Answers, clientErr)
		}
		if !wroteNothing(err) {
			s.failLocked(err)
			return
		}
		// A fenced producer is not the broker's problem, and the Budget logs its own refusals.
		if !errors.Is(err, ErrProducerFenced) && !errors.Is(err, ErrFull) {
			s.logger.Warn("coordinator could not write", "partition", s.partition, "epoch", s.epoch, "error", err)
		}
	} else {
		s.releaseLocked(o)
	}
	s.armLocked()
}

// wroteNothing reports whether a failed append is known to have written nothing.
func wroteNothing(err error) bool {
	return errors.Is(err, ErrNotLeader) || errors.Is(err, ErrTooLarge) || errors.Is(err, ErrUnavailable) ||
		errors.Is(err, ErrProducerFenced) || errors.Is(err, ErrFull)
}

// appendLocked appends records and replays them.
func (s *shard[M]) appendLocked(o Outcome, a Admission, now time.Time) error {
	if err := s.mu.ledger.prepare(&o, a); err != nil {
		return err
	}
	for first := 0; first < len(o.Records); {
		batch, count := s.buildBatchLocked(&o, first, now)
		end, err := s.mu.log.Append(batch, model.TimestampOf(now))
		if err != nil {
			return err
		}
		if o.Transaction != nil && end-model.Offset(count) > s.mu.written {
			// The log has aborted the producer's last transaction, whose marker was lost.
			s.abortLocked(o.Transaction.ID)
		}
		s.mu.written = end
		s.mu.ledger.appended(first, first+count, o.Transaction)
		for i, r := range o.Records[first : first+count] {
			r.Offset = end - model.Offset(count-i)
			if err := s.replayLocked(r, o.Transaction); err != nil {
				panic(fmt.Sprintf("coordinator: partition %d: own record does not replay: %v", s.partition, err))
			}
		}
		first += count
	}
	return nil
}

func (s *shard[M]) abortLocked(producer model.ProducerID) {
	if machine, err := asTransactional(s.mu.machine); err == nil {
		machine.End(producer, false)
		s.mu.ledger.end(producer, false)
	}
}

func (s *shard[M]) replayLocked(r Record, transaction *Producer) error {
	if transaction == nil {
		return s.mu.machine.Replay(r)
	}
	machine, err := asTransactional(s.mu.machine)
	if err != nil {
		return err
	}
	return machine.Hold(transaction.ID, r)
}

// buildBatchLocked builds one batch from all records from first on or, if the outcome is Divisible, from as many as fit.
// It returns how many it took.
func (s *shard[M]) buildBatchLocked(o *Outcome, first int, now time.Time) (record.Batch, int) {
	records, timestamp := o.Records[first:], model.TimestampOf(now)
	options := record.BuildOptions{LeaderEpoch: s.epoch}
	if o.Transaction != nil {
		options.Producer, options.Transactional = o.Transaction.batch(), true
	}
	builder := record.NewBuilder(options)
	for i, r := range records {
		if size := builder.Size() + len(r.Key) + len(r.Value) + recordOverheadMax; o.Divisible && i > 0 && size > dividedBytesMax {
			return builder.Build(), i
		}
		builder.Append(timestamp, r.Key, r.Value, s.mu.ledger.headers(first+i)...)
	}
	return builder.Build(), len(records)
}

// releaseLocked passes on an outcome's responses and effects. They wait until everything written so far is committed.
func (s *shard[M]) releaseLocked(o Outcome) {
	for _, a := range o.Answers {
		a.Waiter.release(a.Response, s.mu.written)
	}
	if len(o.Effects) > 0 {
		s.mu.effects.add(pendingEffects{effects: o.Effects, after: s.mu.written}, &s.effectRunners)
	}
}

func (s *shard[M]) releaseFailedLocked(answers []Answer, err error) {
	for _, a := range answers {
		a.Waiter.release(a.Waiter.fail(err), 0)
	}
}

// armLocked wakes the goroutine if the machine's next deadline is earlier than its wake-up time. A deadline that
// moves later costs one idle wake-up, so a heartbeat costs none.
func (s *shard[M]) armLocked() {
	at, ok := s.mu.machine.Deadline()
	if ok && (s.mu.armed.IsZero() || at.Before(s.mu.armed)) {
		s.mu.armed = at
		s.wakeUp()
	}
}

func (s *shard[M]) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// failLocked discards the machine, and has the shard's goroutine load the log again.
func (s *shard[M]) failLocked(err error) {
	s.logger.Warn("coordinator reloads its log", "partition", s.partition, "epoch", s.epoch, "error", err)
	s.becomeLocked(Failed)
	s.wakeUp()
}

// enqueue queues an event that no request waits for. It runs as soon as the shard is active.
func (s *shard[M]) enqueue(event func(M, time.Time) Outcome) {
	s.queue.Lock()
	s.queue.events = append(s.queue.events, event)
	s.queue.Unlock()
	s.wakeUp()
}

// dequeue removes and returns the first queued event, or nil.
func (s *shard[M]) dequeue() func(M, time.Time) Outcome {
	s.queue.Lock()
	defer s.queue.Unlock()
	if len(s.queue.events) == 0 {
		return nil
	}
	event := s.queue.events[0]
	s.queue.events = s.queue.events[1:]
	return event
}
