package api

import (
	"context"
	"log/slog"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/coordinator/share"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/timeline"
	"github.com/chronik/chronik/internal/node/validate"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/quota"
)

// Services is what the handlers need of the layers below.
type Services struct {
	Node   model.NodeID
	Logger *slog.Logger
	// Stopping ends when the node begins to stop: requests that wait for what
	// other clients do (Fetch, JoinGroup, SyncGroup) are answered then. Nil:
	// never.
	Stopping context.Context
	// Image is the newest metadata that this node has applied.
	Image func() *meta.Image
	// AwaitImage waits for an image that until accepts, and returns the newest image.
	AwaitImage func(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error)
	// CatchUp returns an image with everything that was committed before the call, or the newest image if ctx ends
	// first.
	CatchUp func(ctx context.Context) *meta.Image
	// LastLeader is timeline.Timeline.LastLeader.
	LastLeader func(topic model.TopicID, partition model.Partition, since time.Time) (timeline.Leader, bool)
	// FellSilent is timeline.Timeline.FellSilent.
	FellSilent func(model.NodeID) time.Time
	Others
	// Controller takes commands that change the metadata.
	Controller Controller
	// Members adds and removes voters, and unregisters brokers.
	Members Members
	// Quorum describes the metadata log as its leader knows it. ControllerID returns that leader, or NoNode.
	Quorum       func(ctx context.Context) quorum.Status
	ControllerID func() model.NodeID
	Partitions   Partitions
	TopicNames   TopicNames
	Retention    Retention
	Moves        Moves
	Groups       Groups
	Transactions Transactions
	Producers    *producers.Budget
	ShareStates  ShareStates
	Shares       *share.Manager
	Validator    *validate.Validator
	BucketJobs   BucketJobs
	MirrorJobs   MirrorJobs
	Registry     Registry
	// InternalTopics are the coordinators' topics. CreateInternalTopic creates one of them.
	InternalTopics      []coordinator.Topic
	CreateInternalTopic func(context.Context, *coordinator.Topic) error
	// Authorizer is nil where every client may do everything, as long as the cluster has no ACLs.
	Authorizer *acl.Authorizer
	Tokens     credential.TokenConfig
	Quotas     quota.Config
	// Audit is nil if there is no audit log. AuditsToTopic means that it is written to audit.TopicName.
	Audit         *audit.Log
	AuditsToTopic bool

	// LogDirs are the directories that hold partitions.
	LogDirs []LogDir
	Report  ReportSources

	// Dynamic may be nil.
	Dynamic DynamicSettings
	// Static holds the settings from file, environment and flags.
	Static map[string]string
	// Defaults holds the defaults that this node has computed, as in settings.Layers.
	Defaults map[string]string
	// Settings gives the settings that govern the cluster.
	Settings meta.ClusterSettings
	// AutoCreateTopics is auto.create.topics.enable, and DeleteTopicsAllowed is delete.topic.enable.
	AutoCreateTopics    bool
	DeleteTopicsAllowed bool
	// DescribePartitionsMax bounds one response of DescribeTopicPartitions.
	DescribePartitionsMax int
	FetchBytesMax         int
	FetchSessionsMax      int
	TelemetryBytesMax     int
	// MemoryBytes is the node's memory, or 0 if that is unknown.
	MemoryBytes int64
	// RackAware makes Fetch send consumers to a replica in their own rack (KIP-392).
	RackAware bool
	// RackNetworks is client.rack.networks.
	RackNetworks settings.RackNetworks
	// Traffic is nil if the node has no rack.
	Traffic *RackTraffic
}

// Others is what this node knows of the other nodes of its cluster at this moment.
type Others interface {
	// Suspected reports whether a node may have died a moment ago. CheckPresence probes the node first.
	Suspected(node model.NodeID) bool
	CheckPresence(node model.NodeID)
	// OutOfTouch reports whether this node is isolated: other leaders may have been elected for its partitions without
	// its knowledge, and clients may be able to reach a node that knows them.
	OutOfTouch() bool
	// ControllerSilent reports whether no active controller has answered for long, also if that is because the others are down.
	ControllerSilent() bool
}

// Controller decides on changes of the metadata. Submit returns after the change
// is committed and this node has applied it; its errors of kind *wire.Error are
// for the client.
type Controller interface {
	Submit(ctx context.Context, command controller.Command) (any, error)
}

// Members changes which nodes belong to the cluster, and which of them are voters. A zero directory matches any. Errors
// of type *wire.Error are for the client.
type Members interface {
	AddVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error
	RemoveVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error
	Unregister(ctx context.Context, node model.NodeID) error
}

// Partitions are the partitions that this node holds.
type Partitions interface {
	// Get returns nil if the node has no replica of the partition, or cannot open it.
	Get(name model.TopicPartition) *partition.Partition
	// Offline returns why this node's replica cannot be opened, or nil.
	Offline(name model.TopicPartition) error
	// Serving reports whether the node's lease lets it answer clients.
	Serving() bool
	// All yields every open partition, in no particular order.
	All() func(yield func(*partition.Partition) bool)
}

// TopicNames knows which names the node's disks take.
type TopicNames interface {
	// NewTopicCheck returns a function that refuses names of new topics that the node's disks cannot store.
	NewTopicCheck(*meta.Image) func(name string) error
}

// Retention deletes records.
type Retention interface {
	// DeleteRecords advances the log start offsets of partitions that the node leads, and sets the result of each.
	DeleteRecords(ctx context.Context, all []partition.Deletion)
}

// Moves moves replicas between the node's log directories.
type Moves interface {
	// AlterDirectory starts to move a replica to another log directory.
	AlterDirectory(name model.TopicPartition, dir string) error
	// All lists the moves that are in progress.
	All() []partition.Move
}

// LogDir is a log directory.
type LogDir struct {
	Path  string // as reported to clients
	Usage func() (vfs.Usage, error)
	// Err returns why the directory is fenced, or nil.
	Err func() error
}

// Groups is the coordinator of consumer groups. Every method answers the whole
// request; it may wait, until ctx ends.
type Groups interface {
	JoinGroup(context.Context, group.Client, *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse
	SyncGroup(context.Context, group.Client, *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse
	Heartbeat(context.Context, group.Client, *kmsg.HeartbeatRequest) *kmsg.HeartbeatResponse
	LeaveGroup(context.Context, group.Client, *kmsg.LeaveGroupRequest) *kmsg.LeaveGroupResponse
	ConsumerGroupHeartbeat(
		context.Context, group.Client, *kmsg.ConsumerGroupHeartbeatRequest, group.VisibleTopics,
	) *kmsg.ConsumerGroupHeartbeatResponse
	ShareGroupHeartbeat(context.Context, group.Client, *kmsg.ShareGroupHeartbeatRequest) *kmsg.ShareGroupHeartbeatResponse
	StreamsGroups
	GroupAdmin
	GroupInsight
}

// GroupAdmin has the requests for offsets and for the administration of groups.
type GroupAdmin interface {
	// PartitionFor is the partition of __consumer_offsets that a group is in.
	PartitionFor(groupID string) model.Partition
	TxnOffsetCommit(context.Context, *kmsg.TxnOffsetCommitRequest, coordinator.VerifyTxn) *kmsg.TxnOffsetCommitResponse
	OffsetCommit(context.Context, undo.Author, *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse
	OffsetFetch(context.Context, *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse
	OffsetDelete(context.Context, undo.Author, *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse
	DescribeGroups(context.Context, *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse
	ListGroups(context.Context, *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse
	DeleteGroups(context.Context, undo.Author, *kmsg.DeleteGroupsRequest) *kmsg.DeleteGroupsResponse
	DescribeConsumers(ctx context.Context, id string, kind group.Type) kmsg.ConsumerGroupDescribeResponseGroup
	WhileShareGroupEmpty(ctx context.Context, id string, create bool, change func(context.Context) error) error
}

// topicLayers returns the sources of a topic's settings.
func (h *Handler) topicLayers(image *meta.Image, topic *meta.Topic) settings.Layers {
	return image.TopicLayers(topic, h.Node, h.Static)
}

// brokerLayers returns the sources of a broker's settings.
func (h *Handler) brokerLayers(image *meta.Image, node model.NodeID) settings.Layers {
	return settings.Layers{
		Broker:        image.Configs.Of(meta.Resource{Type: meta.BrokerResource, Name: strconv.Itoa(int(node))}),
		BrokerDefault: image.Configs.Of(meta.Resource{Type: meta.BrokerResource}),
		Static:        h.Static,
		Defaults:      h.Defaults,
	}
}
