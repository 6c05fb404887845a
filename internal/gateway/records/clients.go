package records

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/serde"
)

const (
	// ClientID is what quotas and the audit log see.
	ClientID = "chronik-http"
	// idleMax is how long a client stays open after its last use.
	idleMax = time.Minute
	// turnWaitMax is how long a request waits for a client, and throttleWaitMax how long for its quota.
	turnWaitMax     = 10 * time.Second
	throttleWaitMax = time.Second
)

// purpose tells apart the clients of a caller, because reading and writing have their own quotas.
type purpose int8

const (
	forReading purpose = iota
	forWriting
)

// owner is who may use a client.
type owner struct {
	user    forward.User
	purpose purpose
}

// quota is what a broker has throttled.
type quota struct {
	principal model.Principal
	purpose   purpose
}

// lease is a Kafka client that one request has at a time.
type lease struct {
	*client.Cluster
	owner owner
	// schemas is shared by the clients of an owner.
	schemas  *serde.Resolver
	producer producer
	unused   *time.Timer // nil while it is in use
}

// clients lends Kafka clients. Reads may have three quarters of them, so that long polls cannot keep producers out.
type clients struct {
	*Options
	turns, readTurns chan struct{}  // semaphores
	unclosed         sync.WaitGroup // of the leases

	mu        sync.Mutex
	open      []*lease // by their last release, the latest last
	throttled map[quota]time.Time
}

func newClients(o *Options) *clients {
	return &clients{
		Options: o, turns: make(chan struct{}, o.ClientsMax), readTurns: make(chan struct{}, o.ClientsMax*3/4),
		throttled: map[quota]time.Time{},
	}
}

// with lends a client of the caller to a function.
func (cs *clients) with(c *call, p purpose, use func(*lease) error) error {
	if err := cs.awaitQuota(c.Context(), quota{c.Principal, p}); err != nil {
		return err
	}
	needed := []chan struct{}{cs.readTurns, cs.turns}
	if p == forWriting {
		needed = needed[1:]
	}
	late := time.After(turnWaitMax)
	for _, turns := range needed {
		select {
		case turns <- struct{}{}:
			defer func() { <-turns }()
		case <-late:
			return rest.Errorf(http.StatusServiceUnavailable, "This node is busy with %d such requests. Try again, or another node.", cap(turns))
		case <-c.Context().Done():
			return c.Context().Err()
		}
	}
	l, err := cs.take(owner{forward.User{Address: c.Address, Principal: c.Principal, Claim: c.Claim}, p}, c.Registry)
	if err != nil {
		return err
	}
	defer cs.release(l)
	return use(l)
}

// take returns an idle client of the owner, or else a new one, for which another owner's may have to go.
func (cs *clients) take(o owner, registry rest.Transport) (*lease, error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	var schemas *serde.Resolver
	for _, l := range slices.Backward(cs.open) {
		if l.owner != o {
			continue
		}
		schemas = l.schemas
		if l.unused != nil && l.unused.Stop() {
			l.unused = nil
			return l, nil
		}
	}
	for _, l := range cs.open {
		if len(cs.open) < cs.ClientsMax || l.expire() {
			break
		}
	}
	if schemas == nil {
		schemas = serde.New(registry)
	}
	cluster, err := client.New(cs.optionsFor(o))
	if err != nil {
		return nil, err
	}
	l := &lease{Cluster: cluster, owner: o, schemas: schemas}
	cs.open = append(cs.open, l)
	cs.unclosed.Add(1)
	return l, nil
}

// expire makes an idle client close now, and reports whether it has. The caller holds the lock.
func (l *lease) expire() bool {
	idle := l.unused != nil && l.unused.Stop()
	if idle {
		l.unused.Reset(0)
		l.unused = nil
	}
	return idle
}

func (cs *clients) release(l *lease) {
	remove := func() { cs.open = slices.DeleteFunc(cs.open, func(other *lease) bool { return other == l }) }
	cs.mu.Lock()
	defer cs.mu.Unlock()
	remove()
	cs.open = append(cs.open, l)
	l.unused = time.AfterFunc(idleMax, func() {
		defer cs.unclosed.Done()
		cs.mu.Lock()
		remove()
		cs.mu.Unlock()
		l.Close()
	})
}

func (cs *clients) close() {
	cs.mu.Lock()
	for _, l := range cs.open {
		l.expire()
	}
	cs.mu.Unlock()
	cs.unclosed.Wait()
}

func (cs *clients) optionsFor(o owner) client.Options {
	options := cs.Gate.Anonymous().Options
	options.ID = ClientID
	options.Tuning = append(options.Tuning, kgo.WithHooks(throttleHook{cs, quota{o.user.Principal, o.purpose}}))
	if cs.Tickets == nil {
		return options
	}
	dial := options.Dial
	options.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		accepted, err := cs.Tickets.Present(ctx, conn, cs.Node, o.user)
		if err == nil && !accepted {
			err = fmt.Errorf("the node at %s cannot learn who you are: it runs an older release, or does not reach this node's "+
				"cluster port", address)
		}
		if err != nil {
			conn.Close()
			return nil, err
		}
		return conn, nil
	}
	return options
}

// throttleHook remembers a throttle for all of a user's clients. A broker holds back only the connection that it has
// throttled, and the next request may get another.
type throttleHook struct {
	clients *clients
	quota   quota
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (h throttleHook) OnBrokerThrottle(_ kgo.BrokerMetadata, interval time.Duration, _ bool) {
	cs, now := h.clients, time.Now()
	cs.mu.Lock()
	defer cs.mu.Unlock()
	maps.DeleteFunc(cs.throttled, func(_ quota, until time.Time) bool { return until.Before(now) })
	if until := now.Add(interval); until.After(cs.throttled[h.quota]) {
		cs.throttled[h.quota] = until
	}
}

// throttle returns how long a user is still throttled.
func (cs *clients) throttle(q quota) time.Duration {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return time.Until(cs.throttled[q])
}

// awaitQuota waits for the end of a short throttle, and fails for a long one.
func (cs *clients) awaitQuota(ctx context.Context, q quota) error {
	wait := cs.throttle(q)
	if wait > throttleWaitMax {
		return throttledError(wait)
	}
	if wait <= 0 {
		return nil
	}
	return retry.Sleep(ctx, wait)
}
