package metrics

import (
	"testing"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/node/metrics/metricstest"
)

func TestLagThatIsNotKnownHasNoSeries(t *testing.T) {
	s := metricstest.Sources(t)
	s.Groups = func() group.Stats {
		return group.Stats{Lags: []group.LagSummary{
			{ID: "a", Members: 2, Lag: insight.Lag{metricstest.Lagging("t", 0, 1, 7), metricstest.Lagging("t", 1, 2, 3)}},
			{ID: "b", Lag: insight.Lag{{Topic: "t", Offset: 5}, metricstest.Lagging("u", 0, 4, 1)}},
			{ID: "c", Type: group.Share},
			{ID: "\xff", Lag: insight.Lag{}},
		}}
	}
	got := parse(t, metricstest.New(t, s))
	got.expect(t, map[string]series{
		"kafka_consumergroup_members": {"consumergroup=a": 2, "consumergroup=b": 0, "consumergroup=c": 0},
		"kafka_consumergroup_lag": {"consumergroup=a,partition=0,topic=t": 1, "consumergroup=a,partition=1,topic=t": 2,
			"consumergroup=b,partition=0,topic=u": 4},
		"kafka_consumergroup_lag_sum": {"consumergroup=a,topic=t": 3, "consumergroup=b,topic=u": 4},
		"kafka_consumergroup_current_offset_sum": {"consumergroup=a,topic=t": 20, "consumergroup=b,topic=t": 5,
			"consumergroup=b,topic=u": 10},
		"chronik_group_lag_records":            {"group=a,type=classic": 3},
		"chronik_group_lag_seconds":            {"group=a,type=classic": 7},
		"chronik_group_topic_lag_seconds":      {"group=a,topic=t": 7, "group=b,topic=u": 1},
		"chronik_group_lag_unknown_partitions": {"group=a,type=classic": 0, "group=b,type=classic": 1},
	})
}

func TestTheCausesOfLagHaveSeries(t *testing.T) {
	s, lag := metricstest.Sources(t), metricstest.LagWithCauses()
	s.Groups = func() group.Stats {
		return group.Stats{Lags: []group.LagSummary{{ID: "a", Lag: lag}, {ID: "b"}}}
	}
	parse(t, metricstest.New(t, s)).expect(t, map[string]series{
		"chronik_group_lag_records":                {"group=a,type=classic": 1001},
		"chronik_group_lag_uncommitted_partitions": {"group=a,type=classic": 1},
		"chronik_group_lag_blocked_partitions":     {"group=a,type=classic": 1},
		"chronik_group_lag_deleted_records":        {"group=a,type=classic": 5},
		"chronik_group_lag_changelog_records":      {"group=a,type=classic": 30},
		"chronik_group_lag_waiting_records":        {"group=a,type=classic": 3},
		"kafka_consumergroup_current_offset":       {"consumergroup=a,partition=0,topic=t": 10},
		"kafka_consumergroup_current_offset_sum":   {"consumergroup=a,topic=t": 10, "consumergroup=a,topic=t-changelog": 0},
	})
}
