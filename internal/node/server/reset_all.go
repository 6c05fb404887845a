package server

import "fmt"

// ResetAll resets every connection, also those whose requests are blocked, so that their clients turn to other nodes.
func (s *Server) ResetAll(why error) {
	end := handlerEnd(fmt.Errorf("%w: %w", ErrReset, why))
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.mu.conns {
		c.fail(end)
	}
}
