package transactions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/transactions"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

// idsMax bounds the transactional ids shown per node. Some applications use a new id for every transaction.
const idsMax = 2000

type listing struct {
	Transactions []transaction `json:"transactions"`
	Problems     []string      `json:"problems"`
}

// list returns the transactional ids, with the open transactions first and the oldest at the top.
func list(ctx context.Context, c endpoint.Call) (listing, error) {
	cluster, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, c.Cluster.Broker(c.Node))
	if err != nil {
		return listing{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	parts, failures := make([][]transaction, len(cluster.Brokers)), make([]error, len(cluster.Brokers))
	var asking sync.WaitGroup
	for i, b := range cluster.Brokers {
		asking.Go(func() { parts[i], failures[i] = listAt(ctx, c.Cluster, b.NodeID) })
	}
	incomplete := client.CheckCoordinators(ctx, c.Cluster.Broker(c.Node), client.TransactionsTopic)
	asking.Wait()
	answer := listing{[]transaction{}, []string{}}
	if incomplete != nil {
		answer.Problems = append(answer.Problems, "Transactional ids may be missing. "+endpoint.Explain(incomplete))
	}
	for i, b := range cluster.Brokers {
		answer.Transactions = append(answer.Transactions, parts[i]...)
		if failures[i] != nil {
			answer.Problems = append(answer.Problems,
				fmt.Sprintf("Transactional ids of node %d may be missing. %s", b.NodeID, endpoint.Explain(failures[i])))
		}
	}
	ended := new(int64(-1))
	slices.SortFunc(answer.Transactions, func(a, b transaction) int {
		return cmp.Or(cmp.Compare(*cmp.Or(b.AgeMs, ended), *cmp.Or(a.AgeMs, ended)), cmp.Compare(a.ID, b.ID))
	})
	return answer, nil
}

// listAt returns the transactional ids of one node. An error says why the list is incomplete.
func listAt(ctx context.Context, cluster *client.Cluster, node int32) (found []transaction, _ error) {
	listed, err := kmsg.NewPtrListTransactionsRequest().RequestWith(ctx, cluster.Broker(node))
	if err == nil {
		err = kerr.ErrorForCode(listed.ErrorCode)
	}
	if err != nil || len(listed.TransactionStates) == 0 {
		return nil, err
	}
	var open, ended []string
	for _, t := range listed.TransactionStates {
		if isOpen(t.TransactionState) {
			open = append(open, t.TransactionalID)
		} else {
			ended = append(ended, t.TransactionalID)
		}
	}
	slices.Sort(ended)
	ids := append(open, ended...)
	described, err := (&kmsg.DescribeTransactionsRequest{TransactionalIDs: ids[:min(len(ids), idsMax)]}).RequestWith(ctx,
		cluster.Broker(node))
	if err != nil {
		return nil, err
	}
	if len(ids) > idsMax {
		err = fmt.Errorf("only %d of its %d are shown, the open ones first; `chronik txn list` shows all", idsMax, len(ids))
	}
	for _, t := range described.TransactionStates {
		if t.ErrorCode == 0 {
			l := transactions.Listed{ID: t.TransactionalID, State: t.State, ProducerID: t.ProducerID, Coordinator: node}
			found = append(found, transactionOf(l, t.TimeoutMillis, t.StartTimestamp))
		} else if t.ErrorCode != kerr.TransactionalIDNotFound.Code {
			err = kerr.ErrorForCode(t.ErrorCode)
		}
	}
	return found, err
}
