package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// defaultTimeout is how long Open waits for a cluster if Options.Timeout is 0.
	defaultTimeout = 10 * time.Second
	// metadataAge is how long metadata is cached. It is kgo's minimum, because callers read what they have just changed.
	metadataAge = 10 * time.Millisecond
	// headStart is how long Open waits for one bootstrap server before it also tries the next.
	headStart = 100 * time.Millisecond
)

// Cluster is a client of a cluster. The methods of kadm.Client send admin requests. Request, and with it kmsg's
// RequestWith, sends any other.
type Cluster struct {
	*kadm.Client
	Seeds    []string // the bootstrap servers in use
	requests *kgo.Client
	options  Options
}

// Open connects to a cluster. If that fails, the error says what is wrong with each address, or is a *NoQuorumError.
func Open(ctx context.Context, o Options) (*Cluster, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	pinging, cancel := context.WithTimeout(ctx, cmp.Or(o.Timeout, defaultTimeout))
	defer cancel()
	connect := o.connect
	if o.Timeout > 0 && len(o.Servers) > 1 {
		connect = o.connectFirst
	}
	c, err := connect(pinging)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		diagnosed := o.diagnose(ctx, err)
		if errors.As(diagnosed, new(loginError)) {
			return nil, fmt.Errorf("%s %s: %w", o.origin(), o.addresses(), diagnosed)
		}
		if errors.Is(diagnosed, err) { // the addresses are not at fault
			if lost := o.lostQuorum(ctx); lost != nil {
				return nil, lost
			}
		}
		return nil, fmt.Errorf("%s %s: nobody answers as a Kafka broker: %w", o.origin(), o.addresses(), diagnosed)
	}
	return c, nil
}

// New returns a Cluster that connects at its first request.
func New(o Options) (*Cluster, error) {
	requests, err := kgo.NewClient(append(o.Kafka(), kgo.MetadataMinAge(metadataAge))...)
	if err != nil {
		return nil, err
	}
	return &Cluster{Client: kadm.NewClient(requests), Seeds: o.Servers, requests: requests, options: o}, nil
}

// connect creates a Cluster, and checks that a broker answers.
func (o Options) connect(ctx context.Context) (*Cluster, error) {
	c, err := New(o)
	if err != nil {
		return nil, err
	}
	// The handshake of a new connection ignores the context, but ends when the client is closed.
	abandon := sync.OnceFunc(c.Close)
	keep := context.AfterFunc(ctx, abandon)
	if err := c.requests.Ping(ctx); !keep() || err != nil {
		abandon()
		return nil, cmp.Or(ctx.Err(), err)
	}
	return c, nil
}

// connectFirst uses the first server that answers as the only seed, and discovers the other nodes from it. With all
// servers as seeds, kgo would wait for one that hangs, now and again later.
func (o Options) connectFirst(ctx context.Context) (*Cluster, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reached, failures := make([]*Cluster, len(o.Servers)), make([]error, len(o.Servers))
	var trying sync.WaitGroup
	for i := 0; i < len(o.Servers) && ctx.Err() == nil; i++ {
		one, ended := o, make(chan struct{})
		one.Servers = o.Servers[i : i+1]
		trying.Go(func() {
			defer close(ended)
			reached[i], failures[i] = one.connect(ctx)
			if failures[i] == nil {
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

// Metadata describes some topics, or all, as a node has them now. kadm's method may answer from kgo's cache.
// That cache can be older than the caller's last change, and its list of all topics omits evicted ones.
func (c *Cluster) Metadata(ctx context.Context, topics ...string) (kadm.Metadata, error) {
	return c.Client.Metadata(kadm.WithAuthorizedOps(ctx), topics...) // its only way past the cache
}

// ListBrokers returns the live brokers, by id. kadm's method also fetches all topics, and leaves them in kgo's cache.
func (c *Cluster) ListBrokers(ctx context.Context) (kadm.BrokerDetails, error) {
	if _, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, c); err != nil {
		return nil, err
	}
	known, err := c.BrokerMetadata(ctx) // from the answer above
	return known.Brokers, err
}

// Broker returns a Requestor that sends requests to one node.
func (c *Cluster) Broker(node int32) kmsg.Requestor { return c.requests.Broker(int(node)) }

// KnownBrokers returns the brokers of the last Metadata response, without a request.
func (c *Cluster) KnownBrokers() []*kgo.Broker { return c.requests.DiscoveredBrokers() }

// Listens reports whether an address accepts connections. It sends no request.
func (c *Cluster) Listens(ctx context.Context, address string) bool {
	return c.options.Listens(ctx, address)
}

// Request implements kmsg.Requestor.
func (c *Cluster) Request(ctx context.Context, r kmsg.Request) (kmsg.Response, error) {
	return c.requests.Request(ctx, r)
}

// Seed returns a Requestor for the first of Seeds. It needs no metadata, so it also reaches a node that is fenced or partitioned.
func (c *Cluster) Seed() kmsg.Requestor { return c.requests.SeedBrokers()[0] }

// APIVersions asks a broker which APIs it serves.
func APIVersions(ctx context.Context, broker kmsg.Requestor) (*kmsg.ApiVersionsResponse, error) {
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName, r.ClientSoftwareVersion = "chronik", "unknown"
	return r.RequestWith(ctx, broker)
}

// LacksAPI reports whether a broker says that it does not serve an API. It explains a failed request, since kgo does not export
// its error for that.
func LacksAPI(ctx context.Context, broker kmsg.Requestor, key int16) bool {
	resp, err := APIVersions(ctx, broker)
	return err == nil && resp.ErrorCode == 0 &&
		!slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key })
}

// OrUnsupported returns kerr.UnsupportedVersion if a broker lacks the API with the given key, and otherwise err.
func OrUnsupported(ctx context.Context, broker kmsg.Requestor, key int16, err error) error {
	if LacksAPI(ctx, broker, key) {
		return kerr.UnsupportedVersion
	}
	return err
}
