package share

import "github.com/chronik/chronik/internal/share/inflight"

// Stats describe the share groups on a node. Counters begin with the process.
type Stats struct {
	Sessions, Partitions int
	Locked               int64 // records that members hold now
	inflight.Counts
	// DeadLetters counts the records written to dead-letter topics, and DeadLettersDropped those
	// that such a topic has refused.
	DeadLetters, DeadLettersDropped int64
	// Writes counts the writes of state, each for any number of partitions of one group.
	Writes, WriteFailures int64
}

// Stats waits for no disk and no other node.
func (m *Manager) Stats() Stats {
	m.mu.Lock()
	stats := m.mu.stats
	m.mu.Unlock()
	for _, g := range m.allGroups() {
		g.mu.Lock()
		for _, q := range g.queues {
			if q.window != nil {
				stats.Partitions++
				stats.Locked += q.window.Locked()
			}
		}
		g.mu.Unlock()
	}
	return stats
}

func (m *Manager) count(change func(*Stats)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.mu.stats)
}
