package producers

import (
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// Original is where the original of a duplicate batch or marker is in the log.
type Original struct {
	Base      model.Offset // NoOffset: somewhere below End
	End       model.Offset // exclusive
	Timestamp model.Timestamp
}

// Check says whether a leader may append batches to a log that ends at end. There are three answers: an error refuses
// them; an Original says that the log has them already; and with neither, the caller appends them and calls Apply.
func (t *Table) Check(batches []byte, a *Append, end model.Offset) (*Original, error) {
	b, rest, err := record.Split(batches)
	if err != nil {
		return nil, err
	}
	if a.Shared.End > 0 {
		t.forgetShared(b, a.Shared)
	}
	if len(rest) == 0 { // nearly always
		if b.ProducerID() == model.NoProducerID {
			return nil, nil
		}
		p, _ := t.get(b.ProducerID())
		return t.check(p, b, a, end)
	}
	// Several batches are appended all or none. So a batch's effect on the next is tried on
	// copies of the producers' state.
	trial := NewTable()
	for more := batches; len(more) > 0; more = rest {
		if b, rest, err = record.Split(more); err != nil {
			return nil, err
		}
		if b.ProducerID() == model.NoProducerID || b.Attributes().Control() {
			continue
		}
		p, tried := trial.get(b.ProducerID())
		if known, ok := t.get(b.ProducerID()); !tried && ok {
			clone := *known
			p = &clone
			trial.put(p)
		}
		if dup, err := t.check(p, b, a, end); dup != nil || err != nil {
			return dup, err
		}
		trial.addData(b, a.Now)
	}
	return nil, nil
}

// check checks a batch against its producer's state, which is nil if it is unknown.
func (t *Table) check(p *producer, b record.Batch, a *Append, end model.Offset) (*Original, error) {
	if p != nil {
		if before, err := t.checkKnown(p, b, a, end); before != nil || err != nil {
			return before, err
		}
	} else if err := t.Reserve(a.User, b.ProducerID(), a.Now); err != nil {
		return nil, err
	} else if err := t.checkUnknownProducer(b, a); err != nil {
		return nil, err
	}
	return nil, t.checkBegin(p, b, a, end)
}

// checkKnown is check for a producer whose state the log has: duplicates, sequence numbers, epoch and open
// transaction.
func (t *Table) checkKnown(p *producer, b record.Batch, a *Append, end model.Offset) (*Original, error) {
	if b.Attributes().Control() {
		return t.checkMarker(p, b, a.Marker, end)
	}
	if a.Origin == FromClient {
		p.seen = a.Now // a producer that retries is not idle
		if p.reusesSequence(b) {
			return nil, fmt.Errorf("producer %d sent sequence %d, which it used in an earlier transaction: %w",
				p.id, b.BaseSequence(), ErrOutOfOrderSequence)
		}
		if dup, ok := p.duplicate(b); ok {
			return &Original{dup.baseOffset(), dup.lastOffset + 1, dup.timestamp}, nil
		}
		if p.repeated(b) {
			return &Original{model.NoOffset, p.window[0].baseOffset(), model.NoTimestamp}, nil
		}
		if err := p.check(b); err != nil {
			return nil, err
		}
	} else if err := p.checkEpoch(b); err != nil {
		return nil, err
	}
	if p.txnFirst != model.NoOffset && !b.Attributes().Transactional() {
		return nil, fmt.Errorf("producer %d: %w", p.id, ErrInvalidTransactionState)
	}
	return nil, nil
}
