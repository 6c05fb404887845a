package group

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/assignor"
	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// A group changes its protocol in one batch, so a crash leaves it with one or the other. The new
// protocol's records come first, so that the group exists at every point.

// upgrade makes a consumer group of a classic one that has members. They keep their partitions,
// and their generation as their epoch.
func (s *Groups) upgrade(now time.Time, old *classic) (outcome, error) {
	members, err := s.upgraded(old)
	if err != nil {
		return outcome{}, refuse(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %v.", old.id, err)
	}
	c := newConsumers(s, old.id, Consumer)
	// No topics have the hash 0, so an assignment follows even if the member that asks is refused.
	records := []coordinator.Record{c.groupRecord(old.generation, 0, time.Time{}), c.assignmentRecord(old.generation, 0)}
	for _, m := range members {
		records = append(records, c.memberRecords(m)...)
	}
	return outcome{Records: append(records, groupTombstone(old.id)), Then: func() (out outcome) {
		s.consumersOf(old.id, Consumer).loaded(now)
		s.note(now, old.id, history.Change{Cause: history.Converted, Detail: "from classic to consumer"})
		for _, m := range old.members {
			out.Answers = append(out.Answers, m.dismiss(kerr.RebalanceInProgress)...)
		}
		return out
	}}, nil
}

// upgraded are a classic group's members as those of a consumer group. In the middle of a rebalance
// a member may still read partitions that are assigned to nobody. It owns those too.
func (s *Groups) upgraded(old *classic) ([]*consumer, error) {
	switch v := &s.settingsOf(old.id).Consumer; {
	case !v.Upgrade:
		return nil, errors.New("online upgrade is disabled by group.consumer.migration.policy")
	case old.protocolType != consumerProtocol:
		return nil, errors.New("the group does not use the consumer embedded protocol")
	case len(old.members) > v.MembersMax:
		return nil, errors.New("the group is larger than group.consumer.max.size")
	}
	var members []*consumer
	taken, claims := make(map[assignor.Partition]bool), make(map[*consumer]claim)
	take := func(m *consumer, some holdings) {
		for _, h := range some {
			if !taken[h.Partition] {
				taken[h.Partition], m.target = true, append(m.target, h.Partition)
			}
		}
	}
	for _, from := range old.members {
		if from.fresh {
			continue // it has nothing, may not know its id, and joins again
		}
		p, claimed, ok := s.classicProfile(from)
		assigned, err := s.readClassicAssignment(from.assignment, old.protocol)
		if !ok || err != nil {
			return nil, cmp.Or(err, errMalformed)
		}
		m := &consumer{id: from.id, profile: p}
		take(m, assigned)
		members, claims[m] = append(members, m), claimed
	}
	slices.SortStableFunc(members, func(a, b *consumer) int { return cmp.Compare(claims[b].generation, claims[a].generation) })
	for _, m := range members {
		take(m, claims[m].owned)
		slices.SortFunc(m.target, assignor.Compare)
		m.progress = progress{epoch: old.generation, previous: old.generation, assigned: heldSince(m.target, old.generation)}
	}
	return members, nil
}

// downgrade makes a classic group of a consumer group whose members all speak that protocol. It
// waits until they are in the target's epoch, which becomes the generation. So no epoch comes twice,
// and no member loses its partitions without a commit.
func (c *consumers) downgrade(now time.Time) outcome {
	s := c.s
	if c.classics == 0 || c.classics < len(c.members) || c.classics > s.config.MembersMax || now.Before(c.downgradeAfter) || !s.settingsOf(c.id).Consumer.Downgrade {
		return outcome{}
	}
	members := c.sorted()
	if slices.ContainsFunc(members, func(m *consumer) bool { return m.epoch != c.assignmentEpoch }) {
		return outcome{}
	}
	next := newClassic(c.id, now)
	next.state, next.generation, next.protocolType = Stable, c.assignmentEpoch, consumerProtocol
	for _, m := range members {
		next.add(&member{
			id: m.id, instance: m.instance, client: m.client, protocols: m.protocols, assignment: s.classicAssignment(m),
			rebalanceTimeout: m.rebalanceTimeout, sessionTimeout: m.sessionTimeout,
		})
	}
	next.protocol, next.leaderless = next.choose(), true
	// Records that are too large for a batch are not made at every heartbeat.
	c.downgradeAfter = now.Add(time.Minute)
	return outcome{Records: append([]coordinator.Record{groupRecord(next)}, c.tombstones()...), Then: func() outcome {
		s.groups[c.id].classic = next
		s.note(now, c.id, history.Change{Cause: history.Converted, Detail: "from consumer to classic"})
		for _, since := range c.unread {
			s.historyOf(c.id).Stop(since)
		}
		return s.resumeClassic(now, next)
	}}
}

// downgradeAndAnswer ends a leave. The member has left even if the group cannot convert.
func (c *consumers) downgradeAndAnswer(now time.Time, w *waiter, response any) outcome {
	out := c.downgrade(now)
	out.Failed = func(error) outcome { return answer(w, response) }
	return out.AndThen(func() outcome { return answer(w, response) })
}

// joinManaged has a classic member join a group of another type. An empty one gives way.
func (s *Groups) joinManaged(now time.Time, g *group, w *waiter, j Join) outcome {
	r, kind := j.Request, g.membership().summary().Type
	switch {
	case kind == Consumer && !g.empty():
		return s.consumersOf(g.id, Consumer).join(now, w, j)
	case kind == Share || !g.empty() || r.ProtocolType == "" || len(r.Protocols) == 0:
		return answer(w, joinError(r, r.MemberID, kerr.InconsistentGroupProtocol))
	case r.MemberID != "":
		return answer(w, joinError(r, r.MemberID, kerr.UnknownMemberID))
	}
	records := append([]coordinator.Record{groupRecord(g.classic)}, g.membership().tombstones()...)
	return outcome{Records: records, Then: func() outcome { return s.joinGroup(now, g.classic, w, j) }}.OrFail(w)
}
