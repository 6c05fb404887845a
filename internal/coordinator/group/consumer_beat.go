package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/settings"
)

// beat is a heartbeat to a consumer or share group. A client sends only what has changed, so nil
// and negative values mean "as before".
type beat struct {
	kind             Type
	group            string
	member, instance string
	epoch            int32
	client           Client

	rack, pattern, assignor *string
	names                   []string
	rebalanceTimeout        time.Duration
	owned                   holdings
	match                   *Match

	// full: the client has sent everything, as it does when it is not sure what has arrived.
	full    bool
	respond func(reply) any
}

// reply is what a beat is answered with.
type reply struct {
	err      error
	epoch    int32
	interval int32 // in milliseconds
	// assigned is sent only where tell says so.
	assigned holdings
	tell     bool
}

// beat finds or begins the group of a heartbeat, and has it decide.
func (s *Groups) beat(now time.Time, w *waiter, b *beat) outcome {
	if c := s.consumersOf(b.group, b.kind); c != nil {
		return c.beat(now, w, b).OrFail(w)
	}
	var out outcome
	var err error
	switch old := s.classicOf(b.group); {
	case b.epoch != joinEpoch:
		err = s.notFound(b.group, b.kind)
	case b.kind == Consumer && old != nil && old.state != Empty:
		out, err = s.upgrade(now, old)
	default:
		out, err = s.foundConsumers(b.group, b.kind)
	}
	if err != nil {
		return answer(w, b.respond(reply{err: err}))
	}
	return out.AndThen(func() outcome { return s.consumersOf(b.group, b.kind).beat(now, w, b) }).OrFail(w)
}

func (s *Groups) foundConsumers(id string, kind Type) (outcome, error) {
	c := newConsumers(s, id, kind)
	return s.found(id, kind, c.groupRecord(firstEpoch, 0, time.Time{}), c.assignmentRecord(firstEpoch, 0))
}

func (c *consumers) beat(now time.Time, w *waiter, b *beat) outcome {
	was, err := c.sender(b)
	switch {
	case err != nil:
		return answer(w, b.respond(reply{err: err}))
	case b.epoch < 0:
		return c.leave(now, was, b.epoch).AndThen(func() outcome { return c.downgradeAndAnswer(now, w, b.respond(reply{epoch: b.epoch})) })
	}
	p, changed := b.profile(was)
	if pattern := p.subscription.pattern; (b.match == nil || b.match.Pattern != pattern) && !c.matchedAt(pattern, c.s.image.Index) {
		return answer(w, Unmatched(pattern))
	}
	if !changed && b.match == nil && c.seen == c.s.image.Index && c.arrived(was) { // most heartbeats end here
		c.renew(now, was)
		return answer(w, b.respond(c.reply(now, was, c.settings(), b.epoch != was.epoch)))
	}
	var out outcome
	if changed {
		out = c.enrol(now, b.member, was, &p)
	}
	return out.AndThen(func() outcome {
		m := c.members[b.member]
		before, limits := m.progress, c.settings()
		c.renew(now, m)
		return c.rematch(now, b.match).
			AndThen(func() outcome { return c.follow(now, m, b.owned, limits.AssignmentInterval) }).
			AndThen(func() outcome {
				news := b.full || b.epoch != before.epoch || !slices.Equal(m.assigned, before.assigned)
				return answer(w, b.respond(c.reply(now, m, limits, news)))
			})
	})
}

// reply repeats a share member's partitions once a session. The shell then makes sure of their state
// again, which a deletion that was given up may have reached late.
func (c *consumers) reply(now time.Time, m *consumer, limits *settings.Membership, news bool) reply {
	tell := news || c.kind == Share && now.Sub(m.told) >= limits.SessionTimeout
	if tell {
		m.told = now
	}
	return reply{epoch: m.epoch, interval: heartbeatMillis(limits.HeartbeatInterval, c.waits(m)), assigned: m.assigned, tell: tell}
}

// follow brings the target up to date, and a member nearer to it.
func (c *consumers) follow(now time.Time, m *consumer, owned holdings, interval time.Duration) outcome {
	return c.refresh(now).
		AndThen(func() outcome { return c.assign(now, interval) }).
		AndThen(func() outcome { return c.reconcile(now, m, owned) })
}

// sender finds the member that a heartbeat is from, or whose place it takes. It is nil for a new one.
func (c *consumers) sender(b *beat) (*consumer, error) {
	if b.epoch != joinEpoch {
		m, err := c.member(b.member, b.instance)
		if err == nil && b.epoch > 0 {
			err = c.checkEpoch(m, b)
		}
		return m, err
	}
	if c.hold != "" {
		return nil, isHeld(c.id)
	}
	m, err := c.place(b.member, b.instance)
	if m != nil && m.id != b.member && m.epoch != awayEpoch && !m.classic() { // a classic member never says that it is away
		return nil, refuse(kerr.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.", b.member, b.instance, m.id)
	}
	return m, err
}

// checkEpoch lets a member in with its previous epoch if it has nothing that is another's now.
func (c *consumers) checkEpoch(m *consumer, b *beat) error {
	switch {
	case m.classic() || m.epoch == awayEpoch:
	case b.epoch == m.epoch:
		return nil
	case b.epoch == m.previous && (c.kind == Share || b.owned != nil && len(b.owned.without(m.assigned)) == 0):
		return nil
	}
	relation := "smaller"
	if b.epoch > m.epoch {
		relation = "greater"
	}
	return refuse(kerr.FencedMemberEpoch, "The %s group member has a %s member epoch (%d) than the one known by the group coordinator (%d). "+
		"The member must abandon all its partitions and rejoin.", c.kind, relation, b.epoch, m.epoch)
}

// profile is the member's after the heartbeat, and whether it may differ.
func (b *beat) profile(was *consumer) (p profile, changed bool) {
	if b.epoch == joinEpoch {
		p = profile{instance: b.instance, subscription: &subscription{}}
	} else {
		p = was.profile
	}
	changed = b.rack != nil || b.assignor != nil || b.rebalanceTimeout >= 0 || b.client != p.client
	p.client, p.rack, p.assignor = b.client, *cmp.Or(b.rack, &p.rack), *cmp.Or(b.assignor, &p.assignor)
	if b.rebalanceTimeout >= 0 {
		p.rebalanceTimeout = b.rebalanceTimeout
	}
	if b.names != nil {
		p.subscription, changed = newSubscription(b.names, p.subscription.pattern), true
	}
	if b.pattern != nil {
		p.subscription, changed = &subscription{names: p.subscription.names, pattern: *b.pattern}, true
	}
	return p, changed
}

func (c *consumers) leave(now time.Time, m *consumer, epoch int32) outcome {
	if epoch == awayEpoch && !m.classic() {
		return c.stepAway(now, m)
	}
	return c.remove(now, now, m, m.causes(history.Left, ""))
}
