package sim

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/storage"
)

// shard is a partition of an internal topic while a node leads it: the state machine of
// production, with what package coordinator does around it in the same order. An event is
// decided, its records are appended, and replayed; answers and effects wait until they are
// committed.
type shard[M coordinator.Machine] struct {
	shardOptions[M]
	p         *process
	h         *host
	partition int
	epoch     model.LeaderEpoch

	machine M
	loaded  bool
	closed  bool         // the node leads no more, or in another epoch
	written model.Offset // the end of what is loaded or appended
	tick    alarm

	answers map[*coordinator.Waiter]func(answer any)
	// promises are effects that wait for their commit, in order.
	promises []promise

	// admitted is as what the open transactions of producers were admitted, and admissions are
	// those that the transactions' coordinator is being asked for.
	admitted   map[model.ProducerID]storage.TxnID
	admissions map[*admission]struct{}
}

type shardOptions[M coordinator.Machine] struct {
	create  func(epoch model.LeaderEpoch) M
	begin   func(s *shard[M]) // once it has loaded
	perform func(s *shard[M], effect any)
}

type promise struct {
	effects []any
	after   model.Offset
}

const (
	// loadMax is how long a coordinator takes to load its log.
	loadMax = 300 * time.Millisecond
	// commitPause is how long effects wait after a commit could not be waited for.
	commitPause = 100 * time.Millisecond
)

// newShard begins to serve a partition that the node leads in a new epoch.
func newShard[M coordinator.Machine](p *process, partition int, epoch model.LeaderEpoch, o shardOptions[M]) *shard[M] {
	s := &shard[M]{
		shardOptions: o, p: p, h: p.replicas[partition], partition: partition, epoch: epoch,
		answers:  map[*coordinator.Waiter]func(any){},
		admitted: map[model.ProducerID]storage.TxnID{}, admissions: map[*admission]struct{}{},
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
			s.p.rotten()
			return
		}
		s.replay(b, gone)
	}
	s.loaded, s.written = true, s.h.log.EndOffset()
	s.apply(s.machine.Loaded(s.p.clock()))
	s.begin(s)
	s.p.c.ambush(onLoaded, s.p.node, s.partition)
}

// replay applies a batch of the log, which the machine has written, but for records that are gone.
func (s *shard[M]) replay(b record.Batch, gone map[model.Offset]bool) {
	if b.Attributes().Control() {
		s.transactional().End(b.ProducerID(), commits(b))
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
	return any(s.machine).(coordinator.Transactional) //nolint:forcetypeassert // others get no such records
}

func recordsOf(b record.Batch) (all []record.Record) {
	reader, err := b.Records(record.Limits{})
	if err != nil {
		panic(err) // its checksum is right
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

// decision is something for a machine to decide.
type decision[M coordinator.Machine] func(m M, now time.Time, w *coordinator.Waiter) coordinator.Outcome

// decide has a shard decide an event; nil is none. The answer is the machine's, or a *kerr.Error.
func (s *shard[M]) decide(e decision[M], answer func(any)) {
	if refusal := s.refusal(); refusal != nil {
		answer(refusal)
		return
	}
	w := coordinator.NewWaiter(func(err error) any { return err })
	s.answers[w] = answer
	now := s.p.clock()
	s.apply(e(s.machine, now, w))
}

func (s *shard[M]) refusal() *kerr.Error {
	switch {
	case s == nil, s.closed:
		return kerr.NotCoordinator
	case !s.loaded:
		return kerr.CoordinatorLoadInProgress
	}
	return nil
}

// tell has it decide what nobody waits for.
func (s *shard[M]) tell(e func(m M, now time.Time) coordinator.Outcome) {
	if !s.closed {
		s.apply(e(s.machine, s.p.clock()))
	}
}

func (s *shard[M]) apply(o coordinator.Outcome) {
	if refused := s.append(&o); refused != nil {
		if s.p.dead {
			return
		}
		if o.Failed == nil {
			for _, a := range o.Answers {
				s.take(a.Waiter)(refused)
			}
			o = coordinator.Outcome{}
		} else {
			o = o.Failed(refused)
		}
	}
	for _, a := range o.Answers {
		answer := s.take(a.Waiter)
		s.p.await(s.h, s.written, func(committed bool) {
			if !committed || s.closed {
				answer(kerr.NotCoordinator)
				return
			}
			answer(a.Response)
		})
	}
	if len(o.Effects) > 0 {
		s.promises = append(s.promises, promise{o.Effects, s.written})
		if len(s.promises) == 1 {
			s.performNext()
		}
	}
	if o.Then != nil && !s.p.dead {
		s.apply(o.Then())
	}
	s.arm()
}

func (s *shard[M]) take(w *coordinator.Waiter) (answer func(any)) {
	answer = s.answers[w]
	if answer == nil {
		panic("sim: a waiter was answered twice")
	}
	delete(s.answers, w)
	return answer
}

// append appends an outcome's records as one batch, and replays them. What it returns is why not.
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
	b, as := builder.Build(), storage.Append{LeaderEpoch: s.epoch, Origin: storage.FromCoordinator}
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

// checkAppend says why the log takes no batch of the shard's.
func (s *shard[M]) checkAppend(b record.Batch, as storage.Append) *kerr.Error {
	epoch, accepts := s.p.accepts(s.h)
	switch {
	case s.closed, !accepts, epoch != s.epoch:
		return kerr.NotCoordinator
	case len(s.h.machine.View().ISR()) < s.h.machine.View().MinInsync:
		return kerr.CoordinatorNotAvailable
	}
	if _, err := s.h.log.producers.Check(b, as, s.h.log.EndOffset()); errors.Is(err, storage.ErrProducerFenced) {
		return kerr.InvalidProducerEpoch
	} else if err != nil {
		panic(err) // a coordinator's batches have no sequence
	}
	return nil
}

// performNext carries out the first promise once it is committed, and then the next.
func (s *shard[M]) performNext() {
	next := s.promises[0]
	s.p.await(s.h, next.after, func(committed bool) {
		s.p.w.schedule(0, s.p, func() {
			switch {
			case s.closed: // the next coordinator begins them again
				return
			case !committed: // the lease has lapsed, for a moment perhaps
				s.p.w.schedule(commitPause, s.p, s.performNext)
				return
			}
			for _, e := range next.effects {
				s.perform(s, e)
			}
			if s.promises = s.promises[1:]; len(s.promises) > 0 {
				s.performNext()
			}
		})
	})
}

// arm has the machine's next deadline pass in time.
func (s *shard[M]) arm() {
	if at, ok := s.machine.Deadline(); ok && !s.closed {
		s.p.arm(&s.tick, at, s.turn)
	}
}

func (s *shard[M]) turn() {
	now := s.p.clock()
	if at, ok := s.machine.Deadline(); ok && !at.After(now) && !s.closed {
		s.apply(s.machine.Tick(now))
		return
	}
	s.arm()
}
