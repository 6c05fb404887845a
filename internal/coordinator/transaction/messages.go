package transaction

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/storage"
)

// admission is the answer to an Add: the transaction's, or a code of Kafka's.
type admission struct {
	Txn  storage.TxnID
	Code int16
}

// Admit adds partitions that this node leads to an id's transaction, or looks whether they are
// in it, at the id's coordinator, wherever that is.
func (c *Coordinator) Admit(ctx context.Context, r Add) (storage.TxnID, error) {
	topic := c.options.Image().Topics.ByName(StateTopic)
	if topic == nil { // the id's coordinator may know it already
		image, err := c.options.Newest(ctx)
		if topic = image.Topics.ByName(StateTopic); topic == nil && err != nil {
			return storage.TxnID{}, kerr.CoordinatorNotAvailable
		}
	}
	if topic == nil {
		return storage.TxnID{}, kerr.InvalidProducerIDMapping // nobody has initialised an id
	}
	leader := topic.Partitions[coordinator.PartitionFor(r.ID, len(topic.Partitions))].Leader
	switch {
	case leader == c.options.Node:
		return c.Add(ctx, r)
	case leader == model.NoNode || c.options.Network == nil:
		return storage.TxnID{}, kerr.CoordinatorNotAvailable
	}
	answer, err := c.options.Network.RequestSince(ctx, model.Protocol3, leader, membership.KindAddToTransaction, encodeAdd(r))
	if err != nil {
		c.logger.Debug("a transaction's coordinator does not answer", "node", leader, "error", err)
		return storage.TxnID{}, kerr.CoordinatorNotAvailable
	}
	a, err := decodeAdmission(answer)
	switch {
	case err != nil:
		return storage.TxnID{}, err
	case a.Code != 0:
		return storage.TxnID{}, kerr.ErrorForCode(a.Code)
	}
	return a.Txn, nil
}

// HandleAdd is the other side of Admit.
func (c *Coordinator) HandleAdd(ctx context.Context, body []byte) ([]byte, error) {
	r, err := decodeAdd(body)
	if err != nil {
		return nil, err
	}
	txn, err := c.Add(ctx, r)
	if err != nil {
		return encodeAdmission(admission{Code: coordinator.CodeOf(err).Code}), nil
	}
	return encodeAdmission(admission{Txn: txn}), nil
}

// markers are a transaction's for partitions that one node leads.
type markers struct {
	Producer   Producer
	Commit     bool
	Raised     bool
	Txn        storage.TxnID
	Partitions []led
}

// led is a partition, and the epoch that its leader is asked in. A request that arrives in a
// later one is refused.
type led struct {
	Name  model.TopicPartition
	Epoch model.LeaderEpoch
}

// written are the partitions that have their marker, in the order of the request.
type written []bool

// HandleMarkers writes markers that another node's coordinator has sent.
func (c *Coordinator) HandleMarkers(ctx context.Context, body []byte) ([]byte, error) {
	m, err := decodeMarkers(body)
	if err != nil {
		return nil, err
	}
	return encodeWritten(c.write(ctx, m)), nil
}
