package records

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/gateway/memory"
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
	// clientBytes is about what a client holds besides its account: connections at both ends, buffers and a decompressor.
	clientBytes = 1 << 20
	// keptPartitionsMax is how many partitions' metadata fit into that.
	keptPartitionsMax = 2000
	// clientsMin leaves a client to others while one user reads and polls.
	clientsMin = 8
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

// String returns the name under which the quota's requests take turns.
func (q quota) String() string { return fmt.Sprint(q.purpose, q.principal) }

// lease is a Kafka client that one request has at a time.
type lease struct {
	*client.Cluster
	owner owner
	// account has the client's responses, and the records that are read from them.
	account *memory.Account
	// schemas is shared by the clients of an owner.
	schemas *serde.Resolver
	// partitions is how many the last metadata have described. kgo keeps those until it asks again.
	partitions atomic.Int64
	unused     *time.Timer // nil while it is in use
}

// clients lends Kafka clients. A user's reads and writes count as two users, so that neither can keep the other out.
type clients struct {
	*Options
	most int
	// turns has one for each client in use. polls has those of them that wait for a record: less than half.
	turns, polls memory.Turns
	unclosed     sync.WaitGroup // of the leases

	mu        sync.Mutex
	open      []*lease // by their last release, the latest last
	throttled map[quota]time.Time
}

func newClients(o *Options) *clients {
	most := max(min(o.ClientsMax, o.Memory.Count(clientBytes)), clientsMin)
	return &clients{Options: o, most: most, turns: memory.NewTurns(most / 2), polls: memory.NewTurns(most / 4), throttled: map[quota]time.Time{}}
}

// with lends a client of the caller to a function.
func (cs *clients) with(c *call, p purpose, use func(*lease) error) error {
	if err := cs.awaitQuota(c.Context(), quota{c.Principal, p}); err != nil {
		return err
	}
	waiting, cancel := context.WithTimeout(c.Context(), turnWaitMax)
	defer cancel()
	endTurn, err := cs.turns.Take(waiting, quota{c.Principal, p}.String())
	if err != nil {
		return cmp.Or(c.Context().Err(), rest.Errorf(http.StatusServiceUnavailable,
			"This node serves %d such requests of one user at a time, and fewer while others use it. Try again, or another node. "+
				"The number follows http.max.bytes.per.user and ulimit -n.", cs.most/2))
	}
	defer endTurn()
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
		if len(cs.open) < cs.most || l.expire() {
			break
		}
	}
	account := cs.Memory.Account(o.user.Principal.String())
	if schemas == nil {
		schemas = account.Resolver(registry)
	}
	cluster, err := client.New(account.Counting(cs.optionsFor(o)))
	if err != nil {
		return nil, err
	}
	l := &lease{Cluster: cluster, owner: o, account: account, schemas: schemas}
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
	l.account.Release()
	remove := func() { cs.open = slices.DeleteFunc(cs.open, func(other *lease) bool { return other == l }) }
	cs.mu.Lock()
	defer cs.mu.Unlock()
	remove()
	cs.open = append(cs.open, l)
	idle := idleMax
	if l.owner.purpose == forReading && l.partitions.Load() > keptPartitionsMax { // a writer would have to connect for each request
		idle = 0
	}
	l.unused = time.AfterFunc(idle, func() {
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
			err = fmt.Errorf("the node at %s cannot learn who you are: it does not reach this node's cluster port", address)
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
