package service

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// addResponse is the response to an Add from another node: the transaction's id, or a Kafka error code.
type addResponse struct {
	Txn  producers.TxnID
	Code int16
}

// AddAtCoordinator is Add at the transactional id's coordinator, whichever node that is. The leader of a partition calls it
// before it accepts a transaction's first batch.
func (c *Coordinator) AddAtCoordinator(ctx context.Context, r transaction.Add) (producers.TxnID, error) {
	topic, err := c.stateTopic(ctx)
	if err != nil {
		return producers.TxnID{}, err
	}
	if topic == nil {
		return producers.TxnID{}, kerr.InvalidProducerIDMapping // nobody has initialised an id
	}
	shard := coordinator.PartitionFor(r.ID, len(topic.Partitions))
	txn, err := c.addAt(ctx, topic.Partitions[shard].Leader, r)
	if refusal, ok := errors.AsType[*kerr.Error](err); ok && !refusal.Retriable && c.mayHaveSuccessor(ctx, topic, shard) {
		return producers.TxnID{}, kerr.CoordinatorNotAvailable
	}
	return txn, err
}

// mayHaveSuccessor reports whether a partition of the state topic has, or may have, a later leader epoch. A
// replaced coordinator that does not know it yet refuses what its successor has allowed.
func (c *Coordinator) mayHaveSuccessor(ctx context.Context, topic *meta.Topic, shard model.Partition) bool {
	image, err := c.relay.Newest(ctx)
	if err != nil {
		return true
	}
	now := image.Topics.ByID(topic.ID)
	return now != nil && now.Partitions[shard].LeaderEpoch > topic.Partitions[shard].LeaderEpoch
}

func (c *Coordinator) addAt(ctx context.Context, leader model.NodeID, r transaction.Add) (producers.TxnID, error) {
	if leader == c.relay.Node {
		return c.Add(ctx, r)
	}
	answer, err := c.relay.Send(ctx, leader, membership.KindAddToTransaction, encodeAdd(r))
	if err != nil {
		c.logger.Debug("a transaction's coordinator does not answer", "node", leader, "error", err)
		return producers.TxnID{}, kerr.CoordinatorNotAvailable
	}
	a, err := decodeAddResponse(answer)
	switch {
	case err != nil:
		return producers.TxnID{}, err
	case a.Code != 0:
		return producers.TxnID{}, kerr.ErrorForCode(a.Code)
	}
	return a.Txn, nil
}

// stateTopic returns the state topic; nil if there is none.
func (c *Coordinator) stateTopic(ctx context.Context) (*meta.Topic, error) {
	if topic := c.relay.Image().Topics.ByName(transaction.StateTopic); topic != nil {
		return topic, nil
	}
	image, err := c.relay.Newest(ctx) // other nodes may know it already
	topic := image.Topics.ByName(transaction.StateTopic)
	if topic == nil && err != nil {
		return nil, kerr.CoordinatorNotAvailable
	}
	return topic, nil
}

// HandleAdd serves the request that AddAtCoordinator sends.
func (c *Coordinator) HandleAdd(ctx context.Context, body []byte) ([]byte, error) {
	r, err := decodeAdd(body)
	if err != nil {
		return nil, err
	}
	txn, err := c.Add(ctx, r)
	if err != nil {
		return encodeAddResponse(addResponse{Code: coordinator.CodeOf(err).Code}), nil
	}
	return encodeAddResponse(addResponse{Txn: txn}), nil
}
