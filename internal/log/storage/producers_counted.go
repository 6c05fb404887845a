package storage

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// How a log keeps the node's ProducerBudget informed. Invariant: the budget counts exactly the states in the tables of open
// logs, and its reservations. Other tables, such as those that are read from a snapshot for a moment, have no budget.

// ReserveProducer is ProducerBudget.Reserve, unless the log knows the producer.
func (l *Log) ReserveProducer(user model.Principal, id model.ProducerID, now model.Timestamp) error {
	l.write.Lock()
	defer l.write.Unlock()
	if l.closed { // a move has given its states to another log
		return l.disk.producers.Reserve(user, l.tp, now, id)
	}
	return l.write.producers.reserve(&user, id, now)
}

// ProducerCount returns how many producers the log knows.
func (l *Log) ProducerCount() int {
	l.write.Lock()
	defer l.write.Unlock()
	if l.closed {
		return 0
	}
	return len(l.write.producers.byID)
}

// reserve makes room for a producer that the table does not know. Without a user it does nothing.
func (t *producerTable) reserve(user *model.Principal, id model.ProducerID, now model.Timestamp) error {
	if _, known := t.get(id); known || user == nil {
		return nil
	}
	return t.budget.Reserve(*user, t.tp, now, id)
}

// reserveMirrored makes room for the new producers among a mirror's batches. All mirrors together count as one user.
func (l *Log) reserveMirrored(batches []byte) error {
	l.write.Lock()
	defer l.write.Unlock()
	if err := l.checkUsable(); err != nil {
		return err
	}
	t := l.write.producers
	var ids []model.ProducerID
	for b, rest, err := record.Split(batches); err == nil; b, rest, err = record.Split(rest) {
		if _, known := t.get(b.ProducerID()); !known && b.ProducerID() != model.NoProducerID {
			ids = append(ids, b.ProducerID())
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return t.budget.Reserve(model.Principal{Type: "Mirror", Name: "*"}, t.tp, nowOr(0), ids...)
}

// countProducers enters the states of a log that has been opened into the budget.
func (l *Log) countProducers() {
	l.write.Lock()
	defer l.write.Unlock()
	t := l.write.producers
	l.expireIfOverLimit(t, nowOr(0)) // recovery brings back the producers that were forgotten since the last snapshot
	t.budget, t.tp = l.disk.producers, l.tp
	for _, p := range t.byID {
		t.budget.count(t.tp, p)
	}
}

// replaceProducers gives the log another table, or the same. Producers that are in both keep their owners. The caller holds
// write.
func (l *Log) replaceProducers(next *producerTable) {
	old := l.write.producers
	if next == old {
		return
	}
	next.budget, next.tp = old.budget, old.tp
	for id, p := range next.byID {
		if was, ok := old.get(id); ok {
			p.owner = was.owner
		} else {
			next.budget.count(next.tp, p)
		}
	}
	for id, p := range old.byID {
		if _, kept := next.get(id); !kept {
			old.budget.release(old.tp, p)
		}
	}
	l.write.producers = next
}

// releaseAll takes the table's states out of the budget for good.
func (t *producerTable) releaseAll() {
	if t.budget == nil {
		return
	}
	for _, p := range t.byID {
		t.budget.release(t.tp, p)
	}
	t.budget = nil
}
