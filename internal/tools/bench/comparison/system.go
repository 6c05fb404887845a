package comparison

import (
	"context"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/report"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

// System is a broker implementation to be measured.
type System interface {
	Describe(ctx context.Context) (report.System, error)
	// Cluster makes nodes on empty directories, none of which runs yet.
	Cluster(ctx context.Context, l Layout) (Cluster, error)
	// Node starts a single node on an empty directory, and returns when clients can use it.
	Node(ctx context.Context, s Security) (Node, error)
}

// Security is the security configuration of a single node.
type Security int

// The two that are compared.
const (
	TLSAlone Security = iota // no login, no authorizer, no quota
	Secured                  // SASL_SSL, 1,000 ACLs and quotas; clients may use SecuredTopics
)

func (s Security) String() string { return [...]string{"TLS alone", "secured"}[s] }

// Nodes are the processes that a load runs against. Their methods are called one at a time, but for ProbeDisk.
type Nodes interface {
	// Bootstrap returns the addresses of all nodes.
	Bootstrap() []string
	// Usage returns the resource use of the running nodes so far.
	Usage() (Usage, error)
	// DropCaches writes the nodes' files to disk, and evicts them from the page cache where possible. This keeps a shape
	// from paying for the write-back and the memory of earlier ones. On a virtual machine fresh memory may be slow too:
	// beyond 14 of 24 GB, the first use of a page took 7 times as long.
	DropCaches(ctx context.Context) error
	// LimitDisk allows each node so many disk writes a second. 0 lifts the limit. The first call moves the nodes into cgroups,
	// which Close removes, and fails if the machine has none to give.
	LimitDisk(writes int) error
	// ProbeDisk writes and fsyncs a little on the nodes' disk, again and again until ctx ends.
	ProbeDisk(ctx context.Context) ([]DiskSync, error)
	// DeleteTopic deletes a topic, if it exists, and returns when its files are gone.
	DeleteTopic(ctx context.Context, topic string) error
	// Close ends the nodes and removes what they have written. It may be called in any
	// state.
	Close() error
}

// Node is a running single node with TLS.
type Node interface {
	Nodes
	// CommandConfig returns the path of the clients' properties file.
	CommandConfig() string
	// Sync writes the node's files to disk, and leaves them in the page cache.
	Sync(ctx context.Context) error
}

// Cluster is the nodes of a Layout.
type Cluster interface {
	Nodes
	// Start starts all nodes, and returns the time until the first record was acknowledged, in a topic with a replica on
	// each node.
	Start(ctx context.Context) (time.Duration, error)
	// LoseLeader takes a partition's leader away from a client with default settings, and returns the longest time between two of its
	// acknowledgements. When it returns, the node is running and in the ISR again.
	LoseLeader(ctx context.Context, how Loss) (time.Duration, error)
}

// Loss is a way to lose a node.
type Loss int

// The losses.
const (
	KilledProcess Loss = iota // its kernel closes its connections
	DeadMachine               // nothing answers, and nothing closes its connections
)

// Load runs a shape against a cluster. The result includes the start and length of the measured time.
type Load func(ctx context.Context, bootstrap []string, s Shape) (result.Result, error)
