package api

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/log/producers"
)

const (
	// produceAddsPartitionsSince is the Produce version from which producing adds the partition to the transaction
	// (KIP-890).
	produceAddsPartitionsSince = 12
	// verificationTimeout is how long a connection waits for the transaction coordinator.
	verificationTimeout = 2 * time.Second
	// verificationAttemptsMax bounds the attempts for a batch whose transaction ends between verification and append.
	verificationAttemptsMax = 3
)

// unverifiedBatch is a transaction's first batch in a partition. The log accepts it only after the transaction
// coordinator has confirmed that the partition is in the transaction.
type unverifiedBatch struct {
	at      int // index in the request's appends
	to      destination
	records []byte
	token   producers.Token
}

// verificationToken returns the log's token if an append failed only because its transaction is not verified yet.
func verificationToken(err error) (producers.Token, bool) {
	unverified, ok := errors.AsType[*producers.UnverifiedError](err)
	if !ok {
		return producers.Token{}, false
	}
	return unverified.Token, true
}

// verifyAndAppend asks the transaction coordinator, once for all partitions, and then appends the unverified batches.
func (c call) verifyAndAppend(
	ctx context.Context, r *kmsg.ProduceRequest, to *produceState, first []unverifiedBatch, now model.Timestamp,
) {
	appends := to.appends
	ctx, cancel := context.WithTimeout(ctx, verificationTimeout)
	defer cancel()
	for range verificationAttemptsMax {
		to.push.Send()
		skip := r.Version < produceAddsPartitionsSince && !c.verificationEnabled(appends[first[0].at].name.Topic)
		var txn producers.TxnID
		var err error
		if !skip {
			txn, err = c.verifyTransaction(ctx, r, appends, first)
		}
		var again []unverifiedBatch
		for _, b := range first {
			a := &appends[b.at]
			if err != nil {
				a.err = err
				continue
			}
			verified := producers.Verified{Token: b.token, Txn: txn, NewEpoch: r.Version >= produceAddsPartitionsSince}
			how := partition.Append{Now: now, Verified: verified, SkipVerification: skip, Push: &to.push}
			a.pending, a.err = c.appendPartition(ctx, r, a.name, b.records, how)
			if token, unverified := verificationToken(a.err); unverified {
				b.token = token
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

// verificationEnabled reports whether the transactions of older clients are verified with the coordinator
// (transaction.partition.verification.enable).
func (c call) verificationEnabled(name string) bool {
	topic, err := c.topic(name)
	if err != nil {
		return true
	}
	values, err := c.h.topicLayers(c.image, topic).TopicValues()
	return err != nil || values.VerifyTransactions
}

// verifyTransaction asks the coordinator whether the batches' partitions are in the transaction. From Produce v12 on,
// the coordinator adds them.
func (c call) verifyTransaction(
	ctx context.Context, r *kmsg.ProduceRequest, appends []produceAppend, first []unverifiedBatch,
) (producers.TxnID, error) {
	if r.TransactionID == nil {
		return producers.TxnID{}, errNoTransactionalID()
	}
	if err := checkTransactional(*r.TransactionID); err != nil {
		return producers.TxnID{}, err
	}
	add := transaction.Add{ID: *r.TransactionID, VerifyOnly: r.Version < produceAddsPartitionsSince, Version: transaction.Version2}
	for i, b := range first {
		batch, _, err := record.Split(b.records)
		if err != nil {
			return producers.TxnID{}, err
		}
		producer := transaction.Producer{ID: batch.ProducerID(), Epoch: batch.ProducerEpoch()}
		if i > 0 && producer != add.Producer {
			return producers.TxnID{}, wire.Errorf(kerr.InvalidProducerIDMapping,
				"a transaction has one producer, and the records have several")
		}
		add.Producer, add.Partitions = producer, append(add.Partitions, appends[b.at].name)
	}
	txn, err := c.h.Transactions.AddAtCoordinator(ctx, add)
	if err != nil {
		return txn, verificationError(err, r.Version)
	}
	return txn, nil
}

func errNoTransactionalID() error {
	return wire.Errorf(kerr.TransactionalIDAuthorizationFailed,
		"the records are part of a transaction, and the request names no transactional id")
}
