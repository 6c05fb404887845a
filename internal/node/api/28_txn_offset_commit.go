package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// TxnOffsetCommit (key 28), v0–v6 (KIP-98, KIP-447).
//
// Behaviour: commits a group's offsets with a producer's transaction. The offsets take effect when the transaction commits.
// Partitions that do not exist are refused one by one.
// Versions: v2 leader epoch; v3 flexible, and the consumer's membership; v5 adds the offsets to
// the transaction (KIP-890), which up to v4 AddOffsetsToTxn has done; v6 topic ids.
// Divergence: up to v4, a request may be a delayed one from an earlier transaction. chronik assumes that if the request's
// connection is older than the connection of the producer's last offsets, and closes the older connection.

const (
	txnOffsetsLoadingSince   = 2 // earlier clients take COORDINATOR_LOAD_IN_PROGRESS for fatal (KAFKA-7296)
	txnOffsetsAbortableSince = 4
	txnOffsetsAddSince       = 5 // the version from which offsets need no AddOffsetsToTxn
	txnOffsetsIDsSince       = 6
)

func (h *Handler) txnOffsetCommit(ctx context.Context, c call, r *kmsg.TxnOffsetCommitRequest) (kmsg.Response, error) {
	c = c.withFreshImage(ctx, len(r.Topics), func(c call, i int) bool {
		_, err := c.topicByNameOrID(txnOffsetsIDsSince, r.Topics[i].Topic, r.Topics[i].TopicID)
		return err == nil
	})
	err := checkTransactional(r.TransactionalID)
	known := *r
	known.Topics = nil
	refused := make([][]int16, len(r.Topics)) // why each of the partitions is not passed on
	for i, t := range r.Topics {
		refused[i] = make([]int16, len(t.Partitions))
		topic, unknown := c.topicByNameOrID(txnOffsetsIDsSince, t.Topic, t.TopicID)
		pass := t
		pass.Partitions = nil
		for j, p := range t.Partitions {
			switch {
			case err != nil:
				refused[i][j] = txnOffsetCode(err, r.Version)
			case unknown != nil:
				refused[i][j] = wireCode(unknown)
			case p.Partition < 0 || int(p.Partition) >= len(topic.Partitions):
				refused[i][j] = kerr.UnknownTopicOrPartition.Code
			default:
				pass.Topic, pass.TopicID = topic.Name, topic.ID
				pass.Partitions = append(pass.Partitions, p)
			}
		}
		if len(pass.Partitions) > 0 {
			known.Topics = append(known.Topics, pass)
		}
	}
	committed := kmsg.NewPtrTxnOffsetCommitResponse()
	if len(known.Topics) > 0 {
		if committed, err = c.commitInTransaction(ctx, &known); err != nil {
			return nil, err
		}
	}
	return mergeTxnCommitted(r, refused, committed), nil
}

// commitInTransaction passes offsets to the group coordinator, which first verifies the transaction with the
// transaction coordinator. An error closes the connection.
func (c call) commitInTransaction(ctx context.Context, r *kmsg.TxnOffsetCommitRequest) (*kmsg.TxnOffsetCommitResponse, error) {
	add := transaction.Add{
		ID: r.TransactionalID, Producer: producerOf(r.ProducerID, r.ProducerEpoch),
		Partitions: []model.TopicPartition{c.h.offsetsPartition(r.Group)}, VerifyOnly: r.Version < txnOffsetsAddSince,
		Version: transaction.Version2,
	}
	var overtaken error
	committed := c.h.Groups.TxnOffsetCommit(ctx, r, func(ctx context.Context) (producers.TxnID, error) {
		ctx, cancel := context.WithTimeout(ctx, verificationTimeout)
		defer cancel()
		if err := c.reserveProducer(add); err != nil {
			return producers.TxnID{}, err
		}
		txn, err := c.h.Transactions.AddAtCoordinator(ctx, add)
		if err != nil {
			return txn, kerr.ErrorForCode(txnOffsetCode(err, r.Version))
		}
		// This comes after AddAtCoordinator, since the client may have gone on while that waited.
		if r.Version < txnOffsetsAddSince {
			c.h.offsetConnections.Lock()
			defer c.h.offsetConnections.Unlock()
			overtaken = c.h.offsetConnections.Use(add.Producer, c.Conn.Number)
		}
		return txn, overtaken
	})
	return committed, overtaken
}

// txnOffsetCode translates an error of the transaction coordinator for this request. Its client would apply a
// coordinator error to the group coordinator, which is this node.
func txnOffsetCode(err error, version int16) int16 {
	switch code := codeOf(err); code {
	case kerr.ProducerFenced:
		return kerr.InvalidProducerEpoch.Code
	case kerr.ConcurrentTransactions, kerr.NotCoordinator, kerr.CoordinatorNotAvailable:
		return kerr.CoordinatorLoadInProgress.Code // the client asks again, here
	case kerr.InvalidTxnState: // the offsets were not added to the transaction
		if version >= txnOffsetsAbortableSince {
			return kerr.TransactionAbortable.Code
		}
	}
	return wireCode(err)
}

// mergeTxnCommitted builds the response in the order of the request.
func mergeTxnCommitted(
	r *kmsg.TxnOffsetCommitRequest, refused [][]int16, committed *kmsg.TxnOffsetCommitResponse,
) *kmsg.TxnOffsetCommitResponse {
	codes := mergeCodes(refused, func(yield func(int16)) {
		for _, t := range committed.Topics {
			for _, p := range t.Partitions {
				yield(p.ErrorCode)
			}
		}
	})
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	for i := range r.Topics {
		t := kmsg.NewTxnOffsetCommitResponseTopic()
		t.Topic, t.TopicID = r.Topics[i].Topic, r.Topics[i].TopicID
		for j, p := range r.Topics[i].Partitions {
			out := kmsg.NewTxnOffsetCommitResponseTopicPartition()
			out.Partition, out.ErrorCode = p.Partition, codes[i][j]
			if out.ErrorCode == kerr.CoordinatorLoadInProgress.Code && r.Version < txnOffsetsLoadingSince {
				out.ErrorCode = kerr.CoordinatorNotAvailable.Code
			}
			t.Partitions = append(t.Partitions, out)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}
