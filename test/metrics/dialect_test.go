package metrics

import (
	"net/url"
	"testing"

	"github.com/chronik/chronik/internal/node/metrics/metricstest"
)

// Each dialect has the same values under its own names, and leaves those of the others alone.
func TestDialects(t *testing.T) {
	m := metricstest.New(t, metricstest.Sources(t))
	parseIn(t, m, url.Values{"names": {"strimzi"}}).expect(t, map[string]series{
		"kafka_server_raftmetrics_current_state":                        {"current_state=leader": 1},
		"kafka_server_raftmetrics_current_state_info":                   nil,
		"kafka_server_raftmetrics_current_vote":                         {"": 1},
		"kafka_server_raft_metrics_current_vote":                        nil,
		"kafka_server_raftchannelmetrics_incoming_byte_total":           {"": 700},
		"kafka_server_raftchannelmetrics_outgoing_byte_total":           {"": 900},
		"kafka_server_brokermetadatametrics_last_applied_record_offset": {"": 42},
		"kafka_server_replicamanager_isrshrinks_total":                  {"": 2},
	})
	parseIn(t, m, url.Values{"names": {"reporter"}}).expect(t, map[string]series{
		"kafka_server_raft_metrics_current_state_info":       {"current_state=leader": 1},
		"kafka_server_raft_metrics_current_state":            nil,
		"kafka_server_raft_channel_metrics_request":          {"": 9},
		"kafka_server_raft_channel_metrics_response":         {"": 7},
		"kafka_server_replicamanager_isrshrinkspersec_total": {"": 2},
		"kafka_server_replicamanager_isrshrinks_total":       nil,
		"chronik_client_sent_bytes_total":                    {"": 3},
	})
	parseIn(t, m, url.Values{"exporter": {"false"}}).expect(t, map[string]series{
		"kafka_server_raft_metrics_current_state_info": {"state=leader": 1},
		"chronik_client_sent_bytes_total":              {"": 3},
		"kafka_brokers":                                nil,
		"kafka_topic_partition_leader":                 nil,
	})
}

// Node 1 leads orders-0, node 2 orders-1, and nobody orders-2.
func TestOneNodeHasEachSeriesOfTheExporter(t *testing.T) {
	const first, second, third = "partition=0,topic=orders", "partition=1,topic=orders", "partition=2,topic=orders"
	s := metricstest.Sources(t)
	parse(t, metricstest.New(t, s)).expect(t, map[string]series{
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
	parse(t, metricstest.New(t, s)).expect(t, map[string]series{
		"kafka_brokers":                                    nil,
		"kafka_topic_partitions":                           nil,
		"kafka_topic_partition_leader_is_preferred":        {second: 0},
		"kafka_topic_partition_under_replicated_partition": {second: 0},
		"kafka_topic_partition_current_offset":             {second: 7},
	})
}
