package pacing

import "time"

const (
	// A disk is judged once an allowanceWindow. It has stalled in that time if at least stallsMin commits took stallMin or longer,
	// although it did commitsMin commits, of which at most one in stallShare stalled. A disk that is merely slow does not count.
	allowanceWindow                   = 500 * time.Millisecond
	stallMin                          = 8 * time.Millisecond
	stallsMin, commitsMin, stallShare = 3, 100, 10
	// After a window with stalls, commits are spacingMargin times as far apart as they were on average. Each window without stalls
	// multiplies their distance by spacingDecay, to find out whether the disk allows more.
	spacingMargin, spacingDecay = 1.08, 0.98
	// If triesMax windows in a row have stalls in spite of the spacing, they have another cause, and it is not tried for retryAfter.
	triesMax, retryAfter = 2, 10 * time.Second
)

// Allowance finds out whether a disk limits its operations, and keeps its commits within that limit. The zero value is ready for use.
//
// A cloud's volume or a cgroup does syncs at full speed until its allowance is used up, and then none for tens of milliseconds. Commits
// that follow each other at once use it up with a few records each. As many commits at even distances make more records durable, and
// none waits long.
//
// Example: in half a second a disk does 650 commits, of which five take 40 ms. From then on commits begin 0.83 ms apart.
type Allowance struct {
	spacing   time.Duration // 0 while the disk is not at a limit
	paidUntil time.Time     // when the next commit may begin
	tries     int           // windows in a row that had stalls in spite of the spacing
	retryAt   time.Time

	// The present window.
	began           time.Time
	commits, stalls int
	delayed         bool // a commit had to wait
}

// Spacing returns how far apart commits begin on average, or 0 if the disk is not at a limit.
func (a *Allowance) Spacing() time.Duration { return a.spacing }

// Begin returns when a commit may begin that is ready now.
func (a *Allowance) Begin(now time.Time) time.Time {
	at := later(a.paidUntil, now.Add(-burstTime))
	a.paidUntil = at.Add(a.spacing)
	a.delayed = a.delayed || at.After(now)
	return later(at, now)
}

// Committed records a commit that has ended now, and for which the disk took so long.
func (a *Allowance) Committed(now time.Time, took time.Duration) {
	a.commits++
	if took >= stallMin {
		a.stalls++
	}
	length := now.Sub(a.began)
	if length < allowanceWindow {
		return
	}
	// A longer window has had an idle time, or one long stall. Neither shows a rate.
	stalled := length < 2*allowanceWindow && a.stalls >= stallsMin && a.commits >= max(commitsMin, stallShare*a.stalls)
	switch {
	case stalled && a.tries == triesMax:
		a.spacing, a.tries, a.retryAt = 0, 0, now.Add(retryAfter)
	case stalled && !now.Before(a.retryAt):
		a.spacing = time.Duration(spacingMargin * float64(length) / float64(a.commits))
		a.tries++
	case a.delayed:
		a.spacing, a.tries = time.Duration(spacingDecay*float64(a.spacing)), 0
	default:
		a.spacing, a.tries = 0, 0
	}
	a.began, a.commits, a.stalls, a.delayed = now, 0, 0, false
}
