// Package haystack generates the records on which searches are measured, and measures a producer's latency during a search.
// If the context of Fill or Probe ends early, the client is closed.
package haystack

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/bench/load"
	"github.com/chronik/chronik/internal/tools/bench/stats"
)

// ProbeEvery is the time between two records of Probe.
const ProbeEvery = 2 * time.Millisecond

// The size of every record.
const (
	keyBytes   = 15
	valueBytes = 100
)

// ProducerOptions are for the client that fills and probes.
func ProducerOptions() []kgo.Opt {
	return []kgo.Opt{kgo.ProducerLinger(0), kgo.MetadataMinAge(50 * time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(100_000)}
}

// Key is the key of a record, and the beginning of its value.
func Key(record int) string { return fmt.Sprintf("order-%09d", record) }

// Fill writes records with keys of their own and values of 100 bytes. It returns the time of
// record 0; each record is a millisecond later.
func Fill(ctx context.Context, producer *kgo.Client, topic string, records int) (time.Time, error) {
	first := time.Now().Add(-time.Duration(records) * time.Millisecond)
	_, err := load.Send(ctx, producer, records, valueBytes, load.Hooks{Prepare: func(i int, r *kgo.Record) {
		r.Topic = topic
		r.Value = fmt.Appendf(r.Value[:0], "order-%09d%85s", i, "paid")
		r.Key = r.Value[:keyBytes]
		r.Timestamp = first.Add(time.Duration(i) * time.Millisecond)
	}})
	return first, err
}

// Latencies is a sorted, non-empty list.
type Latencies []time.Duration

// P99 is the time that one record in a hundred exceeds.
func (l Latencies) P99() time.Duration { return stats.Percentile(l, 99) }

func (l Latencies) String() string {
	ms := func(percent int) float64 { return stats.Milliseconds(stats.Percentile(l, percent)) }
	return fmt.Sprintf("p50 %.2f ms, p99 %.2f ms, max %.2f ms of %d records", ms(50), ms(99), ms(100), len(l))
}

// Probe produces at a fixed rate, without waiting for acknowledgements, and returns the latencies.
func Probe(ctx context.Context, producer *kgo.Client, topic string, length time.Duration) (Latencies, error) {
	records := max(1, int(length/ProbeEvery))
	plan := load.AsyncPlan(valueBytes, records)
	plan.Records = int64(records)
	plan.Rate = float64(time.Second / ProbeEvery)
	took := make(Latencies, 0, records)
	_, err := load.RunStrict(ctx, load.Options{Plan: plan, Producer: producer, Hooks: load.Hooks{
		Prepare: func(i int, r *kgo.Record) {
			r.Topic = topic
			r.Key = []byte(Key(i))
		},
		Finished: func(_ *kgo.Record, latency time.Duration, _ error) { took = append(took, latency) },
	}})
	slices.Sort(took)
	return took, err
}
