package restorepoint_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

// settings returns those of a cluster that writes restore points all the time, and then the given ones.
func settings(more ...string) []string {
	return append([]string{
		"remote.storage.lag.max.ms=60", "log.remote.storage.enable=true", "offsets.topic.num.partitions=3",
		"transaction.state.log.num.partitions=3",
	}, more...)
}

// eventually waits until check has no complaint.
func eventually(t *testing.T, check func() (complaint string)) {
	t.Helper()
	tick, timeout := time.NewTicker(10*time.Millisecond), time.After(90*time.Second)
	defer tick.Stop()
	for complaint := check(); complaint != ""; complaint = check() {
		select {
		case <-tick.C:
		case <-timeout:
			t.Fatal(complaint)
		}
	}
}

// logLines collects what brokers log.
type logLines struct {
	mu    sync.Mutex
	lines bytes.Buffer
}

func (l *logLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.Write(b)
}

func (l *logLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.String()
}

// newLog returns a logger whose lines about restore points and the sweep are shown if the test fails.
func newLog(t *testing.T) (*slog.Logger, *logLines) {
	lines := new(logLines)
	t.Cleanup(func() {
		for line := range strings.Lines(lines.String()) {
			if t.Failed() && (strings.Contains(line, "estore point") || strings.Contains(line, "sweep")) {
				t.Log(line)
			}
		}
	})
	return slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelDebug})), lines
}

// logHook is a log that runs a function whenever a message begins with a text, and so holds up whoever logs it.
type logHook struct {
	slog.Handler
	text string
	run  func()
}

func (h logHook) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logHook{h.Handler.WithAttrs(attrs), h.text, h.run}
}

func (h logHook) Handle(ctx context.Context, r slog.Record) error {
	if strings.HasPrefix(r.Message, h.text) {
		h.run()
	}
	return h.Handler.Handle(ctx, r)
}

// newest returns the newest point of the store's one cluster, or nil.
func newest(t *testing.T, store objstore.Store) *point.Point {
	t.Helper()
	clusters, err := point.Clusters(t.Context(), store)
	require.NoError(t, err)
	if len(clusters) == 0 {
		return nil
	}
	name, err := clusters[0].At(model.NoTimestamp)
	require.NoError(t, err)
	p, err := point.Read(t.Context(), store, name.Key)
	require.NoError(t, err)
	return p
}

// awaitPoint waits until the newest point is as wanted, and returns it.
func awaitPoint(t *testing.T, store *memstore.Store, what string, wanted func(*point.Point) bool) (p *point.Point) {
	t.Helper()
	eventually(t, func() string {
		if p = newest(t, store.Clone()); p == nil || !wanted(p) {
			return "there is no restore point " + what
		}
		return ""
	})
	return p
}

// awaitCut waits for a point that covers a topic's first partition up to an offset.
func awaitCut(t *testing.T, store *memstore.Store, topic string, cut model.Offset) *point.Point {
	t.Helper()
	return awaitPoint(t, store, "that covers "+topic, func(p *point.Point) bool {
		part := partitionOf(p, topic, 0)
		return part != nil && part.Coverage == point.Covered && part.Cut == cut
	})
}

func partitionOf(p *point.Point, topic string, number model.Partition) *point.Partition {
	if t := p.Image.Topics.ByName(topic); t != nil {
		return &p.Partitions[t.ID][number]
	}
	return nil
}

// entry is a record with what its batch says.
type entry struct {
	offset     model.Offset
	key, value []byte
	producer   model.ProducerID
	control    bool
}

// contents returns the records that a point has of each covered partition.
func contents(t *testing.T, store objstore.Store, p *point.Point) map[model.TopicPartition][]entry {
	t.Helper()
	all := make(map[model.TopicPartition][]entry)
	add := func(id model.TopicID, number model.Partition, batches []byte) {
		topic := p.Image.Topics.ByID(id)
		name := model.TopicPartition{Topic: topic.Name, Partition: number}
		for len(batches) > 0 {
			b, rest, err := record.Split(batches)
			require.NoError(t, err)
			records, err := b.Records(record.Limits{})
			require.NoError(t, err)
			for r, ok, err := records.Next(); ok || err != nil; r, ok, err = records.Next() {
				require.NoError(t, err)
				if r.Offset >= topic.StartOf(number) {
					all[name] = append(all[name], entry{r.Offset, bytes.Clone(r.Key), bytes.Clone(r.Value), b.ProducerID(), b.Attributes().Control()})
				}
			}
			records.Close()
			batches = rest
		}
	}
	bucket := tier.New(tier.Options{Store: store, Logger: slog.New(slog.DiscardHandler)})
	for topic := range p.Image.Topics.All() {
		for number := range model.Partition(len(topic.Partitions)) {
			if remote := topic.RemoteOf(number); remote.Exists() {
				for batches, err := range bucket.Batches(t.Context(), remote, remote.Start) {
					require.NoError(t, err)
					add(topic.ID, number, batches)
				}
			}
		}
	}
	require.NoError(t, p.ReadTails(t.Context(), store, nil, func(piece point.Piece) error {
		add(piece.Topic, piece.Partition, piece.Batches)
		return nil
	}))
	return all
}

// createTopic creates a topic. Settings are name=value.
func createTopic(t *testing.T, client *kgo.Client, name string, partitions int32, replicas int16, settings ...string) {
	t.Helper()
	configs := make(map[string]*string)
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	eventually(t, func() string { // until the controller has heard from all nodes
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, replicas, configs, name)
		if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err.Error()
		}
		return ""
	})
}

// producing has the options of a client that names its partitions, and whose records can be seen in the store.
func producing(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
	}, more...)
}

// produce writes a record to each of a topic's first partitions.
func produce(t *testing.T, client *kgo.Client, topic string, partitions int32, value string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var records []*kgo.Record
	for p := range partitions {
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte(value)})
	}
	require.NoError(t, client.ProduceSync(ctx, records...).FirstErr())
}
