package remote

import (
	"context"
	"io"
	"time"

	"github.com/chronik/chronik/internal/balance"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/model"
)

// Options say what to do.
type Options struct {
	client.Options
	// Cluster is a connection to use and leave open. If it is nil, one is opened.
	Cluster *client.Cluster
	Out     io.Writer
	// EndThrottleBy is the command that an interrupted run names for removing its throttle. The
	// default is that of chronik-server.
	EndThrottleBy string
	// Planned, if set, gets the plan with all remarks before anything moves. Its error ends the run.
	Planned func(*balance.Plan) error
	// Progress, if set, gets the number of finished moves after every look at them.
	Progress func(done, all int)
	// DryRun plans, and changes nothing.
	DryRun bool
	// BytesPerSecond bounds what a broker sends or receives for moves; 0 is no limit.
	BytesPerSecond int64
	// Empty lists brokers that must keep no replicas.
	Empty []model.NodeID
	// OnlyEmpty leaves all other replicas where they are. Heirs get those of Empty first.
	OnlyEmpty bool
	Heirs     []model.NodeID
	// Topics lists the topics that may move; empty means all. The load of the others counts too.
	Topics []string
	// ReplicationFactor is the least number of replicas that partitions get. If it is 0 the
	// cluster's settings decide, except for topics whose creators have chosen fewer.
	ReplicationFactor int
	// Sample is how long traffic is measured. If it is 0, traffic does not count.
	Sample time.Duration
}

const (
	// movesMax bounds how many partitions are copied at a time. ordersMax bounds how many are
	// reordered, or get an election, by one request: each takes a record or two in the
	// metadata log.
	movesMax, ordersMax = 50, 200
	// roomShare of a disk is left free.
	roomShare = 20
	// look is the interval at which brokers are asked for progress.
	look = 500 * time.Millisecond
)

// session is one run, connected to the cluster.
type session struct {
	Options
	admin *client.Cluster
}

// open returns a session, which is closed when it is not needed any more.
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
