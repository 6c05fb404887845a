package server

import (
	"cmp"
	"errors"
	"math"
	"slices"
)

var errFilesNeeded = errors.New("its file descriptor was needed for data")

// lastUse is a connection with a copy of the time by which it is sorted, in Unix nanoseconds.
type lastUse struct {
	*conn
	since int64
}

// idleSince returns when the connection was last used, in Unix nanoseconds. With a request in flight, that is later than any time.
func (c *conn) idleSince() int64 {
	if c.unanswered.Load() > 0 {
		return math.MaxInt64
	}
	return c.lastWrite.Load()
}

// CloseIdle frees file descriptors by closing connections without a request in flight, and returns how many it has
// closed. It closes as many as exceed the limit of open files, and at least one: unauthenticated ones first, then the
// least recently used. Clients reconnect when they need to.
func (s *Server) CloseIdle() int {
	var all []lastUse
	s.mu.Lock()
	open := 0
	for c := range s.mu.conns {
		if c.ctx.Err() != nil { // it is closing, and will free its descriptor soon
			continue
		}
		open++
		if c.unanswered.Load() == 0 {
			since := c.lastWrite.Load()
			if c.loginQueue != nil {
				since = 0 // it goes before any that has authenticated
			}
			all = append(all, lastUse{c, since})
		}
	}
	s.mu.Unlock()
	excess := 1
	if s.limits.ConnectionsForFiles != nil {
		excess = max(excess, open-s.limits.ConnectionsForFiles())
	}
	slices.SortFunc(all, func(a, b lastUse) int { return cmp.Compare(a.since, b.since) })
	all = all[:min(excess, len(all))]
	for _, c := range all {
		c.fail(&endError{ClosedForFiles, errFilesNeeded})
	}
	return len(all)
}
