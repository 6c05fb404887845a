package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// txnProducer is a transactional producer. It writes one transaction after another to several partitions. An id may
// have several producers at once, of which all but the newest must be fenced.
type txnProducer struct {
	c        *cluster
	index    int // of the id
	id       string
	kip890   bool
	producer transaction.Producer
	queues   []*sendQueue // by partition
	// unresolved means that it has abandoned requests that may still arrive. Without KIP-890 it then needs a new epoch.
	unresolved bool

	coordinator, groups retryingClient
	current             *txn
	ending              bool    // it has sent EndTxn, or is about to
	waves               [][]int // the sets of partitions that it has yet to write to, in order
	// commitsOffset means that the transaction includes an offset commit.
	commitsOffset bool
	gone          bool
	idle          bool
}

func newTxnProducer(c *cluster, index int) *txnProducer {
	t := &txnProducer{c: c, index: index, id: idOf(index), kip890: c.plan.transactional.kip890[index]}
	t.coordinator = retryingClient{c: c, gone: &t.gone, partition: c.txnLog}
	t.groups = retryingClient{c: c, gone: &t.gone, partition: c.offsets}
	for i := range c.plan.partitions {
		t.queues = append(t.queues, &sendQueue{t: t, partition: i})
	}
	return t
}

// begin sends InitProducerId, which fences earlier producers of the id.
func (t *txnProducer) begin() {
	t.initialise(transaction.Producer{ID: model.NoProducerID, Epoch: model.NoProducerEpoch})
}

func (t *txnProducer) initialise(expected transaction.Producer) {
	t.decide(func(_ int64) decision[*transaction.Transactions] {
		r := transaction.Init{
			ID: t.id, Timeout: t.c.plan.transactional.timeout, Expected: expected, NewProducerID: t.c.transactions.freshProducerID(),
		}
		return func(m *transaction.Transactions, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.Init(now, w, r)
		}
	}, func(answer any) {
		p, ok := answer.(transaction.Producer)
		if !ok {
			t.giveUp(answer)
			return
		}
		t.note("is producer %d, epoch %d", int64(p.ID), int64(p.Epoch))
		t.unresolved = false
		t.setProducer(p)
		t.fetchPosition()
	})
}

// fetchPosition fetches the id's committed offset, and then begins the first transaction.
func (t *txnProducer) fetchPosition() {
	t.groups.send(func(int64) handler {
		return func(dst *process, answer func(any)) { dst.fetchOffset(t.id, answer) }
	}, func(answer any) {
		at, ok := answer.(int64)
		if !ok {
			t.giveUp(answer)
			return
		}
		t.c.checkers.Transactions.checkPosition(t.c.checkers, t, at)
		t.next()
	})
}

// setProducer adopts the producer id and epoch from the coordinator. A new epoch resets the sequence numbers.
func (t *txnProducer) setProducer(p transaction.Producer) {
	if p == t.producer {
		return
	}
	t.c.checkers.Transactions.checkUniqueEpoch(t.c.checkers, t, p)
	t.producer = p
	for _, s := range t.queues {
		s.sequence = 0
	}
}

// next begins a transaction after a pause.
func (t *txnProducer) next() {
	c, pl := t.c, t.c.plan.transactional
	t.current, t.ending = nil, false
	if c.w.now >= c.plan.faultsEnd {
		t.idle = true
		return
	}
	c.w.after(c.w.between(pl.pace/2, pl.pace*3/2), func() {
		if t.gone {
			return
		}
		t.current = c.checkers.Transactions.begin(t)
		c.stats.Transactions++
		order := c.w.rng.Perm(len(t.queues))
		order = order[:1+c.w.rng.IntN(len(order))]
		t.waves = [][]int{order}
		if len(order) > 1 && c.w.chance(0.3) {
			t.waves = [][]int{order[:1], order[1:]}
		}
		t.commitsOffset = c.w.chance(0.5)
		t.scheduleDisruption()
		t.write()
	})
}

// scheduleDisruption may schedule the producer's death, its replacement or an abort during the transaction.
func (t *txnProducer) scheduleDisruption() {
	c, pl := t.c, t.c.plan.transactional
	var disrupt func()
	switch f := c.w.rng.Float64(); {
	case f < pl.dies:
		disrupt = func() {
			t.note("dies")
			t.end()
		}
	case f < pl.dies+pl.overtaken:
		disrupt = func() {
			t.note("is overtaken")
			t.replace()
		}
	case f < pl.dies+pl.overtaken+pl.aborts:
		of := t.current
		disrupt = func() {
			if t.current == of && !t.ending {
				t.note("changes its mind")
				t.abort()
			}
		}
	default:
		return
	}
	c.w.after(c.w.skewed(0, 300*time.Millisecond), func() {
		if !t.gone && !c.healing && c.transactions.clients[t.index] == t {
			disrupt()
		}
	})
}

// write writes the next wave, or ends the transaction.
func (t *txnProducer) write() {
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
		t.queues[i].fill()
	}
	if t.kip890 {
		t.send(wave)
		return
	}
	t.add(wave, func() { t.send(wave) })
}

// add sends AddPartitionsToTxn, as producers did before KIP-890.
func (t *txnProducer) add(partitions []int, then func()) {
	t.decide(func(connection int64) decision[*transaction.Transactions] {
		r := transaction.Add{ID: t.id, Producer: t.producer, Partitions: t.c.named(partitions), Connection: connection}
		return func(m *transaction.Transactions, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.Add(now, w, r)
		}
	}, func(answer any) {
		if _, refused := answer.(error); refused {
			t.giveUp(answer)
			return
		}
		then()
	})
}

// commitOffset commits an offset as part of the transaction.
func (t *txnProducer) commitOffset() {
	add := transaction.Add{ID: t.id, Producer: t.producer, Partitions: t.c.named([]int{t.c.offsets}), VerifyOnly: !t.kip890}
	number := t.current.number
	commit := func() {
		t.c.checkers.Transactions.commitsOffset(t.current, t.c.offsets)
		t.groups.unanswered = nil
		t.groups.send(func(connection int64) handler {
			return func(dst *process, answer func(any)) { dst.commitOffset(add, connection, number, answer) }
		}, func(answer any) {
			_, refused := answer.(error)
			if !t.kip890 && t.groups.mayArriveUnnoticed(!refused) {
				t.unresolved = true // only a new epoch keeps that request out (docs/adr/0024)
			}
			if refused {
				t.abort()
				return
			}
			t.finish()
		})
	}
	if t.kip890 {
		commit()
		return
	}
	t.add([]int{t.c.offsets}, commit)
}

func (t *txnProducer) send(wave []int) {
	for _, i := range wave {
		t.queues[i].send(-1)
	}
}

// acknowledged is called when a partition's batches are all acknowledged. Once all partitions' are, it writes on.
func (t *txnProducer) acknowledged() {
	for _, s := range t.queues {
		if len(s.left) > 0 {
			return
		}
	}
	t.write()
}

// finish ends a fully written transaction, at once or at about its timeout.
func (t *txnProducer) finish() {
	c, pl := t.c, t.c.plan.transactional
	commit := !c.w.chance(pl.aborts)
	if !c.w.chance(pl.stalls) || c.healing {
		t.endTransaction(commit)
		return
	}
	t.note("stalls")
	t.ending = true
	of := t.current
	c.w.after(c.w.between(pl.timeout*8/10, pl.timeout*12/10), func() {
		if !t.gone && t.current == of {
			t.endTransaction(commit)
		}
	})
}

// abort abandons the requests in flight and aborts the transaction.
func (t *txnProducer) abort() {
	t.unresolved = t.groups.abandon() || t.unresolved
	for _, s := range t.queues {
		if len(s.left) > 0 {
			t.unresolved = true
			s.abandon()
		}
	}
	t.endTransaction(false)
}

func (t *txnProducer) endTransaction(commit bool) {
	k := &t.c.checkers.Transactions
	t.current.commitRequested, t.ending = t.current.commitRequested || commit, true
	t.note("asks for the "+outcomeWord(commit)+" of transaction %d", int64(t.current.number))
	t.decide(func(connection int64) decision[*transaction.Transactions] {
		r := transaction.End{ID: t.id, Producer: t.producer, Commit: commit, Version: transaction.Version0,
			NewProducerID: t.c.transactions.freshProducerID(), Connection: connection}
		if t.kip890 {
			r.Version = transaction.Version2
		}
		return func(m *transaction.Transactions, now time.Time, w *coordinator.Waiter) coordinator.Outcome {
			return m.End(now, w, r)
		}
	}, func(answer any) {
		p, ok := answer.(transaction.Producer)
		switch {
		case ok:
			k.outcomeReported(t.c.checkers, t.current, commit)
			t.setProducer(p)
			if t.unresolved && !t.kip890 {
				if t.c.w.chance(0.3) {
					t.giveUp("it does not know what it has written")
				} else {
					t.initialise(t.producer)
				}
				return
			}
			t.unresolved = false
			t.next()
		case answer == kerr.InvalidTxnState && commit && t.kip890: // aborted by the coordinator; franz-go goes on
			k.outcomeReported(t.c.checkers, t.current, false)
			t.endTransaction(false)
		default:
			t.giveUp(answer)
		}
	})
}

// giveUp ends the producer after a fatal error. A new one replaces it, unless one already has.
func (t *txnProducer) giveUp(why any) {
	t.note(fmt.Sprint("gives up: ", why))
	t.end()
}

func (t *txnProducer) end() {
	t.gone = true
	if t.c.transactions.clients[t.index] == t {
		t.c.w.after(t.c.w.between(0, 2*t.c.plan.transactional.clientTimeout), t.replace)
	}
}

// replace starts a new producer with the same transactional id.
func (t *txnProducer) replace() {
	next := newTxnProducer(t.c, t.index)
	t.c.transactions.clients[t.index] = next
	next.begin()
}

// decide sends an event to the transaction coordinator, with retries.
func (t *txnProducer) decide(what func(connection int64) decision[*transaction.Transactions], done func(answer any)) {
	t.coordinator.send(func(connection int64) handler {
		e := what(connection)
		return func(dst *process, answer func(any)) { dst.transactions.decide(e, answer) }
	}, done)
}

func (t *txnProducer) note(what string, numbers ...int64) {
	t.c.w.note(-1, "client of "+t.id+" "+what, numbers...)
}

func (c *cluster) named(partitions []int) (names []model.TopicPartition) {
	for _, i := range partitions {
		names = append(names, model.TopicPartition{Topic: c.topics[i]})
	}
	return names
}

// String says what the client waits for.
func (t *txnProducer) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "producer %d, epoch %d, request %d", t.producer.ID, t.producer.Epoch, t.coordinator.attempt)
	if t.current != nil {
		fmt.Fprintf(&text, ", transaction %d, ending %t", t.current.number, t.ending)
	}
	for _, s := range t.queues {
		fmt.Fprintf(&text, ", %d batches for partition %d", len(s.left), s.partition)
	}
	return text.String()
}
