package modeltest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/loss"
)

// sideTransaction has one record in the first partition of each of some topics. No other record has its key.
type sideTransaction struct {
	key       string
	topics    []string
	committed bool
}

// transactWithSteady commits or aborts a transaction that touches a topic and steadyTopic.
func (w *world) transactWithSteady(a arguments) bool {
	if w.partitionsOf(w.site, sideTopic(a)) == 0 {
		return false
	}
	w.transactOnSide(a["end"] == commit, sideTopic(a), steadyTopic)
	return true
}

// transactOnSide returns when the transaction's markers have had time to be written.
func (w *world) transactOnSide(commits bool, topics ...string) {
	t := sideTransaction{key: fmt.Sprint("transaction-", w.nextNumber()), topics: topics, committed: commits}
	w.asClient(w.site, "run a transaction", func(ctx context.Context, c *kgo.Client) error {
		if err := c.BeginTransaction(); err != nil {
			return err
		}
		for _, topic := range topics {
			if err := c.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte(t.key), Value: []byte(topic)}).FirstErr(); err != nil {
				return err
			}
		}
		return c.EndTransaction(ctx, kgo.TransactionEndTry(commits))
	}, kgo.TransactionalID(t.key), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	time.Sleep(40 * w.latency())
	w.sides.transactions = append(w.sides.transactions, t)
}

// checkTransactions checks those since the last command: clients find no aborted one, and none in part. Only a failover may split
// one, with consent.
func (w *world) checkTransactions(last *audit) {
	h := w.mustReadHoldings(w.site)
	for _, t := range w.sides.transactions {
		has, lacks := t.find(h, last.before[last.from])
		consented := last.rewinds && last.other != nil && slices.ContainsFunc(last.told.Exceptions(), func(e loss.Entry) bool {
			return e.Kind == "transaction" || e.Kind == loss.KindPartition && slices.Contains(t.topics, strings.TrimSuffix(e.Name, "-0"))
		})
		switch {
		case len(has) > 0 && !t.committed:
			w.report(kindAborted, "after %s, %v have the aborted %s", last.name, has, t.key)
		case len(has) > 0 && len(lacks) > 0 && !consented:
			w.report(kindTorn, "after %s, %v have %s, and %v lack it; the account is: %s", last.name, has, t.key, lacks, describe(last.told))
		}
	}
	w.sides.transactions = nil
}

// find returns the topics that have a transaction's record now, and those that lack it without a reason. before is what clients
// could read before the command.
func (t sideTransaction) find(now, before *holdings) (has, lacks []string) {
	for _, name := range t.topics {
		l, used := now.topics[name].log(0), before.topics[name].log(0)
		switch {
		case l == nil:
		case l.hasKey(t.key):
			has = append(has, name)
		case l.start == 0 && (used == nil || used.start == 0 || used.hasKey(t.key)): // or else retention or an erasure may have taken it
			lacks = append(lacks, name)
		}
	}
	return has, lacks
}
