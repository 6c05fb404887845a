package transaction

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Transactions is the state machine of one partition of __transaction_state. It implements
// coordinator.Machine.
//
// An event computes a transactional id's next state, which takes effect once its record is in the log. Responses
// and markers are sent when that record is committed.
//
// Invariants: a marker is sent only for an outcome that is committed; a transaction begins only
// when all markers of the one before are written or deferred; an id's producer epoch never goes back.
type Transactions struct {
	config Config
	epoch  model.LeaderEpoch // the partition's leader epoch, which is the coordinator epoch
	image  func() *meta.Image
	ids    map[string]*txn
	// open indexes the transactions that are Ongoing or ending by producer id.
	open     map[model.ProducerID]*txn
	deferred map[string][]*deferred // by transactional id
	// decided is the state whose record was produced last; nil once that is in the log.
	decided    *txn
	waiting    map[string][]delayed
	due        coordinator.Deadlines[deadline]
	lastNumber int64
}

// deadline identifies a timer of a transactional id.
type deadline struct {
	kind deadlineKind
	id   string // "" for expireIDs and checkDeferred
}

type deadlineKind int8

const (
	transactionTimeout deadlineKind = iota // abort the transaction
	waitTimeout                            // refuse the requests that wait for markers
	resumeNextWaiter                       // decide the next of those requests
	writeCompletion                        // write the record of a completed transaction
	expireIDs                              // delete the ids that nobody uses
	resendMarkers                          // the log has refused the record of the deferred markers
	checkDeferred                          // send or drop deferred markers
)

const (
	// WaitMax is how long a request waits for the markers of the previous transaction. Kafka refuses such a
	// request at once, and its client then backs off for longer than the markers take.
	WaitMax = 250 * time.Millisecond
	// waitersMax bounds the requests that wait for one id's markers. A normal client has one.
	waitersMax = 16
	// staleMax is how long the record of a completed transaction may be put off. A producer that begins another
	// transaction in this time saves that record and its fsync.
	staleMax = 100 * time.Millisecond
	// retryAfter is the pause before a timer fires again whose record the log has refused.
	retryAfter = time.Second
	// newIDBytesMax bounds an id that is created. It is in every record of its transactions. Stored ids may be longer.
	newIDBytesMax = 1024
)

type (
	outcome = coordinator.Outcome
	waiter  = coordinator.Waiter
)

// delayed is a request that waits for an id's markers.
type delayed struct {
	waiter *waiter
	event  func(now time.Time) outcome
}

// NewTransactions returns an empty machine for the partition's leader in an epoch. Until SetImage it knows no
// topics.
func NewTransactions(c Config, epoch model.LeaderEpoch) *Transactions {
	empty := new(meta.Image)
	return &Transactions{
		config: c, epoch: epoch, ids: make(map[string]*txn), waiting: make(map[string][]delayed),
		open: make(map[model.ProducerID]*txn), deferred: make(map[string][]*deferred), image: func() *meta.Image { return empty },
	}
}

// SetImage gives the machine its source of metadata, which must never go back. It is called before Loaded.
func (s *Transactions) SetImage(image func() *meta.Image) { s.image = image }

func answer(w *waiter, response any) outcome {
	return outcome{Answers: []coordinator.Answer{{Waiter: w, Response: response}}}
}

func refuse(w *waiter, code *kerr.Error) outcome { return answer(w, w.Fail(code)) }

// decide produces the record that moves a transactional id to its next state.
func (s *Transactions) decide(next *txn) outcome {
	s.decided = next
	return outcome{Records: []coordinator.Record{record(next)}}
}

// install makes next the id's current state, and sets its timers.
func (s *Transactions) install(next *txn) {
	old := s.ids[next.id]
	if old != nil {
		delete(s.open, old.producer.ID)
	}
	s.ids[next.id] = next
	if next.state.ending() || next.state == Ongoing {
		s.open[next.producer.ID] = next
	}
	switch ends := (deadline{transactionTimeout, next.id}); {
	case next.state != Ongoing:
		s.due.Cancel(ends)
	case old == nil || old.state != Ongoing: // otherwise partitions were added, and the timeout runs on
		s.due.SetTimeout(ends, next.started, next.timeout)
	}
	if written := (deadline{writeCompletion, next.id}); next.stale {
		s.due.Set(written, next.updated.Add(staleMax))
	} else {
		s.due.Cancel(written)
	}
}

// Loaded resends the markers of transactions that an earlier coordinator has decided, and starts the timers of
// open ones.
func (s *Transactions) Loaded(now time.Time) outcome {
	for _, d := range s.allDeferred() { // first: they are older than their ids' open transactions
		d.number = s.nextNumber()
		s.due.Set(deadline{kind: checkDeferred}, now)
	}
	var out outcome
	for _, t := range s.matching(func(t *txn) bool { return t.state == Ongoing || t.state.ending() }) {
		t.number = s.nextNumber()
		if t.topics == nil {
			t.topics = presumedTopics(s.image(), t.partitions)
		}
		s.install(t)
		if t.state.ending() {
			out.Effects = append(out.Effects, s.markers(t))
		} else { // only what is left, or each new coordinator would take the time before it for a pause
			s.due.SetTimeout(deadline{transactionTimeout, t.id}, now, t.started.Add(t.timeout).Sub(now))
		}
	}
	s.due.Set(deadline{kind: expireIDs}, now.Add(s.config.ExpiryCheckInterval))
	return out
}

func (s *Transactions) nextNumber() int64 {
	s.lastNumber++
	return s.lastNumber
}

// txnID distinguishes a transaction from earlier ones of its producer.
func (s *Transactions) txnID(t *txn) producers.TxnID {
	return producers.TxnID{CoordinatorEpoch: int32(s.epoch), Number: t.number}
}

// Deadline returns when Tick is due next.
func (s *Transactions) Deadline() (time.Time, bool) { return s.due.First() }

// Tick fires the first timer that is due.
func (s *Transactions) Tick(now time.Time) outcome {
	key, ok := s.due.TryPop(now)
	if !ok {
		return outcome{}
	}
	t := s.ids[key.id]
	switch key.kind {
	case transactionTimeout:
		return s.timeOut(now, t)
	case writeCompletion:
		written := *t
		written.stale = false
		return s.retryOnFailure(now, key, s.decide(&written))
	case resumeNextWaiter:
		return s.resumeWaiting(now, key.id)
	case waitTimeout:
		return s.refuseWaiting(key.id)
	case expireIDs:
		s.due.Set(key, now.Add(s.config.ExpiryCheckInterval))
		return s.expire(now)
	case resendMarkers:
		return outcome{Effects: []any{s.markers(t)}}
	case checkDeferred:
		return s.TopicsChanged(now)
	}
	panic(fmt.Sprintf("transaction: deadline of kind %d", key.kind))
}

// retryOnFailure sets a timer again if the log refuses the outcome's records, since no client would retry them.
func (s *Transactions) retryOnFailure(now time.Time, key deadline, out outcome) outcome {
	out.Failed = func(error) outcome {
		s.due.Set(key, now.Add(retryAfter))
		return outcome{}
	}
	return out
}

// expire deletes the ids that have been idle for Config.IDExpiration.
func (s *Transactions) expire(now time.Time) outcome {
	out := outcome{Divisible: true}
	for _, t := range s.matching(func(t *txn) bool {
		return t.state != Ongoing && !t.state.ending() && now.Sub(t.updated) >= s.config.IDExpiration
	}) {
		out.Records = append(out.Records, tombstone(t.id))
	}
	return out
}

// matching returns the ids that satisfy a condition, sorted, so that the simulator is deterministic.
func (s *Transactions) matching(is func(*txn) bool) (some []*txn) {
	for _, t := range s.ids {
		if is(t) {
			some = append(some, t)
		}
	}
	slices.SortFunc(some, func(a, b *txn) int { return cmp.Compare(a.id, b.id) })
	return some
}

// await delays a request until the markers of the id's transaction are written.
func (s *Transactions) await(now time.Time, id string, w *waiter, event func(now time.Time) outcome) outcome {
	if len(s.waiting[id]) >= waitersMax {
		return refuse(w, kerr.ConcurrentTransactions)
	}
	if len(s.waiting[id]) == 0 {
		s.due.Set(deadline{waitTimeout, id}, now.Add(WaitMax))
	}
	s.waiting[id] = append(s.waiting[id], delayed{w, event})
	return outcome{}
}

// resumeWaiting decides the first waiting request. The next one follows when this one's record is in the log,
// unless that record makes it wait for markers again.
func (s *Transactions) resumeWaiting(now time.Time, id string) outcome {
	queue := s.waiting[id]
	if t := s.ids[id]; len(queue) == 0 || t != nil && t.state.ending() {
		return outcome{}
	}
	if len(queue) == 1 {
		s.forgetWaiting(id)
	} else {
		s.waiting[id] = queue[1:]
		s.due.Set(deadline{resumeNextWaiter, id}, now)
	}
	return queue[0].event(now)
}

func (s *Transactions) refuseWaiting(id string) outcome {
	var out outcome
	for _, d := range s.waiting[id] {
		out = out.Join(refuse(d.waiter, kerr.ConcurrentTransactions))
	}
	s.forgetWaiting(id)
	return out
}

func (s *Transactions) forgetWaiting(id string) {
	delete(s.waiting, id)
	s.due.Cancel(deadline{waitTimeout, id})
	s.due.Cancel(deadline{resumeNextWaiter, id})
}
