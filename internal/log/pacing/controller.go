package pacing

import (
	"math"
	"slices"
	"time"
)

// Limit is the operator's choice of a pace: Adaptive, Unlimited, or a number of bytes per second.
type Limit int64

// The limits that are not a rate.
const (
	Adaptive  Limit = 0
	Unlimited Limit = -1
)

// Rates are in bytes per second.
const (
	// rateMin is what the readers of a disk get together, however much commits suffer.
	rateMin = 16 << 20
	// rateInitial is the rate before anything is known about its effect.
	rateInitial = 128 << 20
)

const (
	// windowLength is how often the rate is adjusted.
	windowLength = 50 * time.Millisecond
	// tolerance is how many times as long as the baseline commits may wait.
	tolerance = 2
	// stepUpMax and stepDownMax bound the factor by which one window changes the rate. The rate falls faster than it rises,
	// because latency rises abruptly at a disk's limit, and few windows should be spent beyond it.
	stepUpMax, stepDownMax = 1.1, 0.7
	// baselineWindows is how many undisturbed windows the baseline is taken from.
	baselineWindows = 16
	// For probeLength of every probePeriod the rate is rateMin, so that the baseline can be measured under a reader that
	// never ends. Probes follow the wall clock: disks and nodes that share CPUs or a device then probe at the same time.
	probePeriod, probeLength = 5 * time.Second, 4 * windowLength
	// settleTime is for how long a read counts as disturbing commits. It spans the gaps between a consumer's fetches, which
	// are longest when the machine is busiest, and would raise the baseline. A probe is no such gap, and waits only until
	// the read's bytes have been sent and received.
	settleTime, settleTimeInProbe = 5 * windowLength, windowLength / 2
	// burstTime is for how long unused rate is kept. It makes up for timers that fire late.
	burstTime = 2 * time.Millisecond
)

// Controller paces the cold reads of one disk. The zero value is ready for use, with the limit Adaptive.
//
// It compares how long commits wait in each window with a baseline: how long they waited in recent windows that were
// undisturbed, which means that readers had no more than rateMin and their floors. It lowers the rate while they wait
// more than tolerance times as long, and otherwise raises it if it holds readers back. A commit's wait includes queueing
// for a CPU as well as for the disk.
type Controller struct {
	Limit Limit

	rate             float64   // the adaptive rate; 0 stands for rateInitial
	paidUntil        time.Time // when the bytes admitted so far are paid for
	disturbed        time.Time // when bytes last passed faster than at rateMin, other than by a floor
	window           window
	undisturbed      [baselineWindows]time.Duration // a ring of the waits of such windows
	undisturbedCount int                            // how many there have been
}

// window has what happened in one windowLength.
type window struct {
	number         int64   // counted from the Unix epoch
	waits, squares float64 // sums over the commits, in nanoseconds
	disturbed      bool    // one of the commits was
	admitted       bool    // the rate has let bytes pass
	heldBack       bool    // the rate has made a reader wait
}

// wait returns the mean of the commits' waits, each weighted by its length. That is what a record sees that arrives at a random
// time: one long commit delays more records than a short one.
func (w *window) wait() time.Duration { return time.Duration(w.squares / w.waits) }

func (w *window) probes() bool {
	return w.number%int64(probePeriod/windowLength) < int64(probeLength/windowLength)
}

// Committed records a commit that has ended now, and for which an append has waited so long.
func (c *Controller) Committed(now time.Time, waited time.Duration) {
	c.advanceTo(now)
	w := &c.window
	w.waits += float64(waited)
	w.squares += float64(waited) * float64(waited)
	settle := settleTime
	if w.probes() {
		settle = settleTimeInProbe
	}
	w.disturbed = w.disturbed || now.Add(-waited).Before(c.disturbed.Add(settle))
}

// Bypassed records a read that was not paced.
func (c *Controller) Bypassed(now time.Time) { c.disturbed = now }

// Admit charges bytes that a reader has just read or sent, and returns when it may go on. That is no later than latest,
// unless latest has passed. Bytes that pass only because of latest are not charged, so that they do not delay other readers.
func (c *Controller) Admit(now time.Time, bytes int, latest time.Time) time.Time {
	c.advanceTo(now)
	rate := c.currentRate()
	paid := later(c.paidUntil, now.Add(-burstTime)).Add(timeFor(bytes, rate))
	latest = later(latest, now)
	c.window.heldBack = c.window.heldBack || paid.After(now)
	if paid.After(latest) {
		return latest
	}
	c.paidUntil, c.window.admitted = paid, true
	if rate > rateMin {
		c.disturbed = now
	}
	return later(paid, now)
}

func (c *Controller) currentRate() float64 {
	switch {
	case c.Limit == Unlimited:
		return math.Inf(1)
	case c.Limit != Adaptive:
		return float64(c.Limit)
	case c.undisturbedCount == 0 || c.window.probes():
		return rateMin
	}
	return c.adaptiveRate()
}

func (c *Controller) adaptiveRate() float64 {
	if c.rate == 0 {
		return rateInitial
	}
	return c.rate
}

// advanceTo ends the current window if now is in another.
func (c *Controller) advanceTo(now time.Time) {
	number := now.UnixNano() / int64(windowLength)
	if number == c.window.number {
		return
	}
	if w := &c.window; w.waits > 0 {
		if c.Limit == Adaptive && c.undisturbedCount > 0 && !w.probes() {
			c.adjustRate(w)
		}
		if !w.disturbed {
			c.undisturbed[c.undisturbedCount%baselineWindows] = w.wait()
			c.undisturbedCount++
		}
	}
	c.window = window{number: number}
}

// adjustRate moves the rate towards that at which commits wait as long as is tolerated. It leaves it if it has had no
// effect in the window: a rate that nobody uses neither proves harmless nor is to blame.
func (c *Controller) adjustRate(w *window) {
	if !w.admitted && !w.heldBack {
		return
	}
	step := math.Sqrt(tolerance * float64(c.baseline()) / float64(w.wait()))
	if step > 1 && w.heldBack || step < 1 && w.admitted {
		c.rate = max(c.adaptiveRate()*min(max(step, stepDownMax), stepUpMax), rateMin)
	}
}

// baseline returns the upper quartile of the undisturbed windows' waits. Against the median, a disk whose latency varies
// by itself would seem to suffer from any reader.
func (c *Controller) baseline() time.Duration {
	ring := c.undisturbed
	waits := ring[:min(c.undisturbedCount, baselineWindows)]
	slices.Sort(waits)
	return waits[(len(waits)-1)*3/4]
}

func timeFor(bytes int, bytesPerSecond float64) time.Duration {
	return time.Duration(float64(bytes) / bytesPerSecond * float64(time.Second))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
