package objstore

import (
	"context"
	"errors"
	"io"
	"iter"
	"time"

	"github.com/chronik/chronik/internal/platform/retry"
)

// Transient reports whether an error of a Store may pass by itself. Such an error says nothing about the object.
func Transient(err error) bool {
	_, refused := errors.AsType[*RefusedError](err)
	return err != nil && !refused && !concernsOnlyObjects(err) && !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrTooLarge) &&
		!errors.Is(err, io.ErrUnexpectedEOF) && !retry.IsPermanent(err)
}

// Retrying returns a store that repeats each call until it has been failing with Transient errors for limit, and then
// returns the last error. It does not end a call that hangs, so store should be a Meter.
func Retrying(store Store, limit time.Duration) Store { return retrying{store: store, limit: limit} }

type retrying struct {
	store Store
	limit time.Duration
}

func (r retrying) do(ctx context.Context, attempt func() error) error {
	var failingSince time.Time
	return retry.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}.Do(ctx, func(err error) bool {
		if failingSince.IsZero() {
			failingSince = time.Now()
		}
		return Transient(err) && time.Since(failingSince) < r.limit
	}, attempt)
}

func (r retrying) Put(ctx context.Context, key string, data []byte) error {
	return r.do(ctx, func() error { return r.store.Put(ctx, key, data) })
}

func (r retrying) Get(ctx context.Context, key string, offset int64, into []byte) error {
	return r.do(ctx, func() error { return r.store.Get(ctx, key, offset, into) })
}

func (r retrying) GetAll(ctx context.Context, key string, maxBytes int64) (data []byte, err error) {
	err = r.do(ctx, func() error {
		data, err = r.store.GetAll(ctx, key, maxBytes)
		return err
	})
	return data, err
}

func (r retrying) Delete(ctx context.Context, keys []string) error {
	return r.do(ctx, func() error { return r.store.Delete(ctx, keys) })
}

func (r retrying) Folders(ctx context.Context, prefix string) (names []string, err error) {
	err = r.do(ctx, func() error {
		names, err = r.store.Folders(ctx, prefix)
		return err
	})
	return names, err
}

// List starts a failed listing again, and skips the keys that it has yielded. The limit counts from the last progress.
func (r retrying) List(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		last, done := "", false
		attempt := func() error {
			after := last
			for entry, err := range r.store.List(ctx, prefix) {
				switch {
				case Transient(err) && last != after:
					return nil // the listing is not done, and is tried again with a new limit
				case err != nil:
					return err
				case entry.Key <= after:
					continue
				}
				last = entry.Key
				if !yield(entry, nil) {
					break
				}
			}
			done = true
			return nil
		}
		for !done {
			if err := r.do(ctx, attempt); err != nil {
				yield(Entry{}, err)
				return
			}
		}
	}
}
