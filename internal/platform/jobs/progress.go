package jobs

import "sync"

// Progress is how far a job is in its current step. A Total of 0 is unknown. Clients receive it as JSON.
type Progress struct {
	Step  string `json:"step"`
	Done  int64  `json:"done"`
	Total int64  `json:"total"`
}

// Tracker holds the Progress that a job writes and its polls read. Its methods may be called concurrently.
type Tracker struct {
	mu      sync.Mutex
	current Progress
}

// Set replaces the progress.
func (t *Tracker) Set(step string, done, total int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current = Progress{Step: step, Done: done, Total: total}
}

// Add counts work as done. Work that is repeated does not take the count beyond the total.
func (t *Tracker) Add(n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current.Done = min(t.current.Done+n, t.current.Total)
}

// Get returns the progress.
func (t *Tracker) Get() Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current
}
