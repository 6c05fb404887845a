// Package timeout is for waits whose end is held against somebody else, such as a session. It is pure.
//
// A process that was paused (SIGSTOP, a frozen virtual machine, swapping) wakes up to find all its deadlines passed, while the messages
// that would have met them are still unread or unsent. So a Timeout runs in two halves, and the second begins only when the process
// sees that the first is over. If it sees the end of the second half late, it adds that delay, up to another half. It does so
// only once, so that a process that is always late still gives up. Without a pause, a Timeout expires after exactly its length.
//
// For example, a session of 10 s begins at 0 s, and the process is paused until 60 s. Whether the pause has begun at 2 s or at 8 s,
// the session expires at 65 s, unless a heartbeat begins a new one. A pause that ends before its half does is not noticed.
package timeout

import "time"

// Timeout is one wait. Its owner calls Expired when Due comes. The zero value has expired.
type Timeout struct {
	due   time.Time     // the end of the current half
	rest  time.Duration // the length of the second half, until that begins
	spare time.Duration // during the second half, the most that may be added for a pause
}

// lateMax is how late a timer may be without a pause.
const lateMax = 100 * time.Millisecond

// Start returns a Timeout that has begun at a time.
func Start(since time.Time, length time.Duration) Timeout {
	return Timeout{due: since.Add(length - length/2), rest: length / 2}
}

// At returns a Timeout that expires at a time, pause or not. It is for waits that judge nobody.
func At(at time.Time) Timeout { return Timeout{due: at} }

// Due returns when Expired has to be called next. It is zero for the zero value.
func (t *Timeout) Due() time.Time { return t.due }

// Rest returns how long the wait goes on after Due in any case, and how much may be added for a pause.
func (t *Timeout) Rest() (rest, spare time.Duration) { return t.rest, t.spare }

// Expired reports whether both halves are over. If it returns false, it may have moved Due.
func (t *Timeout) Expired(now time.Time) bool {
	switch late := now.Sub(t.due); {
	case late < 0:
	case t.rest > 0:
		*t = Timeout{due: now.Add(t.rest), spare: t.rest}
	case t.spare > 0 && late > lateMax:
		*t = At(now.Add(min(late, t.spare)))
	default:
		t.spare = 0 // it stays expired
		return true
	}
	return false
}
