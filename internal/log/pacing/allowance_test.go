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

// produce simulates a load of a commit every so often, and returns in how many of its seconds a commit has stalled.
func (v *volume) produce(length, every time.Duration) (stalledSeconds int) {
	var lastStall int64
	for due, end := v.now, v.now.Add(length); due.Before(end); {
		v.now = later(v.now, due)
		begins, records := v.Begin(v.now), int64(0)
		for ; !due.After(begins); due = due.Add(every) {
			records++
		}
		v.now = v.ends(begins, v.Remedy())
		v.Committed(v.now, v.now.Sub(begins), records*commitBytes)
		if v.now.Sub(begins) >= stallMin && v.now.Unix() != lastStall {
			stalledSeconds, lastStall = stalledSeconds+1, v.now.Unix()
		}
	}
	return stalledSeconds
}

// The load takes 60 % of the bandwidth, or 120 % with the journal. Each return to the journal is a pause for its producers.
func TestALoadThatFitsOnlyWithoutTheJournalSoonPausesNoMore(t *testing.T) {
	const every = 100 * time.Millisecond / 60
	for _, rest := range []time.Duration{0, 5 * time.Second} {
		v := newVolume(limited(100, 2, 1))
		halfAnHour := func() (stalledSeconds float64) {
			for range 60 {
				stalledSeconds += float64(v.produce(30*time.Second, every))
				v.now = v.now.Add(rest)
			}
			return stalledSeconds
		}
		between(t, "the seconds with stalls at first", halfAnHour(), 1, 6)
		between(t, "the seconds with stalls later", halfAnHour(), 0, 0)

		v.ends = allowing(130)
		v.run(6 * time.Second)
		between(t, "the distance under a limit of operations", v.distanceMillis(), 0.7, 0.9)
	}
}

// This is the harmless case most like that limit: stalls that happen to end during the trial.
func TestTheJournalReturnsAfterPassingStalls(t *testing.T) {
	v := newVolume(unlimited)
	for range 5 {
		v.ends = allowing(130)
		v.run(1500 * time.Millisecond)
		if v.Remedy() != Bypassing {
			t.Fatalf("the remedy during the stalls is %d", v.Remedy())
		}
		v.ends = unlimited
		v.run(holdMax + time.Minute)
		if v.Remedy() != NoRemedy {
			t.Fatalf("the remedy long after the stalls is %d", v.Remedy())
		}
	}
}

// Logs that sync their own segments keep no distance, so the commits need not get fewer when spacing does not help.
// Operators would be told of a limit of operations for as long as the load lasts.
func TestSpacingEndsIfTheStallsGoOn(t *testing.T) {
	const every, length = 2500 * time.Microsecond, 10 * time.Minute
	v := newVolume(nil)
	var spaced time.Duration
	for i := range length / every {
		v.now = v.now.Add(every)
		took := fastSync
		if i%40 == 0 {
			took = 20 * time.Millisecond
		}
		v.Committed(v.now, took, commitBytes)
		if v.Remedy() == Spacing {
			spaced += every
		}
	}
	between(t, "the seconds with spacing", spaced.Seconds(), 1, 30)
}

// These windows resemble a load of 12 MB/s under a limit of 20. After a stall the producers catch up, so that one window with the journal
// has more bytes than any without it.
func TestAWindowThatCatchesUpDoesNotSpeakForTheJournal(t *testing.T) {
	type window struct {
		commits, stalls, megabytesPerSecond int
		stall                               time.Duration
	}
	const ms = time.Millisecond
	for name, trial := range map[string]window{"no stalls": {180, 0, 12, 0}, "a few short stalls": {180, 2, 12, 10 * ms}} {
		v := newVolume(nil)
		v.Committed(v.now, 0, 0)
		for _, w := range []window{{10, 4, 8, 120 * ms}, {40, 16, 24, 30 * ms}, {100, 17, 19, 25 * ms}, {175, 0, 12, 0}, trial, trial} {
			began := v.now
			for i := range w.commits {
				took := fastSync
				if i < w.stalls {
					took = w.stall
				}
				v.now = began.Add(allowanceWindow * time.Duration(i+1) / time.Duration(w.commits))
				v.Committed(v.now, took, int64(w.megabytesPerSecond*500_000/w.commits))
			}
		}
		if v.Remedy() != Bypassing {
			t.Errorf("after a trial with %s the remedy is %d", name, v.Remedy())
		}
	}
}

// A commit that has gathered more records can take more operations, for example to extend the journal's file.
func TestSpacingGrowsIfLargerCommitsCostMore(t *testing.T) {
	disk := limited(2600, 100, 135)
	v := newVolume(func(begins time.Time, under Remedy) time.Time {
		if under == Spacing {
			return disk(begins, Bypassing)
		}
		return disk(begins, NoRemedy)
	})
	v.produce(5*time.Second, time.Millisecond/2)
	for range 60 {
		v.produce(time.Second, time.Millisecond/2)
		if v.Remedy() != Spacing {
			t.Fatalf("the remedy is %d", v.Remedy())
		}
	}
}
