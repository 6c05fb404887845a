package controller

import (
	"slices"
	"time"
)

// An answer is unconfirmed if its replica has not caught up with a leader since its node crashed. A disk that has lost its newest
// writes, such as a restored snapshot, looks to its node exactly like one that has crashed (ADR 39).
//
// For example, offset 9 is committed on nodes 1 and 2, all nodes are killed, and node 1 starts on a snapshot that ends at offset 5.
// The answers of 1 and 3 are a quorum, but neither has offset 9. One more answer makes up for one bad disk, so the election waits
// for node 2. If that does not come in time, the election is recorded as doubtful, and node 2 later sets aside what it has to cut.

// memberWait is an election's wait for one more answer.
type memberWait struct {
	// since is when the answers became a quorum, or zero while they are none.
	since time.Time
	// recovering is set once an awaited member was seen to recover its logs.
	recovering bool
}

func isUnconfirmed(m *member) bool { return m.answer.Unconfirmed }

// chooseAfterCrash is choose for a quorum of answers of which some are unconfirmed. Only the best log is safe then, even if its
// broker is leaving or another is preferred.
func (s *Supervisor) chooseAfterCrash(now time.Time, e *election, answered []*member) *member {
	awaited := s.awaitedMembers(e)
	if len(awaited) == 0 {
		return best(answered)
	}
	if e.wait.since.IsZero() {
		e.wait.since = now
	}
	e.wait.recovering = e.wait.recovering || slices.ContainsFunc(awaited, s.isRecovering)
	deadline := e.wait.since.Add(s.timing.Restart)
	if e.wait.recovering {
		deadline = e.wait.since.Add(s.timing.Recovery)
	}
	if now.Before(deadline) {
		s.retryBy(deadline)
		return nil
	}
	return best(answered)
}

// awaitedMembers returns the members of the ISR that have not answered, unless the confirmed answers suffice: all disks may be
// snapshots. Lost members count on neither side.
func (s *Supervisor) awaitedMembers(e *election) (awaited []*member) {
	confirmed, unconfirmed := 0, false
	for i := range e.inSync() {
		switch m := &e.members[i]; {
		case !e.state().Trusts(m.node):
		case m.answered && isUnconfirmed(m):
			unconfirmed = true
		case m.answered:
			confirmed++
		default:
			awaited = append(awaited, m)
		}
	}
	if !unconfirmed || confirmed >= s.answersNeeded(e) {
		return nil
	}
	return awaited
}

// isRecovering reports whether a member's broker has registered, and has not been unfenced since.
func (s *Supervisor) isRecovering(m *member) bool {
	b := s.image.Brokers.ByID(m.node)
	return b != nil && b.Fenced && b.UnsyncedSince < b.Epoch
}
