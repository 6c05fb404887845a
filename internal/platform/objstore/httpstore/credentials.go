package httpstore

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// rereadAfter is how long credentials without an expiry are used, so that a file can be changed. It also spaces the
	// attempts to renew those that are still valid.
	rereadAfter = time.Minute
	// fetchTimeMax leaves the call that renews some time for its own request.
	fetchTimeMax = 15 * time.Second
	// rejectedPause spaces the renewals of credentials that the store rejects, since token services limit their rates.
	rejectedPause = 5 * time.Second
)

// Fetch gets credentials, and the time when they expire, which is zero if they do not.
type Fetch[T any] func(ctx context.Context) (T, time.Time, error)

// Credentials renews credentials when half of their lifetime is over. The call that notices does so, while the others go
// on with the old ones. Those also serve for as long as they are valid if renewing fails.
type Credentials[T any] struct {
	fetch    Fetch[T]
	fetching chan struct{} // a lock that a context can give up
	rejected time.Time     // when Renew last fetched; guarded by fetching
	current  atomic.Pointer[lease[T]]
}

type lease[T any] struct {
	value          T
	renew, expires time.Time
}

func (l *lease[T]) valid() bool {
	return l != nil && (l.expires.IsZero() || time.Now().Before(l.expires))
}

// NewCredentials fetches nothing yet.
func NewCredentials[T any](fetch Fetch[T]) *Credentials[T] {
	return &Credentials[T]{fetch: fetch, fetching: make(chan struct{}, 1)}
}

// Last returns what Get has last returned, without waiting.
func (c *Credentials[T]) Last() (value T) {
	if l := c.current.Load(); l != nil {
		value = l.value
	}
	return value
}

// Get returns valid credentials.
func (c *Credentials[T]) Get(ctx context.Context) (none T, err error) {
	old := c.current.Load()
	if old.valid() && (time.Now().Before(old.renew) || len(c.fetching) > 0) {
		return old.value, nil
	}
	select {
	case c.fetching <- struct{}{}:
		defer func() { <-c.fetching }()
	case <-ctx.Done():
		return none, ctx.Err()
	}
	if l := c.current.Load(); l != old && l.valid() {
		return l.value, nil
	}
	return c.replace(ctx, old)
}

// Renew replaces credentials that the store has rejected before their time. If that fails, they stay.
func (c *Credentials[T]) Renew(ctx context.Context) {
	select {
	case c.fetching <- struct{}{}:
		defer func() { <-c.fetching }()
	case <-ctx.Done():
		return
	}
	if time.Since(c.rejected) >= rejectedPause {
		_, _ = c.replace(ctx, c.current.Load()) // the caller reports the rejection
		c.rejected = time.Now()
	}
}

// replace fetches credentials. The caller holds fetching.
func (c *Credentials[T]) replace(ctx context.Context, old *lease[T]) (none T, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeMax)
	defer cancel()
	value, expires, err := c.fetch(ctx)
	renew := time.Now().Add(rereadAfter)
	switch {
	case err == nil && !expires.IsZero() && time.Until(expires) <= 0: // the clock may be ahead, so the store decides
		expires = renew
	case err == nil && !expires.IsZero():
		renew = time.Now().Add(max(time.Until(expires)/2, rereadAfter))
	case err != nil && old.valid():
		value, expires = old.value, old.expires
	case err != nil:
		return none, err
	}
	c.current.Store(&lease[T]{value: value, renew: renew, expires: expires})
	return value, nil
}
