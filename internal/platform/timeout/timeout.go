// Package timeout is for waits whose end is held against somebody else, such as a session. It is pure.
//
// A process that was paused (SIGSTOP, a frozen virtual machine, swapping) wakes up to find all its deadlines passed, while the messages
// that would have met them are still unread or unsent. So a Timeout runs in two halves, and the second begins only when the process
// sees that the first is over. One pause, however long, can swallow only one half: whoever times out was silent for at least half
// the length while the process ran. Without a pause, a Timeout expires after exactly its length.
//
// For example, a session of 10 s begins at 0 s, and the process is paused from 2 s to 60 s. It then sees that the first half is over,
// and the session expires at 65 s, unless a heartbeat begins a new one.
package timeout

import "time"

// Timeout is one wait. Its owner calls Expired when Due comes. The zero value has expired.
type Timeout struct {
	due  time.Time     // the end of the current half
	rest time.Duration // the length of the second half, until that begins
}

// Start returns a Timeout that has begun at a time.
func Start(since time.Time, length time.Duration) Timeout {
	return Timeout{due: since.Add(length - length/2), rest: length / 2}
}

// At returns a Timeout that expires at a time, pause or not. It is for waits that judge nobody.
func At(at time.Time) Timeout { return Timeout{due: at} }

// Due returns when Expired has to be called next. It is zero for the zero value.
func (t *Timeout) Due() time.Time { return t.due }

// Rest returns how long the wait goes on after Due.
func (t *Timeout) Rest() time.Duration { return t.rest }

// Expired reports whether both halves are over. If only the first is, it begins the second, and so moves Due.
func (t *Timeout) Expired(now time.Time) bool {
	if now.Before(t.due) {
		return false
	}
	if t.rest <= 0 {
		return true
	}
	t.due, t.rest = now.Add(t.rest), 0
	return false
}
