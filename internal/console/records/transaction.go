package records

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/record"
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

func (s *source) transactionOf(ctx context.Context, b record.Batch, o outcome) *transaction {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	t := &transaction{Outcome: o}
	found, _ := s.Cluster.ListTransactions(ctx, []int64{int64(b.ProducerID())}, nil) // the nodes that answer may have it
	for id := range found {
		t.ID = &id
	}
	return t
}

// outcomeOf says what has become of the transaction of a record.
func (s *source) outcomeOf(ctx context.Context, b record.Batch, offset int64) outcome {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	l := s.logs[0]
	if offset < l.end { // it has ended, and a reader of committed records sees it or not
		s.Uncommitted = false
		switch _, seen, err := s.readAt(ctx, offset); {
		case err != nil || s.deleted > 0:
			return unknown
		case seen == nil:
			return aborted
		}
		return committed
	}
	described, _ := s.Cluster.DescribeProducers(ctx, kadm.TopicsSet{s.topic.Topic: {l.partition: {}}}) // without it, the log tells
	p, ok := described[s.topic.Topic].Partitions[l.partition].ActiveProducers[int64(b.ProducerID())]
	if ok && 0 <= p.CurrentTxnStartOffset && p.CurrentTxnStartOffset <= offset {
		return open
	}
	// It lies behind another producer's open transaction, where only its marker tells.
	found := unknown
	err := s.read(ctx, []scan.Range{s.rangeOf(l.partition, offset, l.end+l.withheld)}, scan.Visitor{
		Record: func(*kgo.FetchPartition, *kgo.Record) error { return nil },
		Batch: func(later record.Batch) error {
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

// outcomeIn reads a marker. Compaction may have emptied it.
func outcomeIn(marker record.Batch) outcome {
	records, err := marker.Records(record.Limits{DecompressedBytesMax: batchBytesMax})
	if err != nil {
		return unknown
	}
	defer records.Close()
	first, _, _ := records.Next() // ParseControl refuses the empty record of a failure
	switch kind, _, err := record.ParseControl(first); {
	case err != nil || !kind.EndsTransaction():
		return unknown
	case kind == record.ControlAbort:
		return aborted
	}
	return committed
}
