package metrics

import "testing"

func TestMirrors(t *testing.T) {
	s := sources(t)
	parse(t, newMetrics(t, s)).expect(t, map[string]series{
		"chronik_mirror_partitions":                {"mirror=old,topic=orders": 2},
		"chronik_mirror_lag_records":               {"mirror=old,topic=orders": 12},
		"chronik_mirror_lag_seconds":               {"mirror=old,topic=orders": 3},
		"chronik_mirror_halted_partitions":         {"mirror=old,topic=orders": 1},
		"chronik_mirror_failing_partitions":        {"mirror=old,topic=orders": 0},
		"chronik_mirror_checkpoint_age_seconds":    {"mirror=old": 2},
		"chronik_mirror_written_at_source_records": {"mirror=old": 0, "mirror=promoted": 4},
	})
	s.Mirrors = func() Mirrors { return Mirrors{} }
	got := parse(t, newMetrics(t, s))
	for _, f := range mirrorFamilies() {
		if got[f.name] != nil {
			t.Errorf("a cluster without mirrors has %s", f.name)
		}
	}
}
