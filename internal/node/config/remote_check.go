package config

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/open"
)

// Open returns the object store, or nil if there is none. A store that refuses the node is an error. One that does not
// answer is only logged, since a node serves its disks without it. After a refusal the store is returned too.
func (r Remote) Open(ctx context.Context, log *slog.Logger) (objstore.Store, error) {
	if r.Store == nil {
		return nil, nil
	}
	store, err := open.Open(*r.Store)
	if err != nil {
		return nil, err
	}
	err = open.Check(ctx, store)
	if _, refused := errors.AsType[*objstore.RefusedError](err); refused {
		return store, fmt.Errorf("the object store %s cannot be used: %w", r.Store.URL, err)
	}
	if err != nil && ctx.Err() == nil {
		log.Warn("The object store does not work at the moment; a node starts anyway, and copies once it can", "url", r.Store.URL, "error", err)
	}
	return store, nil
}
