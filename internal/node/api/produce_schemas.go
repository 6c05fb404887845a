package api

import (
	"context"
	"log/slog"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/node/validate"
)

// checkSchemas checks a produced batch against the schema registry. The append checks the partition's role again.
func (c call) checkSchemas(ctx context.Context, p *partition.Partition, topic string, batch record.Batch, push *partition.Push) error {
	state := p.State()
	if !state.Leading {
		return partition.ErrNotLeader
	}
	if err := partition.CheckWritable(c.image, topic, p.TopicID(), state.Mirror); err != nil {
		return err
	}
	push.Send() // the request's earlier batches need not wait for the registry
	counts, err := c.h.Validator.Check(ctx, validate.Batch{Batch: batch, Topic: topic, Values: p.Values(), Client: loggedClient{c}})
	if counts != (validate.Counts{}) {
		total := c.h.topics.of(p.TopicID())
		total.invalidRecords.Add(int64(counts.Invalid))
		total.uncheckedRecords.Add(int64(counts.Unchecked))
	}
	return err
}

// loggedClient names a request's client in a log line.
type loggedClient struct{ call }

// LogValue implements slog.LogValuer.
func (p loggedClient) LogValue() slog.Value {
	return slog.GroupValue(slog.String("id", p.ClientID), slog.Any("principal", p.Conn.Principal), slog.Any("address", p.Conn.IP))
}
