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
// answer is only logged, since a node serves its disks without it. So is a missing directory, if the cluster has used it.
func (r Remote) Open(ctx context.Context, log *slog.Logger, used bool) (objstore.Store, error) {
	if r.Store == nil {
		return nil, nil
	}
	store, err := open.Open(*r.Store)
	if err != nil {
		return nil, err
	}
	err = open.Check(ctx, store)
	if refusal, ok := errors.AsType[*objstore.RefusedError](err); ok && (!used || !refusal.NoDirectory) {
		return nil, fmt.Errorf("the object store %s cannot be used: %w", r.Store.URL, err)
	}
	if err != nil && ctx.Err() == nil {
		log.Warn("The object store does not work at the moment; a node starts anyway, and copies once it can", "url", r.Store.URL, "error", err)
	}
	return store, nil
}
