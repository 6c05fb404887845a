package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// EndTxn (key 26), v0–v5 (KIP-98, KIP-890).
//
// Behaviour: commits or aborts a transaction, and responds once that decision is durable. The markers are written
// afterwards; the next transaction waits for them.
// Versions: v2 PRODUCER_FENCED; v3 flexible; v5 raises the producer's epoch, and answers with it.
// Divergence: up to v4, a request may be a delayed one from an earlier transaction. chronik assumes that if the request's
// connection is older than the connection that added the transaction's partitions, and closes the older connection. A transaction
// whose topic was deleted meanwhile is aborted, so its commit gets INVALID_TXN_STATE.

// endBumpsEpochSince is the version from which ending a transaction bumps the producer epoch.
const endBumpsEpochSince = 5

func (h *Handler) endTxn(ctx context.Context, c call, r *kmsg.EndTxnRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrEndTxnResponse()
	resp.ProducerID, resp.ProducerEpoch = int64(model.NoProducerID), int16(model.NoProducerEpoch)
	end := transaction.End{
		ID: r.TransactionalID, Producer: producerOf(r.ProducerID, r.ProducerEpoch),
		Commit: r.Commit, Version: transaction.Version0, Connection: c.Conn.Number,
	}
	if r.Version >= endBumpsEpochSince {
		end.Version = transaction.Version2
	}
	err := checkTransactional(r.TransactionalID)
	if err == nil {
		var next transaction.Producer
		if next, err = h.Transactions.End(ctx, end); err == nil {
			resp.ProducerID, resp.ProducerEpoch = int64(next.ID), int16(next.Epoch)
		}
	}
	if errors.Is(err, transaction.ErrStaleConnection) {
		return nil, err // closes the connection
	}
	resp.ErrorCode = transactionCode(err, r.Version, 2)
	return resp, nil
}
