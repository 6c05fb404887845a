package oauth

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// fetchPause is the minimum time between fetches that tokens or the refresh cause. Anybody can send a token with
	// an unknown key, and must not be able to flood the provider that way.
	fetchPause = time.Second
	// backoffMin keeps a backoff of zero from spinning.
	backoffMin = 10 * time.Millisecond
)

// keyring holds the provider's most recently fetched keys.
type keyring struct {
	source                   source
	backoffFirst, backoffMax time.Duration
	logger                   *slog.Logger

	begun  atomic.Int64 // how many fetches have begun
	held   atomic.Pointer[heldKeys]
	wanted chan struct{} // has a value if a token waits for a fetch
}

// heldKeys is the immutable outcome of a fetch.
type heldKeys struct {
	published
	fetch    int64         // the fetch's sequence number, from 1
	failed   bool          // if set, keys are those of the previous fetch
	replaced chan struct{} // closed when the next fetch has ended
}

func newKeyring(from source, c Config, logger *slog.Logger) *keyring {
	r := &keyring{source: from, backoffFirst: max(c.RetryBackoff, backoffMin), logger: logger, wanted: make(chan struct{}, 1)}
	r.backoffMax = max(c.RetryBackoffMax, r.backoffFirst)
	r.held.Store(&heldKeys{replaced: make(chan struct{})})
	return r
}

// awaitNext asks for a fetch, and reports whether held was replaced before ctx ended.
func (r *keyring) awaitNext(ctx context.Context, held *heldKeys) bool {
	select {
	case r.wanted <- struct{}{}:
	default:
	}
	select {
	case <-held.replaced:
		return true
	case <-ctx.Done():
		return false
	}
}

func (r *keyring) run(ctx context.Context) {
	backoff := r.backoffFirst
	for ctx.Err() == nil {
		if r.tryFetch(ctx) {
			backoff = r.backoffFirst
			r.sleep(ctx, max(r.source.refresh, fetchPause))
		} else {
			r.sleep(ctx, backoff)
			backoff += min(backoff, r.backoffMax-backoff)
		}
	}
}

// sleep waits for d. A waiting token cuts it short, but not below fetchPause.
func (r *keyring) sleep(ctx context.Context, d time.Duration) {
	over := time.After(d)
	_ = retry.Sleep(ctx, min(d, fetchPause))
	select {
	case <-over:
	case <-r.wanted:
	case <-ctx.Done():
	}
}

func (r *keyring) tryFetch(ctx context.Context) bool {
	select {
	case <-r.wanted: // this fetch serves everybody who has asked so far
	default:
	}
	last := r.held.Load()
	next := &heldKeys{fetch: r.begun.Add(1), replaced: make(chan struct{})}
	var err error
	if next.published, err = r.source.fetch(ctx); err != nil {
		next.published, next.failed = last.published, true
	}
	changed := last.fetch == 0 || last.failed != next.failed || !slices.Equal(last.keys.ids(), next.keys.ids())
	if changed && ctx.Err() == nil {
		r.report(next.keys, err)
	}
	for _, key := range next.dropped {
		if !slices.Contains(last.dropped, key) {
			r.reportDropped(ctx, key)
		}
	}
	r.held.Store(next)
	close(last.replaced)
	return err == nil
}

func (r *keyring) report(keys keySet, err error) {
	switch {
	case err != nil:
		r.logger.Warn("The OAuth provider's keys cannot be fetched; those that are known stay in use",
			"setting", urlSetting, "known", len(keys), "error", err)
	case len(keys) == 0:
		r.logger.Warn("The OAuth provider publishes no usable key; every token is refused", "setting", urlSetting)
	default:
		r.logger.Info("Fetched the OAuth provider's keys", "ids", keys.ids())
	}
}

func (r *keyring) reportDropped(ctx context.Context, key droppedKey) {
	level := slog.LevelWarn
	if key.reason == notForSigning { // Keycloak always publishes one
		level = slog.LevelInfo
	}
	r.logger.Log(ctx, level, "A key of the OAuth provider is not used", "id", key.id, "reason", key.reason)
}
