package remote

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/chronik/chronik/internal/model"
)

// Description is the help text of both commands that balance.
const Description = `balance evens out a running cluster: after a node has joined, before one goes, or when
disks, leaders or traffic have grown apart. It says what each broker has, what it is going
to move and why, and does it, a few partitions at a time. Replicas are spread over racks
first, and then evened within 10%, for the least data to be copied. Run it again, and it
has nothing to do.

What was created when there were fewer nodes gets the copies that the cluster has room for
first: as many as default.replication.factor says, or --replication-factor. It says so before.

Ctrl+C ends it at any time: what is under way goes on, and the next run goes on from there.

With --throttle no broker sends, or is sent, more bytes a second for moves, on the average:
the next begins only when those before would have taken that long. Brokers that serve Kafka's
settings for throttled replication are also told not to be faster at any moment. A run that
was interrupted leaves these settings; --end-throttle takes them back.

It speaks Kafka's protocol, and balances other clusters, too. "balancer.enable" has chronik
do the same by itself.`

// Flags are those of both commands.
type Flags struct {
	options     Options
	empty       []string
	endThrottle bool
}

// Add adds the flags to a set.
func (b *Flags) Add(f *pflag.FlagSet) {
	f.BoolVar(&b.options.DryRun, "dry-run", false, "say what would be done, and change nothing")
	f.Int64Var(&b.options.BytesPerSecond, "throttle", 0, "`bytes` a second that a broker sends or is sent at most (0: no limit)")
	f.StringSliceVar(&b.empty, "empty", nil, "`ids` of brokers that are to have nothing")
	f.StringSliceVar(&b.options.Topics, "topics", nil, "`names` of the topics that may move (default: all)")
	f.IntVar(&b.options.ReplicationFactor, "replication-factor", 0, "`copies` that partitions are to have at least (default: what the cluster's settings say)")
	f.DurationVar(&b.options.Sample, "sample", 5*time.Second, "`time` for which it is measured what is written; 0 leaves that out")
	f.BoolVar(&b.endThrottle, "end-throttle", false, "only take back the throttle that an interrupted run has left")
}

// Options returns what the flags say. An error means that the command line is wrong.
func (b *Flags) Options() (Options, error) {
	o := b.options
	if o.BytesPerSecond < 0 || o.Sample < 0 || o.ReplicationFactor < 0 {
		return o, errors.New("--throttle, --replication-factor and --sample take no negative number")
	}
	for _, text := range b.empty {
		id, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if err != nil || id < 0 {
			return o, fmt.Errorf("--empty: %q is no broker's id", text)
		}
		o.Empty = append(o.Empty, model.NodeID(id))
	}
	return o, nil
}

// Run balances, or only ends the throttle if the flags say so.
func (b *Flags) Run(ctx context.Context, o Options) error {
	if b.endThrottle {
		return EndThrottle(ctx, o)
	}
	return Run(ctx, o)
}
