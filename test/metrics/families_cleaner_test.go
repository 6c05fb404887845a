package metrics

import (
	"testing"

	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/node/metrics/metricstest"
)

func TestUncleanableLogsAreCountedByDirectory(t *testing.T) {
	s := metricstest.Sources(t)
	s.Partitions = func(yield func(*metrics.Partition) bool) {
		for _, p := range []metrics.Partition{
			{Topic: "a", Directory: "/one", Uncleanable: true},
			{Topic: "b", Directory: "/one"},
			{Topic: "c", Directory: "/two"},
		} {
			if !yield(&p) {
				return
			}
		}
	}
	f := parse(t, metricstest.New(t, s))["kafka_log_logcleanermanager_uncleanable_partitions_count"]
	got := map[string]float64{}
	for _, m := range f.GetMetric() {
		got[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
	}
	if len(got) != 2 || got["/one"] != 1 || got["/two"] != 0 {
		t.Errorf("got %v", got)
	}
}
