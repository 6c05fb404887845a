package sim

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/model"
)

// transactor is a client with a transactional id: it writes one transaction after another to
// several partitions. Of one id there may be several, of which all but the newest are to be fenced.
type transactor struct {
	c        *cluster
	index    int // of the id
	id       string
	raising  bool
	producer transaction.Producer
	boxes    []*outbox // by partition
	// unresolved: it has given up batches that may still arrive. A producer that keeps its epoch
	// has to get another one then.
	unresolved bool

	coordinator, groups contact
	now                 *txn    // its transaction
	ending              bool    // it has asked for its end, or is about to
	waves               [][]int // partitions that it writes to one wave after another
	// commitsOffset: its position is part of the transaction.
	commitsOffset bool
	gone          bool
	idle          bool
}

func newTransactor(c *cluster, index int) *transactor {
	t := &transactor{c: c, index: index, id: idOf(index), raising: c.plan.transactional.raising[index]}
	t.coordinator, t.groups = contact{c: c, gone: &t.gone, partition: c.state}, contact{c: c, gone: &t.gone, partition: c.offsets}
	for i := range c.plan.partitions {
		t.boxes = append(t.boxes, &outbox{t: t, partition: i})
	}
	return t
}

// begin initialises the id, which fences whoever has had it before.
func (t *transactor) begin() {
	t.initialise(transaction.Producer{ID: model.NoProducerID, Epoch: model.NoProducerEpoch})
}

func (t *transactor) initialise(expected transaction.Producer) {
	t.decide(func(_ int64) decision[*transaction.Transactions] {
		r := transaction.Init{ID: t.id, Timeout: t.c.plan.transactional.timeout, Expected: expected, Fresh: t.c.transactions.freshProducerID()}
		return func(m *transaction.Transactions, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.Init(now, w, r)
		}
	}, func(answer any) {
		p, ok := answer.(transaction.Producer)
		if !ok {
			t.lost(answer)
			return
		}
		t.note("is producer %d, epoch %d", int64(p.ID), int64(p.Epoch))
		t.unresolved = false
		t.goOnAs(p)
		t.findPosition()
	})
}

// findPosition asks up to where the transactions of the id have read their input.
func (t *transactor) findPosition() {
	t.groups.ask(func(int64) service {
		return func(dst *process, answer func(any)) { dst.fetchOffset(t.id, answer) }
	}, func(answer any) {
		at, ok := answer.(int64)
		if !ok {
			t.lost(answer)
			return
		}
		t.c.checkers.Transactions.goesOnFrom(t.c.checkers, t, at)
		t.next()
	})
}

// goOnAs takes what the coordinator says that the producer is.
func (t *transactor) goOnAs(p transaction.Producer) {
	if p == t.producer {
		return
	}
	t.c.checkers.Transactions.oneClient(t.c.checkers, t, p)
	t.producer = p
	for _, s := range t.boxes {
		s.sequence = 0
	}
}

// next begins a transaction after a pause.
func (t *transactor) next() {
	c, pl := t.c, t.c.plan.transactional
	t.now, t.ending = nil, false
	if c.w.now >= c.plan.faultsEnd {
		t.idle = true
		return
	}
	c.w.after(c.w.between(pl.pace/2, pl.pace*3/2), func() {
		if t.gone {
			return
		}
		t.now = c.checkers.Transactions.begin(t)
		c.stats.Transactions++
		order := c.w.rng.Perm(len(t.boxes))
		order = order[:1+c.w.rng.IntN(len(order))]
		t.waves = [][]int{order}
		if len(order) > 1 && c.w.chance(0.3) {
			t.waves = [][]int{order[:1], order[1:]}
		}
		t.commitsOffset = c.w.chance(0.5)
		t.meetFate()
		t.write()
	})
}

// meetFate decides what happens to the client in the midst of its transaction.
func (t *transactor) meetFate() {
	c, pl := t.c, t.c.plan.transactional
	var fate func()
	switch f := c.w.rng.Float64(); {
	case f < pl.dies:
		fate = func() {
			t.note("dies")
			t.end()
		}
	case f < pl.dies+pl.overtaken:
		fate = func() {
			t.note("is overtaken")
			t.replace()
		}
	case f < pl.dies+pl.overtaken+pl.aborts:
		of := t.now
		fate = func() {
			if t.now == of && !t.ending {
				t.note("changes its mind")
				t.abort()
			}
		}
	default:
		return
	}
	c.w.after(c.w.skewed(0, 300*time.Millisecond), func() {
		if !t.gone && !c.healing && c.transactions.clients[t.index] == t {
			fate()
		}
	})
}

// write writes the next wave, or ends the transaction.
func (t *transactor) write() {
	if len(t.waves) == 0 {
		if t.commitsOffset {
			t.commitOffset()
		} else {
			t.finish()
		}
		return
	}
	wave := t.waves[0]
	t.waves = t.waves[1:]
	for _, i := range wave {
		t.boxes[i].fill()
	}
	if t.raising {
		t.send(wave)
		return
	}
	t.add(wave, func() { t.send(wave) })
}

// add names partitions that the client is about to write to, as those of before KIP-890 do.
func (t *transactor) add(partitions []int, then func()) {
	t.decide(func(connection int64) decision[*transaction.Transactions] {
		r := transaction.Add{ID: t.id, Producer: t.producer, Partitions: t.c.named(partitions), Connection: connection}
		return func(m *transaction.Transactions, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.Add(now, w, r)
		}
	}, func(answer any) {
		if _, refused := answer.(error); refused {
			t.lost(answer)
			return
		}
		then()
	})
}

// commitOffset has the client's position be part of the transaction.
func (t *transactor) commitOffset() {
	add := transaction.Add{ID: t.id, Producer: t.producer, Partitions: t.c.named([]int{t.c.offsets}), VerifyOnly: !t.raising}
	number := t.now.number
	commit := func() {
		t.c.checkers.Transactions.commitsOffset(t.now, t.c.offsets)
		t.groups.unanswered = nil
		t.groups.ask(func(connection int64) service {
			return func(dst *process, answer func(any)) { dst.commitOffset(add, connection, number, answer) }
		}, func(answer any) {
			_, refused := answer.(error)
			if !t.raising && t.groups.mayArriveUnnoticed(!refused) {
				t.unresolved = true // only a new epoch keeps that request out (docs/adr/0024)
			}
			if refused {
				t.abort()
				return
			}
			t.finish()
		})
	}
	if t.raising {
		commit()
		return
	}
	t.add([]int{t.c.offsets}, commit)
}

func (t *transactor) send(wave []int) {
	for _, i := range wave {
		t.boxes[i].send(-1)
	}
}

// acknowledged: a batch of the transaction is committed to its partition.
func (t *transactor) acknowledged() {
	for _, s := range t.boxes {
		if len(s.left) > 0 {
			return
		}
	}
	t.write()
}

// finish ends a transaction that is written, at once or when its time is about over.
func (t *transactor) finish() {
	c, pl := t.c, t.c.plan.transactional
	commit := !c.w.chance(pl.aborts)
	if !c.w.chance(pl.stalls) || c.healing {
		t.endTransaction(commit)
		return
	}
	t.note("stalls")
	t.ending = true
	of := t.now
	c.w.after(c.w.between(pl.timeout*8/10, pl.timeout*12/10), func() {
		if !t.gone && t.now == of {
			t.endTransaction(commit)
		}
	})
}

// abort gives up what is not acknowledged.
func (t *transactor) abort() {
	t.unresolved = t.groups.abandon() || t.unresolved
	for _, s := range t.boxes {
		if len(s.left) > 0 {
			t.unresolved = true
			s.abandon()
		}
	}
	t.endTransaction(false)
}

func (t *transactor) endTransaction(commit bool) {
	k := &t.c.checkers.Transactions
	t.now.asked, t.ending = t.now.asked || commit, true
	t.note("asks for the "+outcomeWord(commit)+" of transaction %d", int64(t.now.number))
	t.decide(func(connection int64) decision[*transaction.Transactions] {
		r := transaction.End{ID: t.id, Producer: t.producer, Commit: commit, Generation: transaction.Plain, Fresh: t.c.transactions.freshProducerID(), Connection: connection}
		if t.raising {
			r.Generation = transaction.Raising
		}
		return func(m *transaction.Transactions, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.End(now, w, r)
		}
	}, func(answer any) {
		p, ok := answer.(transaction.Producer)
		switch {
		case ok:
			k.told(t.c.checkers, t.now, commit)
			t.goOnAs(p)
			if t.unresolved && !t.raising {
				if t.c.w.chance(0.3) {
					t.lost("it does not know what it has written")
				} else {
					t.initialise(t.producer)
				}
				return
			}
			t.unresolved = false
			t.next()
		case answer == kerr.TransactionAbortable:
			k.told(t.c.checkers, t.now, false)
			t.endTransaction(false)
		default:
			t.lost(answer)
		}
	})
}

// lost: the client cannot go on. Another one takes its place, unless it has already.
func (t *transactor) lost(why any) {
	t.note(fmt.Sprint("gives up: ", why))
	t.end()
}

func (t *transactor) end() {
	t.gone = true
	if t.c.transactions.clients[t.index] == t {
		t.c.w.after(t.c.w.between(0, 2*t.c.plan.transactional.patience), t.replace)
	}
}

// replace has a new client use the id.
func (t *transactor) replace() {
	next := newTransactor(t.c, t.index)
	t.c.transactions.clients[t.index] = next
	next.begin()
}

// decide has the id's coordinator decide something, and asks again until it has.
func (t *transactor) decide(what func(connection int64) decision[*transaction.Transactions], done func(answer any)) {
	t.coordinator.ask(func(connection int64) service {
		e := what(connection)
		return func(dst *process, answer func(any)) { dst.transactions.decide(e, answer) }
	}, done)
}

func (t *transactor) note(what string, numbers ...int64) {
	t.c.w.note(-1, "client of "+t.id+" "+what, numbers...)
}

func (c *cluster) named(partitions []int) (names []model.TopicPartition) {
	for _, i := range partitions {
		names = append(names, model.TopicPartition{Topic: c.topics[i]})
	}
	return names
}

// String says what the client waits for.
func (t *transactor) String() string {
	text := fmt.Sprintf("producer %d, epoch %d, request %d", t.producer.ID, t.producer.Epoch, t.coordinator.attempt)
	if t.now != nil {
		text += fmt.Sprintf(", transaction %d, ending %t", t.now.number, t.ending)
	}
	for _, s := range t.boxes {
		text += fmt.Sprintf(", %d batches for partition %d", len(s.left), s.partition)
	}
	return text
}
