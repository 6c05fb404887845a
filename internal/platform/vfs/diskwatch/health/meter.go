// Package health decides whether a disk is slow or hangs (docs/adr/0040). A Meter judges one disk from samples of its
// operations, and Report.WorseThanMost compares a node with the others. The package is pure.
//
// A Meter counts samples, and reads no clock for that. A process that is paused or short of CPU takes fewer samples, so
// its operations do not seem longer than they are.
package health

import "time"

// Interval is the least time between two samples.
const Interval = 25 * time.Millisecond

// Durations, as numbers of samples.
const (
	second = int(time.Second / Interval)
	// slowAfter is how long the stalled share has to stay above slowShare, and lastingAfter how long until that is
	// reported although no other node is better.
	slowAfter    = second * 4 / 5
	lastingAfter = 5 * second
	// A disk hangs if no sync has ended for silentMax, or one operation has taken stuckMax. It counts as hung for hungHold
	// more, which is longer than silentMax: a disk on which each sync takes seconds stays in one state.
	silentMax = 2 * second
	stuckMax  = 5 * second
	hungHold  = 3 * second
	// excusedMax is how long an operation may wait without counting as stalled, as long as other syncs are quick.
	excusedMax = second
	// doubtMax is how long a disk is probed that stalls without becoming slow. Some are like that, and must get their rest.
	doubtMax = 5 * second
	// allowanceMax bounds the time that is allowed for the bytes in flight.
	allowanceMax = 20 * second
	// recoveryMin is how long a slow disk has to be sound before it is fine. Each relapse doubles that, up to recoveryMax.
	recoveryMin = 5 * second
	recoveryMax = 320 * second
)

// Shares of the last second or so in which the disk was stalled. With syncs that take L, that is 1 − Interval/L.
const (
	suspectShare  = 0.1
	stallingShare = 0.25
	slowShare     = 0.6
)

const (
	// bytesPerSample is what any healthy disk writes in an Interval: 50 MB/s. The time that this takes is allowed for.
	bytesPerSample = 50e6 / float64(second)
	// relapseWithin is how soon after its recovery a disk has to become slow again for that to be a relapse.
	relapseWithin = 10 * time.Minute
	// freshFor is how long a sync shows that the disk works.
	freshFor = time.Second
)

// Sample is what has happened on a disk since the previous sample.
type Sample struct {
	// Pending is set if a write or sync is under way, and Overdue if it already was at the previous sample.
	Pending, Overdue bool
	// Chore is set if another change has been under way since the previous sample, such as the removal of a directory.
	// That may take long on a healthy disk, so it is only a reason to probe.
	Chore bool
	// Synced is set if a sync has ended, and Quick if one has ended that was never overdue.
	Synced, Quick bool
	// Written is the number of bytes written, and Syncing the number that the syncs under way have to make durable.
	Written, Syncing int64
}

// Meter is the state machine of one disk. The zero value is a disk that is fine.
//
//	       stalled for slowAfter            silentMax or stuckMax
//	Fine ─────────────────────────▶ Slow ─────────────────────────▶ Hung
//	     ◀─────────────────────────      ◀─────────────────────────
//	       sound for the recovery           hungHold without that
type Meter struct {
	state   State
	lasting bool

	stalled float64 // moving average
	recent  float64 // bytes written in about the last second
	// Numbers of consecutive samples: with the same operation overdue, and with no sync ending besides.
	overdue, silent int
	// Numbers of consecutive samples in which stalled was above slowShare, and at least suspectShare.
	above, doubted int
	// sound is the number of consecutive samples in which a disk that is fine would have stayed so. A disk has recovered by the same
	// measure by which it became slow: a stricter one would never be met by a disk that is always somewhat slow.
	sound int

	hungLeft int  // samples until the disk no longer counts as hung
	wasQuick bool // the last that was seen of the disk was a quick sync
	chore    bool

	recovery            int // samples
	synced, recoveredAt time.Time
}

// Observe takes the next sample.
func (m *Meter) Observe(now time.Time, s Sample) {
	m.recent += float64(s.Written) - m.recent/float64(second)
	m.overdue, m.silent = streak(m.overdue, s.Overdue), streak(m.silent, s.Overdue && !s.Synced)
	m.chore = s.Chore
	if s.Synced {
		m.synced = now
	}
	allowance := min(int((m.recent+float64(s.Syncing))/bytesPerSample), allowanceMax)
	stalled := m.overdue > allowance && (!s.Quick || m.overdue > allowance+excusedMax)
	switch {
	case stalled:
		m.wasQuick = false
		m.average(1)
	case s.Synced:
		m.wasQuick = s.Quick
		m.average(0)
	case m.wasQuick && !s.Pending: // otherwise nothing speaks for or against the disk
		m.average(0)
	}
	if m.silent >= allowance+silentMax || m.overdue >= allowance+stuckMax {
		m.hungLeft = hungHold
	} else if m.hungLeft > 0 {
		m.hungLeft--
	}
	m.above = streak(m.above, m.stalled > slowShare)
	m.sound = streak(m.sound, m.above < slowAfter)
	m.doubted = streak(m.doubted, m.stalled >= suspectShare)
	m.advance(now)
}

func streak(n int, continues bool) int {
	if continues {
		return n + 1
	}
	return 0
}

func (m *Meter) average(sample float64) { m.stalled += (sample - m.stalled) / float64(second) }

// advance changes the state.
func (m *Meter) advance(now time.Time) {
	was := m.state
	switch {
	case m.hungLeft > 0:
		m.state = Hung
	case was == Hung, m.above >= slowAfter:
		m.state = Slow
	case was == Slow && m.sound >= m.recovery:
		m.state, m.recoveredAt = Fine, now
	}
	m.lasting = m.state != Fine && (m.lasting || m.above >= lastingAfter)
	if was != Fine || m.state == Fine {
		return
	}
	if m.recovery > 0 && now.Sub(m.recoveredAt) < relapseWithin {
		m.recovery = min(2*m.recovery, recoveryMax)
	} else {
		m.recovery = recoveryMin
	}
}

// Suspect reports whether the disk has to be probed while nothing else is written to it, to learn more.
func (m *Meter) Suspect() bool { return m.state != Fine || m.inDoubt() || m.chore }

// inDoubt reports whether the disk has begun to stall, and may turn out to be slow.
func (m *Meter) inDoubt() bool { return m.doubted > 0 && m.doubted < doubtMax || m.above > 0 }

// Rest tells the Meter that the disk is idle, and that no samples are taken until that ends.
func (m *Meter) Rest() { m.recent = 0 }

// Report returns the disk's health.
func (m *Meter) Report(now time.Time) Report {
	stalling := m.stalled > stallingShare
	return Report{
		State: m.state, Lasting: m.lasting, Stalling: stalling, Worsening: stalling && m.inDoubt(), Fresh: now.Sub(m.synced) < freshFor,
	}
}
