package examples

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/interop/harness"
)

const exactlyOnce = "bin/exactlyonce"

func (t *trial) prepareReceipts(flags ...string) {
	t.chronik("", "topic", "create", "orders")
	t.chronik("", append([]string{"topic", "create", "receipts"}, flags...)...)
	t.grant("--consumer --topic orders --group receipts")
	t.grant("--producer --topic receipts --transactional-id receipts-1")
}

// survivesAbort has one partition take its receipt, and the other refuse one that is too large.
func (t *trial) survivesAbort() {
	t.prepareReceipts("-p", "2", "-c", "max.message.bytes=200")
	var large strings.Builder
	for range 20 {
		large.WriteString(rand.Text())
	}
	producer := t.client(kgo.DefaultProduceTopic("orders"), kgo.ManualFlushing()) // one batch, and so one transaction
	defer producer.Close()
	sent := kgo.AbortingFirstErrPromise(producer)
	producer.Produce(t.Ctx, kgo.KeyStringRecord("alice", "new"), sent.Promise())
	producer.Produce(t.Ctx, kgo.KeyStringRecord("bob", large.String()), sent.Promise())
	t.NoError(producer.Flush(t.Ctx))
	t.NoError(sent.Err())

	t.Matches(t.Fails(t.line(exactlyOnce)), "the topic receipts: MESSAGE_TOO_LARGE")
	t.chronik("", "topic", "alter", "receipts", "-c", "max.message.bytes=100000")
	t.finishesWith([]string{"alice order is new", "bob order is " + large.String()})
}

// survivesKills kills the program in the middle of its work, at least three times, and until a kill has made it repeat some.
func (t *trial) survivesKills() {
	t.prepareReceipts()
	ctx, cancel := context.WithTimeout(t.Ctx, harness.SettleTimeout)
	defer cancel()
	producer := t.client(kgo.DefaultProduceTopic("orders"))
	defer producer.Close()
	var want []string
	for kills, repeated := 0, false; kills < 3 || !repeated; kills++ {
		var orders []*kgo.Record
		for range 250 {
			orders = append(orders, kgo.KeyStringRecord("alice", fmt.Sprint(len(want))))
			want = append(want, fmt.Sprint("alice order is ", len(want)))
		}
		t.NoError(producer.ProduceSync(ctx, orders...).FirstErr())
		// A transaction has 100 orders at most, so there are others before and after this order's.
		repeated = t.killAt(ctx, want[len(want)-125])
	}
	t.finishesWith(want)
}

// killAt starts the program, and kills it when it has written a receipt. It reports whether an earlier one was written twice.
func (t *trial) killAt(ctx context.Context, receipt string) (repeated bool) {
	watcher := t.client(kgo.ConsumeTopics("receipts"), kgo.FetchIsolationLevel(kgo.ReadUncommitted()))
	defer watcher.Close()
	running := t.start(exactlyOnce)
	seen := map[string]bool{}
	for !seen[receipt] {
		fetches := watcher.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Failf("no receipt %q: %v; the program has printed:\n%s", receipt, err, running.Last(10))
		}
		for r := range fetches.RecordsAll() {
			written := fmt.Sprintf("%s %s", r.Key, r.Value)
			repeated = repeated || seen[written]
			seen[written] = true
		}
	}
	t.NoError(running.Kill())
	return repeated
}

// finishesWith lets the program process all orders. The topic must then have each receipt once, beside aborted copies.
func (t *trial) finishesWith(want []string) {
	running := t.start(exactlyOnce)
	t.awaitCommits(running, "receipts", int64(len(want)))
	var committed string
	t.await(running, func() error { // the markers reach the topic and the group independently
		committed = t.records("receipts")
		return harness.ErrorUnless(strings.Count(committed, "\n") >= len(want), "some of %d receipts are missing", len(want))
	})
	t.SameLines(committed, want...)
	if all := strings.Count(t.records("receipts", "--uncommitted"), "\n"); all <= len(want) {
		t.Failf("%d records for %d orders: none was aborted", all, len(want))
	}
}
