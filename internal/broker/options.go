package broker

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/chronik/chronik/internal/api"
	"github.com/chronik/chronik/internal/audit"
	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/quorum"
	"github.com/chronik/chronik/internal/server"
)

func (b *Broker) partitionOptions() partition.Options {
	s := b.config.Storage
	o := partition.Options{
		Node: b.config.NodeID, FS: b.fs, Dir: b.dir.Path, Disk: b.disk, Logger: b.logger,
		Static: b.config.Static, Directories: b.partitionDirectories(),
		Upkeep: partition.Upkeep{
			RetentionInterval: s.RetentionCheckInterval, Compaction: s.CompactionEnabled,
			CompactionBackoff: s.CompactionBackoff, CompactionMapBytes: int(s.CompactionKeyMemoryMax),
		},
		LogsMax:     b.files.logs(),
		LagMax:      b.config.Replication.LagMax,
		RoleChanged: b.roleChanged,
		Shrunk:      b.observability.replication.Shrunk, Expanded: b.observability.replication.Expanded,
	}
	b.cluster.partitionOptions(&o)
	return o
}

func (b *Broker) quorumOptions() quorum.Options {
	o := quorum.Options{
		Node: b.config.NodeID, ClusterID: b.firstClusterID(), FS: b.fs, Dir: b.dir.Path, Disk: b.disk,
		Logger: b.logger, CleanShutdown: b.dir.Clean, Publish: b.apply, Env: b.controllerEnv,
	}
	b.cluster.quorumOptions(&o)
	return o
}

func (b *Broker) controllerEnv() controller.Env {
	t := b.config.Topics
	return controller.Env{
		Now: time.Now(), NewID: model.NewUUID,
		Partitions: int32(t.DefaultPartitions), ReplicationFactor: t.DefaultReplicationFactor,
		Heard: b.heard, Grace: b.grace,
	}
}

// heard are the metadata versions that a broker's run has said it supports: this node says
// nothing to itself.
func (b *Broker) heard(node model.NodeID, _ model.BrokerEpoch) meta.Range {
	if node == b.config.NodeID {
		return meta.Supported
	}
	return meta.Range{}
}

func (b *Broker) groupOptions() group.Options {
	g, o := b.config.Groups, b.config.Offsets
	return group.Options{
		Node: b.config.NodeID, Partitions: b.partitions,
		Image:       func() *meta.Image { return b.quorum.Image() },
		Logger:      b.logger,
		ShareStates: b.shares.states,
		Leaders:     b.relay,
		Config: group.Config{
			Static:                b.config.Static,
			InitialRebalanceDelay: g.InitialRebalanceDelay,
			SessionTimeoutMin:     g.SessionTimeoutMin, SessionTimeoutMax: g.SessionTimeoutMax,
			MembersMax: g.MembersMax, OffsetsPartitions: o.Partitions,
			OffsetsRetention: o.Retention, OffsetsRetentionCheckInterval: o.RetentionCheckInterval,
			OffsetMetadataBytesMax: o.MetadataBytesMax,
		},
	}
}

func (b *Broker) transactionOptions() transaction.Options {
	o := transaction.Options{
		Node: b.config.NodeID, Partitions: b.partitions, Image: b.quorum.Image, AwaitImage: b.quorum.Await, Newest: b.router.Newest,
		AllocateIDs: b.allocateProducerIDs, Owners: map[string]transaction.Owner{group.OffsetsTopic: b.groups},
		Config: b.config.Transactions, Logger: b.logger, Ended: b.observability.transactions.Ended,
	}
	b.cluster.transactionOptions(&o)
	return o
}

// allocateProducerIDs asks the controller for a block, in the name of this node's current
// registration.
func (b *Broker) allocateProducerIDs(ctx context.Context) (controller.ProducerIDs, error) {
	self := b.quorum.Image().Brokers.ByID(b.config.NodeID)
	if self == nil {
		return controller.ProducerIDs{}, fmt.Errorf("node %d is not registered", b.config.NodeID)
	}
	result, err := b.router.Submit(ctx, controller.AllocateProducerIDs{Node: self.ID, Epoch: self.Epoch})
	if err != nil {
		return controller.ProducerIDs{}, err
	}
	ids, ok := result.(controller.ProducerIDs)
	if !ok {
		return ids, fmt.Errorf("the controller allocated a %T", result)
	}
	return ids, nil
}

func (b *Broker) serverOptions() server.Options {
	limits := b.config.Limits
	limits.Pace = b.handler.Pace
	limits.FilesAdvice = b.files.advice()
	limits.FilesFor = func() int { return b.files.clients(b.openLogs(), b.config.Cluster != nil) }
	return server.Options{Listeners: b.bound, Handler: b.handler, Limits: limits, Logger: b.logger}
}

// describedStatic are the settings of the start as clients see them. The command line finds the
// admin listener by them.
func (b *Broker) describedStatic() map[string]string {
	if b.adminListener == nil {
		return b.config.Static
	}
	scheme := "http://"
	if b.config.Admin.TLS != nil {
		scheme = "https://"
	}
	static := map[string]string{"advertised.admin.url": scheme + b.adminListener.Addr().String()}
	maps.Copy(static, b.config.Static)
	return static
}

// apiServices is what the request handlers work with.
func (b *Broker) apiServices() api.Services {
	c := b.config
	return api.Services{
		Node: c.NodeID, Logger: b.logger, Stopping: b.stopping, Image: b.quorum.Image, AwaitImage: b.quorum.Await, CatchUp: b.router.CatchUp,
		Controller: b.router, Members: b.router, Others: b.cluster, Quorum: b.router.Status, ControllerID: b.quorum.Leader,
		Partitions: b.partitions, Groups: b.groups,
		Transactions: b.transactions, ShareStates: b.shares.states, Shares: b.shares.queues,
		InternalTopics: b.internal, CreateInternalTopic: b.createInternalTopic,
		Authorizer: b.authorizer(), Tokens: c.Tokens, Quotas: c.Quotas,
		Audit: b.audit, AuditsToTopic: c.Audit.Destination == audit.Topic,
		LogDirs:          b.logDirs(),
		Self:             b.self(),
		Static:           b.describedStatic(),
		AutoCreateTopics: c.Topics.AutoCreate, DeleteTopicsAllowed: c.Topics.AllowDelete,
		DefaultPartitions: c.Topics.DefaultPartitions, DefaultReplicationFactor: -1, // the controller knows how many nodes there are
		DescribePartitionsMax: c.Topics.DescribePartitionsMax,
		FetchBytesMax:         c.Fetch.BytesMax, FetchSessionsMax: c.Fetch.SessionsMax, RackAware: c.Fetch.RackAware,
		ResponseBytesMax: c.Limits.RequestMemoryBytesMax,
	}
}
