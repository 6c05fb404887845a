package copyback

import (
	"math"
	"testing"
	"time"
)

// Both clusters are 50 ms away, so a round of markers takes 304 ms.
func TestTheEstimateCountsAllRequestsInARow(t *testing.T) {
	f := func(wantFilled, wantTranslated float64, partitions ...backlog) {
		t.Helper()
		var w workload
		for _, n := range partitions {
			w.add(n, true, batchBytesMax)
		}
		filled, translated := w.seconds(50*time.Millisecond, 50*time.Millisecond)
		if math.Round(filled) != wantFilled || math.Round(translated) != wantTranslated {
			t.Errorf("%+v takes %.1f s, and %.1f s translated", w, filled, translated)
		}
	}
	f(305, 1, backlog{fillRounds: 1000}, backlog{fillRounds: 400})
	f(31, 1, backlog{recordsEnd: 10, end: 1610}) // aborted records at the end
	f(26, 26, backlog{bytes: 100 << 20})         // 200 batches
}
