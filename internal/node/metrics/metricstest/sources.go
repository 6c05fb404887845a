// Package metricstest describes a node that has data for every metric, for the tests of package metrics.
package metricstest

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/share"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/node/telemetry"
	"github.com/chronik/chronik/internal/platform/histogram"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/vfs"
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

var incarnation = model.Incarnation{7}

// Image has brokers 1, 2 (fenced) and 3, and a topic of three partitions: led by 1, led
// by 2 although 1 is preferred, and by nobody.
func Image(t testing.TB) *meta.Image {
	t.Helper()
	topic := model.TopicID{1}
	partition := func(index model.Partition, leader model.NodeID, isr ...model.NodeID) meta.Record {
		return &meta.PartitionRecord{Topic: topic, Index: index,
			Replicas: []model.NodeID{1, 2, 3}, ISR: isr, Leader: leader}
	}
	i, _, err := new(meta.Image).Apply([]meta.Record{
		&meta.VersionRecord{Version: meta.Version5},
		&meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicPolicyResource, Name: "ord"}, Name: "partitions.total.max", Value: "9"},
		&meta.RegisterBrokerRecord{ID: 1, Incarnation: incarnation, Epoch: 1},
		&meta.RegisterBrokerRecord{ID: 2, Epoch: 1, Fenced: true},
		&meta.RegisterBrokerRecord{ID: 3, Epoch: 1},
		&meta.TopicRecord{ID: topic, Name: "orders"},
		partition(0, 1, 1, 3), partition(1, 2, 1, 2, 3), partition(2, model.NoNode, 1),
	}, 42)
	if err != nil {
		t.Fatal(err)
	}
	return i
}

// localReplicas returns node 1's replicas: those of the image's topic, one of them offline, and one of another topic.
func localReplicas(now time.Time) []metrics.Partition {
	all := []model.NodeID{1, 2, 3}
	return []metrics.Partition{
		{Topic: "orders", Partition: 0, Leader: 1, LeaderEpoch: 4, Replicas: all, ISR: []model.NodeID{1, 3}, MinInsync: 2,
			LogStart: 10, HighWatermark: 90, LogEnd: 100, Size: 5000,
			Remote: &nodeinfo.Remote{Bytes: 9000, WaitingBytes: 70, WaitingSince: now.Add(-time.Hour).UnixMilli()},
			Followers: []metrics.Follower{
				{Node: 2, LogEnd: 40, LastCaughtUp: now.Add(-time.Minute), Stalled: now.Add(-time.Minute)},
				{Node: 3, LogEnd: 100, CaughtUp: true, LastCaughtUp: now},
			}},
		{Topic: "orders", Partition: 1, Leader: 2, LeaderEpoch: 5, Replicas: all, ISR: all, MinInsync: 2, LogEnd: 7, HighWatermark: 7},
		{Topic: "orders", Partition: 2, Leader: model.NoNode, Replicas: all, ISR: all[:1], MinInsync: 2,
			Offline: errors.New("segment is gone")},
		{Topic: "logs", Partition: 0, Leader: 1, Replicas: all, ISR: all[:1], MinInsync: 2, Followers: []metrics.Follower{
			{Node: 2, LogEnd: model.NoOffset}, {Node: 3, LogEnd: model.NoOffset},
		}},
	}
}

// Sources returns the sources of node 1, the active controller, with data for every metric.
func Sources(t testing.TB) metrics.Sources {
	t.Helper()
	i := Image(t)
	elections := metrics.NewElections()
	elections.Observe(80 * time.Millisecond)
	r := &metrics.Replication{}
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
	return metrics.Sources{
		Node: 1, Incarnation: incarnation, Version: "1.2.3",
		Image: func() *meta.Image { return i },
		Quorum: func() quorum.Status {
			counts := quorum.Counts{Commits: 1, Requests: 9, Responses: 7, SentBytes: 900, ReceivedBytes: 700}
			return quorum.Status{Leader: 1, Vote: 1, Counts: counts, Term: 3, Commit: 41, Voters: []quorum.Replica{
				{Node: 1, LogEnd: 43, LastContact: model.TimestampOf(now)},
				{Node: 2, LogEnd: 40, LastContact: model.TimestampOf(now.Add(-time.Hour)), Awaited: true, Silence: time.Hour},
				{Node: 3, LogEnd: 43, LastContact: model.NoTimestamp},
			}}
		},
		Server: func() server.Stats {
			st := server.Stats{AcceptErrors: 1, BytesRead: 2, BytesWritten: 3, RequestMemoryBytes: 4, RequestMemoryWaits: 5,
				Listeners: []server.ListenerStats{{Name: "PLAINTEXT", Connections: 6, Accepted: 9}}}
			st.Closed[server.ClosedIdle] = 2
			return st
		},
		Requests: requestStats,
		Groups: func() group.Stats {
			return group.Stats{Lags: []group.LagSummary{{ID: "g", Lag: LagWithCauses()}}}
		},
		Shares: func() share.Stats { return share.Stats{} },
		Certificates: func() []host.Certificate {
			return []host.Certificate{{Use: "listener SSL", Subject: `CN=a\, "b"`, NotAfter: time.Unix(7, 0)}}
		},
		Commits: func() storage.CommitStats {
			return storage.CommitStats{
				Took: durations(300*time.Microsecond, 400*time.Microsecond), Appends: powers(1, 30), Bytes: powers(100, 9000),
				Delays: storage.CommitDelays{Elapsed: 1500 * time.Millisecond}, Journaling: true, JournalBytes: 700, JournalOverflows: 3, WriteBufferBytes: 9,
			}
		},
		Partitions: func(yield func(*metrics.Partition) bool) {
			for _, p := range localReplicas(now) {
				if !yield(&p) {
					return
				}
			}
		},
		Disk: metrics.Disk{
			Usage: func() (vfs.Usage, error) { return vfs.Usage{TotalBytes: 1000, FreeBytes: 400}, nil },
			Err:   func() error { return nil },
		},
		LogDirs: []metrics.LogDir{{Path: "/disk1", SoftDeletedBytes: func() int64 { return 300 }, Full: func() error { return nil },
			KafkaFiles: func() bool { return true },
			Background: func() storage.BackgroundStats {
				return storage.BackgroundStats{Yielded: time.Second, ColdBytes: 4096, ColdPaused: time.Second}
			},
			Usage: func() (vfs.Usage, error) {
				return vfs.Usage{TotalBytes: 2000, FreeBytes: 700}, nil
			}}},
		Store: func() *metrics.Store {
			return &metrics.Store{
				Store: &nodeinfo.Store{LagMax: 60_000, LostMillis: 1500},
				Ops:   [objstore.OpsEnd]objstore.Counts{objstore.OpPut: {Requests: 4, Errors: 1, Bytes: 9000}},
			}
		},
		Mirrors: func() metrics.Mirrors {
			orders := model.TopicPartition{Topic: "orders"}
			return metrics.Mirrors{
				Led: []fetch.LocalState{
					{Mirror: "old", Name: orders, Led: true, SourceEnd: 5, Lag: time.Second},
					{Mirror: "old", Name: orders, Led: true, SourceEnd: 7, Lag: 3 * time.Second, Error: "refused", Halted: true},
				},
				Watched: watchedMirrors(),
			}
		},
		Elections: elections, Replication: r, Transactions: metrics.NewTransactions(), Registry: usedRegistry, Clients: pushingClients,
	}
}

// New returns the metrics of the sources, or fails the test.
func New(t testing.TB, s metrics.Sources) *metrics.Metrics {
	t.Helper()
	m, err := metrics.New(s)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func usedRegistry() metrics.Registry {
	return metrics.Registry{Succeeded: 9, Denied: 1, Subjects: 2, Versions: 4, Schemas: 3, Bytes: 900, BytesMax: 1000}
}

// ForgingID is a client id that would forge a series if labels were not escaped.
const ForgingID = `a"} 1 \`

func pushingClients(time.Time) telemetry.Stats {
	return telemetry.Stats{Clients: 1, Accepted: 2, Pushers: []telemetry.Pusher{{
		User: "User:ann", ID: ForgingID, Address: netip.MustParseAddrPort("192.0.2.1:5"),
		Series: []telemetry.Series{
			{Name: "lag", Topic: "orders", Value: 1.5},
			{Name: "sent", Counter: true, Value: 7},
		},
	}}}
}

// Lagging returns the lag of a partition whose committed offset is 10.
func Lagging(topic string, p model.Partition, records int64, seconds float64) insight.PartitionLag {
	return insight.PartitionLag{Topic: topic, Partition: p, Offset: 10, Records: &records, Seconds: &seconds}
}

// LagWithCauses returns the lag of three partitions: one is blocked and has deleted records, one has no commit and
// waiting records, and one is a changelog.
func LagWithCauses() insight.Lag {
	lag := insight.Lag{Lagging("t", 0, 1, 7), Lagging("t", 1, 1000, 9), Lagging("t-changelog", 0, 0, 0)}
	lag[0].Blocked, lag[0].Deleted, lag[1].Offset = true, 5, model.NoOffset
	lag[1].Waiting = 3
	lag[2].Changelog, lag[2].ChangelogRecords, lag[2].Offset = true, 30, model.NoOffset
	return lag
}

func watchedMirrors() []mirrorjob.MirrorStatus {
	following := mirrorjob.TopicStatus{Phase: model.MirrorFollowing.String(), Partitions: make([]mirrorjob.PartitionStatus, 1)}
	promoted := mirrorjob.TopicStatus{Phase: model.MirrorPromoted.String(), Partitions: []mirrorjob.PartitionStatus{{WrittenAtSource: 4}}}
	taken := time.Unix(1, 0)
	return []mirrorjob.MirrorStatus{
		{Name: "old", Topics: []mirrorjob.TopicStatus{following}, Checkpoint: taken, CheckpointAgeSeconds: 2, Warnings: make([]mirrorjob.Condition, 1)},
		{Name: "promoted", Topics: []mirrorjob.TopicStatus{promoted}, Checkpoint: taken, CheckpointAgeSeconds: 9, Fences: make([]mirrorjob.Fence, 3)},
	}
}

func requestStats() api.Stats {
	return api.Stats{
		RackBytes: []api.RackBytes{{Same: 900, Unknown: 40}, {Same: 800, Other: 6}, {Other: 1800}},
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
}
