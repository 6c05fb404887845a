package stats

import (
	"math"
	"testing"
	"time"
)

func TestPercentile(t *testing.T) {
	f := func(percent int, want time.Duration, values ...time.Duration) {
		t.Helper()
		if got := Percentile(values, percent); got != want {
			t.Errorf("p%d of %v: got %d, want %d", percent, values, got, want)
		}
	}
	f(50, 0)
	f(100, 3, 3, 1, 2)
	f(50, 1, 1)
	f(100, 1, 1)
	f(50, 2, 1, 2, 3)
	f(50, 2, 1, 2, 3, 4)
	f(90, 4, 1, 2, 3, 4)
	f(99, 4, 1, 2, 3, 4)
}

func TestMedian(t *testing.T) {
	for want, values := range map[float64][]float64{7: {7}, 2.5: {4, 1, 3, 2}, 11: {11, 1234, 9}} {
		if got := Median(values); got != want {
			t.Errorf("%v: got %v, want %v", values, got, want)
		}
	}
	if got := Median(nil); !math.IsNaN(got) {
		t.Errorf("no values: got %v", got)
	}
}
