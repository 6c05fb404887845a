package metrics

import (
	"log/slog"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/share"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/node/metrics/metricstest"
)

func TestGroupsAreCountedByTypeStateAndCause(t *testing.T) {
	stats := group.Stats{Groups: map[group.TypeState]int{
		{Type: group.Classic, State: group.Stable.String()}: 1, {Type: group.Classic, State: group.PreparingRebalance.String()}: 2,
		{Type: group.Consumer, State: "Stable"}: 4,
	}}
	left := &stats.Changes[group.Consumer][history.Left]
	left.Count, left.Standstill = 5, 1500*time.Millisecond
	s := metricstest.Sources(t)
	s.Groups = func() group.Stats { return stats }
	parse(t, metricstest.New(t, s)).has(t, map[string]series{
		"chronik_group_changes_total": {"cause=left,type=consumer": 5,
			"cause=left,type=classic": 0},
		"chronik_group_standstill_seconds_total": {"cause=left,type=consumer": 1.5,
			"cause=joined,type=consumer": 0},
		"kafka_server_group_coordinator_metrics_group_count": {"protocol=classic": 3, "protocol=consumer": 4,
			"protocol=share": 0},
		"kafka_server_group_coordinator_metrics_consumer_group_count":              {"state=Stable": 4, "state=Empty": 0},
		"kafka_coordinator_group_groupmetadatamanager_numgroups":                   {"": 3},
		"kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance": {"": 2},
	})
}

func TestEachCountOfShareGroupsHasItsSeries(t *testing.T) {
	s := metricstest.Sources(t)
	s.Shares = func() share.Stats {
		return share.Stats{Sessions: 1, Partitions: 2, Locked: 3, DeadLetters: 4, DeadLettersDropped: 5, Writes: 7, WriteFailures: 6,
			Delivered: 100, Redelivered: 8, Accepted: 9, Released: 10, Rejected: 11, Renewed: 12, Expired: 13, Exhausted: 14,
			Deleted: 15}
	}
	parse(t, metricstest.New(t, s)).has(t, map[string]series{
		"kafka_server_sharesessioncache_sharesessionscount":               {"": 1},
		"chronik_share_partitions":                                        {"": 2},
		"chronik_share_locked_records":                                    {"": 3},
		"kafka_server_sharegroupmetrics_deadletterqueuerecordcount_count": {"": 4},
		"chronik_share_dead_letters_dropped_total":                        {"": 5},
		"chronik_share_state_write_failures_total":                        {"": 6},
		"chronik_share_state_writes_total":                                {"": 7},
		"chronik_share_delivered_records_total":                           {"delivery=first": 92, "delivery=repeated": 8},
		"kafka_server_sharegroupmetrics_recordacknowledgements_total": {"ackType=Accept": 9, "ackType=Release": 10,
			"ackType=Reject": 11, "ackType=Renew": 12},
		"kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total": {"": 13},
		"chronik_share_exhausted_records_total":                           {"": 14},
		"chronik_share_deleted_retries_total":                             {"": 15},
	})
}

func TestTheCoordinatorsMemoryIsShownWithItsLimit(t *testing.T) {
	s := metricstest.Sources(t)
	s.Budget = coordinator.NewBudget(1000, slog.New(slog.DiscardHandler))
	parse(t, metricstest.New(t, s)).has(t, map[string]series{
		"chronik_coordinator_memory_bytes":            {"": 0},
		"chronik_coordinator_memory_user_limit_bytes": {"": 1000},
		"chronik_coordinator_memory_refusals_total":   {"": 0},
	})
}
