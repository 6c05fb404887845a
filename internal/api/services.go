package api

import (
	"context"
	"log/slog"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/audit"
	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/credential"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/quorum"
	"github.com/chronik/chronik/internal/quota"
	"github.com/chronik/chronik/internal/settings"
	"github.com/chronik/chronik/internal/share"
	"github.com/chronik/chronik/internal/vfs"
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
	// AwaitImage returns the newest image once until says so of it.
	AwaitImage func(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error)
	// CatchUp returns an image with all that was committed when it was called, or the
	// newest where that takes longer than ctx lasts.
	CatchUp func(ctx context.Context) *meta.Image
	Others
	// Controller takes commands that change the metadata.
	Controller Controller
	// Members changes which nodes are of the cluster.
	Members Members
	// Quorum describes the metadata log as its leader knows it, and ControllerID is who
	// that is, or NoNode.
	Quorum       func(ctx context.Context) quorum.Status
	ControllerID func() model.NodeID
	Partitions   Partitions
	Groups       Groups
	Transactions Transactions
	ShareStates  ShareStates
	Shares       *share.Manager
	// InternalTopics are those of the coordinators. CreateInternalTopic creates one of them.
	InternalTopics      []coordinator.Topic
	CreateInternalTopic func(context.Context, *coordinator.Topic) error
	// Authorizer is nil where every client may do everything.
	Authorizer *acl.Authorizer
	Tokens     credential.TokenConfig
	Quotas     quota.Config
	// Audit is nil where there is no audit log. AuditsToTopic: it goes to audit.TopicName.
	Audit         *audit.Log
	AuditsToTopic bool

	// LogDirs are the directories that hold partitions.
	LogDirs []LogDir
	Self    Self

	// Static holds the settings from file, environment and flags.
	Static map[string]string
	// AutoCreateTopics, DefaultPartitions and DefaultReplicationFactor say what
	// becomes of a topic that a client asks for and that does not exist.
	AutoCreateTopics         bool
	DeleteTopicsAllowed      bool
	DefaultPartitions        model.Partition
	DefaultReplicationFactor int16
	// DescribePartitionsMax bounds one answer of DescribeTopicPartitions.
	DescribePartitionsMax int
	FetchBytesMax         int
	FetchSessionsMax      int
	// RackAware: consumers are told of a replica in their own rack (KIP-392).
	RackAware bool
	// ResponseBytesMax bounds the records held for responses at one time.
	ResponseBytesMax int64
}

// Others is what this node knows of the other nodes of its cluster at this moment.
type Others interface {
	// Suspected tells of a node that may have died a moment ago, once CheckPresence has
	// looked whether it is there.
	Suspected(node model.NodeID) bool
	CheckPresence(node model.NodeID)
	// OutOfTouch tells that others may have been elected for all that this node leads, and
	// that it has not heard of it, and that clients may reach one that has.
	OutOfTouch() bool
}

// Controller decides on changes of the metadata. Submit returns after the change
// is committed and this node has applied it; its errors of kind *wire.Error are
// for the client.
type Controller interface {
	Submit(ctx context.Context, command controller.Command) (any, error)
}

// Members changes which nodes are of the cluster, and which of them vote on the metadata. A
// zero directory is any. Errors of kind *wire.Error are for the client.
type Members interface {
	AddVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error
	RemoveVoter(ctx context.Context, node model.NodeID, directory model.DirectoryID) error
	Unregister(ctx context.Context, node model.NodeID) error
}

// Partitions are the partitions that this node holds.
type Partitions interface {
	// Get is nil where the node does not hold the partition, or cannot open it.
	Get(name model.TopicPartition) *partition.Partition
	// Offline is why a partition that the node holds cannot be opened; nil
	// where it can.
	Offline(name model.TopicPartition) error
	// All yields every open partition, in no particular order.
	All() func(yield func(*partition.Partition) bool)
	// AlterDirectory has a partition moved to another log directory, by and by.
	AlterDirectory(name model.TopicPartition, dir string) error
	// Moves are those that are under way.
	Moves() []partition.Move
}

// LogDir is a log directory.
type LogDir struct {
	Path  string // as clients are told
	Usage func() (vfs.Usage, error)
	// Err is why the directory is fenced; nil where it is not.
	Err func() error
}

// Groups is the coordinator of consumer groups. Every method answers the whole
// request; it may wait, until ctx ends.
type Groups interface {
	JoinGroup(context.Context, group.Client, *kmsg.JoinGroupRequest) *kmsg.JoinGroupResponse
	SyncGroup(context.Context, group.Client, *kmsg.SyncGroupRequest) *kmsg.SyncGroupResponse
	Heartbeat(context.Context, group.Client, *kmsg.HeartbeatRequest) *kmsg.HeartbeatResponse
	LeaveGroup(context.Context, group.Client, *kmsg.LeaveGroupRequest) *kmsg.LeaveGroupResponse
	ConsumerGroupHeartbeat(context.Context, group.Client, *kmsg.ConsumerGroupHeartbeatRequest, group.Visible) *kmsg.ConsumerGroupHeartbeatResponse
	ShareGroupHeartbeat(context.Context, group.Client, *kmsg.ShareGroupHeartbeatRequest) *kmsg.ShareGroupHeartbeatResponse
	StreamsGroups
	GroupAdmin
	GroupInsight
}

// GroupAdmin is what is asked of groups from outside.
type GroupAdmin interface {
	// PartitionFor is the partition of __consumer_offsets that a group is in.
	PartitionFor(groupID string) model.Partition
	TxnOffsetCommit(context.Context, *kmsg.TxnOffsetCommitRequest, coordinator.Admit) *kmsg.TxnOffsetCommitResponse
	OffsetCommit(context.Context, undo.Author, *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse
	OffsetFetch(context.Context, *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse
	OffsetDelete(context.Context, undo.Author, *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse
	DescribeGroups(context.Context, *kmsg.DescribeGroupsRequest) *kmsg.DescribeGroupsResponse
	ListGroups(context.Context, *kmsg.ListGroupsRequest) *kmsg.ListGroupsResponse
	DeleteGroups(context.Context, undo.Author, *kmsg.DeleteGroupsRequest) *kmsg.DeleteGroupsResponse
	DescribeConsumers(ctx context.Context, id string, kind group.Type) kmsg.ConsumerGroupDescribeResponseGroup
	WhileShareGroupEmpty(ctx context.Context, id string, create bool, change func(context.Context) error) error
}

// topicLayers is where the settings of a topic come from.
func (h *Handler) topicLayers(image *meta.Image, topic *meta.Topic) settings.Layers {
	return image.TopicLayers(topic, h.Node, h.Static)
}

// brokerLayers is where the settings of a broker come from.
func (h *Handler) brokerLayers(image *meta.Image, node model.NodeID) settings.Layers {
	return settings.Layers{
		Broker:        image.Configs.Of(meta.Resource{Type: meta.BrokerResource, Name: strconv.Itoa(int(node))}),
		BrokerDefault: image.Configs.Of(meta.Resource{Type: meta.BrokerResource}),
		Static:        h.Static,
	}
}
