package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/security/acl"
)

// DescribeTransactions (key 65), v0 (KIP-664).
//
// Behaviour: describes transactional ids whose coordinator this node is.

func (h *Handler) describeTransactions(ctx context.Context, c call, r *kmsg.DescribeTransactionsRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	for _, id := range r.TransactionalIDs {
		err := cmp.Or(c.check(acl.TransactionalID, id), checkTransactional(id))
		described := kmsg.NewDescribeTransactionsResponseTransactionState()
		if err == nil {
			described, err = h.Transactions.Describe(ctx, id)
		}
		if err != nil {
			described.TransactionalID, described.ErrorCode = id, wireCode(err)
		}
		described.Topics = slices.DeleteFunc(described.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
			return !c.mayList(acl.Topic, t.Topic)
		})
		resp.TransactionStates = append(resp.TransactionStates, described)
	}
	return resp, nil
}
