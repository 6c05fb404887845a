package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// moveChanged updates the state of a partition's reassignment.
func (s *Supervisor) moveChanged(key partitionKey, p *meta.Partition) {
	switch {
	case !p.Reassigning():
		s.moveEnded(key)
	case !canAdvance(s.image, p):
		delete(s.moves, key)
		s.waitingMoves[key] = struct{}{}
	case canComplete(p):
		s.moves[key] = time.Time{}
		delete(s.waitingMoves, key)
	default:
		s.moves[key] = s.handovers[key] // a handover that elected the same leader again is not repeated at once
		delete(s.waitingMoves, key)
	}
}

func (s *Supervisor) moveEnded(key partitionKey) {
	delete(s.moves, key)
	delete(s.handovers, key)
	delete(s.waitingMoves, key)
}

// recheckWaitingMoves is called when brokers have changed: a leader that is being removed may now have a successor,
// although its partition has not changed.
func (s *Supervisor) recheckWaitingMoves() {
	for key := range s.waitingMoves {
		if p := findPartition(s.image, key); p != nil {
			s.moveChanged(key, p)
		}
	}
}

// movesMax is how many reassignments take a step in one entry of the metadata log:
// several thousand may be under way, and each may have a leader to elect.
const movesMax = 500

// advanceMoves submits the reassignments whose next step is due.
func (s *Supervisor) advanceMoves(now time.Time) {
	var due []PartitionRef
	for _, key := range slices.SortedFunc(maps.Keys(s.moves), partitionKey.compare) {
		if len(due) == movesMax {
			s.retryBy(now.Add(s.timing.Retry))
			break
		}
		if s.catchesUp(key) {
			continue
		}
		if asked := s.moves[key]; !s.due(now, asked) {
			s.retryBy(asked.Add(s.timing.Retry))
			continue
		}
		s.moves[key] = now
		if p := findPartition(s.image, key); p != nil && !canComplete(p) {
			s.handovers[key] = now
		}
		s.retryBy(now.Add(s.timing.Retry))
		due = append(due, PartitionRef{key.topic, key.partition})
	}
	if len(due) > 0 {
		s.commands = append(s.commands, AdvanceReassignments{Partitions: due})
	}
}
