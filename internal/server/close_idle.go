package server

import (
	"cmp"
	"errors"
	"slices"
)

var errFilesNeeded = errors.New("its file was needed for data")

// CloseIdle closes connections on which nothing is asked, as many as there are beyond
// Limits.FilesFor, and one at least. Those without a login go first, then those used longest ago. Clients
// connect again when they have something to ask. It returns how many it has closed.
func (s *Server) CloseIdle() int {
	type idle struct {
		*conn
		since int64 // as lastWrite was
	}
	var all []idle
	s.mu.Lock()
	open := 0
	for c := range s.mu.conns {
		if c.ctx.Err() != nil { // it is closing, and gives its file back soon
			continue
		}
		open++
		if c.unanswered.Load() == 0 {
			since := c.lastWrite.Load()
			if c.stranger != nil {
				since = 0 // it goes before any that has authenticated
			}
			all = append(all, idle{c, since})
		}
	}
	s.mu.Unlock()
	excess := 1
	if s.limits.FilesFor != nil {
		excess = max(excess, open-s.limits.FilesFor())
	}
	slices.SortFunc(all, func(a, b idle) int { return cmp.Compare(a.since, b.since) })
	all = all[:min(excess, len(all))]
	for _, c := range all {
		c.fail(&endError{ClosedForFiles, errFilesNeeded})
	}
	return len(all)
}
