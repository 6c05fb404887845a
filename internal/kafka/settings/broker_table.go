package settings

// The values of replica.selector.class, which are the names of Kafka's classes.
const (
	LeaderSelector           = "org.apache.kafka.common.replica.LeaderSelector"
	RackAwareReplicaSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
)

// StandardAuthorizer is the value of authorizer.class.name that enables ACLs.
const StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

// TrustedProxies is the setting that lists the proxies from which a listener takes the PROXY protocol. With the prefix http. or
// admin., it is that of an HTTP listener.
const TrustedProxies = "proxy.protocol.trusted.proxies"

// brokerTable holds the broker settings, sorted by name. Defaults of topic settings are cluster-wide, since partitions
// read them from the metadata image; so are the group settings that Kafka lets change at run time. Most others are
// read once, at startup.
var brokerTable = withDerivedDocs(inScope(BrokerScope, []Definition{
	{Name: "advertised.admin.url", Type: String, Null: true,
		Doc: "The URL at which the command line reaches this node's admin listener. By default, the address that it is bound to."},
	{Name: "advertised.listeners", Type: List, Null: true,
		Doc: "The addresses that clients are told to connect to, as NAME://host:port, one per listener. By default, those of listeners. " +
			"With the host auto, each client is told the address that it connected to (see advertised.addr)."},
	{Name: "allow.everyone.if.no.acl.found", Type: Boolean, Default: "false",
		Doc: "Whether everybody may use a resource that has no ACL. If false, only super.users may. " +
			"Applies only with authorizer.class.name."},
	{Name: "authorizer.class.name", Type: String, Default: "",
		Doc: "Set it to " + StandardAuthorizer +
			" to enforce ACLs. If unset, every client may do everything. Use the same value on all nodes."},
	{Name: "auto.create.topics.enable", Type: Boolean, Default: "true",
		Doc: "Whether a topic is created when a client asks for the metadata of one that does not exist."},
	{Name: "auto.leader.rebalance.enable", Type: Boolean, Default: "true",
		Doc: "Whether leadership returns to the preferred (first) replica, leader.imbalance.check.interval.seconds after that replica " +
			"is able to lead."},
	{Name: "balancer.check.interval.seconds", Type: Long, Default: "300", rule: between(1, 1<<31),
		Doc: "How often the balancer (balancer.enable) collects the load of all nodes. It acts on an imbalance that it finds twice in a " +
			"row."},
	{Name: "balancer.enable", Type: Boolean, Default: "false",
		Doc: "Whether partitions are reassigned automatically to balance replicas, disk usage, leaders and throughput, " +
			"while all nodes are up and all replicas are in sync."},
	{Name: "balancer.max.bytes.per.second", Type: Long, Default: "20971520", rule: atLeast(1),
		Doc: "The maximum average rate at which a node sends or receives replicas for the balancer (balancer.enable)."},
	{Name: "broker.heartbeat.interval.ms", Type: Int, Default: "400", rule: atLeast(1),
		Doc: "How often a node of a cluster sends a heartbeat to the active controller."},
	{Name: "broker.id", Type: Int, Default: "-1", rule: atLeast(-1),
		Doc: "The older name of node.id, used if node.id is not set."},
	{Name: "broker.rack", Type: String, Null: true,
		Doc: "The rack or availability zone of this broker. Replicas are spread across racks, and clients see the rack in the metadata."},
	{Name: "broker.session.timeout.ms", Type: Int, Default: "1800", rule: atLeast(1),
		Doc: "How long the controller waits for a heartbeat before it fences the node and elects new leaders for its partitions. " +
			"At least three times broker.heartbeat.interval.ms. Each node may have its own."},
	{Name: "client.rack.networks", Type: List, Default: "", rule: rackNetworks(),
		Doc: "The racks of clients by their addresses, as 10.0.1.0/24=zone-a,10.0.2.0/24=zone-b. The smallest network that matches applies. " +
			"It stands in for a consumer's client.rack, and tells the metrics where producers are."},
	{Name: "compression.gzip.level", Type: Int, Update: ClusterWide, Default: "-1", rule: gzipLevels()},
	{Name: "compression.lz4.level", Type: Int, Update: ClusterWide, Default: "9", rule: between(1, 17)},
	{Name: "compression.type", Type: String, Update: ClusterWide, Default: "producer", rule: compressionTypes()},
	{Name: "compression.zstd.level", Type: Int, Update: ClusterWide, Default: "3", rule: between(-131072, 22)},
	{Name: "config.providers", Type: List, Default: "",
		Doc: "The names of providers that fill in ${NAME:path:key} in other settings. config.providers.NAME.class is Kafka's " +
			"FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider."},
	{Name: "connection.failed.authentication.delay.ms", Type: Int, Default: "100", rule: atLeast(0),
		Doc: "How long the response to a failed authentication is delayed."},
	{Name: "connections.max.idle.ms", Type: Long, Default: "600000", rule: idleTimes(),
		Doc: "How long a connection may be idle before it is closed; a negative value means no limit."},
	{Name: "connections.max.reauth.ms", Type: Long, Default: "0", PerListener: true, PerMechanism: true,
		Doc: "How long a SASL session lasts before the client must re-authenticate; 0 means no limit."},
	{Name: "controller.listener.names", Type: List, Default: "",
		Doc: "The listeners that Kafka reserves for controllers; clients cannot use them. In a cluster, " +
			"other nodes connect to the first of them unless raft.addr is set."},
	{Name: "controller.quorum.auto.join.enable", Type: Boolean, Default: "false",
		Doc: "Whether a voter that returns with an empty data directory joins again by itself. The other voters remove its old vote. " +
			"A node of controller.quorum.voters takes a vote when it starts, if the quorum has fewer voters than that list. " +
			"Set it on all nodes."},
	{Name: "controller.quorum.voters", Type: List, Default: "",
		Doc: "All nodes of the cluster, including this one, as id@host:port,id@host:port. Naming other nodes makes this node part of a " +
			"cluster; peers takes precedence. New nodes with the same list bootstrap the cluster once all of them are up."},
	{Name: "controller.quota.window.num", Type: Int, Default: "11", rule: between(1, 10_000),
		Doc: "The number of windows over which controller_mutation_rate is measured."},
	{Name: "controller.quota.window.size.seconds", Type: Int, Default: "1", rule: between(1, 86_400),
		Doc: "The length of each window of controller.quota.window.num."},
	{Name: "coordinator.max.bytes.per.user", Type: Long, Default: "-1", rule: orMinusOne(),
		Doc: "The memory that one user's groups, offsets, transactional ids and schemas may take on a node. " +
			"All users together get twice as much. -1 means an eighth of the available memory, and at least 128 MiB."},
	{Name: CordonedLogDirs, Type: List, Update: DynamicOnly, Default: "", rule: wholeNode(),
		Doc: "With * the node is cordoned: it keeps its replicas, and gets no new ones. chronik node cordon and drain set it."},
	{Name: "default.replication.factor", Type: Int, Default: "1", rule: between(1, 32767),
		Doc: "The replication factor of a topic that is created without one. If unset, 3, or the number of brokers if that is lower. " +
			"If it is set, such a topic is refused while the cluster has fewer brokers."},
	{Name: "delegation.token.expiry.check.interval.ms", Type: Long, Default: "3600000", rule: atLeast(1),
		Doc: "How often delegation tokens that have expired are removed."},
	{Name: "delegation.token.expiry.time.ms", Type: Long, Default: "86400000", rule: atLeast(1),
		Doc: "How long a delegation token is valid unless it is renewed."},
	{Name: "delegation.token.max.lifetime.ms", Type: Long, Default: "604800000", rule: atLeast(1),
		Doc: "The maximum lifetime of a delegation token, after which it cannot be renewed."},
	{Name: "delegation.token.secret.key", Type: Password, Null: true, Sensitive: true,
		Doc: "The secret from which the HMACs of delegation tokens are derived. If unset, delegation tokens are disabled. " +
			"Use the same value on all nodes."},
	{Name: "delete.topic.enable", Type: Boolean, Default: "true",
		Doc: "Whether topics may be deleted."},
	{Name: "delete.topic.grace.ms", Type: Long, Update: ClusterWide, Default: "3600000", rule: atLeast(0),
		Doc: "How long a deleted topic can be undeleted (chronik topic undelete); 0 deletes it at once. Its files stay that long, " +
			"unless a disk runs out of space. Lowering it for the whole cluster at run time also " +
			"affects topics that are already deleted. It needs metadata.version 31."},
	{Name: "errors.deadletterqueue.auto.create.topics.enable", Type: Boolean, Update: ClusterWide,
		Default: "false",
		Doc:     "Whether a share group's dead-letter topic is created when it is missing, if its name has the prefix for such topics."},
	{Name: "errors.deadletterqueue.topic.name.prefix", Type: String, Update: ClusterWide, Default: "dlq.",
		Doc: "If set, the required prefix of a dead-letter topic's name; empty allows any name. " +
			"If unset, a topic without the default prefix can be named too, once it exists and takes dead letters."},
	{Name: "fetch.max.bytes", Type: Int, Default: "57671680", rule: atLeast(1024),
		Doc: "The maximum number of bytes that one fetch returns, whatever the consumer asks for."},
	{Name: "follower.replication.throttled.rate", Type: Long, Update: DynamicOnly, Default: "9223372036854775807",
		rule: atLeast(0),
		Doc: "The maximum rate, in bytes per second, at which this broker receives data for out-of-sync replicas listed in their " +
			"topic's follower.replication.throttled.replicas. At least one batch passes every ten seconds."},
	{Name: "group.consumer.assignment.interval.ms", Type: Int, Update: ClusterWide, Default: "1000",
		rule: atLeast(0)},
	{Name: "group.consumer.assignors", Type: List, Default: "uniform,range", rule: consumerAssignors(),
		Doc: "The assignors that consumers may choose with group.remote.assignor. The first is the default. " +
			"The names of Kafka's two classes are accepted too."},
	{Name: "group.consumer.heartbeat.interval.ms", Type: Int, Default: "5000", rule: atLeast(1)},
	{Name: "group.consumer.max.assignment.interval.ms", Type: Int, Default: "15000", rule: atLeast(0)},
	{Name: "group.consumer.max.heartbeat.interval.ms", Type: Int, Default: "15000", rule: atLeast(1)},
	{Name: "group.consumer.max.session.timeout.ms", Type: Int, Default: "60000", rule: atLeast(1)},
	{Name: "group.consumer.max.size", Type: Int, Default: "2147483647", rule: atLeast(1),
		Doc: "The maximum number of members of a consumer group. Classic groups use group.max.size."},
	{Name: "group.consumer.migration.policy", Type: String, Default: "bidirectional",
		rule: oneOfAnyCase("bidirectional", "upgrade", "downgrade", "disabled"),
		Doc: "Whether a classic group with members may become a consumer group (upgrade), and the reverse (downgrade). With disabled, " +
			"classic members cannot join a consumer group either. An empty group can always convert."},
	{Name: "group.consumer.min.assignment.interval.ms", Type: Int, Default: "0", rule: atLeast(0)},
	{Name: "group.consumer.min.heartbeat.interval.ms", Type: Int, Default: "5000", rule: atLeast(1)},
	{Name: "group.consumer.min.session.timeout.ms", Type: Int, Default: "45000", rule: atLeast(1)},
	{Name: "group.consumer.session.timeout.ms", Type: Int, Default: "45000", rule: atLeast(1)},
	{Name: "group.coordinator.rebalance.protocols", Type: List, Default: "classic,consumer,streams", rule: groupProtocols(),
		Doc: "The rebalance protocols that groups may use. Classic groups and share groups are always enabled."},
	{Name: "group.initial.rebalance.delay.ms", Type: Int, Default: "300",
		Doc: "How long an empty classic group waits for more members after its first has joined, before it assigns partitions."},
	{Name: "group.max.session.timeout.ms", Type: Int, Default: "1800000", rule: atLeast(1),
		Doc: "The maximum session timeout that a member of a classic group may request."},
	{Name: "group.max.size", Type: Int, Default: "2147483647", rule: atLeast(1),
		Doc: "The maximum number of members of a classic group."},
	{Name: "group.min.session.timeout.ms", Type: Int, Default: "6000",
		Doc: "The minimum session timeout that a member of a classic group may request; 0 or less means no limit."},
	{Name: "group.share.assignment.interval.ms", Type: Int, Update: ClusterWide, Default: "1000",
		rule: atLeast(0),
		Doc:  "The default of the group setting share.assignment.interval.ms."},
	{Name: "group.share.assignors", Type: List, Default: "simple", rule: oneOf("simple"),
		Doc: "The assignor of share groups. Only simple exists: chronik runs no Java classes."},
	{Name: "group.share.delivery.count.limit", Type: Int, Default: "5", rule: between(2, 10)},
	{Name: "group.share.heartbeat.interval.ms", Type: Int, Default: "5000", rule: atLeast(1)},
	{Name: "group.share.max.assignment.interval.ms", Type: Int, Default: "15000", rule: atLeast(0)},
	{Name: "group.share.max.delivery.count.limit", Type: Int, Default: "10", rule: between(5, 25)},
	{Name: "group.share.max.heartbeat.interval.ms", Type: Int, Default: "15000", rule: atLeast(1)},
	{Name: "group.share.max.partition.max.record.locks", Type: Int, Default: "4000", rule: between(2000, 10_000)},
	{Name: "group.share.max.record.lock.duration.ms", Type: Int, Default: "60000", rule: between(30_000, 3_600_000)},
	{Name: "group.share.max.session.timeout.ms", Type: Int, Default: "60000", rule: atLeast(1)},
	{Name: "group.share.max.share.sessions", Type: Int, Default: "2000", rule: atLeast(1),
		Doc: "The maximum number of one user's share sessions on this broker. All users together get twice as many. " +
			"A member has one session with each broker that it consumes from."},
	{Name: "group.share.max.size", Type: Int, Default: "200", rule: between(1, 1000),
		Doc: "The maximum number of members of a share group."},
	{Name: "group.share.min.assignment.interval.ms", Type: Int, Default: "0", rule: atLeast(0)},
	{Name: "group.share.min.delivery.count.limit", Type: Int, Default: "2", rule: between(2, 5)},
	{Name: "group.share.min.heartbeat.interval.ms", Type: Int, Default: "5000", rule: atLeast(1)},
	{Name: "group.share.min.partition.max.record.locks", Type: Int, Default: "100", rule: between(100, 2000)},
	{Name: "group.share.min.record.lock.duration.ms", Type: Int, Default: "15000", rule: between(1000, 30_000)},
	{Name: "group.share.min.session.timeout.ms", Type: Int, Default: "45000", rule: atLeast(1)},
	{Name: "group.share.partition.max.record.locks", Type: Int, Default: "2000", rule: between(100, 10_000)},
	{Name: "group.share.record.lock.duration.ms", Type: Int, Default: "30000", rule: between(1000, 3_600_000)},
	{Name: "group.share.session.timeout.ms", Type: Int, Default: "45000", rule: atLeast(1)},
	{Name: "group.streams.acceptable.recovery.lag", Type: Long, Default: "10000", rule: atLeast(0)},
	{Name: "group.streams.assignment.interval.ms", Type: Int, Update: ClusterWide, Default: "1000",
		rule: atLeast(0),
		Doc:  "The default of the group setting streams.assignment.interval.ms."},
	{Name: "group.streams.assignors", Type: List, Default: "sticky", rule: oneOf("sticky"),
		Doc: "The assignor of streams groups. Only sticky exists: chronik runs no Java classes."},
	{Name: "group.streams.heartbeat.interval.ms", Type: Int, Default: "5000", rule: atLeast(1)},
	{Name: "group.streams.initial.rebalance.delay.ms", Type: Int, Default: "3000", rule: atLeast(0)},
	{Name: "group.streams.max.assignment.interval.ms", Type: Int, Default: "15000", rule: atLeast(0)},
	{Name: "group.streams.max.heartbeat.interval.ms", Type: Int, Default: "15000", rule: atLeast(1)},
	{Name: "group.streams.max.session.timeout.ms", Type: Int, Default: "60000", rule: atLeast(1)},
	{Name: "group.streams.max.size", Type: Int, Default: "2147483647", rule: atLeast(1),
		Doc: "The maximum number of members of a streams group."},
	{Name: "group.streams.max.standby.replicas", Type: Int, Default: "2", rule: atLeast(0)},
	{Name: "group.streams.max.warmup.replicas", Type: Int, Default: "20", rule: atLeast(0)},
	{Name: "group.streams.min.assignment.interval.ms", Type: Int, Default: "0", rule: atLeast(0)},
	{Name: "group.streams.min.heartbeat.interval.ms", Type: Int, Default: "5000", rule: atLeast(1)},
	{Name: "group.streams.min.session.timeout.ms", Type: Int, Default: "45000", rule: atLeast(1)},
	{Name: "group.streams.min.task.offset.interval.ms", Type: Int, Default: "15000", rule: atLeast(1)},
	{Name: "group.streams.num.standby.replicas", Type: Int, Default: "0", rule: atLeast(0)},
	{Name: "group.streams.num.warmup.replicas", Type: Int, Default: "2", rule: atLeast(0)},
	{Name: "group.streams.rack.aware.assignment.tags", Type: List, Default: "", rule: distinctItems()},
	{Name: "group.streams.session.timeout.ms", Type: Int, Default: "45000", rule: atLeast(1)},
	{Name: "group.streams.task.offset.interval.ms", Type: Int, Default: "60000", rule: atLeast(1)},
	{Name: "leader.imbalance.check.interval.seconds", Type: Long, Default: "300", rule: between(1, 1<<31),
		Doc: "How long after the preferred replica becomes able to lead it is elected, with auto.leader.rebalance.enable. " +
			"At most a hundred partitions change their leader per second."},
	{Name: "leader.replication.throttled.rate", Type: Long, Update: DynamicOnly, Default: "9223372036854775807",
		rule: atLeast(0),
		Doc: "The maximum rate, in bytes per second, at which this broker sends to out-of-sync followers of the partitions listed in " +
			"their topic's leader.replication.throttled.replicas. At least one batch passes every ten seconds."},
	{Name: "listener.security.protocol.map", Type: List, Default: "PLAINTEXT:PLAINTEXT,SSL:SSL",
		Doc: "The security protocol of each listener, as NAME:PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. " +
			"A listener that is not listed uses its name as its protocol."},
	{Name: "listeners", Type: List, Default: "PLAINTEXT://localhost:9092",
		Doc: "The addresses that the broker listens on, as NAME://host:port. An empty host means every interface, " +
			"and localhost both loopback addresses."},
	{Name: "log.cleaner.backoff.ms", Type: Long, Update: ClusterWide, Default: "15000", rule: atLeast(0),
		Doc: "How long the log cleaner sleeps when no log needs compaction."},
	{Name: "log.cleaner.dedupe.buffer.size", Type: Long, Update: ClusterWide, Default: "134217728", rule: atLeast(1 << 20),
		Doc: "The maximum memory for the log cleaner's map of keys. It allocates only what the log being compacted needs."},
	{Name: "log.cleaner.delete.retention.ms", Type: Long, Update: ClusterWide, Default: "86400000", rule: atLeast(0)},
	{Name: "log.cleaner.enable", Type: Boolean, Default: "true",
		Doc: "Whether topics with cleanup.policy=compact are compacted at all."},
	{Name: "log.cleaner.max.compaction.lag.ms", Type: Long, Update: ClusterWide, Default: "9223372036854775807",
		rule: atLeast(1),
		Doc:  "The default of the topic setting max.compaction.lag.ms."},
	{Name: "log.cleaner.min.cleanable.ratio", Type: Double, Update: ClusterWide, Default: "0.5", rule: between(0, 1)},
	{Name: "log.cleaner.min.compaction.lag.ms", Type: Long, Update: ClusterWide, Default: "0", rule: atLeast(0)},
	{Name: "log.cleanup.policy", Type: List, Update: ClusterWide, Default: "delete", rule: cleanupPolicies()},
	{Name: "log.cold.read.bytes.per.second", Type: Long, Update: ClusterWide, Default: "0", rule: coldReadRates(),
		Doc: "How fast consumers may read records that are not in the page cache. With 0 the rate adapts to the latency of producers, " +
			"and each consumer may read at least twice as fast as its partitions grow. -1 means no limit. Any other value is a fixed " +
			"limit for all consumers of a log directory together, of which each still gets 1 MiB/s."},
	{Name: "log.dir", Type: List, Default: "./data", rule: oneDirectory(),
		Doc: "The data directory, which holds the metadata log and the node's own state. If unset, the first of log.dirs."},
	{Name: "log.dir.reserve.bytes", Type: Long, Default: "-1", rule: atLeast(-1),
		Doc: "The disk space to keep free in each log directory. Below it, producers get a retriable error until there is space again; " +
			"consuming, committing offsets and deleting continue. -1 means 1% of the disk, between 64 MiB and 1 GiB but at most 10% of " +
			"the disk; 0 reserves nothing. Up to 16 MiB of it are allocated in advance (.ballast), so that deleting still works if " +
			"another program fills the disk."},
	{Name: "log.dirs", Type: List, Null: true, Fallbacks: []string{"log.dir"}, rule: someDirectories(),
		Doc: "The log directories, which hold the partitions: one per disk. A new partition goes to the one with the fewest. If unset, " +
			"partitions are in the data directory; if set, the data directory holds partitions only if it is listed."},
	{Name: "log.flush.interval.messages", Type: Long, Update: ClusterWide, Default: "9223372036854775807", rule: atLeast(1)},
	{Name: "log.flush.interval.ms", Type: Long, Update: ClusterWide, Null: true, rule: atLeast(0),
		Fallbacks: []string{"log.flush.scheduler.interval.ms"},
		Doc:       "The default of the topic setting flush.ms."},
	{Name: "log.flush.offset.checkpoint.interval.ms", Type: Int, Default: "60000", rule: atLeast(0),
		Doc: "How often a log's recovery point is advanced. The work is spread over this time. After a crash, startup checks " +
			"the records above it. Logs with less than 64 KiB above their recovery point are skipped. At most 512 logs are done in one " +
			"interval, and more if a log directory would otherwise have 768 MiB to check. A file of the journal is also emptied after this time."},
	{Name: "log.flush.scheduler.interval.ms", Type: Long, Default: "9223372036854775807", rule: atLeast(0),
		Doc: "The default of the topic setting flush.ms, if log.flush.interval.ms is not set."},
	{Name: "log.index.interval.bytes", Type: Int, Update: ClusterWide, Default: "4096", rule: atLeast(0)},
	{Name: "log.index.size.max.bytes", Type: Int, Update: ClusterWide, Default: "10485760", rule: atLeast(4)},
	{Name: "log.local.retention.bytes", Type: Long, Update: ClusterWide, Default: "-2", rule: atLeast(-2)},
	{Name: "log.local.retention.ms", Type: Long, Update: ClusterWide, Default: "-2", rule: atLeast(-2)},
	{Name: "log.message.timestamp.after.max.ms", Type: Long, Update: ClusterWide, Default: "3600000", rule: atLeast(0)},
	{Name: "log.message.timestamp.before.max.ms", Type: Long, Update: ClusterWide, Default: "9223372036854775807",
		rule: atLeast(0),
		Doc:  "The default of the topic setting message.timestamp.before.max.ms."},
	{Name: "log.message.timestamp.type", Type: String, Update: ClusterWide, Default: "CreateTime", rule: timestampTypes()},
	{Name: "log.preallocate", Type: Boolean, Update: ClusterWide, Default: "false"},
	{Name: "log.remote.copy.lag.bytes", Type: Long, Update: ClusterWide, Default: "-1", rule: atLeast(-1)},
	{Name: "log.remote.copy.lag.ms", Type: Long, Update: ClusterWide, Default: "0", rule: atLeast(-1)},
	{Name: "log.remote.storage.enable", Type: Boolean, Update: ClusterWide, Default: "false",
		Doc: "The default of the topic setting remote.storage.enable. Setting it back to false stops copying, and deletes nothing."},
	{Name: "log.retention.bytes", Type: Long, Update: ClusterWide, Default: "-1"},
	{Name: "log.retention.check.interval.ms", Type: Long, Default: "300000", rule: atLeast(1),
		Doc: "How often the broker checks for segments to delete under retention."},
	{Name: "log.retention.hours", Type: Int, Default: "168", rule: retentionTimes(),
		Doc: "The default of the topic setting retention.ms, if neither log.retention.ms nor log.retention.minutes " +
			"is set; -1 means no limit."},
	{Name: "log.retention.minutes", Type: Int, Null: true, rule: retentionTimes(),
		Doc: "The default of the topic setting retention.ms, if log.retention.ms is not set; -1 means no limit."},
	{Name: "log.retention.ms", Type: Long, Update: ClusterWide, Null: true, rule: retentionTimes(),
		Fallbacks: []string{"log.retention.minutes", "log.retention.hours"},
		Doc:       "The default of the topic setting retention.ms; -1 means no limit."},
	{Name: "log.roll.hours", Type: Int, Default: "168", rule: atLeast(1),
		Doc: "The default of the topic setting segment.ms, if log.roll.ms is not set."},
	{Name: "log.roll.jitter.hours", Type: Int, Default: "0", rule: atLeast(0),
		Doc: "The default of the topic setting segment.jitter.ms, if log.roll.jitter.ms is not set."},
	{Name: "log.roll.jitter.ms", Type: Long, Update: ClusterWide, Null: true, rule: atLeast(0),
		Fallbacks: []string{"log.roll.jitter.hours"},
		Doc:       "The default of the topic setting segment.jitter.ms."},
	{Name: "log.roll.ms", Type: Long, Update: ClusterWide, Null: true, rule: atLeast(1), Fallbacks: []string{"log.roll.hours"}},
	{Name: "log.scrub.bytes.per.second", Type: Long, Default: "8388608", rule: atLeast(0),
		Doc: "How fast the background check reads each log directory to find damaged records. 0 turns it off."},
	{Name: "log.scrub.interval.ms", Type: Long, Default: "604800000", rule: atLeast(1),
		Doc: "The longest rest between two passes of the background check. Up to this limit, it rests 20 times as long as " +
			"the last pass took, and at least a minute."},
	{Name: "log.segment.bytes", Type: Int, Update: ClusterWide, Default: "1073741824", rule: atLeast(1 << 20)},
	{Name: "log.segment.delete.delay.ms", Type: Long, Update: ClusterWide, Default: "60000", rule: atLeast(0)},
	{Name: "max.connection.creation.rate", Type: Int, Update: ClusterWide, Default: "2147483647", rule: atLeast(1),
		PerListener: true,
		Doc:         "How many connections the broker accepts in a second; further ones wait. A listener's own limit applies in addition."},
	{Name: "max.connections", Type: Int, Update: ClusterWide, PerListener: true, Default: "2147483647", rule: atLeast(1),
		Doc: "The maximum number of client connections. By default the free memory limits them; any other value replaces that limit. " +
			"The operating system's limit of open files also applies. A listener's own limit applies in addition."},
	{Name: "max.connections.per.ip", Type: Int, Update: ClusterWide, Default: "2147483647", rule: atLeast(0),
		Doc: "The maximum number of client connections from one IP address."},
	{Name: "max.connections.per.ip.overrides", Type: String, Update: ClusterWide, Default: "", rule: connectionOverrides(),
		Doc: "Limits that replace max.connections.per.ip for some addresses, as address:limit,address:limit."},
	{Name: "max.decompressed.message.bytes", Type: Int, Update: ClusterWide, Default: "268435456", rule: atLeast(1),
		Doc: "The maximum size of a batch's records after decompression. A larger batch is rejected as too large. " +
			"Setting it also raises how much of a batch may be in memory in one piece."},
	{Name: "max.incremental.fetch.session.cache.slots", Type: Int, Default: "1000", rule: atLeast(0),
		Doc: "The maximum number of one user's incremental fetch sessions. All users together get twice as many."},
	{Name: "max.replicas.per.user", Type: Int, Default: "-1", rule: replicasPerUser(),
		Doc: "How many replicas the topics that one user has created may have on this node. All users together get twice as many. " +
			"-1 means one for each 48 KiB of memory (24 without TLS or SASL), 256 KiB of disk and 64 inodes, from 1,000 to 100,000."},
	{Name: "max.request.partition.size.limit", Type: Int, Default: "2000", rule: atLeast(1),
		Doc: "The maximum number of partitions in one DescribeTopicPartitions response."},
	{Name: "message.max.bytes", Type: Int, Update: ClusterWide, Default: "1048588", rule: atLeast(0)},
	{Name: "metadata.log.dir", Type: String, Null: true,
		Doc: "Kafka's name for the data directory, which holds the metadata log, if that is not the first of log.dirs. " +
			"A node that was adopted from Kafka has its metadata in the first of log.dirs instead."},
	{Name: "min.insync.replicas", Type: Int, Update: ClusterWide, Null: true, rule: atLeast(1),
		Doc: "The default of the topic setting of the same name. If unset, a majority of the replication factor."},
	{Name: "node.id", Type: Int, Default: "1", rule: atLeast(0), Fallbacks: []string{"broker.id"},
		Doc: "The id of this node, unique within its cluster."},
	{Name: "num.partitions", Type: Int, Default: "1", rule: atLeast(1),
		Doc: "The number of partitions of a topic that is created without one."},
	{Name: "offset.metadata.max.bytes", Type: Int, Default: "4096", rule: atLeast(0),
		Doc: "The maximum size of the metadata that a consumer commits with an offset."},
	{Name: "offsets.retention.check.interval.ms", Type: Long, Default: "600000", rule: atLeast(1),
		Doc: "How often the broker looks for committed offsets that have expired."},
	{Name: "offsets.retention.minutes", Type: Int, Default: "10080", rule: atLeast(1),
		Doc: "The retention of committed offsets once their group is empty, or no longer subscribes to the topic."},
	{Name: "offsets.topic.num.partitions", Type: Int, Default: "50", rule: atLeast(1),
		Doc: "The number of partitions of __consumer_offsets, when it is created."},
	{Name: "offsets.topic.replication.factor", Type: Short, Default: "3", rule: atLeast(1),
		Doc: "The replication factor of __consumer_offsets. If unset, 3, or the number of brokers if that is lower. " +
			"It is created only when the cluster has that many brokers, and gets more replicas while it has too few."},
	{Name: "offsets.topic.segment.bytes", Type: Int, Default: "104857600", rule: atLeast(1 << 20),
		Doc: "The segment.bytes of __consumer_offsets."},
	{Name: PreferredLeaderRacks, Type: List, Update: DynamicOnly, Default: "", rule: distinctItems(),
		Doc: "The racks whose replicas should lead, for topics that do not set this themselves. It cannot be set for a single broker."},
	{Name: "principal.builder.class", Type: Class,
		Default: "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", PerListener: true,
		Doc: "How a client's principal is determined. Only Kafka's default is supported: the SASL user, " +
			"or else the certificate's subject after ssl.principal.mapping.rules."},
	{Name: "process.roles", Type: List, Default: "broker,controller", rule: roles(),
		Doc: "With controller alone, the node gets no partitions and is not shown to clients; one that has been a broker, and still has " +
			"listeners for clients, does not start. A node with one role must name the voters, in controller.quorum.voters or peers."},
	{Name: "producer.id.expiration.check.interval.ms", Type: Int, Default: "600000", rule: atLeast(1),
		Doc: "How often partitions remove the producers that have been idle for producer.id.expiration.ms."},
	{Name: "producer.id.expiration.ms", Type: Int, Update: ClusterWide, Default: "86400000", rule: atLeast(1),
		Doc: "How long a partition remembers the sequence of an idempotent producer that no longer writes. " +
			"Unless this is set, a node that needs the room may forget it after 10 minutes."},
	{Name: "producer.state.max.bytes.per.user", Type: Long, Default: "-1", rule: orMinusOne(),
		Doc: "The memory that one user's idempotent and transactional producers may take on a node: 256 bytes for each producer " +
			"and partition. All users together get twice as much. -1 means an eighth of the available memory, and at least 32 MiB; " +
			"twice that if no listener has TLS or SASL."},
	{Name: TrustedProxies, Type: List, Default: "", PerListener: true,
		Doc: "The addresses or networks of the load balancers that send the PROXY protocol, version 1 or 2, such as 10.0.0.7,10.1.0.0/24. " +
			"Their connections must begin with its header, and count as the client that it names. Others connect without one."},
	{Name: "queued.max.request.bytes", Type: Long, Default: "-1", rule: orMinusOne(),
		Doc: "The maximum memory for requests that are received and not yet answered. At the limit the broker stops reading requests. " +
			"-1 means a quarter of the available memory, between 32 MiB and 1 GiB."},
	{Name: "quota.window.num", Type: Int, Default: "11", rule: between(1, 10_000),
		Doc: "The number of windows over which client quotas are measured."},
	{Name: "quota.window.size.seconds", Type: Int, Default: "1", rule: between(1, 86_400),
		Doc: "The length of each window of quota.window.num."},
	{Name: "remote.fetch.max.wait.ms", Type: Int, Update: ClusterWide, Default: "500", rule: atLeast(1),
		Doc: "How long a fetch that has no records yet waits for the object store, even if the consumer's fetch.max.wait.ms is shorter."},
	{Name: "remote.list.offsets.request.timeout.ms", Type: Long, Update: ClusterWide, Default: "30000", rule: atLeast(1),
		Doc: "How long a query by time waits for the object store, if the request has no timeout of its own."},
	{Name: "remote.log.copy.interval.ms", Type: Long, Update: ClusterWide, Default: "21600000", rule: atLeast(1),
		Doc: "How long a partition's records may wait for enough others to fill an object. A shorter time costs more requests for " +
			"quiet partitions. What a restore can lose is bounded by remote.storage.lag.max.ms instead."},
	{Name: "remote.log.manager.copier.thread.pool.size", Type: Int, Update: ClusterWide, Default: "10", rule: atLeast(1),
		Doc: "How many partitions a node copies to the object store at once."},
	{Name: "remote.log.manager.copy.max.bytes.per.second", Type: Long, Update: ClusterWide,
		Default: "9223372036854775807", rule: atLeast(1),
		Doc: "The maximum rate at which a node writes to the object store, for copies and restore points together."},
	{Name: "remote.log.manager.fetch.max.bytes.per.second", Type: Long, Update: ClusterWide,
		Default: "9223372036854775807", rule: atLeast(1),
		Doc: "The maximum rate at which a node reads from the object store, for consumers, checks and restores together."},
	{Name: "remote.log.reader.threads", Type: Int, Update: ClusterWide, Default: "10", rule: atLeast(1),
		Doc: "How many reads from the object store a node has under way at once."},
	{Name: "remote.log.refill.timeout.ms", Type: Long, Update: ClusterWide, Default: "-1", rule: atLeast(-1),
		Doc: "How long a leader that may lack records, as after an unclean election, waits for an object store that is down or damaged. " +
			"Then the records that it cannot read are lost. -1: for ever."},
	{Name: "remote.restore.retention.ms", Type: Long, Update: ClusterWide, Default: "86400000", rule: atLeast(0),
		Doc: "How long restore points are kept, which is how far back chronik cluster restore --at reaches. Deleted records stay in " +
			"the object store that long. The newest point is always kept."},
	{Name: "remote.storage.lag.max.ms", Type: Long, Update: ClusterWide, Default: "60000", rule: storageLags(),
		Doc: "How far the newest restore point in the object store may lag behind the cluster; -1 writes no restore points."},
	{Name: "remote.storage.object.bytes", Type: Int, Default: "16777216", rule: between(1, 1<<28),
		Doc: "The size of the objects that a log is cut into. Each copy that is under way holds one in memory."},
	{Name: "remote.storage.url", Type: String, Null: true, rule: storeURLs(),
		Doc: "The object store for tiered storage and restore points: s3://bucket/prefix, azblob://container/prefix, or " +
			"file:///directory for a directory that all nodes share. Use the same value on all nodes."},
	{Name: "remote.sweep.interval.ms", Type: Long, Update: ClusterWide, Default: "3600000", rule: atLeast(1),
		Doc: "How often objects that nothing needs any more are deleted from the object store."},
	{Name: "replica.alter.log.dirs.io.max.bytes.per.second", Type: Long, Update: ClusterWide,
		Default: "9223372036854775807", rule: atLeast(0),
		Doc: "The maximum total rate at which replicas move between the log directories of a broker; 0 pauses the moves."},
	{Name: "replica.lag.time.max.ms", Type: Long, Default: "30000", rule: atLeast(1),
		Doc: "How long a follower may lag behind its leader before it is removed from the ISR."},
	{Name: "replica.selector.class", Type: String, Null: true, rule: oneOf(LeaderSelector, RackAwareReplicaSelector),
		Doc: "Which replica consumers fetch from, given as the name of Kafka's class: the leader, or an in-sync replica in the " +
			"consumer's rack (client.rack). If unset, the leader."},
	{Name: "sasl.enabled.mechanisms", Type: List, Update: PerBroker, Default: "GSSAPI", PerListener: true,
		Doc: "The mechanisms that a SASL listener offers: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI (Kerberos)."},
	{Name: "sasl.jaas.config", Type: Password, Update: PerBroker,
		Null: true, Sensitive: true, PerListener: true, PerMechanism: true,
		Doc: "The users of PLAIN, as in: org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME=\"PASSWORD\"; " +
			"Or the keytab and principal of GSSAPI, in a Krb5LoginModule. " +
			"Other mechanisms do not need it. Without the listener and mechanism prefix, it applies only if " +
			"java.security.auth.login.config has no section for the listener."},
	{Name: "sasl.kerberos.principal.to.local.rules", Type: List, Update: PerBroker,
		Default: "DEFAULT", PerListener: true,
		Doc: "The rules that map a Kerberos principal to a user; the first that applies decides. DEFAULT takes the first component " +
			"of the default realm's principals. The others begin with RULE:, and are written as in Kafka."},
	{Name: "sasl.kerberos.service.name", Type: String, Update: PerBroker,
		Null: true, PerListener: true, PerMechanism: true,
		Doc: "The first component of the listener's Kerberos principal. If the Krb5LoginModule names no principal, or *, " +
			"the listener takes tickets for all of the keytab's principals of this service."},
	{Name: "sasl.oauthbearer.allow.unverified.audience", Type: Boolean, Default: "false", PerListener: true,
		PerMechanism: true,
		Doc:          "Whether sasl.oauthbearer.expected.audience may be unset. Tokens issued for any other service are then accepted too."},
	{Name: "sasl.oauthbearer.allow.unverified.issuer", Type: Boolean, Default: "false", PerListener: true,
		PerMechanism: true,
		Doc:          "Whether sasl.oauthbearer.expected.issuer may be unset. Tokens of every issuer that shares the keys are then accepted."},
	{Name: "sasl.oauthbearer.clock.skew.seconds", Type: Int, Default: "30", PerListener: true, PerMechanism: true,
		rule: atLeast(0),
		Doc:  "How far the token issuer's clock may differ from the broker's."},
	{Name: "sasl.oauthbearer.expected.audience", Type: List, Default: "", PerListener: true, PerMechanism: true,
		Doc: "A token's aud claim must contain one of these values."},
	{Name: "sasl.oauthbearer.expected.issuer", Type: String, Null: true, PerListener: true, PerMechanism: true,
		Doc: "A token's iss claim must equal this value."},
	{Name: "sasl.oauthbearer.groups.claim.delimiter", Type: String, Default: ",", PerListener: true, PerMechanism: true,
		Doc: "What separates the groups if their claim is a string and not a list. The word space stands for white space."},
	{Name: "sasl.oauthbearer.groups.claim.name", Type: String, Null: true, PerListener: true, PerMechanism: true,
		Doc: "The claim of a token that names the user's groups for ACLs, such as groups or realm_access.roles. " +
			"If unset, tokens give no groups."},
	{Name: "sasl.oauthbearer.jwks.endpoint.refresh.ms", Type: Long, Default: "3600000", PerListener: true,
		PerMechanism: true, rule: atLeast(1),
		Doc: "How often the token issuer's keys (JWKS) are refreshed."},
	{Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", Type: Long, Default: "10000", PerListener: true,
		PerMechanism: true, rule: atLeast(1),
		Doc: "The maximum backoff between attempts to fetch the JWKS."},
	{Name: "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", Type: Long, Default: "100", PerListener: true,
		PerMechanism: true, rule: atLeast(1),
		Doc: "The initial backoff after a failed attempt to fetch the JWKS. It doubles with each attempt."},
	{Name: "sasl.oauthbearer.jwks.endpoint.truststore.location", Type: String, Null: true, PerListener: true,
		PerMechanism: true,
		Doc: "A PEM file with the CA certificates that verify sasl.oauthbearer.jwks.endpoint.url. If unset, the truststore " +
			"of the JAAS line is used, or else the system's CAs."},
	{Name: "sasl.oauthbearer.jwks.endpoint.url", Type: String, Null: true, PerListener: true, PerMechanism: true,
		rule: checked("https:, http: or file:", checkKeysURL),
		Doc:  "The URL of the token issuer's keys (JWKS). Required for OAUTHBEARER: unsigned tokens are never accepted."},
	{Name: "sasl.oauthbearer.jwt.validator.class", Type: Class,
		Default: "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator", PerListener: true, PerMechanism: true,
		Doc: "The validator of tokens. Only Kafka's DefaultJwtValidator and BrokerJwtValidator are supported, and they behave the same."},
	{Name: "sasl.oauthbearer.required.scope", Type: List, Default: "", PerListener: true, PerMechanism: true,
		Doc: "The scopes that a token must have, all of them."},
	{Name: "sasl.oauthbearer.scope.claim.name", Type: String, Default: "scope", PerListener: true, PerMechanism: true,
		Doc: "The claim that holds a token's scopes."},
	{Name: "sasl.oauthbearer.sub.claim.name", Type: String, Default: "sub", PerListener: true, PerMechanism: true,
		Doc: "The claim of a token that names the user."},
	{Name: "sasl.server.callback.handler.class", Type: Class, Null: true, PerListener: true, PerMechanism: true,
		Doc: "The handler that checks passwords or tokens. Only Kafka's own classes are supported, such as " +
			"OAuthBearerValidatorCallbackHandler, and none needs to be set."},
	{Name: "sasl.server.max.receive.size", Type: Int, Default: "524288", rule: atLeast(1),
		Doc: "The maximum size of a request from a client that has not authenticated yet. After that, socket.request.max.bytes applies."},
	{Name: "schema.subject.rights", Type: String, Default: "topic", rule: oneOf("topic", "subject"),
		Doc: "Whose ACLs apply to a subject of the schema registry. topic: those of topic T, for the subjects T-key, T-value and T. " +
			"subject: those of the topic resource subject:NAME. It must be the same on all nodes."},
	{Name: "share.coordinator.state.topic.min.isr", Type: Short, Null: true, rule: atLeast(1),
		Doc: "The min.insync.replicas of __share_group_state, when it is created, capped at its replication factor. If unset, " +
			"a majority of its replicas."},
	{Name: "share.coordinator.state.topic.num.partitions", Type: Int, Default: "1", rule: atLeast(1),
		Doc: "The number of partitions of __share_group_state, when it is created. All state of a share group is in one of them. " +
			"With one partition, all share groups share its fsyncs."},
	{Name: "share.coordinator.state.topic.replication.factor", Type: Short, Default: "3", rule: atLeast(1),
		Doc: "The replication factor of __share_group_state. If unset, 3, or the number of brokers if that is lower. " +
			"It is created only when the cluster has that many brokers, and gets more replicas while it has too few."},
	{Name: "share.coordinator.state.topic.segment.bytes", Type: Int, Default: "16777216", rule: atLeast(1 << 20),
		Doc: "The segment.bytes of __share_group_state. A new coordinator reads the last segment whole, since it is not compacted."},
	{Name: "socket.receive.buffer.bytes", Type: Int, Default: "-1", rule: orMinusOne(),
		Doc: "The receive buffer (SO_RCVBUF) of client connections; -1 lets the operating system size it as the connection needs."},
	{Name: "socket.request.max.bytes", Type: Int, Default: "104857600", rule: atLeast(1),
		Doc: "The maximum size of a request."},
	{Name: "socket.send.buffer.bytes", Type: Int, Default: "-1", rule: orMinusOne(),
		Doc: "The send buffer (SO_SNDBUF) of client connections; -1 lets the operating system size it as the connection needs."},
	{Name: "ssl.allow.dn.changes", Type: Boolean, Default: "false", PerListener: true,
		Doc: "Whether a keystore that is set at run time may have a certificate with another subject."},
	{Name: "ssl.allow.san.changes", Type: Boolean, Default: "false", PerListener: true,
		Doc: "Whether a keystore that is set at run time may have a certificate that lacks some of the present alternative names."},
	{Name: "ssl.cipher.suites", Type: List, Update: PerBroker, Default: "", PerListener: true,
		Doc: "The cipher suites that a TLS listener accepts, by their standard names. If unset, Go's defaults."},
	{Name: "ssl.client.auth", Type: String, Update: PerBroker,
		Default: "none", PerListener: true, rule: oneOf("required", "requested", "none"),
		Doc: "Whether clients of an SSL listener must present a certificate (mutual TLS): required, requested (optional) or none. " +
			"The certificate's subject is the principal, such as User:CN=alice,O=Example. On a SASL_SSL listener only the listener's " +
			"own setting applies, and the principal is the SASL user."},
	{Name: "ssl.enabled.protocols", Type: List, Update: PerBroker, Default: "TLSv1.2,TLSv1.3", PerListener: true,
		Doc: "The TLS versions that a listener accepts: TLSv1.2, TLSv1.3 or both. Older versions in the list are ignored."},
	{Name: "ssl.key.password", Type: Password, Update: PerBroker, Null: true, Sensitive: true, PerListener: true,
		Doc: "The password of an encrypted private key."},
	{Name: "ssl.keystore.certificate.chain", Type: Password, Update: PerBroker, Null: true, Sensitive: true, PerListener: true,
		Doc: "The certificate chain of a TLS listener as PEM text, instead of ssl.keystore.location. Requires ssl.keystore.key."},
	{Name: "ssl.keystore.key", Type: Password, Update: PerBroker, Null: true, Sensitive: true, PerListener: true,
		Doc: "The private key of ssl.keystore.certificate.chain, as PEM text."},
	{Name: "ssl.keystore.location", Type: String, Update: PerBroker, Null: true, PerListener: true,
		Doc: "A file (PEM, JKS or PKCS#12) with the certificate chain and private key of a TLS listener, or a directory with " +
			"tls.crt and tls.key. It is reloaded when it changes."},
	{Name: "ssl.keystore.password", Type: Password, Update: PerBroker,
		Null: true, Sensitive: true, PerListener: true,
		Doc: "The password of a keystore in JKS or PKCS#12."},
	{Name: "ssl.keystore.type", Type: String, Update: PerBroker, Default: "PEM", PerListener: true,
		Doc: "The format of the keystore: PEM, JKS or PKCS12. The actual format is detected from the file's content."},
	{Name: "ssl.principal.mapping.rules", Type: String, Default: "DEFAULT", PerListener: true,
		Doc: "The rules that map a certificate's subject to a user name, as RULE:pattern/replacement/ with an optional L or U for lower " +
			"or upper case. The first matching rule applies; DEFAULT is the whole subject."},
	{Name: "ssl.truststore.certificates", Type: Password, Update: PerBroker, Null: true, Sensitive: true, PerListener: true,
		Doc: "The CA certificates that verify client certificates, as PEM text, instead of ssl.truststore.location."},
	{Name: "ssl.truststore.location", Type: String, Update: PerBroker, Null: true, PerListener: true,
		Doc: "A file (PEM, JKS or PKCS#12) with the CA certificates that verify client certificates, for ssl.client.auth. " +
			"It is reloaded when it changes."},
	{Name: "ssl.truststore.password", Type: Password, Update: PerBroker,
		Null: true, Sensitive: true, PerListener: true,
		Doc: "The password of a truststore in JKS or PKCS#12."},
	{Name: "ssl.truststore.type", Type: String, Update: PerBroker, Default: "PEM", PerListener: true,
		Doc: "The format of the truststore: PEM, JKS or PKCS12. The actual format is detected from the file's content."},
	{Name: "super.users", Type: String, Null: true,
		Doc: "The principals that may do everything regardless of ACLs, as User:alice;User:bob or Group:ops."},
	{Name: "telemetry.max.bytes", Type: Int, Default: "1048576", rule: atLeast(1),
		Doc: "The most bytes of metrics that a client may push at a time, before and after decompression."},
	{Name: "transaction.max.timeout.ms", Type: Int, Default: "900000", rule: atLeast(1),
		Doc: "The maximum transaction timeout that a producer may request."},
	{Name: "transaction.partition.verification.enable", Type: Boolean, Update: ClusterWide, Default: "true",
		Doc: "Whether a partition's leader checks with the transaction coordinator before it accepts the first records of an older " +
			"producer's transaction. Without the check, a delayed request can start a hanging transaction, " +
			"which blocks read_committed consumers."},
	{Name: "transaction.remove.expired.transaction.cleanup.interval.ms", Type: Int, Default: "3600000", rule: atLeast(1),
		Doc: "How often the broker looks for transactional ids that have expired."},
	{Name: "transaction.state.log.min.isr", Type: Int, Null: true, rule: atLeast(1),
		Doc: "The min.insync.replicas of __transaction_state, when it is created, capped at its replication factor. If unset, " +
			"a majority of its replicas."},
	{Name: "transaction.state.log.num.partitions", Type: Int, Default: "1", rule: atLeast(1),
		Doc: "The number of partitions of __transaction_state, when it is created. Each has a coordinator. With one partition, " +
			"all transactions share its fsyncs."},
	{Name: "transaction.state.log.replication.factor", Type: Short, Default: "3", rule: atLeast(1),
		Doc: "The replication factor of __transaction_state. If unset, 3, or the number of brokers if that is lower. " +
			"It is created only when the cluster has that many brokers, and gets more replicas while it has too few."},
	{Name: "transaction.state.log.segment.bytes", Type: Int, Default: "104857600", rule: atLeast(1 << 20),
		Doc: "The segment.bytes of __transaction_state."},
	{Name: "transactional.id.expiration.ms", Type: Int, Default: "604800000", rule: atLeast(1),
		Doc: "How long an unused transactional id is kept."},
	{Name: "unclean.leader.election.enable", Type: Boolean, Update: ClusterWide, Default: "false",
		Doc: "The default of the topic setting of the same name."},
}))

// withDerivedDocs documents the rows without a Doc: those that are only the default, minimum or maximum of a topic or
// group setting.
func withDerivedDocs(table []Definition) []Definition {
	document := func(name, role, kind string, of *Definition) {
		if d, ok := find(table, name); ok && d.Doc == "" {
			d.Doc = "The " + role + " of the " + kind + " setting " + of.Name + "."
		}
	}
	for _, d := range topicTable {
		if len(d.Fallbacks) > 0 {
			document(d.Fallbacks[0], "default", "topic", &d)
		}
	}
	for _, d := range groupTable {
		document("group."+d.Name, "default", "group", &d)
		document(d.Least, "minimum", "group", &d)
		document(d.Most, "maximum", "group", &d)
	}
	return table
}
