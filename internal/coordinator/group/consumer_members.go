package group

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/history"
)

// This file has members of consumer and share groups join and leave, whichever protocol they use.

// findMember returns the member with this id, and checks its instance id if one is given.
func (c *consumerGroup) findMember(id, instance string) (*consumerMember, error) {
	switch m := c.static[instance]; {
	case instance == "":
	case m == nil:
		return nil, errorf(kerr.UnknownMemberID, "Instance id %s is unknown.", instance)
	case m.id != id:
		return nil, errorf(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, instance, m.id)
	}
	if m := c.members[id]; m != nil {
		return m, nil
	}
	return nil, errorf(kerr.UnknownMemberID, "Member %s is not a member of group %s.", id, c.id)
}

// findReplaced returns the member that a joining member replaces: the one with its member id, or else with its instance id.
// It returns nil for a new member. A static member that rejoins without its instance id keeps it.
func (c *consumerGroup) findReplaced(id, instance string) (*consumerMember, error) {
	same, static := c.members[id], c.static[instance]
	switch most := c.settings().MembersMax; {
	case same != nil && instance != "" && same.instance != instance:
		return nil, errorf(kerr.InvalidRequest, "Member %s has joined with another instance id.", id)
	case same == nil && static == nil && len(c.members) >= most:
		return nil, errorf(kerr.GroupMaxSizeReached,
			"The %s group has reached its maximum capacity of %d members: see group.%[1]s.max.size.", c.kind, most)
	}
	return cmp.Or(same, static), nil
}

// updateMember writes a member's metadata if it has changed, and bumps the group epoch if the assignment depends on the
// change. was is the member that it updates or replaces, or nil.
func (c *consumerGroup) updateMember(now time.Time, id string, was *consumerMember, p *consumerMetadata) outcome {
	record, change := c.metadataRecord(id, p), memberChange(history.Joined, id, p.instance, p.client, "")
	if was == nil {
		return c.writeAndRecord(now, change, record, c.bumpEpoch())
	}
	records, noted := []coordinator.Record{record}, true
	switch {
	case p.subscription.key() != was.subscription.key():
		change.Cause, records = history.SubscriptionChanged, append(records, c.bumpEpoch())
	case p.rack != was.rack || p.assignor != was.assignor:
		change.Cause, change.Detail = history.SettingsChanged, "client.rack or group.remote.assignor"
		records = append(records, c.bumpEpoch())
	default:
		noted = false
	}
	if was.id != id || was.epoch == staticLeaveEpoch { // a static member returns to its partitions
		if !noted {
			change.Cause = history.Returned
		}
		successor := consumerMember{
			id: id, consumerMetadata: *p, target: was.target,
			assigned: ownedSince(was.assigned.partitions(), 0),
		}
		return c.writeAndRecord(now, change, slices.Concat(c.memberTombstones(was.id), c.memberRecords(&successor), records[1:])...)
	}
	if noted {
		return c.writeAndRecord(now, change, records...)
	}
	if bytes.Equal(record.Value, c.metadataRecord(id, &was.consumerMetadata).Value) {
		return outcome{}
	}
	return outcome{Records: records}
}

// remove removes a member, which has consumed nothing since the given time.
func (c *consumerGroup) remove(now, since time.Time, m *consumerMember, change history.Change) outcome {
	epoch := []coordinator.Record{c.bumpEpoch()}
	if len(c.members) == 1 {
		epoch = []coordinator.Record{c.groupRecord(c.epoch+1, c.hash, now), c.assignmentRecord(c.epoch+1, 0)}
	}
	c.markStopped(since, m.assigned)
	return c.writeAndRecord(now, change, append(c.memberTombstones(m.id), epoch...)...)
}

// leaveTemporarily handles a static member that leaves temporarily. It keeps its partitions until its session times out.
func (c *consumerGroup) leaveTemporarily(now time.Time, m *consumerMember) outcome {
	if m.epoch == staticLeaveEpoch {
		return outcome{}
	}
	away := consumerAssignment{epoch: staticLeaveEpoch, previous: m.previous, assigned: m.assigned}
	change := m.change(history.Left, "a static member keeps its partitions for a session")
	return c.writeAndRecord(now, change, c.currentRecord(m.id, &away)).AndThen(func() outcome {
		c.markStopped(now, m.assigned)
		c.setRevocationTimeout(now, m.id, m.state, m.rebalanceTimeout)
		c.renewSession(now, m)
		return outcome{}
	})
}

func (c *consumerGroup) sessionTimeoutOf(m *consumerMember) time.Duration {
	if m.classic() {
		return m.sessionTimeout
	}
	return c.settings().SessionTimeout
}

func (c *consumerGroup) renewSession(now time.Time, m *consumerMember) {
	c.s.deadlines.SetTimeout(c.deadline(sessionDeadline, m.id), now, c.sessionTimeoutOf(m))
}

func (c *consumerGroup) loaded(now time.Time) {
	for _, m := range c.patterns {
		if m.Index > c.s.image.Index { // of another metadata log: Kafka's, or that before a restore
			m.Index = 0
		}
	}
	for _, m := range c.sortedMembers() {
		if m.subscription == nil { // its metadata record could not be read
			c.dropMember(m)
			c.hash = 0 // forces a new assignment, which gives its partitions to others
			continue
		}
		c.renewSession(now, m)
		c.setRevocationTimeout(now, m.id, m.state, m.rebalanceTimeout)
	}
}

func (c *consumerGroup) tick(now time.Time, key deadlineKey) outcome {
	m := c.members[key.member]
	c.s.deadlines.Set(key, now.Add(retryBackoff)) // the member's removal cancels it
	waited, change := c.sessionTimeoutOf(m), m.change(history.SessionTimedOut, sessionTimeoutDetail(c.sessionTimeoutOf(m)))
	if key.kind == joinDeadline {
		waited, change = m.rebalanceTimeout, m.change(history.PollIntervalPassed, rebalanceTimeoutDetail(m.rebalanceTimeout))
	}
	return c.remove(now, now.Add(-waited), m, change).AndThen(func() outcome { return c.downgrade(now) })
}
