package groups

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/test/interop/harness"
)

// outageRecords are enqueued during an outage.
const outageRecords = 100

// RunRetries has Java and franz-go consume queues that have a back-off or a delay. Their outage is short.
func RunRetries(s *harness.Suite) {
	runRetries(s, 2*time.Second, "share.retry.backoff.ms=200", "share.delivery.count.limit=10")
}

// RunLongOutage is RunRetries with an outage of 30 s, and the default number of deliveries.
func RunLongOutage(s *harness.Suite) { runRetries(s, 30*time.Second, "share.retry.backoff.ms=4000") }

func runRetries(s *harness.Suite, outage time.Duration, settings ...string) {
	settings = append(settings, FromEarliest)
	s.OnTarget(func(own *harness.OwnCluster) {
		WithClients(own, []string{JavaClient}, func(r *Fixture) {
			survives := fmt.Sprintf("an outage of %v archives no record", outage)
			r.spawn("outage-java", survives, func(t *Group) { t.javaSurvives(outage, settings) })
			r.spawn("outage-go", survives, func(t *Group) { t.franzGoSurvives(outage, settings) })
			r.spawn("deployed", "what Java has released waits, and what it held at its close does not", (*Group).closesWithoutBackoff)
			r.spawn("delayed", "Java gets no record that is too young", (*Group).delaysRecords)
			r.wait()
		})
	}, fastRebalances("share")...)
}

func (t *Group) javaSurvives(outage time.Duration, settings []string) {
	t.configure(1, settings...)
	t.enqueue(slices.Repeat([]string{"accept"}, outageRecords)...)
	t.JoinShare(JavaClient, "stalled=true", "meanwhile=release")
	t.awaitJournal(outageRecords, "java release")
	t.Current.NoError(retry.Sleep(t.Ctx, outage))
	t.command("resume", JavaClient)
	t.Current.NoError(retry.Sleep(t.Ctx, outage)) // the wait that has begun may be as long as all before it
	t.awaitNoLag(1)
	t.awaitJournal(outageRecords, "java accept")
}

func (t *Group) franzGoSurvives(outage time.Duration, settings []string) {
	t.configure(1, settings...)
	t.enqueue(slices.Repeat([]string{"accept"}, outageRecords)...)
	consumer := t.NewClient(t.Current, kgo.ShareGroup(t.id), kgo.ConsumeTopics(t.id), kgo.FetchMaxWait(100*time.Millisecond))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Ctx, 2*outage+time.Minute)
	defer cancel()
	var began time.Time
	accepted := make(map[int64]bool)
	for len(accepted) < outageRecords && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if began.IsZero() {
				began = time.Now()
			}
			if time.Since(began) < outage {
				r.Ack(kgo.AckRelease)
				return
			}
			r.Ack(kgo.AckAccept)
			accepted[r.Offset] = true
		})
	}
	t.Current.Equal("accepted records", len(accepted), outageRecords)
}

func (t *Group) closesWithoutBackoff() {
	t.configure(1, FromEarliest, "share.retry.backoff.ms=900000")
	t.enqueue("release,accept")
	t.JoinShare("java-first")
	t.awaitJournal(1, "java-first release")
	t.Leave("java-first")
	t.holds("java-old", "meanwhile=hold")
	t.Leave("java-old")
	t.JoinShare("java-new")
	t.awaitJournal(1, "java-new accept")
	t.delivered("0#1 1#1 1#2")
}

func (t *Group) delaysRecords() {
	t.configure(1, FromEarliest, "share.delivery.delay.ms=3600000")
	for _, age := range []time.Duration{2 * time.Hour, time.Hour - 3*time.Second, 0} {
		r := &kgo.Record{Topic: t.id, Value: []byte("accept"), Timestamp: time.Now().Add(-age)}
		t.Current.NoError(t.Client.ProduceSync(t.Ctx, r).FirstErr())
	}
	t.JoinShare(JavaClient)
	t.awaitJournal(2, "java accept")
	t.Leave(JavaClient)
	t.delivered("0#1 1#1")
}
