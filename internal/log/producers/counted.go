package producers

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// How a table keeps the node's Budget informed. Invariant: the budget counts exactly the states in the tables of open
// logs, and its reservations. Other tables, such as those that are read from a snapshot for a moment, have no budget.

// Reserve makes room for a producer that the table does not know. Without a user it does nothing.
func (t *Table) Reserve(user *model.Principal, id model.ProducerID, now model.Timestamp) error {
	if _, known := t.get(id); known || user == nil {
		return nil
	}
	return t.budget.Reserve(*user, t.tp, now, id)
}

// ReleaseAll takes the table's states out of the budget for good.
func (t *Table) ReleaseAll() {
	if t.budget == nil {
		return
	}
	for _, p := range t.byID {
		t.budget.release(t.tp, p)
	}
	t.budget = nil
}

// ReserveMirrored makes room for the new producers among a mirror's batches. All mirrors together count as one user.
func (t *Table) ReserveMirrored(batches []byte, now model.Timestamp) error {
	var ids []model.ProducerID
	for b, rest, err := record.Split(batches); err == nil; b, rest, err = record.Split(rest) {
		if _, known := t.get(b.ProducerID()); !known && b.ProducerID() != model.NoProducerID {
			ids = append(ids, b.ProducerID())
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return t.budget.Reserve(model.Principal{Type: "Mirror", Name: "*"}, t.tp, now, ids...)
}

// CountIn enters the states into a budget, as those of a partition, and keeps the budget informed until ReleaseAll.
func (t *Table) CountIn(b *Budget, tp model.TopicPartition) {
	t.budget, t.tp = b, tp
	for _, p := range t.byID {
		t.budget.count(t.tp, p)
	}
}

// PassBudgetTo lets next take this table's place in the budget, as after a truncation. Producers that are in both keep their
// owners. next may be the same table.
func (t *Table) PassBudgetTo(next *Table) {
	if next == t {
		return
	}
	next.budget, next.tp = t.budget, t.tp
	for id, p := range next.byID {
		if was, ok := t.get(id); ok {
			p.owner = was.owner
		} else {
			next.budget.count(next.tp, p)
		}
	}
	for id, p := range t.byID {
		if _, kept := next.get(id); !kept {
			t.budget.release(t.tp, p)
		}
	}
}

// Take returns a table with all of this one's state and its place in the budget, for a log that has moved to another disk.
// This table must not be changed afterwards.
func (t *Table) Take() *Table {
	taken := *t
	t.budget = nil
	return &taken
}
