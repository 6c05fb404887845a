package host

import (
	"slices"
	"sync"
	"time"
)

// eventsMax is how many events of a kind are kept. A few in an hour are a finding already.
const eventsMax = 64

// Event is something that has happened to a node.
type Event struct {
	Node int32     `json:"node"`
	Time time.Time `json:"time"`
}

// Turnover remembers when leaders had to be elected. Epochs count that too, but do not tell last
// year's elections from today's. The zero value is ready; methods may be called concurrently.
type Turnover struct {
	mu                    sync.Mutex
	serving               []int32
	term                  uint64
	dropouts, controllers []Event
}

// Serves notes whether a node serves clients now.
func (t *Turnover) Serves(now time.Time, node int32, serves bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch i := slices.Index(t.serving, node); {
	case serves && i < 0:
		t.serving = append(t.serving, node)
	case !serves && i >= 0:
		t.serving = slices.Delete(t.serving, i, i+1)
		t.dropouts = keep(t.dropouts, Event{node, now})
	}
}

// Leads notes who leads the metadata quorum in a term. The first that is seen is no change.
func (t *Turnover) Leads(now time.Time, node int32, term uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.term != 0 && term > t.term {
		t.controllers = keep(t.controllers, Event{node, now})
	}
	t.term = term
}

// Events returns what Page has of them, oldest first.
func (t *Turnover) Events() (dropouts, controllers []Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.dropouts), slices.Clone(t.controllers)
}

func keep(events []Event, e Event) []Event {
	if len(events) == eventsMax {
		events = slices.Delete(events, 0, 1)
	}
	return append(events, e)
}
