package pacing

import "time"

const (
	// A disk is judged once an allowanceWindow. It has stalled in that time if at least stallsMin commits took stallMin or longer.
	allowanceWindow = 500 * time.Millisecond
	stallMin        = 8 * time.Millisecond
	stallsMin       = 3
	// After idleAfter without a commit, what was found out about the load no longer holds.
	idleAfter = time.Second

	// Remedies are tried after stalledWindows in a row. Bypassing first has to write the logs' dirty pages, which takes up to
	// settleWindows, and is then measured for trialWindows.
	stalledWindows, settleWindows, trialWindows = 2, 2, 2
	// Bypassing is kept if it makes gainMin times as many bytes durable, and for holdMax from gainClear on. If spacing is of no use,
	// gainTolerated is enough: at first the journal seems better than it is, since it puts off the writes to the segments.
	gainTolerated, gainMin, gainClear = 0.9, 1.15, 1.4

	// Spacing is tried only if at most one commit in stallShare has stalled. Otherwise the disk is merely slow.
	stallShare = 10
	// After a window with stalls, commits are spacingMargin times as far apart as they were on average. Each window without stalls
	// multiplies their distance by spacingDecay, to find out whether the disk allows more. After quietWindowsMax it has shown that.
	spacingMargin, spacingDecay, quietWindowsMax = 1.08, 0.98, 12
	// Spacing has failed if stalls drive it to spacingGrowthMax times its first distance, since then they have another cause; or if
	// poorWindowsMax in a row make less than poorShare of the bytes durable that were possible without it.
	spacingGrowthMax, poorWindowsMax, poorShare = 1.3, 2, 0.7

	// A verdict holds for holdMin. One that soon follows another holds twice as long as that, since each trial costs something.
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
	windows      int           // NoRemedy: with stalls, in a row; Bypassing: all; Spacing: without stalls, in a row
	poor         int           // Spacing: windows in a row with too few bytes
	plain, trial commitWindow  // what was measured with NoRemedy, and with Bypassing
	spacing      time.Duration // 0 unless the remedy is Spacing
	paidUntil    time.Time     // when the next commit may begin
	hold         time.Duration // of the last verdict
	heldUntil    time.Time

	window      commitWindow
	began, last time.Time // the window, and the end of the last commit
	delayed     bool      // a commit of the window had to wait
}

// commitWindow counts the commits of some time.
type commitWindow struct {
	length          time.Duration
	commits, stalls int
	bytes           int64
}

func (w commitWindow) stalled() bool { return w.stalls >= stallsMin }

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
		*a = Allowance{began: began}
	}
	w := &a.window
	a.last, w.length = now, now.Sub(a.began)
	w.commits++
	w.bytes += bytes
	if took >= stallMin {
		w.stalls++
	}
	if w.length < allowanceWindow {
		return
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
	a.windows++
	switch {
	case !w.stalled() || now.Before(a.heldUntil):
		a.windows = 0
	case a.windows == stalledWindows:
		a.plain, a.trial = w, commitWindow{}
		a.change(Bypassing, 0)
	}
}

func (a *Allowance) judgeBypassing(now time.Time, w commitWindow) {
	a.windows++
	switch t := a.trial; {
	case a.windows <= settleWindows:
	case a.windows <= settleWindows+trialWindows:
		a.trial = commitWindow{t.length + w.length, t.commits + w.commits, t.stalls + w.stalls, t.bytes + w.bytes}
		if a.windows == settleWindows+trialWindows {
			a.endTrial(now)
		}
	case !now.Before(a.heldUntil):
		a.change(NoRemedy, 0)
	}
}

// gain returns how many times as many bytes were made durable with Bypassing as with NoRemedy.
func (a *Allowance) gain() float64 { return a.trial.bytesPerSecond() / a.plain.bytesPerSecond() }

func (a *Allowance) endTrial(now time.Time) {
	switch merelySlow := a.plain.commits < stallShare*a.plain.stalls; {
	case a.gain() >= gainClear:
		a.hold, a.heldUntil = holdMax, now.Add(holdMax)
	case a.gain() >= gainMin || merelySlow || !a.trial.stalled():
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
	case a.poor == poorWindowsMax || w.stalled() && float64(w.safeDistance()) > spacingGrowthMax*float64(a.plain.safeDistance()):
		a.decideAgainstSpacing(now)
	case w.stalled():
		a.spacing, a.windows = w.safeDistance(), 0
	default:
		a.spacing = time.Duration(spacingDecay * float64(a.spacing))
	}
}

func (a *Allowance) change(to Remedy, spacing time.Duration) {
	a.remedy, a.spacing, a.windows, a.poor = to, spacing, 0, 0
}

// decideAgainstSpacing chooses between the other two by their trials, and holds that verdict for a while.
func (a *Allowance) decideAgainstSpacing(now time.Time) {
	a.change(NoRemedy, 0)
	if a.gain() >= gainTolerated {
		a.remedy, a.windows = Bypassing, settleWindows+trialWindows
	}
	if now.Sub(a.heldUntil) > holdMin {
		a.hold = 0
	}
	a.hold = min(max(2*a.hold, holdMin), holdMax)
	a.heldUntil = now.Add(a.hold)
}
