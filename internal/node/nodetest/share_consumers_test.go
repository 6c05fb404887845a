package nodetest_test

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// Three consumers accept most records, release some once, one always, and reject one.
func (c shareCase) servesFranzGo() {
	const records, hopeless, rejected, limit = 600, 7, 8, 3
	c.b.Client().CreateTopic("dlq.consumers", 1, 1, "errors.deadletterqueue.group.enable=true")
	configureShareGroup(c.T, c.client, c.name, "share.auto.offset.reset=earliest", "share.delivery.count.limit=3",
		"share.assignment.interval.ms=0",
		"errors.deadletterqueue.topic.name=dlq.consumers", "errors.deadletterqueue.copy.record.enable=true")
	type delivery struct{ value, count int }
	want := map[delivery]int{{hopeless, 2}: 1, {hopeless, limit}: 1}
	for i := range records {
		want[delivery{i, 1}] = 1
		if i%5 == 0 {
			want[delivery{i, 2}] = 1
		}
		c.client.Produce(c.Context(), &kgo.Record{Topic: c.name, Partition: int32(i % 2), Value: []byte(strconv.Itoa(i))}, nil)
	}
	ctx, done := context.WithCancel(brokertest.Context(c))
	defer done()
	var (
		mu        sync.Mutex
		got       = map[delivery]int{}
		consumers sync.WaitGroup
	)
	handle := func(r *kgo.Record) {
		value, _ := strconv.Atoi(string(r.Value))
		switch {
		case value == hopeless, value%5 == 0 && r.DeliveryCount() == 1:
			r.Ack(kgo.AckRelease)
		case value == rejected:
			r.Ack(kgo.AckReject)
		default:
			r.Ack(kgo.AckAccept)
		}
		mu.Lock()
		defer mu.Unlock()
		got[delivery{value, int(r.DeliveryCount())}]++
		if len(got) == len(want) {
			done()
		}
	}
	for i := range 3 {
		options := []kgo.Opt{kgo.ShareGroup(c.name), kgo.ConsumeTopics(c.name), kgo.ShareMaxRecords(20),
			kgo.FetchMaxWait(10 * time.Millisecond), failOnAckErrors(c.T)}
		if i > 0 {
			options = append(options, kgo.ShareMaxRecordsStrict())
		}
		consumer := brokertest.Client(c, c.b.Addr, options...)
		consumers.Go(func() {
			for ctx.Err() == nil {
				consumer.PollFetches(ctx).EachRecord(handle)
			}
			consumer.FlushAcks(c.Context())
		})
	}
	consumers.Wait()
	if !maps.Equal(got, want) {
		c.Fatalf("deliveries: %v", got)
	}
	letters := brokertest.Client(c, c.b.Addr, kgo.ConsumeTopics("dlq.consumers")).ReadValues(2)
	slices.Sort(letters)
	if !slices.Equal(letters, []string{"7", "8"}) {
		c.Errorf("dead letters: %q", letters)
	}
}

func failOnAckErrors(t *testing.T) kgo.Opt {
	return kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
		if err := results.Error(); err != nil {
			t.Error(err)
		}
	})
}
