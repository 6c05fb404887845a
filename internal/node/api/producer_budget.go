package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
)

// addToTransaction adds partitions to a transaction that this node coordinates.
func (c call) addToTransaction(ctx context.Context, add transaction.Add) error {
	if err := c.reserveProducer(add); err != nil {
		return err
	}
	_, err := c.h.Transactions.Add(ctx, add)
	return err
}

// reserveProducer makes room for a producer's state in the partitions that it adds to a transaction. The marker creates
// that state even where the producer has written nothing, and cannot be refused.
func (c call) reserveProducer(add transaction.Add) (err error) {
	if add.VerifyOnly {
		return nil
	}
	now := model.TimestampOf(time.Now())
	for _, name := range add.Partitions {
		if p := c.h.Partitions.Get(name); p != nil {
			err = p.ReserveProducer(c.Conn.Principal, add.Producer.ID, now)
		} else {
			err = c.h.Producers.Reserve(c.Conn.Principal, name, now, add.Producer.ID)
		}
		if err != nil {
			return kerr.UnknownServerError // as when the coordinator has no room; the budget logs why
		}
	}
	return nil
}
