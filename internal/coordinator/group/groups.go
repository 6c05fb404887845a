package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/settings"
)

// Groups is the state machine of one partition of the offsets topic. It
// implements coordinator.Transactional.
type Groups struct {
	config Config
	groups map[string]*group
	// held are the offsets of transactions that have not ended. Invariant: their groups are in
	// groups.
	held map[model.ProducerID]map[place]offset
	due  coordinator.Deadlines[deadlineKey]
	// live: the log has been read; group records that are replayed from now on
	// are our own, and what they say is in the groups already.
	live bool
	// transitions and reports are logged by the shell around the machine.
	transitions []Transition
	reports     []Report

	image *meta.Image
	// values are the groups' settings by that image, as far as they were needed.
	values map[string]*settings.GroupValues
	// histories are apart from groups, since a compacted log may have a history before its group.
	histories map[string]*history.Log
	// unstored are groups whose history has changed. Invariant: historyIsDue is set if there are any.
	unstored []string
	// kept are offsets from before they were reset or deleted. They outlive their groups.
	kept undo.Store
}

// NewGroups makes a machine without groups, that knows of no topics.
func NewGroups(c Config) *Groups {
	return &Groups{
		config: c, groups: make(map[string]*group), held: make(map[model.ProducerID]map[place]offset),
		image: new(meta.Image), histories: make(map[string]*history.Log),
	}
}

type (
	outcome = coordinator.Outcome
	waiter  = coordinator.Waiter
)

func answer(w *waiter, response any) outcome {
	return outcome{Answers: []coordinator.Answer{{Waiter: w, Response: response}}}
}

// Loaded begins the sessions of all members anew: whoever is gone has its time
// to be missed by this coordinator.
func (s *Groups) Loaded(now time.Time) outcome {
	s.live = true
	maps.DeleteFunc(s.histories, func(id string, _ *history.Log) bool { return s.groups[id] == nil })
	var out outcome
	for _, id := range slices.Sorted(maps.Keys(s.groups)) {
		g := s.groups[id]
		g.prune()
		if m := g.inForce(); m != nil {
			m.loaded(now)
		} else {
			out = out.Join(s.resumeClassic(now, g.classic))
		}
		if !g.empty() {
			s.note(now, id, history.Change{Cause: history.NewLeader, Detail: fmt.Sprintf("node %d coordinates the group", s.config.Node)})
		}
		s.settle(now, id)
	}
	s.due.Set(deadlineKey{kind: expiryBegins}, now.Add(s.config.OffsetsRetentionCheckInterval))
	return out.AndThen(func() outcome { return s.catchUpOnTopics(now) })
}

// resumeClassic goes on with a group as its record has it.
func (s *Groups) resumeClassic(now time.Time, c *classic) outcome {
	c.subscribe()
	c.shapes = s.shapesOf(maps.Keys(c.subscribed))
	for _, m := range c.members {
		s.renew(now, c, m)
	}
	switch {
	case len(c.members) > s.config.MembersMax:
		return s.prepare(now, c, "the group is larger than group.max.size")
	case c.leaderless:
		c.leaderless = false
		return s.prepare(now, c, "the group has been a consumer group")
	}
	return outcome{}
}

// Deadline is when Tick is wanted next.
func (s *Groups) Deadline() (time.Time, bool) { return s.due.First() }

// Tick lets the first deadline that is due pass.
func (s *Groups) Tick(now time.Time) outcome {
	key, ok := s.due.TryPop(now)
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
	case sessionEnds:
		return s.endSession(now, c, key.member)
	case joinEnds:
		return s.endJoin(now, c)
	case syncEnds:
		return s.endSync(now, c)
	case expiryBegins:
		s.due.Set(key, now.Add(s.config.OffsetsRetentionCheckInterval))
		return s.expire(now)
	case historyIsDue:
		return s.storeHistories()
	}
	panic(fmt.Sprintf("group %q: deadline of kind %d", key.group, key.kind))
}

// TakeTransitions returns the transitions since it was last called.
func (s *Groups) TakeTransitions() []Transition {
	taken := s.transitions
	s.transitions = nil
	return taken
}

// become moves a group along an arrow of State's diagram.
func (s *Groups) become(now time.Time, c *classic, next State, reason string) {
	if !c.state.may(next) {
		panic(fmt.Sprintf("group %q: no way from %s to %s", c.id, c.state, next))
	}
	s.transitions = append(s.transitions, Transition{
		Group: c.id, From: c.state, To: next, Generation: c.generation, Members: len(c.members), Reason: reason,
	})
	c.previous, c.state, c.since = c.state, next, now
	if next == Stable {
		c.shapes = s.shapesOf(maps.Keys(c.subscribed))
	}
	s.settle(now, c.id)
}

// classicOf is nil where there is no such group, or it is of another type.
func (s *Groups) classicOf(id string) *classic {
	if g := s.groups[id]; g != nil && g.inForce() == nil {
		return g.classic
	}
	return nil
}

// create makes an empty group, or says why not.
func (s *Groups) create(now time.Time, id string) (*group, *kerr.Error) {
	if len(s.groups) >= groupsMax {
		return nil, kerr.PolicyViolation
	}
	g := newGroup(id, now)
	s.groups[id] = g
	return g, nil
}

// keeper is a group that a record has offsets of. Somebody who is in no group keeps offsets under
// its name.
func (s *Groups) keeper(id string) *group {
	g := s.groups[id]
	if g == nil {
		g = newGroup(id, time.Time{})
		s.groups[id] = g
	}
	return g
}

// dropClassic forgets the classic state of a group, and all that it waits for.
func (s *Groups) dropClassic(g *group) {
	for _, m := range g.classic.members {
		s.due.Cancel(sessionOf(g.classic, m.id))
	}
	for id := range g.classic.pending {
		s.due.Cancel(sessionOf(g.classic, id))
	}
	s.due.Cancel(deadlineKey{kind: joinEnds, group: g.id})
	s.due.Cancel(deadlineKey{kind: syncEnds, group: g.id})
	g.classic, g.recorded = newClassic(g.id, time.Time{}), false
	s.dropIfUnused(g)
}

// dropIfUnused forgets a group that the log has nothing of. Offsets that are younger than its
// deletion keep it, as one that has only them.
func (s *Groups) dropIfUnused(g *group) {
	if g.keeps() || g.recorded || g.inForce() != nil {
		return
	}
	delete(s.groups, g.id)
	if s.live {
		delete(s.histories, g.id)
	}
}

func sessionOf(c *classic, id string) deadlineKey {
	return deadlineKey{kind: sessionEnds, group: c.id, member: id}
}

// renew begins a member's session anew.
func (s *Groups) renew(now time.Time, c *classic, m *member) {
	s.due.Set(sessionOf(c, m.id), now.Add(m.sessionTimeout))
}
