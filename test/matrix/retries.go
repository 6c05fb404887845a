package matrix

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/interop/harness"
)

// retryEvents returns the events in which a retry differs from its original, or new records resemble one.
func retryEvents() []event {
	return []event{
		{name: "encrypted-retries", what: "A proxy encrypts each attempt anew. Responses get lost, twice while the leaders change. " +
			"KafkaJS and Sarama 1.45 may store a retry again.",
			run: encryptedRetries, proxies: true, encrypts: true, idempotence: true},
		{name: "encrypted-transactions", what: "Like `encrypted-retries`, with transactional producers. " +
			"KafkaJS and Sarama 1.45 may have a retry refused, and then get a new producer.",
			run: encryptedRetries, proxies: true, encrypts: true, transactions: true},
		{name: "compacted-retry", what: "A response gets lost, and compaction removes the record before its retry arrives.",
			run: compactedRetry, proxies: true, idempotence: true, replicas: [][]int32{{1, 2, 3}},
			topic: []string{"cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01"}},
		{name: "equal-keys", what: "Like `dropped-connections`, but all records have the same key.",
			run: equalKeys, proxies: true, idempotence: true},
	}
}

func encryptedRetries(t *trial) {
	t.begin()
	// Through a proxy, a retry with new timestamps has nothing in common with its original but the keys.
	t.each(func(c *client) { c.unprovable, c.once = c.RenewsTimestamps, c.transactional || !c.RenewsTimestamps })
	t.loseResponses()
	for _, replicas := range [][][]int32{{{2, 3, 1}, {3, 1, 2}}, t.replicas} {
		t.network.block(func(_, to int) bool { return to == clients })
		t.pass(700 * time.Millisecond)
		t.move(replicas...)
		t.network.heal()
		t.flow("at the new leaders")
	}
}

func equalKeys(t *trial) {
	t.begin()
	t.send(load{oneKey: true})
	t.loseResponses()
}

func compactedRetry(t *trial) {
	t.send(load{})
	t.flow("at the start")
	t.drain()
	t.network.block(func(_, to int) bool { return to == clients })
	retried := map[*client]int{}
	t.each(func(c *client) {
		retried[c], c.load = len(c.sends), load{partitions: []int{0}, overwrite: true, once: true}
		c.sendNext()
		c.load = load{}
	})
	stored := func(c *client) bool {
		return slices.ContainsFunc(t.readLog(c.id()), func(r record) bool { return r.value == retried[c] })
	}
	for _, c := range t.clients {
		t.await(func(context.Context) error {
			return harness.ErrorUnless(stored(c), "the record of %s has not arrived", c.id())
		})
	}
	t.await(func(ctx context.Context) error {
		t.replace(ctx, retried)
		return harness.ErrorUnless(!slices.ContainsFunc(t.clients, stored), "a record has not been compacted away")
	})
	t.network.heal()
	t.drain()
	for _, c := range t.clients {
		if stored(c) {
			c.locked(func() { c.add(duplicated, fmt.Sprintf("value %d has come back, over a newer one", retried[c])) })
		}
	}
	t.begin()
}

// replace has the driver write a newer record for the key of one send of each client.
func (t *trial) replace(ctx context.Context, values map[*client]int) {
	var newer []*kgo.Record
	t.each(func(c *client) {
		key := c.sends[values[c]].key
		newer = append(newer, &kgo.Record{Topic: c.id(), Key: []byte(key), Value: []byte(strconv.Itoa(len(c.sends)))})
		c.sends = append(c.sends, send{key: key, outcome: acked})
	})
	t.NoError(t.Client.ProduceSync(ctx, newer...).FirstErr())
}
