package metrics

import (
	"bufio"
	"bytes"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/testkit/require"
)

// series are the values of a family by their labels.
type series = map[string]float64

func (s scraped) expect(t *testing.T, want map[string]series) {
	t.Helper()
	for name, values := range want {
		if got := s.values(name); !maps.Equal(got, values) {
			t.Errorf("%s is %v, want %v", name, got, values)
		}
	}
}

// Each dialect has the same values under its own names, and leaves those of the others alone.
func TestDialects(t *testing.T) {
	m := newMetrics(t, sources(t))
	parseIn(t, m, Dialect{naming: strimziNames}).expect(t, map[string]series{
		"kafka_server_raftmetrics_current_state":                        {"current_state=leader": 1},
		"kafka_server_raftmetrics_current_state_info":                   nil,
		"kafka_server_raftmetrics_current_vote":                         {"": 1},
		"kafka_server_raft_metrics_current_vote":                        nil,
		"kafka_server_raftchannelmetrics_incoming_byte_total":           {"": 700},
		"kafka_server_raftchannelmetrics_outgoing_byte_total":           {"": 900},
		"kafka_server_brokermetadatametrics_last_applied_record_offset": {"": 42},
		"kafka_server_replicamanager_isrshrinks_total":                  {"": 2},
	})
	parseIn(t, m, Dialect{naming: reporterNames}).expect(t, map[string]series{
		"kafka_server_raft_metrics_current_state_info":       {"current_state=leader": 1},
		"kafka_server_raft_metrics_current_state":            nil,
		"kafka_server_raft_channel_metrics_request":          {"": 9},
		"kafka_server_raft_channel_metrics_response":         {"": 7},
		"kafka_server_replicamanager_isrshrinkspersec_total": {"": 2},
		"kafka_server_replicamanager_isrshrinks_total":       nil,
		"chronik_client_sent_bytes_total":                    {"": 3},
	})
	parseIn(t, m, Dialect{withoutExporter: true}).expect(t, map[string]series{
		"kafka_server_raft_metrics_current_state_info": {"state=leader": 1},
		"chronik_client_sent_bytes_total":              {"": 3},
		"kafka_brokers":                                nil,
		"kafka_topic_partition_leader":                 nil,
	})
}

// Node 1 leads orders-0, node 2 orders-1, and nobody orders-2.
func TestOneNodeHasEachSeriesOfTheExporter(t *testing.T) {
	const first, second, third = "partition=0,topic=orders", "partition=1,topic=orders", "partition=2,topic=orders"
	s := sources(t)
	parse(t, newMetrics(t, s)).expect(t, map[string]series{
		"kafka_brokers":                                    {"": 2},
		"kafka_topic_partitions":                           {"topic=orders": 3},
		"kafka_topic_partition_leader":                     {first: 1, third: -1},
		"kafka_topic_partition_leader_is_preferred":        {first: 1, third: 0},
		"kafka_topic_partition_replicas":                   {first: 3, third: 3},
		"kafka_topic_partition_in_sync_replica":            {first: 2, third: 1},
		"kafka_topic_partition_under_replicated_partition": {first: 1, third: 1},
		"kafka_topic_partition_current_offset":             {first: 90, "partition=0,topic=logs": 0},
		"kafka_topic_partition_oldest_offset":              {first: 10, "partition=0,topic=logs": 0},
	})
	s.Node = 2
	parse(t, newMetrics(t, s)).expect(t, map[string]series{
		"kafka_brokers":                                    nil,
		"kafka_topic_partitions":                           nil,
		"kafka_topic_partition_leader_is_preferred":        {second: 0},
		"kafka_topic_partition_under_replicated_partition": {second: 0},
		"kafka_topic_partition_current_offset":             {second: 7},
	})
}

func TestRaftRatesLookBackMinutes(t *testing.T) {
	var status quorum.Status
	s := sources(t)
	s.Quorum = func() quorum.Status { return status }
	m := newMetrics(t, s)
	f := func(after time.Duration, counts quorum.Counts, want string) {
		t.Helper()
		status.Counts = counts
		var text bytes.Buffer
		out, gathered := &output{w: bufio.NewWriter(&text)}, m.gather(m.started.Add(after))
		for _, row := range raftTrafficFamilies() {
			out.write(&row, gathered)
		}
		out.w.Flush()
		var got []string
		for line := range strings.SplitSeq(text.String(), "\n") {
			if rest, ok := strings.CutPrefix(line, raftPrefix); ok {
				got = append(got, rest)
			}
		}
		if strings.Join(got, ", ") != want {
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
			Topic: id, Index: p, Partition: meta.Partition{Replicas: only, ISR: only, Leader: 1},
		})
	}
	wide, _, err := image(t).Apply(records, 43)
	require.NoError(t, err)
	s := sources(t)
	s.Image = func() *meta.Image { return wide }
	m := newMetrics(t, s)
	allocations := func(d Dialect) float64 { return testing.AllocsPerRun(3, func() { m.Write(io.Discard, d) }) }
	if more := allocations(Dialect{}) - allocations(Dialect{withoutExporter: true}); more > count/10 {
		t.Errorf("%v allocations for %d partitions", more, count)
	}
}
