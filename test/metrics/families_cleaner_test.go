package metrics

import "testing"

func TestUncleanableLogsAreCountedByDirectory(t *testing.T) {
	s := sources(t)
	s.Partitions = func(yield func(*Partition) bool) {
		for _, p := range []Partition{
			{Topic: "a", Directory: "/one", Uncleanable: true},
			{Topic: "b", Directory: "/one"},
			{Topic: "c", Directory: "/two"},
		} {
			if !yield(&p) {
				return
			}
		}
	}
	f := parse(t, newMetrics(t, s))["kafka_log_logcleanermanager_uncleanable_partitions_count"]
	got := map[string]float64{}
	for _, m := range f.GetMetric() {
		got[m.GetLabel()[0].GetValue()] = m.GetGauge().GetValue()
	}
	if len(got) != 2 || got["/one"] != 1 || got["/two"] != 0 {
		t.Errorf("got %v", got)
	}
}
