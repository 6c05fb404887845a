package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Groups is the state machine of one partition of the offsets topic. It
// implements coordinator.Transactional.
type Groups struct {
	config Config
	groups map[string]*group
	// txnOffsets are the pending offsets of open transactions. Invariant: their groups are in groups.
	txnOffsets map[model.ProducerID]map[offsetID]offset
	// postponed are deleted topics that still have pending offsets.
	postponed []*meta.Topic
	deadlines coordinator.Deadlines[deadlineKey]
	// isLoaded is set once the log is loaded. Classic group records that are replayed after that are this machine's own,
	// and the groups already reflect them.
	isLoaded bool
	// transitions and reports wait for package service to log them.
	transitions []Transition
	reports     []Report

	image *meta.Image
	// values caches the groups' settings for image.
	values map[string]*settings.GroupValues
	// histories are separate from groups, since a compacted log may have a history before its group.
	histories        map[string]*history.Log
	historyAllowance *coordinator.Allowance
	// unstored are groups whose history has changed. Invariant: historyDeadline is set if there are any.
	unstored []string
	// saved has the offsets from before resets and deletions, for undo. They outlive their groups.
	saved undo.Store
	// ledger counts what classic members take besides their group's record. It may be nil.
	ledger *coordinator.Ledger
}

// NewGroups returns a machine that has no groups and knows no topics.
func NewGroups(c Config) *Groups {
	return &Groups{
		config: c, groups: make(map[string]*group), txnOffsets: make(map[model.ProducerID]map[offsetID]offset),
		image: new(meta.Image), histories: make(map[string]*history.Log),
	}
}

type (
	outcome = coordinator.Outcome
	waiter  = coordinator.Waiter
)

func answer(w *waiter, response any) outcome { return coordinator.Reply(w, response) }

// Loaded restarts the sessions of all members, so that each has a full session timeout to reach the new coordinator.
func (s *Groups) Loaded(now time.Time) outcome {
	s.isLoaded = true
	maps.DeleteFunc(s.histories, func(id string, _ *history.Log) bool { return s.groups[id] == nil })
	s.countHistories()
	var out outcome
	for _, id := range slices.Sorted(maps.Keys(s.groups)) {
		g := s.groups[id]
		g.prune()
		if m := g.activeManaged(); m != nil {
			m.loaded(now)
		} else {
			out = out.Join(s.resumeClassic(now, g.classic))
		}
		if !g.empty() {
			s.recordChange(now, id, history.Change{
				Cause: history.NewLeader, Detail: fmt.Sprintf("node %d coordinates the group", s.config.Node),
			})
		}
		s.maybeEndRebalance(now, id)
	}
	s.deadlines.Set(deadlineKey{kind: expiryDeadline}, now.Add(s.config.OffsetsRetentionCheckInterval))
	return out.AndThen(func() outcome { return s.catchUpOnTopics(now) })
}

// resumeClassic starts the sessions of a classic group that was read from its record, and a rebalance if it needs
// one.
func (s *Groups) resumeClassic(now time.Time, c *classicGroup) outcome {
	s.reserve(c)
	c.subscribe()
	c.topics = s.snapshotTopics(maps.Keys(c.subscribed))
	for _, m := range c.members {
		s.renewSession(now, c, m)
	}
	switch {
	case len(c.members) > s.config.MembersMax:
		return s.prepareRebalance(now, c, "the group is larger than group.max.size")
	case c.leaderless:
		c.leaderless = false
		return s.prepareRebalance(now, c, "the group has been a consumer group")
	}
	return outcome{}
}

// Deadline returns when Tick must be called next.
func (s *Groups) Deadline() (time.Time, bool) { return s.deadlines.First() }

// Tick handles the earliest deadline, if it is due.
func (s *Groups) Tick(now time.Time) outcome {
	key, ok := s.deadlines.TryPop(now)
	if !ok {
		return outcome{}
	}
	if key.of != Classic {
		if m := s.managedOf(key.group, key.of); m != nil {
			return m.tick(now, key)
		}
		return outcome{}
	}
	c := s.classicOf(key.group)
	if c == nil && key.group != "" {
		panic(fmt.Sprintf("group %q: a deadline of a group that is not there", key.group))
	}
	switch key.kind {
	case sessionDeadline:
		return s.endSession(now, c, key.member)
	case joinDeadline:
		return s.endJoin(now, c)
	case syncDeadline:
		return s.endSync(now, c)
	case expiryDeadline:
		s.deadlines.Set(key, now.Add(s.config.OffsetsRetentionCheckInterval))
		return s.expire(now)
	case historyDeadline:
		return s.storeHistories()
	case topicsDeadline:
		return s.removePostponedOffsets(now)
	}
	panic(fmt.Sprintf("group %q: deadline of kind %d", key.group, key.kind))
}

// TakeTransitions returns the transitions since it was last called.
func (s *Groups) TakeTransitions() []Transition {
	taken := s.transitions
	s.transitions = nil
	return taken
}

// become makes a transition of State's diagram.
func (s *Groups) become(now time.Time, c *classicGroup, next State, reason string) {
	if !c.state.canBecome(next) {
		panic(fmt.Sprintf("group %q: no way from %s to %s", c.id, c.state, next))
	}
	s.transitions = append(s.transitions, Transition{
		Group: c.id, From: c.state, To: next, Generation: c.generation, Members: len(c.members), Reason: reason,
	})
	c.previous, c.state, c.since = c.state, next, now
	s.reserve(c)
	if next == Stable {
		c.topics = s.snapshotTopics(maps.Keys(c.subscribed))
	}
	s.maybeEndRebalance(now, c.id)
}

// classicOf returns a classic group, or nil if the group does not exist or has another type.
func (s *Groups) classicOf(id string) *classicGroup {
	if g := s.groups[id]; g != nil && g.activeManaged() == nil {
		return g.classic
	}
	return nil
}

// getOrCreate returns the group that a record belongs to, and creates it if necessary: a client can commit offsets without
// ever joining the group.
func (s *Groups) getOrCreate(id string) *group {
	g := s.groups[id]
	if g == nil {
		g = newGroup(id, time.Time{})
		s.groups[id] = g
	}
	return g
}

// dropClassic resets the classic state of a group, and cancels its deadlines.
func (s *Groups) dropClassic(g *group) {
	for _, m := range g.classic.members {
		s.deadlines.Cancel(sessionKey(g.classic, m.id))
	}
	for id := range g.classic.pending {
		s.deadlines.Cancel(sessionKey(g.classic, id))
	}
	s.deadlines.Cancel(deadlineKey{kind: joinDeadline, group: g.id})
	s.deadlines.Cancel(deadlineKey{kind: syncDeadline, group: g.id})
	g.classic, g.recorded = newClassicGroup(g.id, time.Time{}), false
	s.reserve(g.classic)
	s.dropIfUnused(g)
}

// dropIfUnused forgets a group that has no records left in the log. Offsets that were committed after its deletion
// keep it, as a group with nothing but offsets.
func (s *Groups) dropIfUnused(g *group) {
	if g.hasOffsets() || g.recorded || g.activeManaged() != nil {
		return
	}
	delete(s.groups, g.id)
	if s.isLoaded {
		delete(s.histories, g.id)
	}
}

// sessionKey returns the key of a classic member's session timeout.
func sessionKey(c *classicGroup, id string) deadlineKey {
	return deadlineKey{kind: sessionDeadline, group: c.id, member: id}
}

// renewSession restarts a member's session timeout.
func (s *Groups) renewSession(now time.Time, c *classicGroup, m *classicMember) {
	s.deadlines.SetTimeout(sessionKey(c, m.id), now, m.sessionTimeout)
}
