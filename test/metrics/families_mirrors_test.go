package metrics

import (
	"testing"

	"github.com/chronik/chronik/internal/node/metrics/metricstest"
)

func TestMirrors(t *testing.T) {
	s := metricstest.Sources(t)
	parse(t, metricstest.New(t, s)).expect(t, map[string]series{
		"chronik_mirror_partitions":                {"mirror=old,topic=orders": 2},
		"chronik_mirror_lag_records":               {"mirror=old,topic=orders": 12},
		"chronik_mirror_lag_seconds":               {"mirror=old,topic=orders": 3},
		"chronik_mirror_halted_partitions":         {"mirror=old,topic=orders": 1},
		"chronik_mirror_failing_partitions":        {"mirror=old,topic=orders": 0},
		"chronik_mirror_checkpoint_age_seconds":    {"mirror=old": 2},
		"chronik_mirror_written_at_source_records": {"mirror=old": 0, "mirror=promoted": 4},
		"chronik_mirror_warnings":                  {"mirror=old": 1, "mirror=promoted": 0},
		"chronik_mirror_fenced_topics":             {"mirror=old": 0, "mirror=promoted": 3},
	})
}
