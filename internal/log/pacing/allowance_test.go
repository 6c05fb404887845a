package pacing

import (
	"testing"
	"time"
)

// volume simulates commits that follow each other at once, unless the Allowance spaces them.
type volume struct {
	Allowance
	// ends returns when a commit ends that begins at some time.
	ends func(begins time.Time) time.Time
	now  time.Time
}

const fastSync = 300 * time.Microsecond

func newVolume(ends func(time.Time) time.Time) *volume {
	return &volume{ends: ends, now: time.Unix(1_000_000, 0)}
}

func unlimited(begins time.Time) time.Time { return begins.Add(fastSync) }

// allowing is a disk that does so many commits in each tenth of a second, and then none.
func allowing(commits int) func(time.Time) time.Time {
	const slice = 100 * time.Millisecond
	used := make(map[time.Time]int)
	return func(begins time.Time) time.Time {
		if used[begins.Truncate(slice)] == commits {
			begins = begins.Truncate(slice).Add(slice)
		}
		used[begins.Truncate(slice)]++
		return begins.Add(fastSync)
	}
}

// run returns the commits a second, and the longest time that one took in milliseconds.
func (v *volume) run(length time.Duration) (rate, longest float64) {
	for end := v.now.Add(length); v.now.Before(end); rate += 1 / length.Seconds() {
		begins := v.Begin(v.now)
		v.now = v.ends(begins)
		v.Committed(v.now, v.now.Sub(begins))
		longest = max(longest, 1000*v.now.Sub(begins).Seconds())
	}
	return rate, longest
}

func TestCommitsKeepWithinAnAllowanceAndUseIt(t *testing.T) {
	for _, commits := range []int{25, 130, 250} {
		v := newVolume(allowing(commits))
		_, longest := v.run(allowanceWindow / 2)
		between(t, "the longest commit at first", longest, 25, 100)
		v.run(2 * time.Second)
		rate, longest := v.run(time.Minute)
		between(t, "the rate", rate, 0.93*10*float64(commits), 1.01*10*float64(commits))
		between(t, "the longest commit", longest, 0, 15)
	}
}

func TestSpacingEndsWithTheLimitOrTheLoad(t *testing.T) {
	v := newVolume(allowing(130))
	v.run(5 * time.Second)
	v.ends = unlimited
	v.run(30 * time.Second)
	between(t, "the spacing without a limit", float64(v.Spacing()), 0, 0)

	v.ends = allowing(130)
	v.run(5 * time.Second)
	between(t, "the spacing in ms", 1000*v.Spacing().Seconds(), 0.7, 0.9)
	for range 200 {
		v.now = v.now.Add(10 * time.Millisecond)
		v.run(fastSync)
	}
	between(t, "the spacing at a low rate", float64(v.Spacing()), 0, 0)
}

// These are the harmless cases most like a limit. Spacing would cost them commits, and spare them nothing.
func TestOtherDelaysAreNotTakenForALimit(t *testing.T) {
	stalling := func(every, length time.Duration) func(time.Time) time.Time {
		return func(begins time.Time) time.Time {
			return later(begins, begins.Truncate(every).Add(length)).Add(fastSync)
		}
	}
	f := func(what string, ends func(time.Time) time.Time, wantRate float64) {
		t.Helper()
		rate, _ := newVolume(ends).run(time.Minute)
		between(t, "the rate "+what, rate, 0.96*wantRate, 1.01*wantRate)
	}
	full := 1 / fastSync.Seconds()
	f("of a slow disk", func(begins time.Time) time.Time { return begins.Add(10 * time.Millisecond) }, 100)
	f("with a stall a second", stalling(time.Second, 100*time.Millisecond), 0.9*full)
	f("beside a neighbour that stalls the disk", stalling(100*time.Millisecond, 20*time.Millisecond), 0.8*full)
}
