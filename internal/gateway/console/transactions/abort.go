package transactions

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

// fencing is the body of POST transaction/abort. Began keeps a later transaction of the same id from being aborted.
type fencing struct {
	ID    string `json:"id"`
	Began int64  `json:"began"`
}

// hanging is the body of POST transaction/abort-hanging.
type hanging struct {
	transactions.Place
	StartOffset int64 `json:"start_offset"`
}

func abort(ctx context.Context, c endpoint.Call, asked fencing) (struct{}, error) {
	return struct{}{}, explainAbort(transactions.Fence(ctx, c.Cluster, asked.ID, asked.Began))
}

func abortHanging(ctx context.Context, c endpoint.Call, asked hanging) (struct{}, error) {
	return struct{}{}, explainAbort(transactions.AbortHanging(ctx, c.Cluster, asked.Place, asked.StartOffset))
}

func explainAbort(err error) error {
	switch {
	case errors.As(err, new(transactions.StateError)):
		return endpoint.Conflict("Nothing was aborted: %w", err)
	case errors.Is(err, transactions.ErrUnknown):
		return errUnknown
	case errors.Is(err, kerr.TransactionalIDAuthorizationFailed):
		return endpoint.Forbidden("You need the permission WRITE on this transactional id. Ask an administrator for an ACL.")
	}
	return err
}
