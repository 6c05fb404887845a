package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/record"
)

type outcome string

const (
	committed outcome = "committed"
	aborted   outcome = "aborted"
	open      outcome = "open"
	unknown   outcome = "unknown"
)

type transaction struct {
	Outcome outcome `json:"outcome"`
	ID      *string `json:"id"` // null: it has expired, or the person may not describe it
}

// transactionOf describes the transaction of a batch, with its transactional id if a coordinator still knows it.
func (s *source) transactionOf(ctx context.Context, b record.Batch, o outcome) *transaction {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	t := &transaction{Outcome: o}
	found, _ := s.Cluster.ListTransactions(ctx, []int64{int64(b.ProducerID())}, nil) // a partial result may still have it
	for id := range found {
		t.ID = &id
	}
	return t
}

// outcomeOf finds out whether the transaction of a record was committed or aborted, or is still open.
func (s *source) outcomeOf(ctx context.Context, b record.Batch, offset int64) outcome {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	l := s.logs[0]
	if offset < l.end { // the transaction has ended, and a read_committed fetch shows how
		s.Uncommitted = false
		switch _, seen, err := s.readAt(ctx, offset); {
		case err != nil || s.deleted > 0:
			return unknown
		case seen == nil:
			return aborted
		}
		return committed
	}
	described, _ := s.Cluster.DescribeProducers(ctx, kadm.TopicsSet{s.topic.Topic: {l.partition: {}}}) // if this fails, the log tells
	p, ok := described[s.topic.Topic].Partitions[l.partition].ActiveProducers[int64(b.ProducerID())]
	if ok && 0 <= p.CurrentTxnStartOffset && p.CurrentTxnStartOffset <= offset {
		return open
	}
	// The record lies after another producer's open transaction, so only its own marker shows the outcome.
	found := unknown
	err := s.read(ctx, []scan.Range{s.rangeOf(l.partition, offset, l.end+l.withheld)}, scan.Visitor{
		Batch: func(_ scan.Range, later record.Batch) error {
			if !later.Attributes().Control() || later.ProducerID() != b.ProducerID() {
				return nil
			}
			found = outcomeIn(later)
			return errEnough
		},
	})
	if err == nil {
		return open
	}
	return found
}

// outcomeIn returns the outcome in a transaction marker, or unknown if compaction has emptied the marker.
func outcomeIn(b record.Batch) outcome {
	switch m, ok, _ := b.Marker(); {
	case !ok:
		return unknown
	case m.Type == record.ControlAbort:
		return aborted
	}
	return committed
}
