package comparison

import (
	"errors"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// ramp is a cluster that uses half a CPU, a disk write each millisecond, and one more byte of memory at each sample.
type ramp struct {
	Cluster
	began   time.Time
	samples int64
	fail    int64 // the sample that fails, or 0
}

func (r *ramp) Usage() (Usage, error) {
	r.samples++
	if r.samples == r.fail {
		return Usage{}, errFake
	}
	up := time.Since(r.began)
	return Usage{CPU: up / 2, NodeCPU: []time.Duration{0, up / 2}, ResidentBytes: r.samples, DiskWrites: float64(up.Milliseconds())}, nil
}

// Only the measured interval counts, wherever it lies between the samples.
func TestUsageOfTheMeasuredTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &ramp{began: time.Now()}
		samples, err := sampleUsage(r, func() { time.Sleep(1050 * time.Millisecond) })
		if err != nil || len(samples) != 12 { // before, ten, after
			t.Fatalf("%d samples, %v", len(samples), err)
		}
		f := func(from, to, cpu time.Duration, most int64) {
			t.Helper()
			got := usageBetween(samples, r.began.Add(from), r.began.Add(to))
			if d := got.CPU - cpu; d.Abs() > time.Microsecond || got.ResidentBytes != most {
				t.Errorf("from %s to %s: %+v, not %s and %d", from, to, got, cpu, most)
			}
			if want := 2 * cpu.Milliseconds(); int64(math.Round(got.DiskWrites)) != want {
				t.Errorf("from %s to %s: %g disk writes, not %d", from, to, got.DiskWrites, want)
			}
		}
		const ms = time.Millisecond
		f(0, 1050*ms, 525*ms, 12)
		f(200*ms, 400*ms, 100*ms, 6) // samples at 0, 100, …: the sixth is the first after the interval
		f(230*ms, 480*ms, 125*ms, 6)
		f(310*ms, 320*ms, 5*ms, 5)
		f(-time.Second, 5*time.Second, 525*ms, 12)
		f(2*time.Second, 3*time.Second, 0, 12)
		f(-3*time.Second, -2*time.Second, 0, 1)
	})
}

func TestUsageErrorsAreReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, at := range []int64{1, 3, 12} {
			r := &ramp{began: time.Now(), fail: at}
			done := false
			_, err := Watch(r, func() error { time.Sleep(1050 * time.Millisecond); done = true; return nil })
			if !errors.Is(err, errFake) || r.samples != at || !done {
				t.Errorf("sample %d: %v after %d, done: %t", at, err, r.samples, done)
			}
		}
	})
}

func TestWatchCoversItsStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &ramp{began: time.Now().Add(-time.Hour)}
		u, err := Watch(r, func() error { time.Sleep(250 * time.Millisecond); return errFake })
		const cpu = 125 * time.Millisecond
		if !errors.Is(err, errFake) || u.Took != 2*cpu || u.CPU != cpu || !slices.Equal(u.NodeCPU, []time.Duration{0, cpu}) {
			t.Errorf("%+v, %v", u, err)
		}
	})
}
