package api

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/acl"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/model"
)

// ListTransactions (key 66), v0–v2 (KIP-664).
//
// Behaviour: lists the transactional ids whose coordinator this node is. Filters apply
// together; states that are not known are named in the answer.
// Versions: v1 filter by duration (KIP-994); v2 filter by a pattern of the id (KIP-1152).

func (h *Handler) listTransactions(ctx context.Context, c call, r *kmsg.ListTransactionsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrListTransactionsResponse()
	filter := transaction.Filter{OpenFor: -1}
	if r.DurationFilterMillis >= 0 && r.Version >= 1 {
		filter.OpenFor = time.Duration(r.DurationFilterMillis) * time.Millisecond
	}
	for _, name := range r.StateFilters {
		if state, ok := transaction.StateOf(name); ok {
			filter.States = append(filter.States, state)
		} else {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		}
	}
	for _, id := range r.ProducerIDFilters {
		filter.Producers = append(filter.Producers, model.ProducerID(id))
	}
	if r.TransactionalIDPattern != nil && *r.TransactionalIDPattern != "" {
		pattern, err := regexp.Compile("^(?:" + *r.TransactionalIDPattern + ")$")
		if err != nil {
			resp.ErrorCode = kerr.InvalidRegularExpression.Code
			return resp, nil //nolint:nilerr // the client is told
		}
		filter.Matches = pattern.MatchString
	}
	if len(r.StateFilters) > 0 && len(filter.States) == 0 {
		return resp, nil
	}
	list, err := h.Transactions.List(ctx, &filter)
	list = slices.DeleteFunc(list, func(t kmsg.ListTransactionsResponseTransactionState) bool {
		return !c.shows(acl.TransactionalID, t.TransactionalID)
	})
	resp.ErrorCode, resp.TransactionStates = wireCode(err), list
	return resp, nil
}
