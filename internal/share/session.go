package share

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/share/inflight"
	"github.com/chronik/chronik/internal/wire"
)

// The epochs with which a request opens and closes its session.
const (
	OpenEpoch  = 0
	CloseEpoch = -1
)

// sessionIdleMax is how long a session is kept without a request, beyond the duration of a lock.
// Its connection may never end: the client's machine may be gone.
const sessionIdleMax = 2 * time.Minute

// session is a member's share session. The group's lock guards it.
type session struct {
	group *group
	// owner names the member and its principal. Whoever knows another's member id can therefore
	// neither use its session nor acknowledge its records.
	owner  string
	epoch  int32            // of the next request
	keys   []sharestate.Key // sorted; replaced and never changed, since visits keep it
	fetch  *Visit           // the only one that may acquire records; nil: none
	turn   int              // the index of the key that the next fetch begins with, so that none starves
	closed bool

	connection context.Context // of the request that opened it
	detach     func() bool     // stops watching that
	idle       *time.Timer
	used       time.Time
}

// openLocked opens a session. A member that has one begins anew and keeps its locks, as in Kafka.
func (g *group) openLocked(owner string, connection context.Context) (*session, error) {
	s := g.sessions[owner]
	if s == nil {
		if err := g.manager.admit(g.valuesLocked().SessionsMax); err != nil {
			return nil, err
		}
		s = &session{group: g, owner: owner}
		s.idle = time.AfterFunc(sessionIdleMax, s.closeIfIdle)
		g.sessions[owner] = s
	} else {
		s.detach()
		s.forgetLocked(s.keys)
	}
	s.epoch, s.connection = 1, connection
	s.detach = context.AfterFunc(connection, func() {
		g.mu.Lock()
		defer g.unlock()
		if s.connection == connection {
			s.closeLocked()
		}
	})
	return s, nil
}

// admit counts a new session, if there is room for it.
func (m *Manager) admit(sessionsMax int) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.stats.Sessions >= sessionsMax {
		return wire.Errorf(kerr.ShareSessionLimitReached, "this node has %d share sessions (group.share.max.share.sessions)", m.mu.stats.Sessions)
	}
	m.mu.stats.Sessions++
	return nil
}

// resumeLocked finds the session of a request that does not open one.
func (g *group) resumeLocked(owner string, epoch int32) (*session, error) {
	s := g.sessions[owner]
	switch {
	case s == nil:
		return nil, wire.Errorf(kerr.ShareSessionNotFound, "the member has no share session on this node")
	case epoch != s.epoch && epoch != CloseEpoch:
		return nil, wire.Errorf(kerr.InvalidShareSessionEpoch, "the share session expects epoch %d, not %d", s.epoch, epoch)
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
	return s, nil
}

func hasKey(sorted []sharestate.Key, key sharestate.Key) bool {
	_, found := slices.BinarySearchFunc(sorted, key, sharestate.Key.Compare)
	return found
}

func (s *session) addLocked(keys []sharestate.Key) {
	if slices.ContainsFunc(keys, func(k sharestate.Key) bool { return !hasKey(s.keys, k) }) {
		all := slices.Concat(s.keys, keys)
		slices.SortFunc(all, sharestate.Key.Compare)
		s.keys = slices.Clone(slices.Compact(all)) // a request may repeat a key without end
	}
}

// forgetLocked stops fetching from partitions. The member keeps the records that it holds.
func (s *session) forgetLocked(keys []sharestate.Key) {
	if len(keys) == 0 {
		return
	}
	keys = slices.SortedFunc(slices.Values(keys), sharestate.Key.Compare)
	var kept []sharestate.Key
	for _, key := range s.keys {
		if !hasKey(keys, key) {
			kept = append(kept, key)
		} else if q := s.group.queues[key]; q != nil {
			delete(q.readers, s)
			q.maybeDropLocked()
		}
	}
	s.keys = kept
}

func (s *session) wakeLocked() {
	if s.fetch != nil {
		s.fetch.watch.Notify()
	}
}

func (s *session) closeIfIdle() {
	s.group.mu.Lock()
	defer s.group.unlock()
	if s.fetch != nil {
		s.used = time.Now()
	}
	if left := sessionIdleMax + s.group.valuesLocked().LockDuration - time.Since(s.used); left > 0 && !s.closed {
		s.idle.Reset(left)
		return
	}
	s.closeLocked()
}

// closeLocked ends the session, and releases the member's records.
func (s *session) closeLocked() {
	if s.closed {
		return
	}
	g := s.group
	s.wakeLocked()
	s.closed, s.fetch = true, nil
	s.detach()
	s.idle.Stop()
	s.forgetLocked(s.keys)
	for _, q := range g.queues {
		q.changeLocked(func(w *inflight.Window) { w.ReleaseAll(s.owner) })
	}
	delete(g.sessions, s.owner)
	g.manager.count(func(s *Stats) { s.Sessions-- })
}
