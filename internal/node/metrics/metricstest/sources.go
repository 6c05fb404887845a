package metrics

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/share"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	chronik "github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/histogram"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// durations is a histogram of the values, with bounds of durations.
func durations(values ...time.Duration) histogram.Snapshot {
	h := histogram.New(histogram.Durations())
	for _, v := range values {
		h.Observe(int64(v))
	}
	return h.Snapshot()
}

func powers(values ...int64) histogram.Snapshot {
	h := histogram.New(histogram.Powers(1, 1<<20))
	for _, v := range values {
		h.Observe(v)
	}
	return h.Snapshot()
}

var incarnation = chronik.Incarnation{7}

// image has brokers 1, 2 (fenced) and 3, and a topic of three partitions: led by 1, led
// by 2 although 1 is preferred, and by nobody.
func image(t testing.TB) *meta.Image {
	t.Helper()
	topic := chronik.TopicID{1}
	partition := func(index chronik.Partition, leader chronik.NodeID, isr ...chronik.NodeID) meta.Record {
		return &meta.PartitionRecord{Topic: topic, Index: index,
			Partition: meta.Partition{Replicas: []chronik.NodeID{1, 2, 3}, ISR: isr, Leader: leader}}
	}
	i, _, err := new(meta.Image).Apply([]meta.Record{
		&meta.RegisterBrokerRecord{Broker: meta.Broker{ID: 1, Incarnation: incarnation, Epoch: 1}},
		&meta.RegisterBrokerRecord{Broker: meta.Broker{ID: 2, Epoch: 1, Fenced: true}},
		&meta.RegisterBrokerRecord{Broker: meta.Broker{ID: 3, Epoch: 1}},
		&meta.TopicRecord{ID: topic, Name: "orders"},
		partition(0, 1, 1, 3), partition(1, 2, 1, 2, 3), partition(2, chronik.NoNode, 1),
	}, 42)
	require.NoError(t, err)
	return i
}

// localReplicas returns node 1's replicas: those of the image's topic, one of them offline, and one of another topic.
func localReplicas(now time.Time) []Partition {
	all := []chronik.NodeID{1, 2, 3}
	return []Partition{
		{Topic: "orders", Partition: 0, Leader: 1, LeaderEpoch: 4, Replicas: all, ISR: []chronik.NodeID{1, 3}, MinInsync: 2,
			LogStart: 10, HighWatermark: 90, LogEnd: 100, Size: 5000,
			Remote: &nodeinfo.Remote{Bytes: 9000, Backlog: nodeinfo.Backlog{WaitingBytes: 70, WaitingSince: now.Add(-time.Hour).UnixMilli()}},
			Followers: []Follower{
				{Node: 2, LogEnd: 40, LastCaughtUp: now.Add(-time.Minute), Stalled: now.Add(-time.Minute)},
				{Node: 3, LogEnd: 100, CaughtUp: true, LastCaughtUp: now},
			}},
		{Topic: "orders", Partition: 1, Leader: 2, LeaderEpoch: 5, Replicas: all, ISR: all, MinInsync: 2, LogEnd: 7, HighWatermark: 7},
		{Topic: "orders", Partition: 2, Leader: chronik.NoNode, Replicas: all, ISR: all[:1], MinInsync: 2,
			Offline: errors.New("segment is gone")},
		{Topic: "logs", Partition: 0, Leader: 1, Replicas: all, ISR: all[:1], MinInsync: 2, Followers: []Follower{
			{Node: 2, LogEnd: chronik.NoOffset}, {Node: 3, LogEnd: chronik.NoOffset},
		}},
	}
}

// sources returns the sources of node 1, the active controller, with data for every metric.
func sources(t testing.TB) Sources {
	t.Helper()
	i := image(t)
	elections := NewElections()
	elections.Observe(80 * time.Millisecond)
	r := &Replication{}
	r.Shrunk()
	r.Shrunk()
	r.Expanded()
	r.Refused()
	r.Received(1000)
	r.Sent(2000)
	r.ReceivedThrottled(300)
	r.SentThrottled(400)
	r.Waiting(5)
	now := time.Now()
	return Sources{
		Node: 1, Incarnation: incarnation, Version: "1.2.3",
		Image: func() *meta.Image { return i },
		Quorum: func() quorum.Status {
			counts := quorum.Counts{Commits: 1, Requests: 9, Responses: 7, SentBytes: 900, ReceivedBytes: 700}
			return quorum.Status{Leader: 1, Vote: 1, Counts: counts, Term: 3, Commit: 41, Voters: []quorum.Replica{
				{Node: 1, LogEnd: 43, LastContact: chronik.TimestampOf(now)},
				{Node: 2, LogEnd: 40, LastContact: chronik.TimestampOf(now.Add(-time.Hour)), Awaited: true, Silence: time.Hour},
				{Node: 3, LogEnd: 43, LastContact: chronik.NoTimestamp},
			}}
		},
		Server: func() server.Stats {
			st := server.Stats{AcceptErrors: 1, BytesRead: 2, BytesWritten: 3, RequestMemoryBytes: 4, RequestMemoryWaits: 5,
				Listeners: []server.ListenerStats{{Name: "PLAINTEXT", Connections: 6, Accepted: 9}}}
			st.Closed[server.ClosedIdle] = 2
			return st
		},
		Requests: func() api.Stats {
			return api.Stats{
				Requests: []api.RequestStats{
					{Name: "Produce", Versions: []int64{0, 0, 5, 6},
						Took: durations(time.Millisecond, 2*time.Millisecond, 900*time.Millisecond)},
					{Name: "Fetch", Versions: []int64{7}, Took: durations(time.Second)},
				},
				Topics: []api.TopicStats{{
					Topic: "orders", MessagesIn: 10, BytesIn: 20, BytesOut: 30, ProduceRequests: 40, ProduceFailures: 50,
					FetchRequests: 60, FetchFailures: 70,
				}},
				AllTopics: api.TopicStats{
					MessagesIn: 11, BytesIn: 21, BytesOut: 31, ProduceRequests: 41, ProduceFailures: 51, FetchRequests: 61,
					FetchFailures: 71,
				},

				FetchSessions: 8,
			}
		},
		Groups: func() group.Stats {
			return group.Stats{Lags: []group.LagSummary{{Summary: group.Summary{ID: "g"}, Lag: lagWithCauses()}}}
		},
		Shares: func() share.Stats { return share.Stats{} },
		Certificates: func() []host.Certificate {
			return []host.Certificate{{Use: "listener SSL", Subject: `CN=a\, "b"`, NotAfter: time.Unix(7, 0)}}
		},
		Commits: func() storage.CommitStats {
			return storage.CommitStats{
				Took: durations(300*time.Microsecond, 400*time.Microsecond), Appends: powers(1, 30), Bytes: powers(100, 9000),
				Delays: storage.CommitDelays{Elapsed: 1500 * time.Millisecond}, Journaling: true, JournalBytes: 700, JournalOverflows: 3,
			}
		},
		Partitions: func(yield func(*Partition) bool) {
			for _, p := range localReplicas(now) {
				if !yield(&p) {
					return
				}
			}
		},
		Disk: Disk{
			Usage: func() (vfs.Usage, error) { return vfs.Usage{TotalBytes: 1000, FreeBytes: 400}, nil },
			Err:   func() error { return nil },
		},
		LogDirs: []LogDir{{Path: "/disk1", SoftDeletedBytes: func() int64 { return 300 }, Full: func() error { return nil },
			KafkaFiles: func() bool { return true },
			ColdReads:  func() storage.ColdReadStats { return storage.ColdReadStats{Bytes: 4096, Paused: time.Second} },
			Usage: func() (vfs.Usage, error) {
				return vfs.Usage{TotalBytes: 2000, FreeBytes: 700}, nil
			}}},
		Store: func() *Store {
			return &Store{
				Store: &nodeinfo.Store{LagMax: 60_000, LostMillis: 1500},
				Ops:   [objstore.OpsEnd]objstore.Counts{objstore.OpPut: {Requests: 4, Errors: 1, Bytes: 9000}},
			}
		},
		Mirrors: func() Mirrors {
			return Mirrors{
				Led: []MirroredPartition{
					{Mirror: "old", Topic: "orders", Behind: 5, Lag: time.Second},
					{Mirror: "old", Topic: "orders", Behind: 7, Lag: 3 * time.Second, Halted: true, Failing: true},
				},
				Watched: []WatchedMirror{{Name: "old", CheckpointAge: 2 * time.Second}, {Name: "promoted", CheckpointAge: -1, WrittenAtSource: 4}},
			}
		},
		Elections: elections, Replication: r, Transactions: NewTransactions(), Registry: usedRegistry, Clients: pushingClients,
	}
}

func newMetrics(t testing.TB, s Sources) *Metrics {
	t.Helper()
	m, err := New(s)
	require.NoError(t, err)
	return m
}

// scraped is what Prometheus's parser makes of one scrape.
type scraped map[string]*dto.MetricFamily

func parse(t testing.TB, m *Metrics) scraped {
	t.Helper()
	return parseIn(t, m, Dialect{})
}

func parseIn(t testing.TB, m *Metrics, d Dialect) scraped {
	t.Helper()
	var text bytes.Buffer
	require.NoError(t, m.Write(&text, d))
	parser := expfmt.NewTextParser(model.LegacyValidation)
	all, err := parser.TextToMetricFamilies(&text)
	require.NoError(t, err)
	return all
}

// values are the series of a family as "a=b,c=d", with their values.
func (s scraped) values(name string) map[string]float64 {
	all := map[string]float64{}
	for _, m := range s[name].GetMetric() {
		value := m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetUntyped().GetValue()
		if h := m.GetHistogram(); h != nil {
			value = float64(h.GetSampleCount())
		}
		all[labelsOf(m)] = value
	}
	return all
}

func labelsOf(m *dto.Metric) string {
	var pairs []string
	for _, p := range m.GetLabel() {
		pairs = append(pairs, fmt.Sprintf("%s=%s", p.GetName(), p.GetValue()))
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}

func usedRegistry() Registry {
	return Registry{Succeeded: 9, Denied: 1, Subjects: 2, Versions: 4, Schemas: 3, Bytes: 900, BytesMax: 1000}
}
