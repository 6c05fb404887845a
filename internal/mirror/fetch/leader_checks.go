package fetch

import (
	"context"
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/storage"
)

// The questions that a failover's plan asks about the content of logs. A leader of an older release fails them, which
// is the cautious answer.
const (
	opCheckNewer operation = iota + 20 // the item's End is a timestamp
	opCheckNoTransactions
)

// CheckNewer asks each leader once whether its logs are empty, or begin with a batch from the given time or later. It
// returns a reason for each other partition, and for those whose leader has not responded.
func (s *Service) CheckNewer(ctx context.Context, partitions []ID, since model.Timestamp) map[ID]string {
	return s.askOnce(ctx, opCheckNewer, sameArgument(partitions, model.Offset(since)))
}

// CheckNoTransactions asks each leader once whether its logs are free of transactional producers, as far as they
// remember (producer.id.expiration.ms). It returns a reason for each other partition, and for those whose leader has not
// responded.
func (s *Service) CheckNoTransactions(ctx context.Context, partitions []ID) map[ID]string {
	return s.askOnce(ctx, opCheckNoTransactions, sameArgument(partitions, 0))
}

func sameArgument(partitions []ID, argument model.Offset) map[ID]model.Offset {
	arguments := make(map[ID]model.Offset, len(partitions))
	for _, id := range partitions {
		arguments[id] = argument
	}
	return arguments
}

// checkContent serves opCheckNewer and opCheckNoTransactions.
func (s *Service) checkContent(r *request) []outcome {
	return s.forEachPartition(r.items, func(p *partition.Partition, it *item) outcome {
		err := p.CheckLeader(model.NoLeaderEpoch)
		if err == nil && r.op == opCheckNewer {
			err = checkNewer(p, model.Timestamp(it.goal.End))
		} else if err == nil {
			err = checkNoTransactions(p)
		}
		if err != nil {
			return refusal(err.Error())
		}
		return outcome{status: statusDone}
	})
}

func checkNewer(p *partition.Partition, since model.Timestamp) error {
	o := p.Offsets()
	if o.Start == o.End {
		return nil
	}
	batches, _, _, err := p.ReadLocal(o.Start, o.End, 1, nil)
	if err != nil {
		return err
	}
	first, _, err := record.Split(batches)
	if err == nil && first.MaxTimestamp() < since {
		return errors.New("the log begins with an earlier timestamp")
	}
	return err
}

func checkNoTransactions(p *partition.Partition) error {
	producers, err := p.Producers()
	transactional := func(s storage.ProducerState) bool {
		return s.CoordinatorEpoch >= 0 || s.TxnStartOffset != model.NoOffset
	}
	if slices.ContainsFunc(producers, transactional) {
		return errors.New("the log has transactions")
	}
	return err
}
