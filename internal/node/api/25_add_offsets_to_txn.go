package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// AddOffsetsToTxn (key 25), v0–v4 (KIP-98).
//
// Behaviour: adds the partition of __consumer_offsets that a group is in to the transaction,
// as AddPartitionsToTxn does.
// Versions: v2 PRODUCER_FENCED; v3 flexible.

func (h *Handler) addOffsetsToTxn(ctx context.Context, c call, r *kmsg.AddOffsetsToTxnRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAddOffsetsToTxnResponse()
	err := checkTransactional(r.TransactionalID)
	if err == nil {
		err = c.addToTransaction(ctx, transaction.Add{
			ID: r.TransactionalID, Producer: producerOf(r.ProducerID, r.ProducerEpoch),
			Partitions: []model.TopicPartition{h.offsetsPartition(r.Group)}, Connection: c.Conn.Number,
		})
	}
	if errors.Is(err, transaction.ErrStaleConnection) {
		return nil, err // closes the connection
	}
	resp.ErrorCode = transactionCode(err, r.Version, 2)
	return resp, nil
}

// offsetsPartition returns the partition of __consumer_offsets that holds a group's offsets.
func (h *Handler) offsetsPartition(groupID string) model.TopicPartition {
	return model.TopicPartition{Topic: group.OffsetsTopic, Partition: h.Groups.PartitionFor(groupID)}
}
