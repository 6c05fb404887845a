package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// InitProducerId (key 22), v0–v5.
//
// Behaviour: returns an id with epoch 0 for an idempotent producer (KIP-98), from a block that the controller has given
// this node. With a transactional id, the previous producer of that id is fenced and its transaction is aborted. The
// response waits for that, for at most 250 ms.
// Versions: v2 flexible; v3 a producer may ask for the next epoch of its id (KIP-360), and a producer without transactions then
// gets a new id, as in Kafka; v4 PRODUCER_FENCED.
// Divergence: Kafka answers CONCURRENT_TRANSACTIONS at once while a transaction ends. chronik refuses a new transactional id of
// more than 1,024 bytes with INVALID_REQUEST. If the user has reached its memory limit for transactional ids, a new id gets
// UNKNOWN_SERVER_ERROR.

func (h *Handler) initProducerID(ctx context.Context, _ call, r *kmsg.InitProducerIDRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrInitProducerIDResponse()
	resp.ProducerID, resp.ProducerEpoch = int64(model.NoProducerID), int16(model.NoProducerEpoch)
	producer, err := h.initProducer(ctx, r)
	if err != nil {
		resp.ErrorCode = transactionCode(err, r.Version, 4)
		return resp, nil
	}
	resp.ProducerID, resp.ProducerEpoch = int64(producer.ID), int16(producer.Epoch)
	return resp, nil
}

func (h *Handler) initProducer(ctx context.Context, r *kmsg.InitProducerIDRequest) (transaction.Producer, error) {
	switch {
	case r.TransactionalID != nil && *r.TransactionalID == "":
		return transaction.Producer{}, wire.Errorf(kerr.InvalidRequest, "the transactional id is empty")
	case (r.ProducerID == int64(model.NoProducerID)) != (r.ProducerEpoch == int16(model.NoProducerEpoch)):
		return transaction.Producer{}, wire.Errorf(kerr.InvalidRequest, "a producer id goes with its epoch")
	case r.TransactionalID != nil:
		return h.Transactions.Init(ctx, transaction.Init{
			ID: *r.TransactionalID, Expected: producerOf(r.ProducerID, r.ProducerEpoch),
			Timeout: time.Duration(r.TransactionTimeoutMillis) * time.Millisecond,
		})
	}
	id, err := h.Transactions.NewProducerID(ctx)
	if err != nil {
		h.Logger.Warn("cannot allocate a producer id", "error", err)
		return transaction.Producer{}, wire.Errorf(kerr.CoordinatorLoadInProgress, "%s", err) // retriable
	}
	return transaction.Producer{ID: id}, nil
}
