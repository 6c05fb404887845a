package warmup

import (
	"context"
	"encoding/binary"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestRun(t *testing.T) {
	rule := Rule{Min: time.Minute, Max: 5 * time.Minute, Window: 20 * time.Second}
	for name, c := range map[string]struct {
		rates     []float64 // of rounds of 20 s; the last one goes on
		compiling time.Duration
		want      string
	}{
		"the minimum holds":       {[]float64{100}, 0, "settled after 60 s"},
		"the rate rises":          {[]float64{100, 200, 300, 400, 410}, 0, "settled after 100 s"},
		"a false plateau":         {[]float64{916, 1500, 2500, 2600, 2658, 4694, 7929, 9700, 10400}, 160 * time.Second, "settled after 180 s"},
		"the compilers never end": {[]float64{100}, time.Hour, "not settled after 300 s"},
		"nothing gets through":    {[]float64{0}, 0, "not settled after 300 s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, rounds := time.Now(), 0
			round := func(context.Context) (float64, error) {
				time.Sleep(20 * time.Second)
				rounds++
				return c.rates[min(rounds, len(c.rates))-1], nil
			}
			compilation := func() (time.Duration, error) { return time.Hour + min(time.Since(began), c.compiling), nil }
			curve, err := Run(t.Context(), rule, round, compilation, func(Point) {})
			if err != nil || curve.String() != c.want || len(curve.Points) != rounds {
				t.Errorf("%s: %s, %v: %v", name, curve, err, curve.Points)
			}
		})
	}
}

func TestWindowsAverageRounds(t *testing.T) {
	points := []Point{{Seconds: 1, Rate: 50}, {Seconds: 2, Rate: 150}, {Seconds: 3, Rate: 50}, {Seconds: 4, Rate: 150}}
	for seconds, want := range map[int]bool{1: false, 2: true, 3: false} {
		if got := (Rule{Window: time.Duration(seconds) * time.Second}).Settled(points); got != want {
			t.Errorf("windows of %d s: settled is %t", seconds, got)
		}
	}
}

func TestCounters(t *testing.T) {
	order := binary.NativeEndian
	data := make([]byte, prologueBytes)
	order.PutUint32(data[firstEntryAt:], prologueBytes)
	for name, value := range map[string]uint64{"java.ci.totalTime": 2500, "sun.os.hrt.frequency": 1000} {
		entry := make([]byte, 56)
		order.PutUint32(entry, 56)
		order.PutUint32(entry[nameOffsetAt:], entryBytes)
		order.PutUint32(entry[dataOffsetAt:], 48)
		copy(entry[entryBytes:], name)
		order.PutUint64(entry[48:], value)
		data = append(data, entry...)
	}
	if got, err := compilationIn(data); err != nil || got != 2500*time.Millisecond {
		t.Errorf("%s, %v", got, err)
	}
	for n := range data {
		if _, err := compilationIn(data[:n]); err == nil {
			t.Errorf("%d bytes were enough", n)
		}
	}
	if _, err := JVMs(os.Getpid())(); err == nil {
		t.Error("the test is taken for a JVM")
	}
}
