package rebalance

import (
	"context"
	"io"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/balance"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Options configures a run.
type Options struct {
	client.Options
	// Cluster is a connection to use and leave open. If it is nil, one is opened.
	Cluster *client.Cluster
	Out     io.Writer
	// EndThrottleBy is the command that an interrupted run suggests for removing its throttle. The default is chronik-server's.
	EndThrottleBy string
	// Check and Planned, if set, get the plan with all remarks: Check before it is printed, and Planned after that, before anything
	// moves. An error ends the run.
	Check, Planned func(*balance.Plan) error
	// Progress, if set, gets the number of finished moves after every poll.
	Progress func(done, all int)
	// DryRun plans, and changes nothing.
	DryRun bool
	// BytesPerSecond bounds what a broker sends or receives for moves; 0 is no limit.
	BytesPerSecond int64
	// Empty lists brokers that must keep no replicas.
	Empty []model.NodeID
	// OnlyEmpty moves only the replicas of Empty. Heirs lists the brokers that should preferably get them.
	OnlyEmpty  bool
	Successors []model.NodeID
	// Topics lists the topics that may move; empty means all. The load of the others counts too.
	Topics []string
	// ReplicationFactor is the least number of replicas that partitions get. If it is 0 the
	// cluster's settings decide, except for topics whose creators have chosen fewer.
	ReplicationFactor int
	// Resize only gives the partitions of Topics exactly ReplicationFactor replicas, more or fewer than they have.
	Resize bool
	// Sample is how long traffic is measured. If it is 0, traffic does not count.
	Sample time.Duration
}

const (
	// movesMax bounds how many partitions are copied at a time. ordersMax bounds the replica reorderings or elections in
	// one request, each of which adds a record or two to the metadata log.
	movesMax, ordersMax = 50, 200
	// batchMax bounds the topics whose throttle one request changes, and the moves that Start or Cancel put in one.
	batchMax = 500
	// One roomShare-th of each disk is left free.
	roomShare = 20
)

// polls are the intervals at which the brokers are asked for progress. They start short, since small partitions move within
// milliseconds.
var polls = retry.Backoff{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond}

// session is one run, connected to the cluster.
type session struct {
	Options
	admin *client.Cluster
}

// open connects, unless Cluster is set. The caller must close the session.
func (o Options) open(ctx context.Context) (*session, error) {
	if o.Cluster != nil {
		return &session{Options: o, admin: o.Cluster}, nil
	}
	cluster, err := client.Open(ctx, o.Options)
	if err != nil {
		return nil, err
	}
	return &session{Options: o, admin: cluster}, nil
}

func (o *session) close() {
	if o.Cluster == nil {
		o.admin.Close()
	}
}
