package service

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// A partition's leader ends a transaction by itself only if no coordinator knows it; otherwise the other
// partitions could get another outcome. The leader does not know the transactional id, so it asks all
// coordinators.

// inquiryTimeout is how long a leader waits for their answers.
const inquiryTimeout = 5 * time.Second

// inquiryRequest is an inquiry to one partition of the state topic.
type inquiryRequest struct {
	transaction.Inquiry
	Shard model.Partition
	// StateTopic is the id of Shard's topic. After an undelete a node may still serve another topic of that name.
	StateTopic model.TopicID
}

// inquiryResponse has the result of transaction.Transactions.Inquire, or a Kafka error code.
type inquiryResponse struct {
	State transaction.State
	Code  int16
}

// inquire returns the state of a transaction at the coordinator that knows it, or Empty.
func (c *Coordinator) inquire(ctx context.Context, q transaction.Inquiry) (transaction.State, error) {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	topic, err := c.stateTopic(ctx)
	if topic == nil {
		return transaction.Empty, err
	}
	for i := range topic.Partitions {
		request := inquiryRequest{Inquiry: q, Shard: model.Partition(i), StateTopic: topic.ID}
		switch state, failed := c.inquireAt(ctx, topic.Partitions[i].Leader, request); {
		case failed != nil:
			c.logger.Debug("a coordinator does not answer an inquiry about a transaction", "partition", i, "error", failed)
			err = kerr.CoordinatorNotAvailable
		case state != transaction.Empty:
			return state, nil
		}
	}
	return transaction.Empty, err
}

func (c *Coordinator) inquireAt(ctx context.Context, leader model.NodeID, q inquiryRequest) (transaction.State, error) {
	if leader == c.relay.Node {
		return c.inquireLocally(ctx, q)
	}
	answer, err := c.relay.Send(ctx, leader, membership.KindInquiry, encodeInquiry(q))
	if err != nil {
		return transaction.Empty, err
	}
	f, err := decodeInquiryResponse(answer)
	if err != nil {
		return transaction.Empty, err
	}
	return f.State, kerr.ErrorForCode(f.Code)
}

func (c *Coordinator) inquireLocally(ctx context.Context, q inquiryRequest) (transaction.State, error) {
	if c.relay.Image().Topics.ByID(q.StateTopic) == nil {
		return transaction.Empty, kerr.NotCoordinator
	}
	return askPartition[transaction.State](ctx, c, q.Shard, func(s *machine, now time.Time, w *waiter) outcome {
		return s.Inquire(now, w, q.Inquiry)
	})
}

// HandleInquiry serves membership.KindInquiry.
func (c *Coordinator) HandleInquiry(ctx context.Context, body []byte) ([]byte, error) {
	q, err := decodeInquiry(body)
	if err != nil {
		return nil, err
	}
	state, err := c.inquireLocally(ctx, q)
	if err != nil {
		return encodeInquiryResponse(inquiryResponse{Code: coordinator.CodeOf(err).Code}), nil
	}
	return encodeInquiryResponse(inquiryResponse{State: state}), nil
}
