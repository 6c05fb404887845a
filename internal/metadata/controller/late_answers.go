package controller

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// A controller answers a heartbeat only after a round trip to the other voters. If it is far from them, all brokers but its own lose
// their leases again and again, and it would take them for stuck. So it watches for that, and hands over to another voter.

// lateAnswers is the current series of answers that a broker without a lease had to wait for.
type lateAnswers struct {
	first, last time.Time
	// due is set from when the series has lasted for lateFor until HasToHandOver has said so.
	due bool
}

const (
	// lateFor is how long a series has to last. The answers that one stall has delayed all come at once.
	lateFor = time.Second
	// lateGapMax is the longest pause within a series.
	lateGapMax = 10 * time.Second
)

// noteAnswer notes how long the quorum has taken to confirm the controller for a heartbeat. A fifth of a session is late: 360 ms by
// default. Slow disks delay that too, and have their own rules.
func (s *Supervisor) noteAnswer(arrived, now time.Time, h *Heartbeat, w *brokerSession) {
	if !h.First || w.fenced || w.fitness.at.IsZero() || now.Sub(arrived) < s.timing.Session/5 {
		return
	}
	for _, f := range s.others(model.NoNode) {
		if f.disk != nil && f.disk.Troubled() {
			return
		}
	}
	l := &s.late
	if now.Sub(l.last) > lateGapMax {
		l.first = now
	}
	l.last = now
	if now.Sub(l.first) >= lateFor {
		l.first, l.due = now, true
	}
}

// HasToHandOver reports, at most once in lateFor, that the controller keeps answering too late.
func (s *Supervisor) HasToHandOver() (due bool) {
	due, s.late.due = s.late.due, false
	return due
}
