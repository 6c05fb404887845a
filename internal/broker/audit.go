package broker

import (
	"context"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/audit"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/membership"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/storage"
)

// auditRetention is how long the audit log's topic keeps events, until an operator says otherwise.
const auditRetention = 90 * 24 * time.Hour

// newAudit makes the audit log; nil where it is off. The quorum is built before.
func (b *Broker) newAudit() (*audit.Log, error) {
	c := b.config.Audit
	var sink audit.Sink
	switch c.Destination {
	case audit.None:
		return nil, nil
	case audit.File:
		sink = audit.FileSink{Path: c.File}
		if err := sink.Check(); err != nil {
			return nil, err
		}
	case audit.Topic:
		sink = audit.TopicSink{Image: b.quorum.Image, AwaitImage: b.quorum.Await, Create: b.createAuditTopic, Append: b.cluster.sendAudit}
	}
	return audit.New(audit.Options{Node: b.config.NodeID, Kinds: c.Kinds, Sink: sink, Logger: b.logger}), nil
}

// createAuditTopic sets all by which the brokers' defaults for topics could lose or refuse events.
func (b *Broker) createAuditTopic(ctx context.Context) error {
	return b.createInternalTopic(ctx, &coordinator.Topic{
		Name: audit.TopicName, Partitions: 1, ReplicationFactor: b.config.Offsets.ReplicationFactor,
		Configs: map[string]string{
			"cleanup.policy":                 "delete",
			"retention.ms":                   strconv.FormatInt(auditRetention.Milliseconds(), 10),
			"retention.bytes":                "-1",
			"max.message.bytes":              "1048588",
			"unclean.leader.election.enable": "false",
		},
	})
}

// sendAudit implements cluster.
func (b alone) sendAudit(ctx context.Context, _ model.NodeID, batch record.Batch) error {
	return b.appendAudit(ctx, batch)
}

// sendAudit implements cluster.
func (b *clustered) sendAudit(ctx context.Context, leader model.NodeID, batch record.Batch) error {
	if leader == b.config.NodeID {
		return b.appendAudit(ctx, batch)
	}
	_, err := b.network.RequestSince(ctx, model.Protocol3, leader, membership.KindAudit, batch)
	return err
}

// appendAudit appends any node's events where this one leads their topic, and waits until they are
// committed. The log checks the batch.
func (b *Broker) appendAudit(ctx context.Context, batch []byte) error {
	p := b.partitions.Get(model.TopicPartition{Topic: audit.TopicName})
	if p == nil {
		return partition.ErrNotLeader
	}
	if err := p.Full(); err != nil { // the disk's reserve is for metadata and offsets
		return err
	}
	pending, err := p.Append(batch, partition.Append{
		Origin: storage.FromCoordinator, Acks: partition.AcksAll, Epoch: model.NoLeaderEpoch, Now: model.TimestampOf(time.Now()),
	})
	if err != nil {
		return err
	}
	return pending.Wait(ctx)
}
