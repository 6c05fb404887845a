package pacing

import "time"

const (
	// A disk is judged once an allowanceWindow. It has stalled in that time if at least stallsMin commits took stallMin or longer.
	allowanceWindow = 500 * time.Millisecond
	stallMin        = 8 * time.Millisecond
	stallsMin       = 3
	// After idleAfter without a commit, a trial or spacing ends. A verdict for Bypassing stays, since the next load meets the same disk.
	idleAfter = time.Second

	// Remedies are tried after stalledWindows in a row. Bypassing first has to write the logs' dirty pages, which takes up to
	// settleWindows, and is then measured for trialWindows.
	stalledWindows, settleWindows, trialWindows = 2, 2, 2
	// Bypassing is kept if it makes gainMin times as many bytes durable, and for holdMax from gainClear on. If spacing is of no use,
	// gainTolerated is enough: at first the journal seems better than it is, since it puts off the writes to the segments.
	gainTolerated, gainMin, gainClear = 0.9, 1.15, 1.4
	// Bypassing is also kept, whatever its gain, if it ends the stalls or leaves less than stalledShareLeft of their time. Producers with a
	// fixed rate send no more to a faster disk, and after a stall they catch up at a rate that no trial reaches.
	stalledShareLeft = 0.25

	// Spacing is tried only if at most one commit in stallShare has stalled. Otherwise the disk is merely slow.
	stallShare = 10
	// After a window with stalls, commits are spacingMargin times as far apart as they were on average. Each window without stalls
	// multiplies their distance by spacingDecay, to find out whether the disk allows more. After quietWindowsMax it has shown that.
	spacingMargin, spacingDecay, quietWindowsMax = 1.08, 0.98, 12
	// Spacing has failed if stalls drive it to spacingGrowthMax times its first distance, or go on for stalledWindowsMax in a row, since
	// then they have another cause; or if poorWindowsMax in a row make less than poorShare of the bytes durable that were possible without it.
	spacingGrowthMax, stalledWindowsMax, poorWindowsMax, poorShare = 2, 8, 2, 0.7

	// A verdict holds for holdMin. One that soon follows another holds twice as long as that, since each trial costs something.
	// If Bypassing has ended the stalls in such a repeated trial, the verdict is confirmed: it lasts until the disk stalls again.
	holdMin, holdMax = 10 * time.Second, 320 * time.Second
)

// Remedy is what is done about a disk that stalls.
type Remedy int32

// The remedies.
const (
	NoRemedy Remedy = iota
	// Bypassing is for a disk that lacks bandwidth: more logs bypass the journal, which writes their bytes twice.
	Bypassing
	// Spacing is for a disk that limits its operations: busy logs use the journal too, and its commits keep a distance.
	Spacing
)

// Allowance finds out which limit a disk has met, by trying the remedy for each. The zero value is ready for use.
//
// A cloud's volume or a cgroup does syncs at full speed until its allowance of bytes or of operations is used up, and then none for tens
// of milliseconds. The stalls look alike, and so do those that a neighbour causes. If operations are the limit, commits that follow
// each other at once use them up with a few records each. As many commits at even distances make more records durable, and none waits long.
//
// Example: in half a second a disk does 650 commits, of which five take 40 ms. Bypassing the journal makes no more bytes durable.
// So from then on commits begin 0.83 ms apart.
type Allowance struct {
	remedy       Remedy
	windows      int           // Bypassing: all; Spacing: without stalls, in a row
	stalled      int           // windows in a row with stalls, under this remedy
	poor         int           // Spacing: windows in a row with too few bytes
	plain, trial commitWindow  // what was measured with NoRemedy, and with Bypassing
	spacing      time.Duration // 0 unless the remedy is Spacing
	paidUntil    time.Time     // when the next commit may begin
	hold         time.Duration // of the last verdict
	heldUntil    time.Time     // the end of that verdict, which moves on while a confirmed one lasts
	confirmed    bool          // the last trial was a repeated one, and has ended the stalls

	window      commitWindow
	began, last time.Time // the window, and the end of the last commit
	delayed     bool      // a commit of the window had to wait
}

// commitWindow counts the commits of some time.
type commitWindow struct {
	length          time.Duration
	stalledFor      time.Duration // what the commits that stalled took together
	commits, stalls int
	bytes           int64
}

func (w commitWindow) stalled() bool { return w.stalls >= stallsMin }

func (w commitWindow) stalledShare() float64 { return w.stalledFor.Seconds() / w.length.Seconds() }

func (w commitWindow) plus(o commitWindow) commitWindow {
	return commitWindow{w.length + o.length, w.stalledFor + o.stalledFor, w.commits + o.commits, w.stalls + o.stalls, w.bytes + o.bytes}
}

func (w commitWindow) bytesPerSecond() float64 { return float64(w.bytes) / w.length.Seconds() }

// safeDistance returns the distance at which commits would not have used up the allowance.
func (w commitWindow) safeDistance() time.Duration {
	return time.Duration(spacingMargin * float64(w.length) / float64(w.commits))
}

// Remedy returns the remedy that is tried or kept.
func (a *Allowance) Remedy() Remedy { return a.remedy }

// Distance returns how far apart commits begin on average, or 0 if they are not spaced.
func (a *Allowance) Distance(now time.Time) time.Duration {
	if now.Sub(a.last) >= idleAfter {
		return 0
	}
	return a.spacing
}

// Begin returns when a commit may begin that is ready now.
func (a *Allowance) Begin(now time.Time) time.Time {
	at := later(a.paidUntil, now.Add(-burstTime))
	a.paidUntil = at.Add(a.spacing)
	a.delayed = a.delayed || at.After(now)
	return later(at, now)
}

// Committed records a commit of so many bytes that has ended now, and for which the disk took so long.
func (a *Allowance) Committed(now time.Time, took time.Duration, bytes int64) {
	if began := now.Add(-took); began.Sub(a.last) >= idleAfter {
		if a.remedy != Bypassing || a.windows < settleWindows+trialWindows {
			*a = Allowance{}
		}
		a.began, a.window = began, commitWindow{}
	}
	w := &a.window
	a.last, w.length = now, now.Sub(a.began)
	w.commits++
	w.bytes += bytes
	if took >= stallMin {
		w.stalls, w.stalledFor = w.stalls+1, w.stalledFor+took
	}
	if w.length < allowanceWindow {
		return
	}
	a.stalled++
	if !w.stalled() {
		a.stalled = 0
	}
	switch a.remedy {
	case NoRemedy:
		a.judgePlain(now, *w)
	case Bypassing:
		a.judgeBypassing(now, *w)
	case Spacing:
		a.judgeSpacing(now, *w)
	}
	a.began, a.window, a.delayed = now, commitWindow{}, false
}

func (a *Allowance) judgePlain(now time.Time, w commitWindow) {
	switch {
	case now.Before(a.heldUntil):
		a.stalled = 0
	case a.stalled == stalledWindows:
		a.plain, a.trial = w, commitWindow{} // the load may have begun within the window before
		a.change(Bypassing, 0)
	}
}

func (a *Allowance) judgeBypassing(now time.Time, w commitWindow) {
	a.windows++
	switch {
	case a.windows <= settleWindows:
	case a.windows <= settleWindows+trialWindows:
		a.trial = a.trial.plus(w)
		if a.windows == settleWindows+trialWindows {
			a.endTrial(now)
		}
	case !now.Before(a.heldUntil):
		a.heldUntil = now
		if !a.confirmed || a.stalled >= stalledWindows {
			a.change(NoRemedy, 0)
		}
	}
}

// repeated reports whether a verdict now would follow soon upon the end of the last one.
func (a *Allowance) repeated(now time.Time) bool { return now.Sub(a.heldUntil) <= holdMin }

// gain returns how many times as many bytes were made durable with Bypassing as with NoRemedy.
func (a *Allowance) gain() float64 { return a.trial.bytesPerSecond() / a.plain.bytesPerSecond() }

// stallsEnded reports whether the disk has stalled much less with Bypassing than with NoRemedy.
func (a *Allowance) stallsEnded() bool {
	return !a.trial.stalled() || a.trial.stalledShare() < stalledShareLeft*a.plain.stalledShare()
}

func (a *Allowance) endTrial(now time.Time) {
	a.confirmed = a.repeated(now) && a.stallsEnded()
	switch merelySlow := a.plain.commits < stallShare*a.plain.stalls; {
	case a.gain() >= gainClear:
		a.hold, a.heldUntil = 0, now.Add(holdMax) // a verdict that overturns this one does not hold as long
	case a.gain() >= gainMin || merelySlow || a.stallsEnded():
		a.decideAgainstSpacing(now)
	default:
		a.change(Spacing, a.plain.safeDistance())
	}
}

func (a *Allowance) judgeSpacing(now time.Time, w commitWindow) {
	a.windows++
	a.poor++
	if w.bytesPerSecond() >= poorShare*max(a.plain.bytesPerSecond(), a.trial.bytesPerSecond()) {
		a.poor = 0
	}
	switch {
	case !w.stalled() && (!a.delayed || a.windows == quietWindowsMax):
		a.change(NoRemedy, 0)
	case a.poor == poorWindowsMax || a.stalled == stalledWindowsMax ||
		w.stalled() && float64(w.safeDistance()) > spacingGrowthMax*float64(a.plain.safeDistance()):
		a.decideAgainstSpacing(now)
	case w.stalled():
		a.spacing, a.windows = w.safeDistance(), 0
	default:
		a.spacing = time.Duration(spacingDecay * float64(a.spacing))
	}
}

func (a *Allowance) change(to Remedy, spacing time.Duration) {
	a.remedy, a.spacing, a.windows, a.stalled, a.poor = to, spacing, 0, 0, 0
}

// decideAgainstSpacing chooses between the other two by their trials, and holds that verdict for a while.
func (a *Allowance) decideAgainstSpacing(now time.Time) {
	a.change(NoRemedy, 0)
	if a.gain() >= gainTolerated || a.stallsEnded() {
		a.remedy, a.windows = Bypassing, settleWindows+trialWindows
	}
	if !a.repeated(now) {
		a.hold = 0
	}
	a.hold = min(max(2*a.hold, holdMin), holdMax)
	a.heldUntil = now.Add(a.hold)
}
