package modeltest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// longTimeout is a transaction timeout that no scenario reaches.
const longTimeout = 15 * time.Minute

// outcome is what the model knows of a transaction's end.
type outcome string

const (
	open      outcome = "open"
	committed outcome = "committed"
	aborted   outcome = "aborted"   // or certain to be
	undecided outcome = "undecided" // the commit had no answer
)

// How an operation ends a transaction.
const (
	leaveOpen = iota
	commit
	abort
)

// transaction is the model of a transaction.
type transaction struct {
	producer  *producer
	began     time.Time
	outcome   outcome
	topics    []*topic // that it may have written to
	begun     bool     // the coordinator is known to have it
	ending    int      // commit or abort, once EndTxn was sent
	lostTopic bool     // one of its topics was deleted, so that it may be refused
	cutOff    bool     // a restore has lost one of its batches
}

// kindOr returns the failure kind for a missing part of t: kindTorn if one of its topics was deleted. t may be nil.
func (t *transaction) kindOr(other Kind) Kind {
	if t != nil && t.lostTopic {
		return kindTorn
	}
	return other
}

func (w *world) transactional(a arguments) *producer {
	all := w.producers[idempotentProducers:]
	return all[a["producer"]%len(all)]
}

func (p *producer) topicDeleted(t *topic) {
	if p.txn != nil && slices.Contains(p.txn.topics, t) {
		p.txn.lostTopic = true
	}
}

// handleFatal handles an error that ends a producer's epoch. It is a failure unless the transaction has timed out or
// has lost a topic, or the node has no room for the producer.
func (w *world) handleFatal(p *producer, what string, err error) {
	noRoom := w.noRoomForProducer(err, kerr.PolicyViolation) || w.noRoomForProducer(err, kerr.UnknownServerError) // Produce, or the others
	if t := p.txn; !noRoom && (t == nil || !t.lostTopic && time.Since(t.began) < p.timeout) {
		w.fail(kindProducer, "producer %d of epoch %d (%q) is refused %s: %v", p.id, p.epoch, p.transactionalID, what, err)
	}
	p.abandon()
}

// resume completes what a producer has in flight, and gets it an epoch.
func (w *world) resume(p *producer) error {
	if err := w.flush(p); err != nil {
		return err
	}
	if p.txn != nil && p.txn.ending != leaveOpen {
		if err := w.sendEnd(p); err != nil {
			return err
		}
	}
	return w.initialize(p)
}

// openTransaction adds a topic to the producer's transaction, which it begins if needed. It returns nil if the producer
// cannot proceed now.
func (w *world) openTransaction(p *producer, t *topic) *transaction {
	if !w.try(func() error { return w.resume(p) }) {
		return nil
	}
	if p.txn == nil {
		p.txn = &transaction{producer: p, began: time.Now(), outcome: open}
	}
	p.txn.topics = append(p.txn.topics, t)
	return p.txn
}

// inTransaction repeats a request of the open transaction, and reports whether it has succeeded.
func (w *world) inTransaction(p *producer, what string, request func() error) bool {
	w.try(func() error {
		err := request()
		w.tracef("    %q: %s: %v", p.transactionalID, what, err)
		if err == nil {
			p.txn.begun = true
			what = ""
		}
		if fatal(err) {
			w.handleFatal(p, what, err)
			return nil
		}
		return err
	})
	return what == ""
}

func (w *world) addToTransaction(p *producer, to *partition) error {
	n := w.coordinator(transactionKey, p.transactionalID)
	resp, err := ask[*kmsg.AddPartitionsToTxnResponse](w, n, 3, &kmsg.AddPartitionsToTxnRequest{
		TransactionalID: p.transactionalID, ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: to.topic.name, Partitions: []int32{to.number}}},
	})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// joinTransaction is openTransaction for a partition that the producer is about to write to.
func (w *world) joinTransaction(p *producer, to *partition) *transaction {
	t := w.openTransaction(p, to.topic)
	if t == nil || !p.kip890 && !w.inTransaction(p, "adding "+to.String(), func() error { return w.addToTransaction(p, to) }) {
		return nil
	}
	return t
}

func (w *world) writeInTransaction(a arguments) bool {
	p, to := w.transactional(a), w.partition(a)
	if to == nil {
		return false
	}
	t := w.joinTransaction(p, to)
	if t == nil {
		return false
	}
	written := w.deliver(p, w.newBatch(to, a, p.next(to), t))
	if a["end"] != leaveOpen {
		w.endTransaction(a)
	}
	return written
}

func (w *world) endTransaction(a arguments) bool {
	p := w.transactional(a)
	if !w.try(func() error { return w.flush(p) }) || p.txn == nil {
		return false
	}
	t := p.txn
	if !t.begun {
		p.abandon()
		return false
	}
	if t.ending == leaveOpen {
		t.ending = a["end"]
	}
	return w.try(func() error { return w.sendEnd(p) }) && p.ready
}

// sendEnd sends EndTxn. It returns nil if the producer is done with the transaction.
func (w *world) sendEnd(p *producer) error {
	t := p.txn
	resp, err := w.endTxn(p, t.ending == commit)
	switch {
	case errors.Is(err, errNotSent):
		return err
	case fatal(err):
		w.handleFatal(p, "the end of its transaction", err)
		return nil
	case t.ending == abort:
		t.outcome = aborted
	case err == nil:
		t.outcome = committed
	case t.outcome == open:
		t.outcome = undecided
	}
	if err != nil {
		return err
	}
	p.txn = nil
	if p.kip890 {
		p.beginEpoch(resp.ProducerID, resp.ProducerEpoch)
	}
	return nil
}

func (w *world) endTxn(p *producer, commits bool) (*kmsg.EndTxnResponse, error) {
	resp, err := ask[*kmsg.EndTxnResponse](w, w.coordinator(transactionKey, p.transactionalID), p.version(4, 5),
		&kmsg.EndTxnRequest{TransactionalID: p.transactionalID, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commits})
	w.tracef("    %q of epoch %d ends its transaction, commit %t: %v", p.transactionalID, p.epoch, commits, err)
	return resp, err
}

// fence starts another instance of a transactional producer. The old one then tries to write and
// to commit.
func (w *world) fence(a arguments) bool {
	p, to := w.transactional(a), w.partition(a)
	old := *p
	p.abandon()
	if !w.try(func() error { return w.initialize(p) }) || !old.ready || to == nil {
		return false
	}
	b := w.newBatch(to, nil, old.next(to), &transaction{producer: p, outcome: aborted})
	if old.pending == nil && w.atLeader(to, func(l leader) error { return w.produce(l, b, -1) }) == nil {
		w.fail(kindProducer, "%s takes a batch of %q in epoch %d, which epoch %d has fenced", to, p.transactionalID, old.epoch, p.epoch)
	}
	if old.txn != nil && old.txn.outcome == aborted {
		if _, err := w.endTxn(&old, true); err == nil {
			w.fail(kindProducer, "%q commits in epoch %d, which epoch %d has fenced", p.transactionalID, old.epoch, p.epoch)
		}
	}
	return true
}

// stabilizeProducer waits until a producer can no longer change the logs: it has nothing in flight, and no transaction
// that is ending or will time out. The cluster must be healed.
func (w *world) stabilizeProducer(p *producer) {
	if p.transactionalID == "" || !p.asked {
		return
	}
	w.within(retryTimeout, func() bool { return w.flush(p) == nil })
	if t := p.txn; t != nil && (!t.begun || p.pending != nil) {
		p.abandon()
	} else if t != nil && t.lostTopic && t.ending == leaveOpen {
		t.ending = commit
	}
	w.must("resume "+p.transactionalID, func() error { return w.resume(p) })
	staysOpen := p.txn != nil && p.timeout == longTimeout
	w.must("end the transaction of "+p.transactionalID, func() error {
		resp, err := ask[*kmsg.DescribeTransactionsResponse](w, w.coordinator(transactionKey, p.transactionalID), 0,
			&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.transactionalID}})
		if err != nil {
			return err
		}
		s := resp.TransactionStates[0]
		if s.ErrorCode == 0 && (strings.HasPrefix(s.State, "Prepare") || (s.State == "Ongoing") != staysOpen) {
			return fmt.Errorf("it is %s, and should be open: %t", s.State, staysOpen)
		}
		return kerr.ErrorForCode(s.ErrorCode)
	})
	if p.txn != nil && !staysOpen {
		p.txn.outcome = aborted // by its timeout, of which the producer learns with its next request
	}
}
