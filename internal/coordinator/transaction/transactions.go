package transaction

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// Transactions is the state machine of one partition of __transaction_state. It implements
// coordinator.Machine.
//
// An event decides on the id's next state, which becomes the state once its record is in the
// log. Everybody is answered when that is committed, and so are markers sent.
//
// Invariants: a marker is sent only for an outcome that is committed; a transaction begins only
// when all markers of the one before are written; an id's producer epoch never goes back.
type Transactions struct {
	config Config
	epoch  model.LeaderEpoch // of the partition: this coordinator's
	ids    map[string]*txn
	// decided is the state whose record was asked for last; nil once that is in the log.
	decided *txn
	waiting map[string][]delayed
	due     coordinator.Deadlines[deadline]
	numbers int64
}

// deadline names what is due for an id.
type deadline struct {
	kind deadlineKind
	id   string // "" for expiryBegins
}

type deadlineKind int8

const (
	transactionEnds deadlineKind = iota // its timeout
	waitEnds                            // of requests that wait for markers
	waitersGoOn                         // the next of them can be decided
	recordIsDue                         // of a state that is stale in the log
	expiryBegins                        // the check for ids that nobody uses
)

const (
	// waitMax is how long a request waits for the markers of the transaction before. Kafka
	// refuses it at once, and its client waits longer than markers take.
	waitMax = 250 * time.Millisecond
	// waitersMax are the requests that may wait for one id's markers. A client has one.
	waitersMax = 16
	// staleMax is how long the log may lack that a transaction has all its markers. A producer
	// that begins another one in this time saves the record, and its sync.
	staleMax = 100 * time.Millisecond
	// retryAfter is when a deadline passes again whose record the log has refused.
	retryAfter = time.Second
	// idsMax is how many transactional ids a partition of the topic may have. Flink takes new
	// ones for each checkpoint, and they stay for a week.
	idsMax = 1_000_000
	// idBytesMax is the longest id that Kafka's records can hold.
	idBytesMax = 1<<15 - 1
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

// NewTransactions makes a machine without ids, for the partition's leader in an epoch.
func NewTransactions(c Config, epoch model.LeaderEpoch) *Transactions {
	return &Transactions{
		config: c, epoch: epoch, ids: make(map[string]*txn), waiting: make(map[string][]delayed),
	}
}

func answer(w *waiter, response any) outcome {
	return outcome{Answers: []coordinator.Answer{{Waiter: w, Response: response}}}
}

func refuse(w *waiter, code *kerr.Error) outcome { return answer(w, w.Fail(code)) }

// decide has an id go to its next state.
func (s *Transactions) decide(next *txn) outcome {
	s.decided = next
	return outcome{Records: []coordinator.Record{record(next)}}
}

// install makes a state the id's, and sets what is due for it.
func (s *Transactions) install(next *txn) {
	s.ids[next.id] = next
	ends := deadline{transactionEnds, next.id}
	if next.state == Ongoing {
		s.due.Set(ends, next.began.Add(next.timeout))
	} else {
		s.due.Cancel(ends)
	}
	if written := (deadline{recordIsDue, next.id}); next.stale {
		s.due.Set(written, next.updated.Add(staleMax))
	} else {
		s.due.Cancel(written)
	}
}

// Loaded ends what an earlier coordinator has decided, and lets transactions go on.
func (s *Transactions) Loaded(now time.Time) outcome {
	var out outcome
	for _, t := range s.chosen(func(t *txn) bool { return t.state == Ongoing || t.state.ending() }) {
		t.number = s.number()
		s.install(t)
		if t.state.ending() {
			out.Effects = append(out.Effects, s.markers(t))
		}
	}
	s.due.Set(deadline{kind: expiryBegins}, now.Add(s.config.ExpiryCheckInterval))
	return out
}

func (s *Transactions) number() int64 {
	s.numbers++
	return s.numbers
}

// txnID tells the id's transaction apart from those before.
func (s *Transactions) txnID(t *txn) storage.TxnID {
	return storage.TxnID{CoordinatorEpoch: int32(s.epoch), Number: t.number}
}

// Deadline is when Tick is wanted next.
func (s *Transactions) Deadline() (time.Time, bool) { return s.due.First() }

// Tick lets the first deadline that is due pass.
func (s *Transactions) Tick(now time.Time) outcome {
	key, ok := s.due.TryPop(now)
	if !ok {
		return outcome{}
	}
	t := s.ids[key.id]
	switch key.kind {
	case transactionEnds:
		return s.timeOut(now, t)
	case recordIsDue:
		written := *t
		written.stale = false
		return s.retried(now, key, s.decide(&written))
	case waitersGoOn:
		return s.goOn(now, key.id)
	case waitEnds:
		return s.refuseWaiting(key.id)
	case expiryBegins:
		s.due.Set(key, now.Add(s.config.ExpiryCheckInterval))
		return s.expire(now)
	}
	panic(fmt.Sprintf("transaction: deadline of kind %d", key.kind))
}

// retried has a deadline pass once more if the log refuses what has followed from it. Nobody else
// would come back to it.
func (s *Transactions) retried(now time.Time, key deadline, out outcome) outcome {
	out.Failed = func(error) outcome {
		s.due.Set(key, now.Add(retryAfter))
		return outcome{}
	}
	return out
}

// expire forgets ids that nobody has used for long.
func (s *Transactions) expire(now time.Time) outcome {
	out := outcome{Divisible: true}
	for _, t := range s.chosen(func(t *txn) bool {
		return t.state != Ongoing && !t.state.ending() && now.Sub(t.updated) >= s.config.IDExpiration
	}) {
		out.Records = append(out.Records, tombstone(t.id))
	}
	return out
}

// chosen are some of the ids, in order: what follows from them is the same in each run of the
// simulator.
func (s *Transactions) chosen(is func(*txn) bool) (some []*txn) {
	for _, t := range s.ids {
		if is(t) {
			some = append(some, t)
		}
	}
	slices.SortFunc(some, func(a, b *txn) int { return cmp.Compare(a.id, b.id) })
	return some
}

// await has a request decided once the markers of the id's transaction are written.
func (s *Transactions) await(now time.Time, id string, w *waiter, event func(now time.Time) outcome) outcome {
	if len(s.waiting[id]) >= waitersMax {
		return refuse(w, kerr.ConcurrentTransactions)
	}
	if len(s.waiting[id]) == 0 {
		s.due.Set(deadline{waitEnds, id}, now.Add(waitMax))
	}
	s.waiting[id] = append(s.waiting[id], delayed{w, event})
	return outcome{}
}

// goOn decides the first request that has waited. The next one's turn comes when this one's
// record is in the log, unless that makes them wait for markers again.
func (s *Transactions) goOn(now time.Time, id string) outcome {
	queue := s.waiting[id]
	if t := s.ids[id]; len(queue) == 0 || t != nil && t.state.ending() {
		return outcome{}
	}
	if len(queue) == 1 {
		s.forgetWaiting(id)
	} else {
		s.waiting[id] = queue[1:]
		s.due.Set(deadline{waitersGoOn, id}, now)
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
	s.due.Cancel(deadline{waitEnds, id})
	s.due.Cancel(deadline{waitersGoOn, id})
}
