package metrics_test

import (
	"bytes"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/node/metrics/metricstest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The tests of the metrics' values are in test/metrics, since they read a scrape with Prometheus's parser.

func scrape(t *testing.T, s metrics.Sources) string {
	t.Helper()
	var text strings.Builder
	require.NoError(t, metricstest.New(t, s).Write(&text, metrics.Dialect{}))
	return text.String()
}

func TestEveryListedMetricIsWrittenOnce(t *testing.T) {
	text := scrape(t, metricstest.Sources(t))
	listed := metrics.Families()
	for _, f := range listed {
		if n := strings.Count(text, f.Header()); n != 1 {
			t.Errorf("%q is written %d times", f.Header(), n)
		}
	}
	if written := strings.Count(text, "# TYPE "); written != len(listed) {
		t.Errorf("%d metrics are written, and %d listed", written, len(listed))
	}
}

func TestUnusedFeaturesHaveNoMetrics(t *testing.T) {
	s := metricstest.Sources(t)
	s.Mirrors = func() metrics.Mirrors { return metrics.Mirrors{} }
	s.Store = nil
	text := scrape(t, s)
	for _, f := range slices.Concat(metrics.MirrorFamilies(), metrics.RemoteFamilies()) {
		if strings.Contains(text, f.Header()) {
			t.Errorf("a node without mirrors and an object store has %q", f.Header())
		}
	}
}

func TestRaftRatesLookBackMinutes(t *testing.T) {
	var status quorum.Status
	s := metricstest.Sources(t)
	s.Quorum = func() quorum.Status { return status }
	m := metricstest.New(t, s)
	f := func(after time.Duration, counts quorum.Counts, want string) {
		t.Helper()
		status.Counts = counts
		if got := m.RaftTraffic(after); strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %s", got, want)
		}
	}
	early := quorum.Counts{Appended: 20, Fetched: 5, Commits: 20, CommitTime: time.Second}
	late := quorum.Counts{Appended: 70, Fetched: 5, Commits: 70, CommitTime: 1100 * time.Millisecond}
	f(10*time.Second, early, "append_records_rate 2, fetch_records_rate 0.5, commit_latency_avg 50")
	f(110*time.Second, late, "append_records_rate 0.5, fetch_records_rate 0, commit_latency_avg 2")
	f(210*time.Second, late, "append_records_rate 0, fetch_records_rate 0")
}

func TestTheExporterAllocatesNothingForAPartition(t *testing.T) {
	const count = 1000
	id, only := model.TopicID{2}, []model.NodeID{1}
	records := []meta.Record{&meta.TopicRecord{ID: id, Name: "wide"}}
	for p := range model.Partition(count) {
		records = append(records, &meta.PartitionRecord{
			Topic: id, Index: p, Replicas: only, ISR: only, Leader: 1,
		})
	}
	wide, _, err := metricstest.Image(t).Apply(records, 43)
	require.NoError(t, err)
	s := metricstest.Sources(t)
	s.Image = func() *meta.Image { return wide }
	m := metricstest.New(t, s)
	withoutExporter, err := metrics.ParseDialect(url.Values{"exporter": {"false"}})
	require.NoError(t, err)
	allocations := func(d metrics.Dialect) float64 { return testing.AllocsPerRun(3, func() { m.Write(io.Discard, d) }) }
	if more := allocations(metrics.Dialect{}) - allocations(withoutExporter); more > count/10 {
		t.Errorf("%v allocations for %d partitions", more, count)
	}
}

func TestScrapesAtOnce(t *testing.T) {
	m := metricstest.New(t, metricstest.Sources(t))
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 20 {
				if err := m.Write(io.Discard, metrics.Dialect{}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
}

func TestScrapeEndsWithItsReader(t *testing.T) {
	m := metricstest.New(t, metricstest.Sources(t))
	if err := m.Write(gone{}, metrics.Dialect{}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("wrote to a reader that is gone: %v", err)
	}
}

type gone struct{}

func (gone) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestEverySourceIsNeeded(t *testing.T) {
	s := metricstest.Sources(t)
	s.Commits = nil
	if _, err := metrics.New(s); err == nil {
		t.Error("took sources of which one is missing")
	}
}

// BenchmarkScrapeOf10000Partitions is what a node of 10,000 replicas pays, of which it
// leads a third, for one scrape.
func BenchmarkScrapeOf10000Partitions(b *testing.B) {
	const count = 10_000
	s := metricstest.Sources(b)
	nodes := []model.NodeID{1, 2, 3}
	records := []meta.Record{&meta.RegisterBrokerRecord{ID: 1, Incarnation: s.Incarnation, Epoch: 1}}
	for n := range count / 10 {
		id := model.TopicID{byte(n), byte(n >> 8), 1}
		records = append(records, &meta.TopicRecord{
			ID: id, Name: strings.Repeat("topic", 4) + string(rune('a'+n%26)) + string(rune(0x100+n)),
		})
		for p := range 10 {
			records = append(records, &meta.PartitionRecord{Topic: id, Index: model.Partition(p),
				Replicas: nodes, ISR: nodes, Leader: nodes[p%3]})
		}
	}
	i, _, err := new(meta.Image).Apply(records, 1)
	if err != nil {
		b.Fatal(err)
	}
	s.Image = func() *meta.Image { return i }
	s.Partitions = func(yield func(*metrics.Partition) bool) {
		followers := []metrics.Follower{{Node: 2, LogEnd: 10}, {Node: 3, LogEnd: 10, CaughtUp: true}}
		for topic := range i.Topics.All() {
			for n := range topic.Partitions {
				p := metrics.Partition{Topic: topic.Name, Partition: model.Partition(n), Leader: topic.Partitions[n].Leader,
					Replicas: nodes, ISR: nodes, MinInsync: 2, LogEnd: 1_000_000, HighWatermark: 1_000_000, Size: 1 << 30}
				if p.Leader == 1 {
					p.Followers = followers
				}
				if !yield(&p) {
					return
				}
			}
		}
	}
	m := metricstest.New(b, s)
	var size bytes.Buffer
	if err := m.Write(&size, metrics.Dialect{}); err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		if err := m.Write(io.Discard, metrics.Dialect{}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(size.Len()), "bytes-written")
}
