package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/storage"
	"github.com/chronik/chronik/internal/wire"
)

const (
	// producingAdds is the version from which a producer adds partitions by producing to them.
	producingAdds = 12
	// admissionMax is how long a connection waits for the coordinator of its transaction.
	admissionMax = 2 * time.Second
	// admissionsMax is how often a batch is tried whose transaction ends between the
	// coordinator's word and the append.
	admissionsMax = 3
)

// firstBatch is the first that a transaction has for a partition. The log does not take it
// before the transaction's coordinator has said that the partition is in the transaction.
type firstBatch struct {
	at      int // in the request's appends
	records []byte
	token   storage.Token
}

// firstBatchOf reports whether an append was refused for that alone.
func firstBatchOf(err error, at int, records []byte) (firstBatch, bool) {
	unverified, ok := errors.AsType[*storage.UnverifiedError](err)
	if !ok {
		return firstBatch{}, false
	}
	return firstBatch{at: at, records: records, token: unverified.Token}, true
}

// appendFirst has the coordinator asked, once for all partitions, and appends what was refused.
func (c call) appendFirst(ctx context.Context, r *kmsg.ProduceRequest, appends []produceAppend, first []firstBatch, now model.Timestamp) {
	ctx, cancel := context.WithTimeout(ctx, admissionMax)
	defer cancel()
	for range admissionsMax {
		skip := r.Version < producingAdds && !c.verifies(appends[first[0].at].name.Topic)
		var txn storage.TxnID
		var err error
		if !skip {
			txn, err = c.admit(ctx, r, appends, first)
		}
		var again []firstBatch
		for _, b := range first {
			a := &appends[b.at]
			if err != nil {
				a.err = err
				continue
			}
			a.pending, a.err = c.appendPartition(r, a.name, b.records, partition.Append{
				Now: now, Verified: storage.Verified{Token: b.token, Txn: txn}, SkipVerification: skip,
			})
			if b, refused := firstBatchOf(a.err, b.at, b.records); refused {
				again = append(again, b)
				continue
			}
			a.count(len(b.records))
		}
		if first = again; len(first) == 0 {
			return
		}
	}
}

// verifies reports whether the coordinator is asked about older clients' transactions:
// transaction.partition.verification.enable. In a cluster without transactions nothing is
// taken unasked.
func (c call) verifies(name string) bool {
	topic, err := c.topic(name)
	if err != nil || !c.image.Version.HasTransactions() {
		return true
	}
	values, err := c.h.topicLayers(c.image, topic).TopicValues()
	return err != nil || values.VerifyTransactions
}

func (c call) admit(ctx context.Context, r *kmsg.ProduceRequest, appends []produceAppend, first []firstBatch) (storage.TxnID, error) {
	if r.TransactionID == nil {
		return storage.TxnID{}, errNoTransactionalID()
	}
	if err := c.h.checkTransactional(*r.TransactionID); err != nil {
		return storage.TxnID{}, err
	}
	add := transaction.Add{ID: *r.TransactionID, VerifyOnly: r.Version < producingAdds, Generation: transaction.Raising}
	for i, b := range first {
		batch, _, err := record.Split(b.records)
		if err != nil {
			return storage.TxnID{}, err
		}
		producer := transaction.Producer{ID: batch.ProducerID(), Epoch: batch.ProducerEpoch()}
		if i > 0 && producer != add.Producer {
			return storage.TxnID{}, wire.Errorf(kerr.InvalidProducerIDMapping, "a transaction has one producer, and the records have several")
		}
		add.Producer, add.Partitions = producer, append(add.Partitions, appends[b.at].name)
	}
	txn, err := c.h.Transactions.Admit(ctx, add)
	if err != nil {
		return txn, admissionError(err, r.Version)
	}
	return txn, nil
}

func errNoTransactionalID() error {
	return wire.Errorf(kerr.TransactionalIDAuthorizationFailed, "the records are part of a transaction, and the request names no transactional id")
}
