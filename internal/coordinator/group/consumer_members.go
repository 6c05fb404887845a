package group

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// How members of consumer and share groups come and go, whichever protocol they speak.

// member finds whom a request claims to be from.
func (c *consumers) member(id, instance string) (*consumer, error) {
	switch m := c.static[instance]; {
	case instance == "":
	case m == nil:
		return nil, refuse(kerr.UnknownMemberID, "Instance id %s is unknown.", instance)
	case m.id != id:
		return nil, refuse(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, instance, m.id)
	}
	if m := c.members[id]; m != nil {
		return m, nil
	}
	return nil, refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, c.id)
}

// place finds the member whose place a joining one takes: itself, or the last of its instance id.
// It is nil for a new one.
func (c *consumers) place(id, instance string) (*consumer, error) {
	same, static := c.members[id], c.static[instance]
	switch most := c.settings().MembersMax; {
	case same != nil && same.instance != instance:
		return nil, refuse(kerr.InvalidRequest, "Member %s has joined with another instance id.", id)
	case same == nil && static == nil && len(c.members) >= most:
		return nil, refuse(kerr.GroupMaxSizeReached, "The %s group has reached its maximum capacity of %d members: see group.%[1]s.max.size.", c.kind, most)
	}
	return cmp.Or(same, static), nil
}

// enrol writes a member's profile if it is new. was is the member so far, or nil.
func (c *consumers) enrol(now time.Time, id string, was *consumer, p *profile) outcome {
	record, change := c.profileRecord(id, p), by(history.Joined, id, p.instance, p.client, "")
	if was == nil {
		return c.noting(now, change, record, c.nextEpoch())
	}
	records, noted := []coordinator.Record{record}, true
	switch {
	case p.subscription.key() != was.subscription.key():
		change.Cause, records = history.SubscriptionChanged, append(records, c.nextEpoch())
	case p.rack != was.rack || p.assignor != was.assignor:
		change.Cause, change.Detail, records = history.SettingsChanged, "client.rack or group.remote.assignor", append(records, c.nextEpoch())
	default:
		noted = false
	}
	if was.id != id || was.epoch == awayEpoch { // a static member goes on with its partitions
		if !noted {
			change.Cause = history.Returned
		}
		heir := consumer{id: id, profile: *p, target: was.target, progress: progress{assigned: heldSince(was.assigned.partitions(), 0)}}
		return c.noting(now, change, slices.Concat(c.memberTombstones(was.id), c.memberRecords(&heir), records[1:])...)
	}
	if noted {
		return c.noting(now, change, records...)
	}
	if bytes.Equal(record.Value, c.profileRecord(id, &was.profile).Value) {
		return outcome{}
	}
	return outcome{Records: records}
}

// remove takes a member out, which has read nothing since a time.
func (c *consumers) remove(now, since time.Time, m *consumer, change history.Change) outcome {
	epoch := []coordinator.Record{c.nextEpoch()}
	if len(c.members) == 1 {
		epoch = []coordinator.Record{c.groupRecord(c.epoch+1, c.hash, now), c.assignmentRecord(c.epoch+1, 0)}
	}
	c.stopReading(since, m.assigned)
	return c.noting(now, change, append(c.memberTombstones(m.id), epoch...)...)
}

// stepAway keeps a static member's partitions for it, until its session ends.
func (c *consumers) stepAway(now time.Time, m *consumer) outcome {
	if m.epoch == awayEpoch {
		return outcome{}
	}
	away := progress{epoch: awayEpoch, previous: m.previous, assigned: m.assigned}
	change := m.causes(history.Left, "a static member keeps its partitions for a session")
	return c.noting(now, change, c.progressRecord(m.id, &away)).AndThen(func() outcome {
		c.stopReading(now, m.assigned)
		c.awaitRevocation(now, m)
		c.renew(now, m)
		return outcome{}
	})
}

func (c *consumers) deadline(kind deadlineKind, m *consumer) deadlineKey {
	return deadlineKey{kind: kind, of: c.kind, group: c.id, member: m.id}
}

func (c *consumers) session(m *consumer) time.Duration {
	if m.classic() {
		return m.sessionTimeout
	}
	return c.settings().SessionTimeout
}

func (c *consumers) renew(now time.Time, m *consumer) {
	c.s.due.Set(c.deadline(sessionEnds, m), now.Add(c.session(m)))
}

// awaitRevocation gives a member its rebalance timeout for the partitions that it has to give up.
func (c *consumers) awaitRevocation(now time.Time, m *consumer) {
	if m.state == unrevoked {
		c.s.due.Set(c.deadline(joinEnds, m), now.Add(m.rebalanceTimeout))
	} else {
		c.s.due.Cancel(c.deadline(joinEnds, m))
	}
}

func (c *consumers) loaded(now time.Time) {
	for _, m := range c.sorted() {
		if m.subscription == nil { // its profile could not be read
			c.forget(m)
			c.hash = 0 // others get its partitions
			continue
		}
		c.renew(now, m)
		c.awaitRevocation(now, m)
	}
}

func (c *consumers) tick(now time.Time, key deadlineKey) outcome {
	m := c.members[key.member]
	c.s.due.Set(key, now.Add(retryPause)) // the member's removal cancels it
	waited, change := c.session(m), m.causes(history.SessionTimedOut, silentFor(c.session(m)))
	if key.kind == joinEnds {
		waited, change = m.rebalanceTimeout, m.causes(history.PollIntervalPassed, lateBy(m.rebalanceTimeout))
	}
	return c.remove(now, now.Add(-waited), m, change).AndThen(func() outcome { return c.downgrade(now) })
}
