package records

import (
	"context"
	"errors"
	"slices"

	"github.com/chronik/chronik/internal/client/producer"
)

// recordsMax bounds the records of a request, or of a step of a stream.
const recordsMax = 10_000

// produce writes entries to a topic, and gives each its offset or its error; see producer.Pool.Produce. If it fails, nothing is written.
func (g *Gateway) produce(ctx context.Context, l *lease, name string, entries []*producer.Record, spread int) error {
	ctx, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	t, err := l.findTopic(ctx, name, true)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.Err == nil && e.Partition != nil {
			e.Err = checkPartition(t, *e.Partition)
		}
	}
	g.producers.Produce(ctx, l.Cluster, t, entries, spread)
	denied := slices.IndexFunc(entries, func(e *producer.Record) bool { return isDenied(e.Err) })
	if denied >= 0 && !slices.ContainsFunc(entries, mayBeWritten) {
		return entries[denied].Err
	}
	return nil
}

func mayBeWritten(e *producer.Record) bool {
	return e.Err == nil || errors.As(e.Err, new(producer.UncertainError))
}
