package catchup

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	liveBytes, bulkBytes = 256, 1024
	partitions           = 6
)

// writer produces to both topics: to live synchronously with acks=all, and to bulk at full speed when fill is called.
type writer struct {
	filler, client *kgo.Client
	addrs          []string
	end            context.CancelFunc
	writing        sync.WaitGroup

	mu        sync.Mutex
	latencies []time.Duration // of live records, since takeLatencies
	began     time.Time       // when the record in flight was sent; zero if there is none
	written   map[string]int64
	err       error
}

func newWriter(ctx context.Context, addrs []string) (*writer, error) {
	w := &writer{addrs: addrs, written: map[string]int64{}}
	var err error
	if w.client, err = kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic(live),
		kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return nil, err
	}
	w.filler, err = kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.DefaultProduceTopic(bulk),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(50_000), kgo.RecordPartitioner(kgo.UniformBytesPartitioner(256<<10, false, false, nil)))
	if err != nil {
		return nil, err
	}
	_, err = kadm.NewClient(w.client).CreateTopics(ctx, partitions, 3, nil, bulk, live)
	return w, err
}

func (w *writer) close() {
	w.client.Close()
	w.filler.Close()
}

func (w *writer) start() {
	ctx, cancel := context.WithCancel(context.Background())
	w.end = cancel
	w.writing.Go(func() {
		value := make([]byte, liveBytes)
		for ctx.Err() == nil {
			began := time.Now()
			w.mu.Lock()
			w.began = began
			w.mu.Unlock()
			// Without ctx, so that the last record is awaited and counted.
			err := w.client.ProduceSync(context.Background(), &kgo.Record{Value: value}).FirstErr()
			w.mu.Lock()
			w.latencies, w.began = append(w.latencies, time.Since(began)), time.Time{}
			w.countLocked(live, err)
			w.mu.Unlock()
		}
	})
}

func (w *writer) countLocked(topic string, err error) {
	if err == nil {
		w.written[topic]++
	} else if w.err == nil {
		w.err = fmt.Errorf("write to %s: %w", topic, err)
	}
}

// stop stops the live producer, and returns the first error of either producer.
func (w *writer) stop() error {
	w.end()
	w.writing.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// fill produces the given number of bytes to bulk, in random values.
func (w *writer) fill(ctx context.Context, bytes int64) error {
	random := rand.NewChaCha8([32]byte{1})
	value := make([]byte, bulkBytes)
	_, _ = random.Read(value) // cannot fail
	for range bytes / bulkBytes {
		w.filler.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.countLocked(bulk, err)
		})
	}
	return w.filler.Flush(ctx)
}

// takeLatencies summarizes the latencies since its last call, and resets them.
func (w *writer) takeLatencies() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	latencies := w.latencies
	w.latencies = nil
	if !w.began.IsZero() {
		latencies = append(latencies, time.Since(w.began)) // include the record in flight, which may be stuck
	}
	if len(latencies) == 0 {
		return "no record"
	}
	slices.Sort(latencies)
	at := func(q float64) float64 { return latencies[int(q*float64(len(latencies)-1))].Seconds() * 1000 }
	return fmt.Sprintf("%6d records one by one: p50 %.2f p99 %.1f max %.1f ms", len(latencies), at(0.5), at(0.99), at(1))
}
