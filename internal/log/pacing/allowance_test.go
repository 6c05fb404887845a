package pacing

import (
	"testing"
	"time"
)

// volume simulates commits that follow each other at once, unless the Allowance spaces them. Each makes commitBytes durable.
type volume struct {
	Allowance
	ends commitEnd
	now  time.Time
}

// commitEnd returns when a commit ends that begins at some time.
type commitEnd func(begins time.Time, under Remedy) time.Time

const fastSync, commitBytes = 300 * time.Microsecond, 10_000

func newVolume(ends commitEnd) *volume {
	return &volume{ends: ends, now: time.Unix(1_000_000, 0)}
}

func unlimited(begins time.Time, _ Remedy) time.Time { return begins.Add(fastSync) }

// limited is a disk with an allowance for each tenth of a second. A commit uses up so much of it with and without the journal.
func limited(allowance, journaled, bypassing int) commitEnd {
	const slice = 100 * time.Millisecond
	used := make(map[time.Time]int)
	return func(begins time.Time, under Remedy) time.Time {
		if used[begins.Truncate(slice)] >= allowance {
			begins = begins.Truncate(slice).Add(slice)
		}
		cost := journaled
		if under == Bypassing {
			cost = bypassing
		}
		used[begins.Truncate(slice)] += cost
		return begins.Add(fastSync)
	}
}

// allowing limits operations. Three logs need a sync each if they bypass the journal.
func allowing(commits int) commitEnd { return limited(commits, 1, 3) }

// run returns the commits a second, and the longest time that one took in milliseconds.
func (v *volume) run(length time.Duration) (rate, longest float64) {
	for end := v.now.Add(length); v.now.Before(end); rate += 1 / length.Seconds() {
		begins := v.Begin(v.now)
		v.now = v.ends(begins, v.Remedy())
		v.Committed(v.now, v.now.Sub(begins), commitBytes)
		longest = max(longest, 1000*v.now.Sub(begins).Seconds())
	}
	return rate, longest
}

func (v *volume) distanceMillis() float64 { return 1000 * v.Distance(v.now).Seconds() }

func TestCommitsKeepWithinAnAllowanceOfOperationsAndUseIt(t *testing.T) {
	for _, commits := range []int{13, 25, 130, 250} {
		v := newVolume(allowing(commits))
		_, longest := v.run(allowanceWindow / 2)
		between(t, "the longest commit at first", longest, 25, 100)
		v.run(4 * time.Second)
		rate, longest := v.run(time.Minute)
		between(t, "the rate", rate, 0.93*10*float64(commits), 1.01*10*float64(commits))
		between(t, "the longest commit", longest, 0, 20)
	}
}

func TestADiskThatLacksBandwidthDoesNotGetTheBytesTwice(t *testing.T) {
	for _, commits := range []int{4, 40, 200} { // in a tenth of a second
		v := newVolume(limited(commits, 2, 1))
		v.run(2 * time.Second)
		rate, _ := v.run(10 * time.Minute)
		between(t, "the rate", rate, 0.99*10*float64(commits), 1.01*10*float64(commits))
	}
}

// Busy logs bypass the journal by themselves, until spacing is tried.
func TestSpacingThatCostsBandwidthIsGivenUp(t *testing.T) {
	disk := limited(100, 2, 1)
	v := newVolume(func(begins time.Time, under Remedy) time.Time {
		if under == NoRemedy {
			under = Bypassing
		}
		return disk(begins, under)
	})
	rate, _ := v.run(10 * time.Minute)
	between(t, "the rate", rate, 990, 1010)
}

func TestSpacingEndsWithTheLimitOrTheLoad(t *testing.T) {
	v := newVolume(allowing(130))
	v.run(5 * time.Second)
	v.ends = unlimited
	v.run(7 * time.Second)
	between(t, "the distance without a limit", v.distanceMillis(), 0, 0)

	v.ends = allowing(130)
	v.run(5 * time.Second)
	between(t, "the distance", v.distanceMillis(), 0.7, 0.9)
	between(t, "the distance on an idle disk", float64(v.Distance(v.now.Add(idleAfter))), 0, 0)
	for range 200 {
		v.now = v.now.Add(10 * time.Millisecond)
		v.run(fastSync)
	}
	between(t, "the distance at a low rate", v.distanceMillis(), 0, 0)
}

// These are the harmless cases most like a limit. Spacing would cost them commits, and spare them nothing.
func TestOtherDelaysAreNotTakenForALimit(t *testing.T) {
	stalling := func(every, length time.Duration) commitEnd {
		return func(begins time.Time, _ Remedy) time.Time {
			return later(begins, begins.Truncate(every).Add(length)).Add(fastSync)
		}
	}
	f := func(what string, ends commitEnd, wantRate float64) {
		t.Helper()
		rate, _ := newVolume(ends).run(5 * time.Minute)
		between(t, "the rate "+what, rate, 0.96*wantRate, 1.01*wantRate)
	}
	full := 1 / fastSync.Seconds()
	f("of a slow disk", func(begins time.Time, _ Remedy) time.Time { return begins.Add(10 * time.Millisecond) }, 100)
	f("with a stall a second", stalling(time.Second, 100*time.Millisecond), 0.9*full)
	neighbour := stalling(100*time.Millisecond, 20*time.Millisecond)
	f("beside a neighbour that stalls the disk", neighbour, 0.8*full)
	f("beside one that rests for a second in four", func(begins time.Time, under Remedy) time.Time {
		if begins.Unix()%4 == 0 {
			return unlimited(begins, under)
		}
		return neighbour(begins, under)
	}, 0.85*full)
}
