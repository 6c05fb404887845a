package broker

import (
	"context"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/audit"
)

// auditRetention is the initial retention of the audit topic.
const auditRetention = 90 * 24 * time.Hour

// newAudit returns the audit log, or nil if it is off. The quorum must have been built.
func (b *Broker) newAudit() (*audit.Log, error) {
	c := b.config.Audit
	var sink audit.Sink
	switch c.Destination {
	case audit.None:
		return nil, nil
	case audit.File:
		file := audit.FileSink{Path: c.File, RotateBytes: c.RotateBytes}
		if err := file.Check(); err != nil {
			return nil, err
		}
		sink = file
	case audit.Topic:
		sink = audit.TopicSink{Image: b.quorum.Image, Create: b.createAuditTopic, Append: b.appendAudit}
	}
	return audit.New(audit.Options{Node: b.config.NodeID, Kinds: c.Kinds, Sink: sink, Logger: b.logger}), nil
}

// createAuditTopic overrides every topic default that could lose or refuse audit events.
func (b *Broker) createAuditTopic(ctx context.Context) error {
	return b.createInternalTopic(ctx, &coordinator.Topic{
		Name: audit.TopicName, Partitions: 1,
		Configs: map[string]string{
			"cleanup.policy":                 "delete",
			"retention.ms":                   strconv.FormatInt(auditRetention.Milliseconds(), 10),
			"retention.bytes":                "-1",
			"max.message.bytes":              "1048588",
			"unclean.leader.election.enable": "false",
		},
	})
}

func (b *Broker) appendAudit(ctx context.Context, topic *meta.Topic, batch record.Batch) error {
	return b.relay.Append(ctx, relay.Target{Topic: topic.ID, Leader: topic.Partitions[0].Leader}, batch)
}
