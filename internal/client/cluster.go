package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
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
	// headStart is how long a server is waited for before the next is tried as well.
	headStart = 100 * time.Millisecond
)

// Cluster is a client of a cluster. The methods of kadm.Client are its administrative
// requests; Request, and with it RequestWith of package kmsg, carries any other.
type Cluster struct {
	*kadm.Client
	Seeds    []string // the servers that it was reached by
	requests *kgo.Client
}

// Open reaches a cluster, or says why it cannot be reached.
func Open(ctx context.Context, o Options) (*Cluster, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	pinging, cancel := context.WithTimeout(ctx, cmp.Or(o.Timeout, answerMax))
	defer cancel()
	reach := o.reach
	if o.Timeout > 0 && len(o.Servers) > 1 {
		reach = o.reachFirst
	}
	c, err := reach(pinging)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err = o.diagnose(ctx, err); errors.As(err, new(loginError)) {
			return nil, fmt.Errorf("%s %s: %w", o.origin(), o.addresses(), err)
		}
		return nil, fmt.Errorf("%s %s: nobody answers as a Kafka broker: %w", o.origin(), o.addresses(), err)
	}
	return c, nil
}

// New is a cluster that is not reached before the first request.
func New(o Options) (*Cluster, error) {
	requests, err := kgo.NewClient(append(o.Kafka(), kgo.MetadataMinAge(metadataAge))...)
	if err != nil {
		return nil, err
	}
	return &Cluster{Client: kadm.NewClient(requests), Seeds: o.Servers, requests: requests}, nil
}

func (o Options) reach(ctx context.Context) (*Cluster, error) {
	c, err := New(o)
	if err != nil {
		return nil, err
	}
	// A new connection's first exchange heeds no context, but it ends with the client.
	abandon := sync.OnceFunc(c.Close)
	keep := context.AfterFunc(ctx, abandon)
	if err := c.requests.Ping(ctx); !keep() || err != nil {
		abandon()
		return nil, cmp.Or(ctx.Err(), err)
	}
	return c, nil
}

// reachFirst takes the first server that answers as the only seed, and learns the other nodes
// from it. With all as seeds, kgo would wait for one that hangs, now and again later.
func (o Options) reachFirst(ctx context.Context) (*Cluster, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reached, failures := make([]*Cluster, len(o.Servers)), make([]error, len(o.Servers))
	var trying sync.WaitGroup
	for i := 0; i < len(o.Servers) && ctx.Err() == nil; i++ {
		one, ended := o, make(chan struct{})
		one.Servers = o.Servers[i : i+1]
		trying.Go(func() {
			defer close(ended)
			if reached[i], failures[i] = one.reach(ctx); failures[i] == nil {
				cancel()
			}
		})
		select {
		case <-ended:
		case <-time.After(headStart):
		}
	}
	trying.Wait()
	first := cmp.Or(reached...)
	if first == nil {
		return nil, cmp.Or(failures[0], ctx.Err())
	}
	for _, c := range reached {
		if c != nil && c != first {
			c.Close()
		}
	}
	return first, nil
}

// Broker carries requests to one node.
func (c *Cluster) Broker(node int32) kmsg.Requestor { return c.requests.Broker(int(node)) }

// Request implements kmsg.Requestor.
func (c *Cluster) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	return c.requests.Request(ctx, r)
}
