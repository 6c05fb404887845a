package pacing

import (
	"math"
	"slices"
	"time"
)

// Limit is the operator's choice of a pace for cold reads: Adaptive, Unlimited, or a number of bytes per second.
type Limit int64

// The limits that are not a rate.
const (
	Adaptive  Limit = 0
	Unlimited Limit = -1
)

// Rates are in bytes per second.
const (
	// rateMin is what the jobs of a disk get together, however much commits suffer.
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
	// The rate rises only while jobs ask for at least one usedShareMin-th of it. Otherwise the occasional large step of a slow job would
	// raise it without end, and let the next reader in at full speed.
	usedShareMin = 3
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

// Controller is the budget of one disk's background work. The zero value is ready for use, with the limit Adaptive.
//
// It compares how long commits wait in each window with a baseline: how long they waited in recent windows that were
// undisturbed, which means that jobs had no more than rateMin and what they could not wait for. It lowers the rate while they wait
// more than tolerance times as long, and otherwise raises it if it holds jobs back. A commit's wait includes queueing
// for a CPU as well as for the disk.
type Controller struct {
	Limit Limit

	rate             float64   // the adaptive rate; 0 stands for rateInitial
	paidUntil        time.Time // when the bytes admitted so far are paid for
	readsPaidUntil   time.Time // the same for reads under a fixed Limit
	disturbed        time.Time // when the rate last admitted more than rateMin would have
	window           window
	undisturbed      [baselineWindows]time.Duration // a ring of the waits of such windows
	undisturbedCount int                            // how many there have been
}

// window has what happened in one windowLength.
type window struct {
	number         int64   // counted from the Unix epoch
	waits, squares float64 // sums over the commits, in nanoseconds
	disturbed      bool    // one of the commits was
	asked          int     // bytes of all steps
	admitted       int     // bytes that the rate has let pass
	heldBack       bool    // the rate has made a job wait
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

// Bypassed records a step that was not paced.
func (c *Controller) Bypassed(now time.Time) { c.disturbed = now }

// Admit charges the cost of a step in bytes, and returns when the job may go on. That is no later than latest, unless latest has
// passed. Bytes that pass only because of latest are not charged, so that they do not delay other jobs.
func (c *Controller) Admit(now time.Time, bytes int, latest time.Time) time.Time {
	c.advanceTo(now)
	w, rate := &c.window, c.currentRate()
	at, charged := charge(&c.paidUntil, now, timeFor(bytes, rate), latest)
	w.asked += bytes
	w.heldBack = w.heldBack || !charged || at.After(now)
	if charged {
		w.admitted += bytes
	}
	if charged && rate > rateMin && timeFor(w.admitted, rateMin) > windowLength {
		c.disturbed = now
	}
	return at
}

// AdmitRead is Admit for a cold read. Under a fixed Limit, reads share that rate instead of the budget.
func (c *Controller) AdmitRead(now time.Time, bytes int, latest time.Time) time.Time {
	if c.Limit == Adaptive {
		return c.Admit(now, bytes, latest)
	}
	c.Bypassed(now)
	if c.Limit == Unlimited {
		return now
	}
	at, _ := charge(&c.readsPaidUntil, now, timeFor(bytes, float64(c.Limit)), latest)
	return at
}

// AdmitConsumer is AdmitRead for a reader with a floor, whose partitions grow by so many bytes per second. A fixed Limit holds whatever
// their growth.
func (c *Controller) AdmitConsumer(f *Floor, now time.Time, bytes int, growth float64) time.Time {
	if c.Limit != Adaptive {
		growth = 0
	}
	return c.AdmitRead(now, bytes, f.Latest(now, bytes, growth))
}

// charge adds the time that a step takes at some rate to paidUntil, unless that would end after latest. It returns when the job may go on.
func charge(paidUntil *time.Time, now time.Time, cost time.Duration, latest time.Time) (at time.Time, charged bool) {
	paid := later(*paidUntil, now.Add(-burstTime)).Add(cost)
	if latest = later(latest, now); paid.After(latest) {
		return latest, false
	}
	*paidUntil = paid
	return later(paid, now), true
}

func (c *Controller) currentRate() float64 {
	if c.undisturbedCount == 0 || c.window.probes() {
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
		if c.undisturbedCount > 0 && !w.probes() {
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
	if w.admitted == 0 && !w.heldBack {
		return
	}
	step := math.Sqrt(tolerance * float64(c.baseline()) / float64(w.wait()))
	used := w.heldBack && usedShareMin*timeFor(w.asked, c.adaptiveRate()) >= windowLength
	if step > 1 && used || step < 1 && w.admitted > 0 {
		c.rate = max(c.adaptiveRate()*min(max(step, stepDownMax), stepUpMax), rateMin)
	}
}

// baseline returns the upper quartile of the undisturbed windows' waits. Against the median, a disk whose latency varies
// by itself would seem to suffer from any job.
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
