package producers

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
)

// A leader lets a client's batch begin a transaction only after the transaction's coordinator has
// confirmed that the partition is part of it, and so will get its end marker (KIP-890). Otherwise
// a batch that was delayed until its transaction had ended would begin one that nobody ends:
//
//	Append ── UnverifiedError{Token} ──▶ caller asks the coordinator ──▶ Append, Verified{Token, Txn}
//
// A marker that arrives in between invalidates the token, since the coordinator's answer may predate it. A marker
// with a bumped epoch does not: either it ended the previous transaction, or it fences the batch.
//
// Tokens and TxnIDs are only in memory. That is safe:
//
//   - a token names the leader epoch and the producer. Neither it nor the request that holds it outlives the process,
//     and no other leader accepts it
//   - after a restart or a leader change the id of an open transaction is unknown, so a marker of the producer's
//     previous transaction would end it. But all copies of that marker were sent before the open transaction began,
//     to a connection that has ended with the process, or under a leader epoch that has ended too
//     (partition.Marker.Epoch). Markers with a raised epoch need none of this: the epochs are in the log

// TxnID is the coordinator's id for a transaction. It orders the transactions of a producer. The zero TxnID means
// unknown.
type TxnID struct {
	// CoordinatorEpoch is the leader epoch of the coordinator's partition of __transaction_state.
	CoordinatorEpoch int32
	// Number is counted by the coordinator in memory.
	Number int64
}

// Before reports whether both are known, and t is the older one.
func (t TxnID) Before(u TxnID) bool {
	if t == (TxnID{}) || u == (TxnID{}) {
		return false
	}
	return t.CoordinatorEpoch < u.CoordinatorEpoch || t.CoordinatorEpoch == u.CoordinatorEpoch && t.Number < u.Number
}

// Token records the state of the log when it refused a batch that would have begun a transaction; it is like Kafka's
// verification guard. The zero Token is invalid.
type Token struct {
	given    bool
	producer model.ProducerID
	epoch    model.LeaderEpoch
	end      model.Offset // of the log
}

// UnverifiedError refuses a batch that would begin a transaction which the coordinator has not confirmed. Nothing was
// written. The batch can be appended again with Append.Verified.
type UnverifiedError struct {
	Producer model.ProducerID
	Epoch    model.ProducerEpoch
	Token    Token
}

func (e *UnverifiedError) Error() string {
	return fmt.Sprintf("producer %d of epoch %d has no transaction here, and its coordinator was not asked", e.Producer, e.Epoch)
}

// IsUnverified reports whether err is an UnverifiedError. Every transaction gets one in each of its partitions, so it is
// passed on without the cost of a formatted message.
func IsUnverified(err error) bool {
	_, ok := errors.AsType[*UnverifiedError](err)
	return ok
}

// Verified says that the coordinator has confirmed, after an UnverifiedError, that the partition is
// part of the producer's transaction.
type Verified struct {
	Token Token // of the error
	Txn   TxnID // what the coordinator calls the transaction; may be unknown
	// NewEpoch says that the producer has a new epoch for each transaction (KIP-890).
	NewEpoch bool
}

// checkBegin returns an UnverifiedError if a client's batch would begin a transaction that is not
// verified. p is nil if the producer is unknown.
func (t *Table) checkBegin(p *producer, b record.Batch, a *Append, end model.Offset) error {
	if a.Origin != FromClient || a.SkipVerification || !b.Attributes().Transactional() || p != nil && p.continues(b) {
		return nil
	}
	ended := t.expiredMarker
	if p != nil {
		ended = max(ended, p.sameEpochMarker)
	}
	id, token := b.ProducerID(), a.Verified.Token
	if token.given && token.producer == id && token.epoch == a.LeaderEpoch && ended < token.end {
		return nil
	}
	return &UnverifiedError{id, b.ProducerEpoch(), Token{given: true, producer: id, epoch: a.LeaderEpoch, end: end}}
}

// continues reports whether a batch belongs to the producer's open transaction. A client of KIP-890
// begins the next one, with the next epoch, before the end marker is here.
func (p *producer) continues(b record.Batch) bool {
	return p.txnFirst != model.NoOffset && b.ProducerEpoch() == p.epoch
}

// NoteAppended records what only the arguments of an append tell: the transaction's id, or that a marker's epoch was
// not bumped. b is the append's first batch.
func (t *Table) NoteAppended(b record.Batch, a *Append) {
	switch {
	case b.Attributes().Control() && !a.Marker.Raised:
		t.getOrCreate(b.ProducerID()).sameEpochMarker = b.LastOffset()
	case a.Verified.Token.given:
		for i := range t.open {
			if t.open[i].producer == a.Verified.Token.producer {
				t.open[i].id = a.Verified.Txn
			}
		}
	}
}
