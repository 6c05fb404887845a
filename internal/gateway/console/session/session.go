package session

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/login"
	"github.com/chronik/chronik/internal/gateway/memory"
)

const (
	// clientIdleMax is how long a session's Kafka client stays open after its last use.
	clientIdleMax = time.Minute
	// addressesMax bounds the clients of a session. It has one for each address that its browser comes from.
	addressesMax = 4
)

// idleClient is a client with the timer that closes it.
type idleClient struct {
	*client.Cluster
	unused *time.Timer
}

// Session is one login. Its methods may be called concurrently.
type Session struct {
	Principal string
	Options   client.Options

	ctx context.Context
	end context.CancelCauseFunc

	checking sync.Mutex
	check    func(context.Context) error

	clients sync.WaitGroup // the clients that are not closed yet

	mu             sync.Mutex
	lifetime       Lifetime
	began, touched time.Time
	expiry         *time.Timer // nil: the session does not expire
	byAddress      map[netip.Addr]idleClient
	responses      *memory.Account // of those clients
	requests       int             // that use them
}

func newSession(who login.Identity) *Session {
	s := &Session{Principal: who.Principal, Options: who.Options, check: who.Check, began: time.Now(), touched: time.Now()}
	s.byAddress = make(map[netip.Addr]idleClient)
	s.ctx, s.end = context.WithCancelCause(context.Background())
	return s
}

func (s *Session) expireBy(l Lifetime) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lifetime, s.expiry = l, time.AfterFunc(min(l.Idle, l.Max), func() { s.end(ErrEnded) })
}

// Context ends with the session. Its cause is ErrEnded or ErrStopping.
func (s *Session) Context() context.Context { return s.ctx }

// Touch records user activity, which restarts the idle timeout.
func (s *Session) Touch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.touched = time.Now()
	if s.expiry != nil && s.expiry.Stop() {
		s.expiry.Reset(min(s.lifetime.Idle, s.lifetime.Max-time.Since(s.began)))
	}
}

func (s *Session) lastTouched() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.touched
}

// Check ends the session if its credentials are no longer valid. It also fails if it cannot find out.
func (s *Session) Check() (err error) {
	s.checking.Lock()
	defer s.checking.Unlock()
	if s.ctx.Err() == nil {
		// Do not use a request's context: a cancelled refresh may already have used up its refresh token.
		if err = s.check(s.ctx); errors.Is(err, login.ErrRefused) {
			s.end(ErrEnded)
		}
	}
	return cmp.Or(context.Cause(s.ctx), err)
}

// Use returns the account that has the responses of the session's clients. They count until no request uses the session.
func (s *Session) Use(b *memory.Budget) (responses *memory.Account, done func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.responses == nil {
		s.responses = b.Account(s.Principal)
	}
	s.requests++
	return s.responses, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.requests--
		if s.requests == 0 {
			s.responses.Release()
		}
	}
}

// Cluster returns the session's client for a browser's address, and creates it from o if there is none. It stays open
// for clientIdleMax, or until the session ends.
func (s *Session) Cluster(browser netip.Addr, o client.Options) (*client.Cluster, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := context.Cause(s.ctx); err != nil {
		return nil, err
	}
	switch c, found := s.byAddress[browser]; {
	case found && c.unused.Stop():
		c.unused.Reset(clientIdleMax)
		return c.Cluster, nil
	case !found && len(s.byAddress) >= addressesMax:
		return nil, endpoint.Errorf(http.StatusTooManyRequests, "Your session is in use from %d other addresses. Wait a minute. "+
			"Behind several proxies, add them all to console.trusted.proxies.", addressesMax)
	}
	opened, err := client.New(o)
	if err != nil {
		return nil, err
	}
	s.clients.Add(1)
	s.byAddress[browser] = idleClient{opened, time.AfterFunc(clientIdleMax, func() { s.closeClient(browser, opened) })}
	return opened, nil
}

func (s *Session) closeClient(browser netip.Addr, c *client.Cluster) {
	defer s.clients.Done()
	c.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byAddress[browser].Cluster == c {
		delete(s.byAddress, browser)
	}
}

// release stops the timers and closes the clients, after the session has ended.
func (s *Session) release() {
	s.mu.Lock()
	if s.expiry != nil {
		s.expiry.Stop()
	}
	for _, c := range s.byAddress {
		if c.unused.Stop() {
			c.unused.Reset(0)
		}
	}
	s.mu.Unlock()
	s.clients.Wait()
}
