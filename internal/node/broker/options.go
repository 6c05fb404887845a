package broker

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/cluster/bootstrap"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator/group"
	groupservice "github.com/chronik/chronik/internal/coordinator/group/service"
	txnservice "github.com/chronik/chronik/internal/coordinator/transaction/service"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/server"
)

func (b *Broker) partitionOptions() partition.Options {
	s := b.config.Storage
	o := partition.Options{
		Node: b.config.NodeID, FS: b.fs, Dir: b.dir.Path, Disk: b.disk, Logger: b.logger,
		Static: b.config.Static, Directories: b.partitionDirectories(), HeldBytesMax: b.config.Memory.ForBatch(),
		Maintenance: partition.Maintenance{
			RetentionInterval: s.RetentionCheckInterval, Compaction: s.CompactionEnabled,
			CompactionBackoff: s.CompactionBackoff, CompactionMapBytes: int(s.CompactionKeyMemoryMax),
			ProducerExpirationInterval: s.ProducerCheckInterval,
			Producers:                  b.producers,
			Scrub:                      partition.Scrub{BytesPerSecond: s.ScrubBytesPerSecond, Interval: s.ScrubInterval},
		},
		LagMax:      b.config.Replication.LagMax,
		RoleChanged: b.roleChanged, Metadata: b.router, DiskLost: b.dirs.DiskLost(), Incomplete: b.markIncomplete,
		PossibleLosses: b.dir.Losses,
		Shrunk:         b.observability.replication.Shrunk, Expanded: b.observability.replication.Expanded,
	}
	if b.tiered != nil {
		o.Bucket = b.tiered.bucket
		o.StoredTails = func(image *meta.Image) partition.StoredTails { return b.points.StoredTails(image) }
	}
	b.cluster.partitionOptions(&o)
	return o
}

func (b *Broker) quorumOptions() quorum.Options {
	o := quorum.Options{
		Node: b.config.NodeID, ClusterID: bootstrap.InitialClusterID(b.dir, b.config.ClusterID),
		FS: b.fs, Dir: b.dir.Path, Disk: b.disk,
		Logger: b.logger, CleanShutdown: b.dir.Clean, Publish: b.apply, Env: b.controllerEnv, Snapshots: b.snapshots,
	}
	o.Lead = func(term uint64) { b.mirrors.Lead(term) }
	b.cluster.quorumOptions(&o)
	return o
}

func (b *Broker) controllerEnv() controller.Env {
	return controller.Env{
		Node: b.config.NodeID, Now: time.Now(), NewID: model.NewUUID,
		Grace: b.deleteGrace, UserReplicasMax: b.replicasMax(), Settings: b.settings,
	}
}

func (b *Broker) groupOptions() groupservice.Options {
	g, o := b.config.Groups, b.config.Offsets
	return groupservice.Options{
		Node: b.config.NodeID, Partitions: b.partitions,
		Image:       b.quorum.Image,
		Logger:      b.logger,
		ShareStates: b.shares.states,
		Leaders:     b.relay,
		Budget:      b.budget,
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

func (b *Broker) transactionOptions() txnservice.Options {
	return txnservice.Options{
		Relay: b.relay, AllocateIDs: b.allocateProducerIDs, Owners: map[string]txnservice.Owner{group.OffsetsTopic: b.groups},
		Config: b.config.Transactions, Budget: b.budget, Logger: b.logger, Ended: b.observability.transactions.Ended,
	}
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
	limits.MemoryBytes, limits.Brake = b.config.Memory.AvailableBytes, &b.brake
	limits.ThrottleConnection, limits.IsAdministrator = b.handler.ThrottleConnection, b.handler.IsAdministrator
	limits.FilesAdvice = b.files.advice()
	limits.ConnectionsForFiles = func() int { return b.sharedFiles().clients(b.disk.WriteFiles().Open()) }
	return server.Options{Listeners: b.bound, Handler: b.handlerWithoutSASL(), Limits: limits, Logger: b.logger}
}

// describedStatic returns the static settings as DescribeConfigs shows them. The command line finds the admin
// listener there. As in Kafka, the node's id appears under both of its names.
func (b *Broker) describedStatic() map[string]string {
	static := make(map[string]string)
	if b.adminListener != nil {
		scheme := "http://"
		if b.config.Admin.TLS != nil {
			scheme = "https://"
		}
		static["advertised.admin.url"] = scheme + b.adminListener.Addr().String()
	}
	maps.Copy(static, b.config.Static)
	id := strconv.Itoa(int(b.config.NodeID))
	static["node.id"], static["broker.id"] = id, id
	return static
}

// computedDefaults returns the defaults that depend on this node's peers, memory or disks, for DescribeConfigs. A limit that is
// given has not been computed, and keeps the table's -1 as its default.
func (b *Broker) computedDefaults() map[string]string {
	c := b.config
	defaults := map[string]string{"default.replication.factor": strconv.Itoa(c.DerivedReplicationFactor())}
	for name, limit := range map[string]int64{
		"queued.max.request.bytes":          c.Limits.RequestMemoryBytesMax,
		"coordinator.max.bytes.per.user":    c.CoordinatorUserBytesMax,
		"producer.state.max.bytes.per.user": b.producerUserBytesMax(),
		"max.replicas.per.user":             int64(b.replicasMax()),
	} {
		if given := c.Static[name]; given == "" || given == "-1" {
			defaults[name] = strconv.FormatInt(limit, 10)
		}
	}
	return defaults
}

// apiServices returns the components and settings that the request handlers use.
func (b *Broker) apiServices() api.Services {
	c := b.config
	return api.Services{
		Node: c.NodeID, Logger: b.logger, Stopping: b.stopping, Image: b.quorum.Image, AwaitImage: b.quorum.Await,
		CatchUp: b.router.CatchUp, LastLeader: b.timeline.LastLeader, FellSilent: b.timeline.FellSilent,
		Controller: b.router, Members: b.router, Others: b.cluster, Quorum: b.router.Status, ControllerID: b.quorum.HeardLeader,
		TopicNames: b.partitions.Dirs, Retention: b.partitions.Retention, Moves: b.partitions.Moves,
		Partitions: b.partitions, Producers: b.producers, Groups: b.groups,
		Transactions: b.transactions, ShareStates: b.shares.states, Shares: b.shares.queues, BucketJobs: b.restores,
		MirrorJobs:     mirrorJobs{b},
		Registry:       b.registry,
		Validator:      b.newValidator(),
		InternalTopics: b.internal, CreateInternalTopic: b.createInternalTopic,
		Authorizer: b.authorizer(), Tokens: c.Tokens, Quotas: c.Quotas,
		Audit: b.audit, AuditsToTopic: c.Audit.Destination == audit.Topic,
		LogDirs:          b.logDirs(),
		Report:           b.self(),
		Static:           b.describedStatic(),
		Defaults:         b.computedDefaults(),
		Dynamic:          b.dynamic,
		AutoCreateTopics: c.Topics.AutoCreate, DeleteTopicsAllowed: c.Topics.AllowDelete,
		Settings:              b.settings,
		DescribePartitionsMax: c.Topics.DescribePartitionsMax,
		FetchBytesMax:         c.Fetch.BytesMax, FetchSessionsMax: c.Fetch.SessionsMax, RackAware: c.Fetch.RackAware,
		RackNetworks: c.RackNetworks, Traffic: b.observability.traffic,
		TelemetryBytesMax: c.TelemetryBytesMax, MemoryBytes: c.Memory.AvailableBytes,
	}
}
