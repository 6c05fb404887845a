package nodes

import (
	"testing"
	"time"
)

// acksAt returns acknowledgements at the given milliseconds after moment.
func acksAt(moment time.Time, offsets ...int) []time.Time {
	var acks []time.Time
	for _, ms := range offsets {
		acks = append(acks, moment.Add(time.Duration(ms)*time.Millisecond))
	}
	return acks
}

func TestLongestGap(t *testing.T) {
	injected := time.Now()
	f := func(wantMillis int64, offsets ...int) {
		t.Helper()
		if got := LongestGap(acksAt(injected, offsets...), injected); got.Milliseconds() != wantMillis {
			t.Errorf("%v: got %s, want %d ms", offsets, got, wantMillis)
		}
	}
	f(0)
	f(0, -5)
	f(0, -900, -5)                  // what was before the fault does not count
	f(305, -5, 300, 301, 400)       // begins before it
	f(400, -5, 3, 403, 404)         // an acknowledgement still arrived after the fault
	f(700, -5, 100, 105, 805, 1000) // the second one is the longer
}
