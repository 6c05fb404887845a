package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// answerMax is how long a cluster may take to answer what any cluster answers at once.
	answerMax = 10 * time.Second
	// metadataAge is for how long metadata is not asked for again: the least that kgo takes, since
	// callers look at what they have just changed.
	metadataAge = 10 * time.Millisecond
)

// Cluster is a cluster that has answered. The methods of kadm.Client are its administrative
// requests; Request, and with it RequestWith of package kmsg, carries any other.
type Cluster struct {
	*kadm.Client
	requests *kgo.Client
}

// Open reaches a cluster, or says why it cannot be reached.
func Open(ctx context.Context, o Options) (*Cluster, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	requests, err := kgo.NewClient(append(o.Kafka(), kgo.MetadataMinAge(metadataAge))...)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", o.origin(), err)
	}
	pinging, cancel := context.WithTimeout(ctx, cmp.Or(o.Timeout, answerMax))
	defer cancel()
	if err := requests.Ping(pinging); err != nil {
		requests.Close()
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err = o.diagnose(ctx, err); errors.As(err, new(loginError)) {
			return nil, fmt.Errorf("%s %s: %w", o.origin(), o.addresses(), err)
		}
		return nil, fmt.Errorf("%s %s: nobody answers as a Kafka broker: %w", o.origin(), o.addresses(), err)
	}
	return &Cluster{Client: kadm.NewClient(requests), requests: requests}, nil
}

// Broker carries requests to one node.
func (c *Cluster) Broker(node int32) kmsg.Requestor { return c.requests.Broker(int(node)) }

// Request implements kmsg.Requestor.
func (c *Cluster) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	return c.requests.Request(ctx, r)
}
