package api

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/pattern"
	"github.com/chronik/chronik/internal/security/acl"
)

// ListTransactions (key 66), v0–v2 (KIP-664).
//
// Behaviour: lists the transactional ids whose coordinator this node is. An id must match all filters. The response names any
// state in the filter that does not exist. The duration counts from the start of an id's last transaction, in any state; the
// pattern has to match the whole id. Like ListGroups, it answers with a complete list or with an error.
// Versions: v1 filter by duration (KIP-994); v2 filter by a pattern of the id (KIP-1152).
// Divergence: a pattern that takes too long to match is an INVALID_REGULAR_EXPRESSION.

// durationMillisMax is the longest time.Duration.
const durationMillisMax = math.MaxInt64 / int64(time.Millisecond)

func (h *Handler) listTransactions(ctx context.Context, c call, r *kmsg.ListTransactionsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrListTransactionsResponse()
	filter := transaction.Filter{OpenFor: -1}
	if r.DurationFilterMillis >= 0 && r.Version >= 1 {
		filter.OpenFor = time.Duration(min(r.DurationFilterMillis, durationMillisMax)) * time.Millisecond
	}
	for _, name := range r.StateFilters {
		if state, ok := transaction.StateOf(name); ok {
			filter.States = append(filter.States, state)
		} else if !transaction.IsUnusedKafkaState(name) {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		}
	}
	slices.Sort(resp.UnknownStateFilters)
	resp.UnknownStateFilters = slices.Compact(resp.UnknownStateFilters)
	for _, id := range r.ProducerIDFilters {
		filter.Producers = append(filter.Producers, model.ProducerID(id))
	}
	slices.Sort(filter.States)
	slices.Sort(filter.Producers)
	filter.States = slices.Compact(filter.States)
	var matcher *pattern.Matcher
	if r.TransactionalIDPattern != nil && *r.TransactionalIDPattern != "" {
		var err error
		if matcher, err = pattern.Compile(*r.TransactionalIDPattern); err != nil {
			resp.ErrorCode, resp.UnknownStateFilters = kerr.InvalidRegularExpression.Code, nil
			return resp, nil //nolint:nilerr // the error is in the response
		}
	}
	if len(r.StateFilters) > 0 && len(filter.States) == 0 {
		return resp, nil
	}
	// The ids are matched and sorted here, where no producer waits for the coordinator's lock.
	type listed = kmsg.ListTransactionsResponseTransactionState
	var list []listed
	err := c.awaitCoordinators(ctx, transaction.StateTopic)
	if err == nil {
		list, err = h.Transactions.List(ctx, &filter)
	}
	resumeStopwatch(ctx)
	list = slices.DeleteFunc(list, func(t listed) bool {
		return !c.mayList(acl.TransactionalID, t.TransactionalID) || matcher != nil && !matcher.Matches(t.TransactionalID)
	})
	if matcher != nil && matcher.Err() != nil {
		list, err = nil, kerr.InvalidRegularExpression
	}
	slices.SortFunc(list, func(a, b listed) int { return strings.Compare(a.TransactionalID, b.TransactionalID) })
	resp.ErrorCode, resp.TransactionStates = wireCode(err), list
	return resp, nil
}
