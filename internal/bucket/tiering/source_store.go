package tiering

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// originFirstFor is how long reads begin at the origin after it had an object that the cluster's own store lacked.
const originFirstFor = time.Minute

var errReadOnly = errors.New("the folder of a cluster that this one was restored from is only read")

var errOrigin = errors.New("in the bucket of an earlier cluster")

// sourceStore reads the folder of a cluster that this one was restored from. The folder may have been copied to the
// cluster's own store, wholly or in part, so each object is looked for there, and at the origin: the URL in the
// metadata. Objects never change, so either will do.
type sourceStore struct {
	folder, url string
	own, origin objstore.Store
	// originFirstUntil, in Unix nanoseconds, saves a request for each read of a folder that was not copied.
	originFirstUntil atomic.Int64
}

// SourceStore returns the store from which a source's objects are read. It cannot change anything outside own. If the
// source's URL cannot be opened, as after a move to another kind of store, only own is left.
func SourceStore(own objstore.Store, source meta.BucketSource, open func(url string) (objstore.Store, error)) objstore.Store {
	origin, err := open(source.URL)
	if err != nil || origin == own {
		return own
	}
	return &sourceStore{folder: source.ID, url: source.URL, own: own, origin: origin}
}

// read calls get with each store until it succeeds. The error is ErrNotFound only if neither store can have the object.
func (s *sourceStore) read(ctx context.Context, get func(objstore.Store) error) error {
	var originErr error
	if time.Now().UnixNano() < s.originFirstUntil.Load() {
		if originErr = get(s.origin); originErr == nil {
			return nil
		}
		s.originFirstUntil.Store(0)
	}
	ownErr := get(s.own)
	if ownErr == nil {
		return nil
	}
	if originErr == nil {
		if originErr = get(s.origin); originErr == nil {
			s.originFirstUntil.Store(time.Now().Add(originFirstFor).UnixNano())
			return nil
		}
	}
	if !errors.Is(ownErr, objstore.ErrNotFound) || s.moved(ctx, originErr) {
		return ownErr
	}
	return fmt.Errorf("%w, %s: %w", errOrigin, s.url, originErr)
}

// moved reports whether the origin is gone, as its error shows, and the own store has the folder.
func (s *sourceStore) moved(ctx context.Context, originErr error) bool {
	_, refused := errors.AsType[*objstore.RefusedError](originErr)
	return refused && s.own.Get(ctx, MarkerKey(s.folder), 0, make([]byte, 1)) == nil
}

// Copies implements tier.Copies.
func (s *sourceStore) Copies() []objstore.Store { return []objstore.Store{s.origin, s.own} }

// Get implements objstore.Store.
func (s *sourceStore) Get(ctx context.Context, key string, offset int64, into []byte) error {
	return s.read(ctx, func(store objstore.Store) error { return store.Get(ctx, key, offset, into) })
}

// GetAll implements objstore.Store.
func (s *sourceStore) GetAll(ctx context.Context, key string, maxBytes int64) (data []byte, err error) {
	err = s.read(ctx, func(store objstore.Store) (err error) {
		data, err = store.GetAll(ctx, key, maxBytes)
		return err
	})
	return data, err
}

// List implements objstore.Store. It merges the two listings.
func (s *sourceStore) List(ctx context.Context, prefix string) iter.Seq2[objstore.Entry, error] {
	return func(yield func(objstore.Entry, error) bool) {
		nextOwn, stopOwn := iter.Pull2(s.own.List(ctx, prefix))
		defer stopOwn()
		nextOrigin, stopOrigin := iter.Pull2(s.origin.List(ctx, prefix))
		defer stopOrigin()
		own, ownErr, inOwn := nextOwn()
		origin, originErr, inOrigin := nextOrigin()
		if s.moved(ctx, originErr) {
			originErr, inOrigin = nil, false
		}
		for inOwn || inOrigin {
			err := errors.Join(ownErr, originErr)
			least := origin
			if inOwn && (!inOrigin || own.Key <= origin.Key) {
				least = own
			}
			if !yield(least, err) || err != nil {
				return
			}
			if inOwn && own.Key == least.Key {
				own, ownErr, inOwn = nextOwn()
			}
			if inOrigin && origin.Key == least.Key {
				origin, originErr, inOrigin = nextOrigin()
			}
		}
	}
}

// Folders implements objstore.Store.
func (s *sourceStore) Folders(ctx context.Context, prefix string) ([]string, error) {
	return s.own.Folders(ctx, prefix)
}

// Put implements objstore.Store.
func (*sourceStore) Put(context.Context, string, []byte) error { return errReadOnly }

// Delete implements objstore.Store.
func (*sourceStore) Delete(context.Context, []string) error { return errReadOnly }
