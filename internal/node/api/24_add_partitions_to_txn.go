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
)

// AddPartitionsToTxn (key 24), v0–v5 (KIP-98).
//
// Behaviour: adds partitions to the transaction of a transactional id; the first one begins the transaction. All of them are
// added or none. If the previous transaction is still ending, the response waits for that, for at most 250 ms. A topic that a
// mirror is copying is refused with TOPIC_AUTHORIZATION_FAILED.
// Versions: v2 PRODUCER_FENCED; v3 flexible; v4 several transactions, and verification only
// (KIP-890); v5 TRANSACTION_ABORTABLE.
// Divergence: Kafka answers CONCURRENT_TRANSACTIONS at once while the previous transaction ends, and the client has to back off
// and retry.

const (
	addPartitionsFencedSince  = 2
	addPartitionsBatchedSince = 4
)

func (h *Handler) addPartitionsToTxn(ctx context.Context, c call, r *kmsg.AddPartitionsToTxnRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	if r.Version >= addPartitionsBatchedSince {
		c = c.withoutACLs() // CLUSTER_ACTION stands for the rights on topics
		for i := range r.Transactions {
			added, err := h.addTransaction(ctx, c, r.Version, &r.Transactions[i])
			if err != nil {
				return nil, err
			}
			resp.Transactions = append(resp.Transactions, added)
		}
		return resp, nil
	}
	t := kmsg.NewAddPartitionsToTxnRequestTransaction()
	t.TransactionalID, t.ProducerID, t.ProducerEpoch = r.TransactionalID, r.ProducerID, r.ProducerEpoch
	for _, topic := range r.Topics {
		same := kmsg.NewAddPartitionsToTxnRequestTransactionTopic()
		same.Topic, same.Partitions = topic.Topic, topic.Partitions
		t.Topics = append(t.Topics, same)
	}
	added, err := h.addTransaction(ctx, c, r.Version, &t)
	if err != nil {
		return nil, err
	}
	for _, topic := range added.Topics {
		same := kmsg.NewAddPartitionsToTxnResponseTopic()
		same.Topic = topic.Topic
		for _, p := range topic.Partitions {
			one := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
			one.Partition, one.ErrorCode = p.Partition, p.ErrorCode
			same.Partitions = append(same.Partitions, one)
		}
		resp.Topics = append(resp.Topics, same)
	}
	return resp, nil
}

// addTransaction adds partitions to one transaction, and returns a code for each. An error closes the connection.
func (h *Handler) addTransaction(
	ctx context.Context, c call, version int16, t *kmsg.AddPartitionsToTxnRequestTransaction,
) (kmsg.AddPartitionsToTxnResponseTransaction, error) {
	out := kmsg.NewAddPartitionsToTxnResponseTransaction()
	out.TransactionalID = t.TransactionalID
	c = c.withFreshImage(ctx, len(t.Topics), func(c call, i int) bool { return c.hasTopic(t.Topics[i].Topic) })
	add := transaction.Add{ID: t.TransactionalID, Producer: producerOf(t.ProducerID, t.ProducerEpoch), VerifyOnly: t.VerifyOnly}
	if !t.VerifyOnly {
		add.Connection = c.Conn.Number
	}
	refused := false
	for _, topic := range t.Topics {
		for _, p := range topic.Partitions {
			name := topicPartition(topic.Topic, p)
			refused = refused || c.checkAdded(name, version) != nil
			add.Partitions = append(add.Partitions, name)
		}
	}
	err := checkTransactional(t.TransactionalID)
	if err == nil && !refused && !t.VerifyOnly && len(add.Partitions) > 0 {
		err = c.addToTransaction(ctx, add)
	}
	if errors.Is(err, transaction.ErrStaleConnection) {
		return out, err
	}
	codeFor := func(name model.TopicPartition) int16 {
		switch {
		case err != nil:
			return transactionCode(err, version, addPartitionsFencedSince)
		case t.VerifyOnly && !refused:
			one := add
			one.Partitions = []model.TopicPartition{name}
			_, err := h.Transactions.Add(ctx, one)
			if errors.Is(err, kerr.InvalidTxnState) { // not in the transaction; Kafka says so in v4 too
				return kerr.TransactionAbortable.Code
			}
			return transactionCode(err, version, addPartitionsFencedSince)
		case refused && c.checkAdded(name, version) == nil:
			return kerr.OperationNotAttempted.Code
		}
		return wireCode(c.checkAdded(name, version))
	}
	for _, topic := range t.Topics {
		answered := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
		answered.Topic = topic.Topic
		for _, p := range topic.Partitions {
			one := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
			one.Partition, one.ErrorCode = p, codeFor(topicPartition(topic.Topic, p))
			answered.Partitions = append(answered.Partitions, one)
		}
		out.Topics = append(out.Topics, answered)
	}
	return out, nil
}

// checkAdded refuses partitions that do not exist, and those that only coordinators or a mirror write to.
func (c call) checkAdded(name model.TopicPartition, version int16) error {
	if err := c.checkPartitionExists(name); err != nil {
		return err
	}
	if topic, err := c.topic(name.Topic); err == nil && version < addPartitionsBatchedSince {
		if c.h.checkWritable(topic) != nil {
			return wire.Errorf(kerr.TopicAuthorizationFailed, "%s is internal: only the broker writes to it", name.Topic)
		}
		// A held topic is accepted: not every client retries this request, but all retry Produce.
		if err := partition.CheckWritable(c.image, topic.Name, topic.ID, topic.Mirror); errors.Is(err, partition.ErrMirrored) {
			return kerr.TopicAuthorizationFailed
		}
	}
	return nil
}
