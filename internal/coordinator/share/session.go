package share

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/share/inflight"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/platform/timeout"
	"github.com/chronik/chronik/internal/security/quota"
)

// The epochs with which a request opens and closes its session.
const (
	OpenEpoch  = 0
	CloseEpoch = -1
)

// sessionIdleMax is how long a session lasts without a request, beyond the duration of a lock. Its connection may
// never close if the client's machine is gone.
const sessionIdleMax = 2 * time.Minute

// closeWaitMax is how long a session of a group with back-off outlives its connection, for the request that closes it.
// franz-go ends a waiting fetch by closing the connection, and then closes the session over another.
const closeWaitMax = time.Second

// session is a member's share session. The group's lock guards it.
type session struct {
	group *group
	// owner is the member id together with the principal. So knowing another client's member id is not enough to use
	// its session or acknowledge its records.
	owner  string
	user   model.Principal
	epoch  int32            // of the next request
	keys   []sharestate.Key // sorted; copied on write, since requests keep a reference
	fetch  *Call            // the only request that may acquire records, or nil
	turn   int              // the index of the key that the next fetch begins with, so that none starves
	closed bool
	lost   time.Time // when its connection ended, unless the member has closed it since

	connection context.Context // of the request that opened it
	detach     func() bool     // stops watching connection
	idle       *time.Timer
	unused     timeout.Timeout // since the last request
}

// openLocked opens a session. If the member already has one, that is reset and keeps its locks, as in Kafka.
func (g *group) openLocked(owner string, user model.Principal, connection context.Context) (*session, error) {
	s := g.sessions[owner]
	if s == nil {
		if err := g.manager.countSession(user, g.valuesLocked().SessionsMax); err != nil {
			return nil, err
		}
		s = &session{group: g, owner: owner, user: user}
		s.idle = time.AfterFunc(sessionIdleMax/2, s.closeIfIdle)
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
			s.loseLocked()
		}
	})
	return s, nil
}

// loseLocked ends a session whose connection has ended.
func (s *session) loseLocked() {
	s.lost = time.Now()
	if s.closed || s.group.valuesLocked().Backoff.First == 0 {
		s.closeLocked()
		return
	}
	s.wakeLocked()
	s.fetch = nil
	s.idle.Reset(closeWaitMax)
}

// countSession counts a new session. It fails if the user has sessionsMax, or its share of what other users have left.
func (m *Manager) countSession(user model.Principal, sessionsMax int) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.sessions == nil { // the setting needs a restart
		m.mu.sessions = quota.NewPool[model.Principal](int64(sessionsMax))
	}
	if !m.mu.sessions.Admits(user, 1, 0) {
		own, total := m.mu.sessions.Held(user)
		return wire.Errorf(kerr.ShareSessionLimitReached, "this node has %d share sessions, %d of them of %s (group.share.max.share.sessions)",
			total, own, user)
	}
	m.mu.sessions.Add(user, 1)
	m.mu.stats.Sessions++
	return nil
}

func (m *Manager) uncountSession(user model.Principal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.sessions.Add(user, -1)
	m.mu.stats.Sessions--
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
		s.keys = slices.Clone(slices.Compact(all)) // cloned, since a request may repeat a key any number of times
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
		} else if sp := s.group.partitions[key]; sp != nil {
			delete(sp.sessions, s)
			sp.maybeDropLocked()
		}
	}
	s.keys = kept
}

func (s *session) wakeLocked() {
	if s.fetch != nil {
		s.fetch.watch.Notify()
	}
}

func (s *session) noteUseLocked() {
	s.unused = timeout.Start(time.Now(), sessionIdleMax+s.group.valuesLocked().LockDuration)
}

func (s *session) closeIfIdle() {
	s.group.mu.Lock()
	defer s.group.unlock()
	if s.fetch != nil {
		s.noteUseLocked()
	}
	if !s.closed && s.lost.IsZero() && !s.unused.Expired(time.Now()) {
		s.idle.Reset(time.Until(s.unused.Due()))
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
	for _, sp := range g.partitions {
		sp.changeLocked(func(w *inflight.Window) { w.ReleaseAll(s.owner, s.lost) })
	}
	delete(g.sessions, s.owner)
	g.manager.uncountSession(s.user)
}
