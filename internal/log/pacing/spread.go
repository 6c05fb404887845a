package pacing

import "time"

// A Spread plans the last step at planShare of the time, and lets each step fall behind its plan by slackShare. The rest is for steps
// that take longer than was thought.
const planShare, slackShare = 0.7, 0.1

// Window says when the next step of a job begins: not before Earliest, then as soon as the Controller admits it, and at Latest
// whatever commits suffer. The zero value is "at once".
type Window struct{ Earliest, Latest time.Time }

// Spread distributes the steps of a job evenly over the time until it is due, as PostgreSQL does with the writes of dirty pages.
//
// Example: 100 logs have to be synced within 10 s. With 50 of them done, the next one begins between 3.5 s and 4.5 s after the first.
type Spread struct {
	Began  time.Time
	Within time.Duration
}

// Window returns the window of the next step. done is the share of the job that is done. A job may also be due when some room is used
// up, such as the journal's other file: filled is the share of that room which was used since the job began, or 0.
func (s Spread) Window(now time.Time, done, filled float64) Window {
	span := float64(s.Within)
	if filled > 0 {
		span = min(span, float64(now.Sub(s.Began))/filled)
	}
	at := func(share float64) time.Time { return s.Began.Add(time.Duration(span * share)) }
	return Window{at(planShare * done), at(planShare*done + slackShare)}
}

// Behind reports whether a job has fallen so far behind its plan that the room may run out before it is done.
func Behind(done, filled float64) bool { return filled > planShare*done+2.5*slackShare }
