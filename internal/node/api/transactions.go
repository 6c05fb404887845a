package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/log/producers"
)

// Transactions is the coordinator of transactions. Errors for clients are a *kerr.Error.
type Transactions interface {
	// NewProducerID is for producers without transactions.
	NewProducerID(context.Context) (model.ProducerID, error)
	Init(context.Context, transaction.Init) (transaction.Producer, error)
	Add(context.Context, transaction.Add) (producers.TxnID, error)
	End(context.Context, transaction.End) (transaction.Producer, error)
	// AddAtCoordinator is Add for partitions that this node leads, at the coordinator of the id.
	AddAtCoordinator(context.Context, transaction.Add) (producers.TxnID, error)
	WriteMarker(context.Context, model.TopicPartition, partition.Marker) error
	Describe(ctx context.Context, id string) (kmsg.DescribeTransactionsResponseTransactionState, error)
	// Ongoing describes an open transaction without waiting for its commit; nil if there is none.
	Ongoing(id string) *kmsg.DescribeTransactionsResponseTransactionState
	List(context.Context, *transaction.Filter) ([]kmsg.ListTransactionsResponseTransactionState, error)
}

func producerOf(id int64, epoch int16) transaction.Producer {
	return transaction.Producer{ID: model.ProducerID(id), Epoch: model.ProducerEpoch(epoch)}
}

// transactionCode returns an error's code for a request version. fenced is the version that introduced PRODUCER_FENCED;
// older versions get the code that they know.
func transactionCode(err error, version, fenced int16) int16 {
	if codeOf(err) == kerr.ProducerFenced && version < fenced {
		return kerr.InvalidProducerEpoch.Code
	}
	return wireCode(err)
}

// checkTransactional refuses an empty transactional id.
func checkTransactional(id string) error {
	if id == "" {
		return wire.Errorf(kerr.InvalidRequest, "the transactional id is empty")
	}
	return nil
}

// verificationError translates the coordinator's error for a producer whose batch could not be verified. Transient
// errors get a code that all producers retry.
func verificationError(err error, version int16) error {
	const abortable = 11
	code, ok := errors.AsType[*kerr.Error](err)
	switch {
	case !ok:
		return err
	case code == kerr.ProducerFenced:
		return wire.Errorf(kerr.InvalidProducerEpoch, "another producer has the transactional id")
	case code == kerr.InvalidTxnState && version >= abortable:
		return wire.Errorf(kerr.TransactionAbortable, "the partition is not in the producer's transaction")
	case code.Retriable:
		return wire.Errorf(kerr.NotEnoughReplicas, "the transaction's coordinator cannot say yet whether the partition is in it: %s",
			code.Message)
	}
	return wire.Errorf(code, "%s", code.Description)
}
