package sim

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/log/storage"
)

// shard is a coordinator's partition while a node leads it. It drives the production state machine in the same order as
// package coordinator: decide an event, append its records, replay them, and hold responses and effects until the
// records are committed.
type shard[M coordinator.Machine] struct {
	shardOptions[M]
	p         *process
	h         *hostedReplica
	partition int
	epoch     model.LeaderEpoch

	machine M
	loaded  bool
	closed  bool         // the node no longer leads in this epoch
	written model.Offset // the end offset of what is loaded or appended
	tick    alarm

	answers map[*coordinator.Waiter]func(answer any)
	// pending has the effects that wait for a commit, in order.
	pending []pendingEffects

	// verified has the id under which each producer's open transaction was verified, and verifications the requests to
	// the transaction coordinator that are in flight.
	verified      map[model.ProducerID]producers.TxnID
	verifications map[*verification]struct{}
}

type shardOptions[M coordinator.Machine] struct {
	create  func(epoch model.LeaderEpoch) M
	begin   func(s *shard[M]) // once it has loaded
	perform func(s *shard[M], effect any)
}

type pendingEffects struct {
	effects []any
	after   model.Offset
}

const (
	// loadMax is how long a coordinator takes to load its log.
	loadMax = 300 * time.Millisecond
	// commitBackoff is how long effects wait before they check again after a failed wait for their commit.
	commitBackoff = 100 * time.Millisecond
)

// newShard begins to serve a partition that the node leads in a new epoch.
func newShard[M coordinator.Machine](p *process, partition int, epoch model.LeaderEpoch, o shardOptions[M]) *shard[M] {
	s := &shard[M]{
		shardOptions: o, p: p, h: p.replicas[partition], partition: partition, epoch: epoch,
		answers:  map[*coordinator.Waiter]func(any){},
		verified: map[model.ProducerID]producers.TxnID{}, verifications: map[*verification]struct{}{},
	}
	p.w.schedule(p.w.skewed(0, loadMax), p, s.load)
	return s
}

// load replays the log into a new machine, committed or not.
func (s *shard[M]) load() {
	if s.closed {
		return
	}
	s.machine = s.create(s.epoch)
	gone := s.p.compactedAway(s.h)
	for _, b := range s.h.log.batches {
		if b.CheckCRC() != nil {
			s.p.corruptionFound()
			return
		}
		s.replay(b, gone)
	}
	s.loaded, s.written = true, s.h.log.EndOffset()
	s.apply(s.machine.Loaded(s.p.clock()))
	s.begin(s)
	s.p.c.ambush(onLoaded, s.p.node, s.partition)
}

// replay applies a batch of the log to the state machine, skipping the offsets in gone.
func (s *shard[M]) replay(b record.Batch, gone map[model.Offset]bool) {
	if b.Attributes().Control() {
		s.transactional().End(b.ProducerID(), isCommitMarker(b))
		return
	}
	for _, r := range recordsOf(b) {
		if gone[r.Offset] {
			continue
		}
		own := coordinator.Record{Key: r.Key, Value: r.Value, Offset: r.Offset}
		var err error
		if b.Attributes().Transactional() {
			err = s.transactional().Hold(b.ProducerID(), own)
		} else {
			err = s.machine.Replay(own)
		}
		if err != nil {
			panic(err)
		}
	}
}

func (s *shard[M]) transactional() coordinator.Transactional {
	return any(s.machine).(coordinator.Transactional) //nolint:forcetypeassert // only such a machine writes these records
}

func recordsOf(b record.Batch) (all []record.Record) {
	reader, err := b.Records(record.Limits{})
	if err != nil {
		panic(err) // the checksum was verified
	}
	defer reader.Close()
	for {
		r, ok, err := reader.Next()
		if err != nil {
			panic(err)
		}
		if !ok {
			return all
		}
		all = append(all, r)
	}
}

// decision is an event for a coordinator's state machine.
type decision[M coordinator.Machine] func(m M, now time.Time, w *coordinator.Waiter) coordinator.Outcome

// decide applies an event, and answers with the state machine's response or a *kerr.Error. s may be nil.
func (s *shard[M]) decide(e decision[M], answer func(any)) {
	if refusal := s.unavailable(); refusal != nil {
		answer(refusal)
		return
	}
	w := coordinator.NewWaiter(func(err error) any { return err })
	s.answers[w] = answer
	now := s.p.clock()
	s.apply(e(s.machine, now, w))
}

// unavailable returns the error for a request if s is nil, closed or still loading.
func (s *shard[M]) unavailable() *kerr.Error {
	switch {
	case s == nil, s.closed:
		return kerr.NotCoordinator
	case !s.loaded:
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}

// notify applies an event that nobody waits for.
func (s *shard[M]) notify(e func(m M, now time.Time) coordinator.Outcome) {
	if !s.closed {
		s.apply(e(s.machine, s.p.clock()))
	}
}

// apply appends an outcome's records, and schedules its responses and effects for when those are committed.
func (s *shard[M]) apply(o coordinator.Outcome) {
	if refused := s.append(&o); refused != nil {
		if s.p.dead {
			return
		}
		if o.Failed == nil {
			for _, a := range o.Answers {
				s.takeAnswer(a.Waiter)(refused)
			}
			o = coordinator.Outcome{}
		} else {
			o = o.Failed(refused)
		}
	}
	for _, a := range o.Answers {
		answer := s.takeAnswer(a.Waiter)
		s.p.await(s.h, s.written, func(committed bool) {
			if !committed || s.closed {
				answer(kerr.NotCoordinator)
				return
			}
			answer(a.Response)
		})
	}
	if len(o.Effects) > 0 {
		s.pending = append(s.pending, pendingEffects{o.Effects, s.written})
		if len(s.pending) == 1 {
			s.performNext()
		}
	}
	if o.Then != nil && !s.p.dead {
		s.apply(o.Then())
	}
	s.arm()
}

func (s *shard[M]) takeAnswer(w *coordinator.Waiter) (answer func(any)) {
	answer = s.answers[w]
	if answer == nil {
		panic("sim: a waiter was answered twice")
	}
	delete(s.answers, w)
	return answer
}

// append appends an outcome's records as one batch and replays them, or returns why it cannot.
func (s *shard[M]) append(o *coordinator.Outcome) *kerr.Error {
	if len(o.Records) == 0 {
		return nil
	}
	p := s.p
	options := record.BuildOptions{LeaderEpoch: s.epoch}
	if t := o.Transaction; t != nil {
		options.Producer, options.Transactional = &record.Producer{ID: t.ID, Epoch: t.Epoch}, true
	}
	builder := record.NewBuilder(options)
	for _, r := range o.Records {
		builder.Append(model.TimestampOf(p.clock()), r.Key, r.Value)
	}
	b, as := builder.Build(), storage.Append{LeaderEpoch: s.epoch, Origin: producers.FromCoordinator}
	if refusal := s.checkAppend(b, as); refusal != nil {
		return refusal
	}
	end, ok := p.write(s.partition, s.h, b, as, func(bool) {})
	if !ok {
		return kerr.CoordinatorNotAvailable
	}
	s.written = end
	s.replay(s.h.log.batches[len(s.h.log.batches)-1], nil)
	return nil
}

// checkAppend returns why the log refuses the shard's batch, or nil.
func (s *shard[M]) checkAppend(b record.Batch, as storage.Append) *kerr.Error {
	epoch, accepts := s.p.accepts(s.h)
	switch {
	case s.closed, !accepts, epoch != s.epoch:
		return kerr.NotCoordinator
	case lacksReplicas(s.h.machine.View()):
		return kerr.CoordinatorNotAvailable
	}
	if _, err := s.h.log.producers.Check(b, &as, s.h.log.EndOffset()); errors.Is(err, producers.ErrProducerFenced) {
		return kerr.InvalidProducerEpoch
	} else if err != nil {
		panic(err) // a coordinator's batches have no sequence
	}
	return nil
}

// performNext performs the oldest pending effects once their records are committed, and then the next ones.
func (s *shard[M]) performNext() {
	next := s.pending[0]
	s.p.await(s.h, next.after, func(committed bool) {
		s.p.w.schedule(0, s.p, func() {
			switch {
			case s.closed: // the next coordinator repeats them
				return
			case !committed: // the lease has expired, perhaps only briefly
				s.p.w.schedule(commitBackoff, s.p, s.performNext)
				return
			}
			for _, e := range next.effects {
				s.perform(s, e)
			}
			s.pending = s.pending[1:]
			if len(s.pending) > 0 {
				s.performNext()
			}
		})
	})
}

// arm sets the timer for the state machine's next deadline.
func (s *shard[M]) arm() {
	if at, ok := s.machine.Deadline(); ok && !s.closed {
		s.p.arm(&s.tick, at, s.onDeadline)
	}
}

func (s *shard[M]) onDeadline() {
	now := s.p.clock()
	if at, ok := s.machine.Deadline(); ok && !at.After(now) && !s.closed {
		s.apply(s.machine.Tick(now))
		return
	}
	s.arm()
}

// compactedAway returns the offsets that compaction may have removed from a coordinator's log: up to
// a random committed batch, each key keeps its last record, and perhaps not even that if it is a
// tombstone.
func (p *process) compactedAway(h *hostedReplica) map[model.Offset]bool {
	if g := p.c.plan.group; g == nil || !g.compacts {
		return nil
	}
	committed := h.log.at(h.machine.HighWatermark())
	end, dropsTombstones := pick(p.w.rng, committed, p.w.rng.IntN(committed+1)), p.w.chance(0.5)
	gone, last := map[model.Offset]bool{}, map[string]model.Offset{}
	for _, b := range h.log.batches[:end] {
		if b.CheckCRC() != nil {
			break
		}
		for _, r := range recordsOf(b) {
			if before, ok := last[string(r.Key)]; ok {
				gone[before] = true
			}
			last[string(r.Key)], gone[r.Offset] = r.Offset, r.Value == nil && dropsTombstones
		}
	}
	return gone
}
