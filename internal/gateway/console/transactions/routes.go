// Package transactions serves the console's pages for transactional ids, and for the open transactions that block
// consumers, and aborts them. Its goroutines end with their request.
package transactions

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

// readTimeout is how long a page waits for a node.
const readTimeout = 2 * time.Second

var errUnknown = endpoint.NotFound("There is no such transactional id. An unused one expires after transactional.id.expiration.ms.")

// Routes returns the package's API routes.
func Routes() []endpoint.Route {
	return []endpoint.Route{
		endpoint.Get("transactions", list),
		endpoint.Get("transactions/holds", holds),
		endpoint.Get("transaction", describe).Coordinated("__transaction_state", errUnknown),
		endpoint.Post("transaction/abort", abort).Coordinated("__transaction_state", errUnknown),
		endpoint.Post("transaction/abort-hanging", abortHanging),
	}
}

type transaction struct {
	transactions.Listed
	TimeoutMs int32  `json:"timeout_ms"`
	Began     *int64 `json:"began"`
	// AgeMs is nil unless the transaction is open. It uses this node's clock, because a browser's may be wrong.
	AgeMs *int64 `json:"age_ms"`
}

func isOpen(state string) bool { return state == "Ongoing" || strings.HasPrefix(state, "Prepare") }

func transactionOf(l transactions.Listed, timeoutMs int32, began int64) transaction {
	t := transaction{Listed: l, TimeoutMs: timeoutMs}
	if began >= 0 {
		t.Began = &began
	}
	if isOpen(l.State) {
		t.AgeMs = since(began)
	}
	return t
}

func since(ms int64) *int64 {
	if ms < 0 {
		return nil
	}
	return new(max(time.Now().UnixMilli()-ms, 0))
}

type description struct {
	transaction
	ProducerEpoch int16                `json:"producer_epoch"`
	Partitions    []transactions.Place `json:"partitions"`
}

func describe(ctx context.Context, c endpoint.Call) (description, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	d, err := transactions.Describe(ctx, c.Cluster, c.Query.Get("id"))
	if errors.Is(err, transactions.ErrUnknown) {
		err = errUnknown
	}
	return description{transactionOf(d.Listed, d.TimeoutMillis, d.StartMillis), d.ProducerEpoch, d.Partitions}, err
}
