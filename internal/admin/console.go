package admin

import "net/http"

// Console is the web console. It decides by itself whom it answers, and its sessions open no other
// page. Its methods are called concurrently.
type Console interface {
	// Owns reports whether a request is for Serve.
	Owns(*http.Request) bool
	// Serve is told whether the other pages would admit the request.
	Serve(w http.ResponseWriter, r *http.Request, admitted bool)
	// Close makes the calls of Serve end.
	Close()
}

// withConsole leaves an eighth of the connections to probes and Prometheus, however many browsers
// there are: half may be kept open for them, and three eighths be busy with them.
func (s *Server) withConsole(pages http.Handler) http.Handler {
	console, connections := s.options.Console, int64(s.options.ConnectionsMax)
	if console == nil {
		return pages
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !console.Owns(r) {
			pages.ServeHTTP(w, r)
			return
		}
		busy := s.browsing.Add(1) > connections*3/8
		defer s.browsing.Add(-1)
		if busy || s.connections.Load() > connections/2 {
			w.Header().Set("Connection", "close")
		}
		if busy {
			writeJSON(w, http.StatusServiceUnavailable, map[string]string{"error": "This node's console is busy. Try again, or use another node's."})
			return
		}
		console.Serve(w, r, s.admits(r))
	})
}
