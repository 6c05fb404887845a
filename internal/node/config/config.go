package config

import (
	"log/slog"
	"time"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/certificate"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/proxy"
	"github.com/chronik/chronik/internal/security/quota"
	"github.com/chronik/chronik/internal/security/sasl"
)

// Config is a node's validated startup configuration.
type Config struct {
	NodeID model.NodeID
	// ClusterID is the id for a cluster that this node begins; "": a random one.
	ClusterID string
	// InImage is set if the node runs in chronik's container image.
	InImage bool
	// AsRedpanda is set if Redpanda's command has started the node there.
	AsRedpanda bool
	// StartedBy is what has started the node. It only chooses the advice of health checks.
	StartedBy nodeinfo.Starter
	// NotifySocket is systemd's socket for the readiness notification, or "".
	NotifySocket string
	// Rack is "" if the broker has none.
	Rack string
	// RackNetworks gives clients a rack by their addresses.
	RackNetworks settings.RackNetworks
	// DataDir is the data directory as it was given. It holds the node's own state.
	DataDir string
	// LogDirs lists the directories of partitions as they were given: at least one, without duplicates. It may include
	// the data directory.
	LogDirs []string
	// KafkaMetadataDir is metadata.log.dir, or "". Only an adoption uses it.
	KafkaMetadataDir string
	// Listeners is in the configured order, and empty only on a dedicated controller. The first is the one that other nodes are told about.
	Listeners []Listener
	// Cluster is nil for a single node, which has no cluster port.
	Cluster *Cluster
	// IfAlone, if not nil, stops the node if the data directory belongs to a single-node cluster.
	IfAlone error
	// WithVoters, if not nil, returns the configuration for a directory of a Kafka cluster with several brokers. voters
	// are those of its dynamic quorum, as in controller.quorum.voters.
	WithVoters func(voters string) (*Config, error)

	Admin Admin
	// HTTP is nil unless http.addr is set.
	HTTP *HTTP
	// Console is nil if the console is disabled.
	Console *consoleconfig.Config
	// Authorizer is nil if ACLs are not enforced.
	Authorizer *acl.Config
	// SubjectRights means that subjects have ACLs of their own, and not those of their topics.
	SubjectRights bool
	Tokens        credential.TokenConfig
	Quotas        quota.Config
	Audit         audit.Config
	// TelemetryBytesMax bounds a push of a client's metrics.
	TelemetryBytesMax int
	// MirrorSecretKey encrypts the logins of mirrors; "" if there is none.
	MirrorSecretKey Secret
	// MirrorTokenURLs are the token endpoints that mirrors may call, and MirrorRegistryURLs, unless nil, the schema registries.
	MirrorTokenURLs, MirrorRegistryURLs []string
	// Limits bounds what clients can make the server hold.
	Limits  server.Limits
	Sockets Sockets
	Topics  Topics
	Fetch   Fetch
	Groups  Groups
	Offsets Offsets
	// ShareState says how __share_group_state is created. The other settings of consumer, share and streams groups are
	// read from Static, unless a group overrides them.
	ShareState ShareState
	// Transactions also says how __transaction_state is created.
	Transactions transaction.Config
	Replication  Replication
	Storage      Storage
	Remote       Remote
	Memory       Memory
	// HTTPUserBytesMax is http.max.bytes.per.user, for http.addr and the console.
	HTTPUserBytesMax int64

	CoordinatorUserBytesMax int64 // coordinator.max.bytes.per.user
	UserReplicasMax         int32 // max.replicas.per.user; -1 depends on the machine
	Log                     Logging
	// Static holds the given broker settings by name, as DescribeConfigs shows them (settings.Layers.Static). It
	// contains no secrets.
	Static map[string]string
	// Ignored lists the given settings that have no effect, by reason.
	Ignored []Ignored
	// Warnings are messages about risks and surprises, such as missing access control or a port that is open to everybody.
	Warnings []string
	// Refusals are messages about things that the configuration asks for and chronik does not provide, such as a
	// protection. Each says how to fix it, and stops the node: see Refused. Load does not fail for them, since the voters in an
	// adopted data directory can settle them.
	Refusals []string
	// FirstUsers are stored if the cluster has never had a user.
	FirstUsers []FirstUser
	// FirstTopics are those of KAFKA_CREATE_TOPICS.
	FirstTopics []FirstTopic

	startup   *startup // for dynamic settings
	soleVoter bool     // see Joined
}

// Listener is one address that clients reach the broker at.
type Listener struct {
	Name     string // upper case, such as PLAINTEXT
	Protocol server.Protocol
	// TLS is nil unless the protocol is SSL or SASL_SSL.
	TLS *certificate.Options
	// Succession says which certificates may replace the present one at run time.
	Succession certificate.Succession
	// MappingRules maps a client certificate's subject to a user name; nil means the whole subject.
	MappingRules *certificate.MappingRules
	// SASL is nil unless the protocol is SASL_PLAINTEXT or SASL_SSL.
	SASL *sasl.Config
	// Proxies are those from which it takes the PROXY protocol.
	Proxies proxy.Trusted
	// Binds lists the host:port addresses to open. The first is required, and the others are opened if this machine
	// has them (::1 besides 127.0.0.1). If the first has port 0, the others use the port that it gets.
	Binds []string
	// AdvertisedHost and AdvertisedPort are what clients are told. Port 0
	// stands for the port that was bound.
	AdvertisedHost string
	AdvertisedPort uint16
	// AdvertiseAuto is set if each client is told the address that suits it. AdvertisedHost is then "".
	AdvertiseAuto bool
}

// Sockets sizes the buffers of client connections; -1 leaves it to the
// operating system.
type Sockets struct {
	SendBufferBytes    int
	ReceiveBufferBytes int
}

// Topics configures the creation and deletion of topics.
type Topics struct {
	AutoCreate  bool
	AllowDelete bool
	// DescribePartitionsMax bounds one answer to DescribeTopicPartitions.
	DescribePartitionsMax int
}

// Fetch configures fetches.
type Fetch struct {
	BytesMax    int
	SessionsMax int
	// RackAware directs consumers to an in-sync replica in their own rack.
	RackAware bool
}

// Groups configures classic groups.
type Groups struct {
	InitialRebalanceDelay time.Duration
	SessionTimeoutMin     time.Duration
	SessionTimeoutMax     time.Duration
	MembersMax            int
}

// Offsets configures how groups are spread over __consumer_offsets, and the retention of committed offsets.
type Offsets struct {
	Partitions             model.Partition
	Retention              time.Duration
	RetentionCheckInterval time.Duration
	MetadataBytesMax       int
}

// ShareState configures __share_group_state.
type ShareState struct {
	Partitions   model.Partition
	MinISR       int // 0: not set
	SegmentBytes int64
}

// Replication configures the replication of partitions.
type Replication struct {
	// LagMax is how long a follower may lag before it is removed from the ISR.
	LagMax time.Duration
}

// Storage configures the background work on logs.
type Storage struct {
	RetentionCheckInterval time.Duration
	ProducerCheckInterval  time.Duration // between two searches for expired producers
	ProducerUserBytesMax   int64         // producer.state.max.bytes.per.user; -1: by the memory
	RecoveryPointInterval  time.Duration
	CompactionEnabled      bool
	CompactionBackoff      time.Duration
	CompactionKeyMemoryMax int64 // bytes
	// ReserveBytes is the disk space to keep free in each log directory; -1 derives it from the disk's size.
	ReserveBytes int64
	// ScrubBytesPerSecond limits the background check of each log directory; 0 turns it off.
	ScrubBytesPerSecond int64
	ScrubInterval       time.Duration // the longest rest between its passes
}

// Memory is how much memory this process may use.
type Memory struct {
	// AvailableBytes is the container's limit, or else the machine's memory;
	// 0 where neither is known.
	AvailableBytes int64
	// GoLimitBytes is the Go runtime's memory limit; 0 leaves it unchanged.
	GoLimitBytes int64
}

// LogFormat is how log lines are written.
type LogFormat string

// The log formats.
const (
	LogAuto LogFormat = "auto" // text on a terminal, JSON elsewhere
	LogText LogFormat = "text"
	LogJSON LogFormat = "json"
)

// Logging says which log lines are written, and how.
type Logging struct {
	Level  slog.Level
	Format LogFormat
	// NoColor is set by the variable NO_COLOR, and disables colours even on a terminal.
	NoColor bool
}

// Ignored lists given settings that have no effect for one reason.
type Ignored struct {
	Reason string
	Names  []string // sorted
}
