package inflight

import "github.com/chronik/chronik/internal/coordinator/sharestate"

// Letter is a range of records for the dead-letter topic (KIP-1191).
type Letter struct {
	Range
	Rejected bool // else they have reached the delivery limit
}

// stopDelivery ends the delivery of a span. It goes through state Archiving if the group has a dead-letter topic.
func (w *Window) stopDelivery(s *span, rejected bool) {
	if !w.rules.DeadLetters {
		w.become(s, sharestate.Archived)
		return
	}
	w.become(s, sharestate.Archiving)
	s.rejected = rejected
}

// Letters returns the records that wait for the dead-letter topic, until Archive is called for them. A record is
// listed only once it is stored as Archiving, so no later leader delivers a dead letter.
func (w *Window) Letters() (letters []Letter) {
	for i := range w.spans {
		if s := &w.spans[i]; s.state == sharestate.Archiving && w.Committed(s.changed) {
			letters = append(letters, Letter{Range{s.first, s.end - 1, s.deliveries}, s.rejected})
		}
	}
	return letters
}

// Archive archives records that the dead-letter topic has committed, or has rejected permanently.
func (w *Window) Archive(letters []Letter) {
	for _, l := range letters {
		spans := w.cut(l.First, l.Last+1)
		for i := range spans {
			w.become(&spans[i], sharestate.Archived)
		}
	}
	w.normalize()
}
