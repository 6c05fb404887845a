package api

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/security/quota"
)

// Session ids and epochs with a meaning of their own (KIP-227).
const (
	noSession         = 0
	finalSessionEpoch = -1 // close the session, if any; answer in full
	firstSessionEpoch = 0  // open a session
)

// sessionEvictAfter is how long a session must have been idle before any new one
// may take its slot, and how old it must be before a larger one may (Kafka's
// min.incremental.fetch.session.eviction.ms, which is no setting there either).
const sessionEvictAfter = 2 * time.Minute

// sessionIdleMax is how long the session of a consumer that has vanished is kept at least, if nobody needs its slot. It holds
// on to its partitions, also deleted ones. A consumer that has only paused for longer pays with one full fetch.
const sessionIdleMax = time.Hour

// sessionPartitionsMax returns how many partitions all sessions of one user may have on a node. Each takes about 300 bytes, and
// they get an eighth of the memory at most. A memory of 0 is unknown.
func sessionPartitionsMax(memoryBytes int64) int64 {
	const most, partitionBytes, share = 500_000, 300, 8
	if memoryBytes <= 0 {
		return most
	}
	return min(memoryBytes/share/partitionBytes, most)
}

// fetchSession is what the broker remembers between the fetches of a consumer. One fetch at a time uses its
// partitions; the other fields are guarded by fetchSessions.mu, which is not held for work on each partition of an ordinary fetch.
type fetchSession struct {
	id       int32
	next     int32 // the epoch the next request must carry
	byID     bool
	inUse    bool // a fetch is between begin and end
	opened   time.Time
	lastUsed time.Time
	user     model.Principal // who has opened it
	counted  int64           // its partitions in fetchSessions.mu.partitions

	// mu is held to change what clone reads of the partitions. It is taken after fetchSessions.mu.
	mu         sync.Mutex
	partitions fetchSet
}

// fetchSessions is the broker's cache of sessions. A fetch for whose session it has no room is answered without one.
type fetchSessions struct {
	mu struct {
		sync.Mutex
		byID              map[int32]*fetchSession
		slots, partitions *quota.Pool[model.Principal]
		swept             time.Time // see sweepLocked
	}
}

func newFetchSessions(slots int, partitions int64) *fetchSessions {
	s := new(fetchSessions)
	s.mu.byID = make(map[int32]*fetchSession)
	s.mu.slots, s.mu.partitions = quota.NewPool[model.Principal](int64(slots)), quota.NewPool[model.Principal](partitions)
	return s
}

func (s *fetchSessions) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.byID)
}

// evict ends the session of a fetch. The client's next fetch fails, and the client opens a new session.
func (s *fetchSessions) evict(plan fetchPlan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(plan.sessionID)
}

// removeLocked ends a session, if there is one with this id. A fetch that is using it goes on.
func (s *fetchSessions) removeLocked(id int32) {
	session := s.mu.byID[id]
	if session == nil {
		return
	}
	delete(s.mu.byID, id)
	s.mu.slots.Add(session.user, -1)
	s.mu.partitions.Add(session.user, -session.counted)
	if !session.inUse {
		session.partitions.unwatchAll()
	}
}

// fetchPlan has the partitions of one fetch, after the request has been merged with its session.
type fetchPlan struct {
	sessionID   int32 // for the response; 0 if there is no session
	incremental bool
	session     *fetchSession // if sessionID is 0, it is not in the cache and lasts for this fetch
}

// begin works out which partitions a request fetches. Unless it fails, the caller has to call end.
func (s *fetchSessions) begin(r *kmsg.FetchRequest, user model.Principal, now time.Time) (fetchPlan, error) {
	if r.SessionEpoch == finalSessionEpoch || r.SessionEpoch == firstSessionEpoch {
		return s.beginFull(r, user, now), nil
	}
	session, counted, err := s.take(r, now)
	if err != nil {
		return fetchPlan{}, err
	}
	session.partitions.update(r)
	session.mu.Unlock()
	if int64(session.partitions.len()) != counted {
		s.recount(session)
	}
	return fetchPlan{sessionID: session.id, incremental: true, session: session}, nil
}

// beginFull is begin for a request that names all its partitions.
func (s *fetchSessions) beginFull(r *kmsg.FetchRequest, user model.Principal, now time.Time) fetchPlan {
	plan := fetchPlan{session: &fetchSession{
		next: 1, byID: r.Version >= 13, inUse: true, opened: now, lastUsed: now, user: user, partitions: newFetchSet(r),
	}}
	if r.SessionID == noSession && r.SessionEpoch == finalSessionEpoch {
		return plan
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(r.SessionID)
	if r.SessionEpoch == firstSessionEpoch {
		s.openLocked(r, &plan, now)
	}
	return plan
}

// take returns the session of an incremental request with its mu held, and how many of its partitions are counted.
func (s *fetchSessions) take(r *kmsg.FetchRequest, now time.Time) (_ *fetchSession, counted int64, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	session := s.mu.byID[r.SessionID]
	switch {
	case session == nil:
		return nil, 0, wire.Errorf(kerr.FetchSessionIDNotFound, "there is no fetch session %d", r.SessionID)
	case session.next != r.SessionEpoch:
		return nil, 0, wire.Errorf(kerr.InvalidFetchSessionEpoch, "fetch session %d is at epoch %d", session.id, session.next)
	case session.byID != (r.Version >= 13):
		return nil, 0, wire.Errorf(kerr.FetchSessionTopicIDError, "fetch session %d changed between topic names and ids", session.id)
	}
	if before := session; before.inUse {
		// The previous fetch is still waiting, on another connection. It keeps the partitions, and the session goes on
		// with a copy.
		before.mu.Lock()
		session = &fetchSession{
			id: before.id, next: before.next, byID: before.byID, opened: before.opened, partitions: before.partitions.clone(),
			user: before.user, counted: before.counted,
		}
		before.mu.Unlock()
		session.partitions.startWatching()
		s.mu.byID[session.id] = session
	}
	session.next, session.lastUsed, session.inUse = nextSessionEpoch(session.next), now, true
	session.mu.Lock()
	return session, session.counted, nil
}

// recount counts the partitions of a session that has gained or lost some, and ends it if its user has no room for them.
func (s *fetchSessions) recount(session *fetchSession) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch more := int64(session.partitions.len()) - session.counted; {
	case s.mu.byID[session.id] != session:
	case more > 0 && !s.mu.partitions.Admits(session.user, more, quota.All):
		s.removeLocked(session.id) // the next fetch fails, and starts anew
	default:
		s.mu.partitions.Add(session.user, more)
		session.counted += more
	}
}

// end gives back the session of a fetch that begin has let start.
func (s *fetchSessions) end(plan fetchPlan) {
	if plan.sessionID != noSession {
		for _, p := range plan.session.partitions.active {
			p.err = nil // it may be large, and the next fetch looks the partition up again
		}
		s.mu.Lock()
		plan.session.inUse = false
		kept := s.mu.byID[plan.sessionID] == plan.session
		s.mu.Unlock()
		if kept {
			return
		}
	}
	plan.session.partitions.unwatchAll()
}

// nextSessionEpoch wraps to 1: 0 opens a session.
func nextSessionEpoch(e int32) int32 {
	e++
	if e <= 0 {
		return 1
	}
	return e
}

// openLocked puts the plan's session into the cache, if there is a slot for it.
func (s *fetchSessions) openLocked(r *kmsg.FetchRequest, plan *fetchPlan, now time.Time) {
	s.sweepLocked(now)
	session := plan.session
	if r.Version < 7 || session.partitions.len() == 0 || !s.makeRoomLocked(session, now) {
		return
	}
	for session.id == noSession || s.mu.byID[session.id] != nil {
		session.id = rand.Int32()
	}
	session.partitions.startWatching()
	s.mu.byID[session.id], session.counted = session, int64(session.partitions.len())
	s.mu.slots.Add(session.user, 1)
	s.mu.partitions.Add(session.user, session.counted)
	plan.sessionID = session.id
}

// sweepLocked ends the sessions that have been idle for sessionIdleMax. It looks only once in that time, and needs no timer: while
// no session is opened, the cache does not grow.
func (s *fetchSessions) sweepLocked(now time.Time) {
	if now.Sub(s.mu.swept) < sessionIdleMax {
		return
	}
	s.mu.swept = now
	for id, session := range s.mu.byID {
		if !session.inUse && now.Sub(session.lastUsed) > sessionIdleMax {
			s.removeLocked(id)
		}
	}
}

// makeRoomLocked reports whether there is room for a new session. If not, it evicts the session that has been idle
// longest, if that is long enough. Otherwise it evicts the same user's smallest session that is old enough and smaller
// than the new one, because larger sessions save more (KIP-227).
func (s *fetchSessions) makeRoomLocked(opened *fetchSession, now time.Time) bool {
	partitions := int64(opened.partitions.len())
	fits := func() bool {
		return s.mu.slots.Admits(opened.user, 1, 0) && s.mu.partitions.Admits(opened.user, partitions, 0)
	}
	if fits() {
		return true
	}
	var oldest, smallest *fetchSession
	for _, session := range s.mu.byID {
		if oldest == nil || session.lastUsed.Before(oldest.lastUsed) {
			oldest = session
		}
		// The age counts up to the last use: a session that is evicted after its first fetches has saved nothing.
		if session.user == opened.user && session.lastUsed.Sub(session.opened) > sessionEvictAfter &&
			(smallest == nil || session.counted < smallest.counted) {
			smallest = session
		}
	}
	switch {
	case oldest == nil:
		return false
	case now.Sub(oldest.lastUsed) > sessionEvictAfter:
		s.removeLocked(oldest.id)
	case smallest != nil && smallest.counted < partitions:
		s.removeLocked(smallest.id)
	}
	return fits()
}

// finish remembers what the client is about to be sent. For an incremental fetch, it marks the results without
// changes as omitted.
func (s *fetchSessions) finish(plan fetchPlan, results []fetchResult) {
	if plan.sessionID == noSession {
		return
	}
	set := &plan.session.partitions
	plan.session.mu.Lock()
	for i := range results {
		r := &results[i]
		r.omitted = plan.incremental && !r.mustRespond()
		r.partition.lastSent = sentOffsets{
			known:         r.resp.ErrorCode == 0,
			highWatermark: r.resp.HighWatermark,
			logStart:      r.resp.LogStartOffset,
		}
		if r.recordBytes() > 0 {
			set.moveToEnd(r.partition)
		}
	}
	plan.session.mu.Unlock()
	set.deactivateCaughtUp()
}

// mustRespond reports whether an incremental response has to include the partition.
func (r *fetchResult) mustRespond() bool {
	told := r.partition.lastSent
	return r.recordBytes() > 0 || r.resp.ErrorCode != 0 || r.diverging || r.resp.PreferredReadReplica >= 0 ||
		!told.known || told.highWatermark != r.resp.HighWatermark || told.logStart != r.resp.LogStartOffset
}
