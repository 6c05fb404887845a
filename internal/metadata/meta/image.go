package meta

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

// Image is the cluster's metadata as of one index of the metadata log. It and everything it points to are immutable,
// so callers may hold it as long as they like without a lock. A newer image shares the unchanged parts.
type Image struct {
	// Index is the metadata log's index of the last entry in this image.
	Index uint64
	// ClusterID is "" until the cluster has been initialised.
	ClusterID string
	// Version is the metadata version (the format of the records) in force. Invariant: it can hold every record of Records.
	Version     Version
	Topics      Topics
	SoftDeleted SoftDeletedTopics
	Brokers     Brokers
	Configs     Configs
	ACLs        acl.Set
	Users       Users
	Tokens      Tokens
	Quotas      quota.Table
	Bucket      Bucket
	Mirrors     *Mirrors
	// NextProducerID is the first producer id that has not been handed out.
	NextProducerID model.ProducerID
	// FlushChanged is the index of the last change to the broker defaults of flush.messages and flush.ms, or 0.
	FlushChanged uint64

	governing *governing // follows from Brokers and Configs; nil unless a node has declared its settings
}

// Topics is the set of topics.
type Topics struct {
	byName table[nameKey, *Topic]
	byID   table[idKey, *Topic]
	// byMetric holds the topics whose names contain a period or an underscore, by collisionName. Kafka's metric names
	// do not distinguish the two characters, so no two topic names may differ only in them.
	byMetric table[nameKey, *Topic]
}

// Topic is one topic with its partitions.
type Topic struct {
	ID   model.TopicID
	Name string
	// Partitions is indexed by partition number and has no holes.
	Partitions []Partition
	// Internal is set for topics that clients may not write, such as
	// __consumer_offsets.
	Internal bool
	// Creator is the name of the user for whom its replicas count. It is "" for the anonymous user and the cluster itself, and for
	// a topic that was created before Version5 was in force.
	Creator string
	// FlushChanged is the index of the last change to the topic's own flush.messages or flush.ms, or 0. Until a broker
	// has applied that change, it may still acknowledge records under the older values.
	FlushChanged uint64
	// Undeleted holds, per partition, the leader epoch in which it was last undeleted. It is nil if the topic was
	// never undeleted, and lacks partitions that were added since.
	Undeleted []model.LeaderEpoch
	// Starts holds the partitions' log start offsets. It may be shorter than Partitions; use StartOf.
	Starts []model.Offset
	// Unclean holds the partitions' last unclean and doubtful elections. It may be shorter than Partitions; use UncleanIn.
	Unclean []UncleanEpochs
	// Remotes holds the partitions' remote logs. It may be shorter than Partitions, and have nils; use RemoteOf.
	Remotes []*model.RemoteLog
	// Mirror is nil if the topic was never mirrored.
	Mirror *TopicMirror
}

// ReplicasMax is the maximum number of replicas of a partition. Package replica keeps a set of replicas in one 64-bit word.
const ReplicasMax = 64

// Partition holds a partition's replicas, ISR and leader (docs/internals/replication.md).
type Partition struct {
	// Replicas is the assignment, in order of preference. During a reassignment the target replicas come first,
	// followed by those being removed.
	Replicas []model.NodeID
	// Adding lists the replicas that a reassignment has added, and Removing those that it removes once enough others
	// are in sync. A replica in both was added and is no longer wanted. Both are empty unless a reassignment is in
	// progress. Invariant: both are subsets of Replicas, in its order; Removing is a proper suffix of Replicas.
	Adding, Removing []model.NodeID
	// ISR lists the in-sync replicas, in the order of Replicas. Invariant: a non-empty subset of Replicas.
	ISR []model.NodeID
	// Lost lists the ISR members that may have lost acknowledged records, because their disk was emptied or replaced,
	// or their machine crashed before an fsync. They count towards the size of the ISR, but take no part in elections
	// until a leader readmits them. Invariant: a subset of ISR, in its order, without Leader.
	Lost []model.NodeID
	// Leader is a member of ISR, or model.NoNode.
	Leader model.NodeID
	// LeaderEpoch grows by one at every change of Leader, also to NoNode. A mirror may raise it further.
	LeaderEpoch model.LeaderEpoch
	// PartitionEpoch grows by one at every change of this struct.
	PartitionEpoch model.PartitionEpoch
	// PreferFirst is set during a preferred leader election: the first replica is elected if it has every record that
	// may be committed, even if another replica has more. Invariant: false while there is a leader.
	PreferFirst bool
}

// Trusts reports whether a node is in the ISR and not lost, so that elections rely on its log.
func (p *Partition) Trusts(node model.NodeID) bool {
	return slices.Contains(p.ISR, node) && !slices.Contains(p.Lost, node)
}

// ActiveISR returns the ISR as metrics and producers see it. If all of a leader's followers are down, it may keep them in the ISR so
// that they can still be elected. They are left out here, since they could not acknowledge a record.
func (p *Partition) ActiveISR(brokers Brokers) []model.NodeID {
	leader := slices.Index(p.ISR, p.Leader)
	if leader < 0 {
		return p.ISR
	}
	for i, node := range p.ISR {
		if i == leader {
			continue
		}
		if b := brokers.ByID(node); b == nil || !b.Fenced && !b.Leaving {
			return p.ISR
		}
	}
	return p.ISR[leader : leader+1 : leader+1]
}

// CaughtUpISR returns the ISR as clients see it: ActiveISR without the lost members, which have yet to catch up.
func (p *Partition) CaughtUpISR(brokers Brokers) []model.NodeID {
	active := p.ActiveISR(brokers)
	if len(p.Lost) == 0 {
		return active
	}
	return slices.DeleteFunc(slices.Clone(active), func(n model.NodeID) bool { return slices.Contains(p.Lost, n) })
}

// Reassigning reports whether a reassignment is in progress.
func (p *Partition) Reassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Replaced reports whether the replicas being removed may leave the ISR. That requires all incoming replicas to be in
// the ISR, and as many target replicas as original ones (or all target replicas), not counting lost members. A
// reassignment therefore never reduces the number of in-sync replicas below that.
func (p *Partition) Replaced() bool {
	staying, others := 0, 0
	for _, n := range p.ISR {
		if slices.Contains(p.Lost, n) {
			continue
		}
		if !slices.Contains(p.Removing, n) {
			staying++
		}
		if !slices.Contains(p.Adding, n) {
			others++
		}
	}
	for _, n := range p.Incoming() {
		if !slices.Contains(p.ISR, n) || slices.Contains(p.Lost, n) {
			return false
		}
	}
	return staying >= min(len(p.Target()), others)
}

// Incoming returns the replicas that a reassignment has added and that are part of its target.
func (p *Partition) Incoming() []model.NodeID {
	return slices.DeleteFunc(slices.Clone(p.Adding), func(n model.NodeID) bool { return slices.Contains(p.Removing, n) })
}

// ReplicaCount returns the number of replicas, not counting added ones that are not in the ISR yet.
func (p *Partition) ReplicaCount() int {
	copies := len(p.Replicas)
	for _, n := range p.Adding {
		if !slices.Contains(p.ISR, n) {
			copies--
		}
	}
	return copies
}

// Target returns the replicas that remain once a reassignment is complete.
func (p *Partition) Target() []model.NodeID { return p.Replicas[:len(p.Replicas)-len(p.Removing)] }

// Equal reports whether all fields of two partitions are equal.
func (p *Partition) Equal(q *Partition) bool {
	return p.PartitionEpoch == q.PartitionEpoch && p.LeaderEpoch == q.LeaderEpoch && p.Leader == q.Leader &&
		p.PreferFirst == q.PreferFirst &&
		sameNodes(p.ISR, q.ISR) && sameNodes(p.Lost, q.Lost) && sameNodes(p.Replicas, q.Replicas) &&
		sameNodes(p.Adding, q.Adding) && sameNodes(p.Removing, q.Removing)
}

// sameNodes is slices.Equal. Successive images share most lists, and not reading those saves Diff two cache misses per partition.
func sameNodes(a, b []model.NodeID) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || slices.Equal(a, b))
}

// ByName returns the topic with a name, or nil.
func (t Topics) ByName(name string) *Topic {
	topic, _ := t.byName.get(nameKey(name))
	return topic
}

// ByID returns the topic with an id, or nil.
func (t Topics) ByID(id model.TopicID) *Topic {
	topic, _ := t.byID.get(idKey(id))
	return topic
}

// Colliding returns the topic whose name equals name, or differs from it only in periods versus underscores, or nil.
func (t Topics) Colliding(name string) *Topic {
	collision, ok := collisionName(name)
	if !ok {
		return t.ByName(name)
	}
	topic, _ := t.byMetric.get(collision)
	return topic
}

// collisionName returns the key that colliding names share, or false if the name has no period or underscore.
func collisionName(name string) (nameKey, bool) {
	if !strings.ContainsAny(name, "._") {
		return "", false
	}
	return nameKey(strings.ReplaceAll(name, ".", "_")), true
}

// Len is the number of topics.
func (t Topics) Len() int { return t.byName.length }

// All yields every topic, in no particular order.
func (t Topics) All() func(yield func(*Topic) bool) {
	return func(yield func(*Topic) bool) {
		t.byName.all(func(_ nameKey, topic *Topic) bool { return yield(topic) })
	}
}

// Brokers is the set of registered nodes. It includes dedicated controllers; see WithoutControllers.
type Brokers struct {
	byID map[model.NodeID]*Broker
}

// Broker is a broker's registration.
type Broker struct {
	ID          model.NodeID
	Incarnation model.Incarnation
	// Epoch is the metadata log index of the registration. It fences older incarnations. Invariant: at most the image's Index.
	Epoch model.BrokerEpoch
	// Directory is the id of its data directory.
	Directory model.DirectoryID
	Endpoints []Endpoint
	// ClusterAddress is the host:port that other nodes connect to. It is "" for a single node, or one that has not
	// reported it.
	ClusterAddress string
	// Rack is "" if the broker has none.
	Rack string
	// Fenced is set while the broker may not lead any partition.
	Fenced bool
	// Leaving is set during a controlled shutdown. The broker then leads only partitions that no other broker can lead.
	Leaving bool
	// Relaxed is set if the broker's static flush.messages or flush.ms let it acknowledge records before an fsync, in
	// topics that do not override them.
	Relaxed bool
	// UnsyncedSince is the epoch of the earliest incarnation whose writes may not be fsynced yet. A broker fsyncs its
	// logs before it is first unfenced; until then this is an earlier incarnation's epoch. Invariant: at most Epoch.
	UnsyncedSince model.BrokerEpoch
	// RelaxedBefore is set if Relaxed was set for any earlier incarnation from UnsyncedSince on.
	RelaxedBefore bool
	// Supports is the range of metadata versions that the incarnation knows; zero if it registered before Version2 was
	// in force.
	Supports Range
	// IgnoresCase is set if one of its disks takes names that differ only in case for the same. It is not set if the broker
	// registered before Version5 was in force.
	IgnoresCase bool
	// UserReplicasMax is its max.replicas.per.user; 0 if it registered before Version5 was in force.
	UserReplicasMax int32
	// Settings is what the node has last declared of its file (settings.Declare), or nil. Only BrokerSettingsRecord changes it, so
	// the cluster keeps its values while the node restarts.
	Settings map[string]string
}

// Endpoint is an advertised listener.
type Endpoint struct {
	Listener string // name, such as PLAINTEXT
	Host     string
	Port     uint16
	Protocol string // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
	// Candidates lists the addresses that the broker listens on, each with its network, in the order of the machine's
	// interfaces. If there are any, Host was not configured by the operator, and HostFor picks a candidate for each
	// client.
	Candidates []netip.Prefix
}

// ByID returns the broker with an id, or nil.
func (b Brokers) ByID(id model.NodeID) *Broker { return b.byID[id] }

// Len is the number of brokers.
func (b Brokers) Len() int { return len(b.byID) }

// All yields every broker, in no particular order.
func (b Brokers) All() func(yield func(*Broker) bool) {
	return maps.Values(b.byID)
}

// Endpoint finds the address advertised for a listener.
func (b *Broker) Endpoint(listener string) (Endpoint, bool) {
	for _, e := range b.Endpoints {
		if e.Listener == listener {
			return e, true
		}
	}
	return Endpoint{}, false
}

// ResourceType is the kind of thing that settings belong to. The numbers are those of Kafka's ConfigResource.
type ResourceType int8

// Resource types that carry settings.
const (
	TopicResource  ResourceType = 2
	BrokerResource ResourceType = 4
	GroupResource  ResourceType = 32
	// SubscriptionResource is a subscription to clients' metrics, which Kafka calls CLIENT_METRICS.
	SubscriptionResource ResourceType = 16
	// PrincipalGroupResource and TopicPolicyResource are not Kafka's.
	PrincipalGroupResource = ResourceType(extension.PrincipalGroupResource)
	TopicPolicyResource    = ResourceType(extension.TopicPolicyResource)
)

// Resource names what settings belong to: a topic, a broker ("" is the
// default for all brokers), a group, a subscription, a principal group or a topic policy.
type Resource struct {
	Type ResourceType
	Name string
}

// Configs holds the settings that were altered at run time.
type Configs struct {
	byResource      table[Resource, map[string]string]
	groupBytes      int
	topicBytes      int
	subscriptions   *Subscriptions
	principalGroups principalGroups
	topicPolicies   TopicPolicies
}

// GroupBytes is the sum of SettingsBytes over all groups.
func (c Configs) GroupBytes() int { return c.groupBytes }

// TopicBytes is the sum of SettingsBytes over all topics.
func (c Configs) TopicBytes() int { return c.topicBytes }

// SettingsBytes estimates what a resource's settings take in a snapshot, which repeats the resource for each. For a group it
// includes their memory, which nothing else bounds.
func SettingsBytes(r Resource, values map[string]string) (bytes int) {
	overhead := 8
	if r.Type == GroupResource {
		overhead = 256
	}
	for name, value := range values {
		bytes += overhead + len(r.Name) + len(name) + len(value)
	}
	return bytes
}

// count adds n, which is 1 or -1, of a resource's settings to the sum for its type.
func (c *Configs) count(r Resource, values map[string]string, n int) {
	switch r.Type {
	case GroupResource:
		c.groupBytes += n * SettingsBytes(r, values)
	case TopicResource:
		c.topicBytes += n * SettingsBytes(r, values)
	default:
	}
}

// Of returns the settings altered for one resource, or nil. The caller must not change the map.
func (c Configs) Of(r Resource) map[string]string {
	values, _ := c.byResource.get(r)
	return values
}

// All yields every resource that has settings, in no particular order.
func (c Configs) All() func(yield func(Resource, map[string]string) bool) {
	return c.byResource.all
}
