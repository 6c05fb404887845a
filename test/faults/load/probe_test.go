//go:build linux

package load

import "testing"

// An acknowledged record has to be at its offset. A retry may have put it at another one too.
func TestAProbeNoticesLostRecords(t *testing.T) {
	at := Place{"probe-2", 1}
	acked := []receipt{{at, 0, "a", false}, {at, 2, "b", true}}
	f := func(log map[int64]string, wantLoss bool) {
		t.Helper()
		counts, err := compareReceipts(acked, map[Place]map[int64]string{at: log})
		if (err != nil) != wantLoss || counts != (ProbeCounts{ByAll: 1, ByLeader: 1}) {
			t.Errorf("%+v, %v", counts, err)
		}
	}
	f(map[int64]string{0: "a", 1: "b", 2: "b"}, false)
	f(map[int64]string{0: "a", 1: "b"}, true)
	f(map[int64]string{0: "a", 1: "b", 2: "c"}, true)
}
