package config

import (
	"log/slog"
	"maps"
	"time"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/audit"
	"github.com/chronik/chronik/internal/certificate"
	"github.com/chronik/chronik/internal/console"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/credential"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/quota"
	"github.com/chronik/chronik/internal/sasl"
	"github.com/chronik/chronik/internal/server"
)

// Config is everything that is settled before a broker starts.
type Config struct {
	NodeID model.NodeID
	// ClusterID is the id for a cluster that this node begins; "": a random one.
	ClusterID string
	// InImage: the node runs in chronik's container image.
	InImage bool
	// NotifySocket is where systemd waits to hear that the node is ready; "": nowhere.
	NotifySocket string
	// Rack is "" where the broker has none.
	Rack string
	// DataDir has what belongs to the node as a whole, as it was given.
	DataDir string
	// LogDirs are those that hold partitions, as they were given: one at least, each
	// once. The data directory may be one of them.
	LogDirs []string
	// Listeners is not empty, and sorted as they were given. The first is the
	// one that others of the cluster are told of.
	Listeners []Listener
	// Cluster is how the node is one of a cluster; nil where it is a cluster of
	// its own, without a port for other nodes.
	Cluster *Cluster
	// Alone is what counts in place of all this where the data directory is of a cluster
	// of this node alone; nil: the same.
	Alone *Config
	Admin Admin
	// Console is nil where none is served.
	Console *console.Config
	// Authorizer is nil where every client may do everything.
	Authorizer *acl.Config
	Tokens     credential.TokenConfig
	Quotas     quota.Config
	Audit      audit.Config
	// Limits bounds what clients can make the server hold.
	Limits  server.Limits
	Sockets Sockets
	Topics  Topics
	Fetch   Fetch
	Groups  Groups
	Offsets Offsets
	// ShareState says how __share_group_state is created. The other settings of consumer, share
	// and streams groups are read from Static, below those of each group.
	ShareState ShareState
	// Transactions also says how __transaction_state is created.
	Transactions transaction.Config
	Replication  Replication
	Storage      Storage
	Memory       Memory
	Log          Logging
	// Static holds the broker settings that were given, by name, as
	// DescribeConfigs shows them (settings.Layers.Static). It has no secret.
	Static map[string]string
	// Ignored lists the given settings that do nothing, by reason.
	Ignored []Ignored
	// Warnings are sentences about what somebody may rely on, or be harmed by:
	// that access is not controlled, or that a port is open to everybody.
	Warnings []string
	// Refusals are sentences about what was asked for and is not given, such as a
	// protection; each says what to write. They stop the start of a node whose data
	// directory is new. One that has data goes on, and is warned of them at every start:
	// only the broker knows which it is.
	Refusals []string
}

// asAlone is the same configuration for a cluster of this node alone.
func (c *Config) asAlone(decided *clustering) *Config {
	alone := *c
	alone.Cluster, alone.Refusals, alone.Static = nil, decided.refusals, maps.Clone(c.Static)
	return &alone
}

// Listener is one address that clients reach the broker at.
type Listener struct {
	Name     string // upper case, such as PLAINTEXT
	Protocol server.Protocol
	// TLS is nil of a listener that speaks neither SSL nor SASL_SSL.
	TLS *certificate.Options
	// MappingRules make a user of a client's certificate; nil: its whole subject.
	MappingRules *certificate.MappingRules
	// SASL is nil of a listener that speaks neither SASL_PLAINTEXT nor SASL_SSL.
	SASL *sasl.Config
	// Binds are the addresses to open, as host:port: the first must open, the
	// others are opened where this machine has them (::1 besides 127.0.0.1).
	// Where the first has port 0, the others take the port it was given.
	Binds []string
	// AdvertisedHost and AdvertisedPort are what clients are told. Port 0
	// stands for the port that was bound.
	AdvertisedHost string
	AdvertisedPort uint16
	// AdvertiseAuto: each client is told the address that suits it, and
	// AdvertisedHost is "".
	AdvertiseAuto bool
}

// Sockets sizes the buffers of client connections; -1 leaves it to the
// operating system.
type Sockets struct {
	SendBufferBytes    int
	ReceiveBufferBytes int
}

// Topics says how topics come and go.
type Topics struct {
	DefaultPartitions        model.Partition
	DefaultReplicationFactor int16
	AutoCreate               bool
	AllowDelete              bool
	// DescribePartitionsMax bounds one answer to DescribeTopicPartitions.
	DescribePartitionsMax int
}

// Fetch bounds what is fetched.
type Fetch struct {
	BytesMax    int
	SessionsMax int
	// RackAware: consumers are told of a replica in sync in their own rack.
	RackAware bool
}

// Groups bounds the groups of consumers.
type Groups struct {
	InitialRebalanceDelay time.Duration
	SessionTimeoutMin     time.Duration
	SessionTimeoutMax     time.Duration
	MembersMax            int
}

// Offsets is about __consumer_offsets.
type Offsets struct {
	Partitions             model.Partition
	ReplicationFactor      int16
	SegmentBytes           int64
	Retention              time.Duration
	RetentionCheckInterval time.Duration
	MetadataBytesMax       int
}

// ShareState is about __share_group_state.
type ShareState struct {
	Partitions        model.Partition
	ReplicationFactor int16
	MinISR            int // 0: not set
	SegmentBytes      int64
}

// Replication is about the replicas of a partition.
type Replication struct {
	// LagMax is how long one may lag before it is no longer in sync.
	LagMax time.Duration
}

// Storage is about what is done with the logs in the background.
type Storage struct {
	RetentionCheckInterval time.Duration
	CheckpointInterval     time.Duration
	CompactionEnabled      bool
	CompactionBackoff      time.Duration
	CompactionKeyMemoryMax int64 // bytes
	// ReserveBytes is what is kept free of each log directory's disk; -1: by its size.
	ReserveBytes int64
}

// Memory is what this process may use.
type Memory struct {
	// AvailableBytes is the container's limit, or else the machine's memory;
	// 0 where neither is known.
	AvailableBytes int64
	// GoLimitBytes is what the Go runtime should stay below; 0 to leave it.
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
	// NoColor is set where NO_COLOR is: no colours, even on a terminal.
	NoColor bool
}

// Ignored are settings of Kafka's that were given and do nothing.
type Ignored struct {
	Reason string
	Names  []string // sorted
}
