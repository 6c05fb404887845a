package api

import (
	"time"

	"github.com/chronik/chronik/internal/quota"
)

// Stats is a snapshot of what the handler did since New, and what it has now.
type Stats struct {
	Requests      []RequestStats // of APIs that were asked for, in the order of their keys
	Topics        []TopicStats   // of topics that were used, in no particular order
	AllTopics     TopicStats
	FetchSessions int // open now
	Denials       int64
	Throttled     [quota.KeysEnd]time.Duration // how long connections had to wait, together
}

// Stats returns a snapshot. It may be called at any time.
func (h *Handler) Stats() Stats {
	st := Stats{Requests: h.requestStats(), FetchSessions: h.sessions.len(), Denials: h.denials.count.Load()}
	for key := range st.Throttled {
		st.Throttled[key] = time.Duration(h.throttled[key].Load())
	}
	st.Topics, st.AllTopics = h.topics.stats()
	return st
}
