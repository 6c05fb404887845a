package replica

import (
	"time"
)

// Lease is a broker's permission from the controller to serve clients. It runs from when the broker sent the last
// heartbeat that was answered. The controller's session runs from when that heartbeat arrived, which is later, and
// lasts longer. So a broker that was fenced for missing heartbeats never serves, even if its process was paused: the
// lease is checked with each response, not by a timer.
//
// An expired lease changes no roles. A leader then serves for as long as its followers back it (backing.go). If a heartbeat is
// answered before the broker is fenced, it continues as before.
type Lease struct {
	length time.Duration
	until  time.Time
}

// NewLease returns a lease that is not held yet.
func NewLease(length time.Duration) Lease { return Lease{length: length} }

// Renew extends the lease after the answer to a heartbeat that was sent at the given time.
func (l *Lease) Renew(sent time.Time) {
	if until := sent.Add(l.length); until.After(l.until) {
		l.until = until
	}
}

// Revoke ends the lease: the broker was told that it is fenced.
func (l *Lease) Revoke() { l.until = time.Time{} }

// Revoked reports whether the broker was told that it is fenced, or has never held the lease.
func (l *Lease) Revoked() bool { return l.until.IsZero() }

// Lapsed returns how long ago both the lease and a backing that lasts until backed have expired; negative while either is held.
func (l *Lease) Lapsed(now, backed time.Time) time.Duration {
	return min(now.Sub(l.until), now.Sub(backed))
}

// Held reports whether the broker may serve now.
func (l *Lease) Held(now time.Time) bool {
	return now.Before(l.until)
}
