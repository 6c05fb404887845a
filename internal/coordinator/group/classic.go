package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
)

// classic is the state of a group whose members speak Kafka's classic protocol, and of one
// that has no members and only keeps offsets.
type classic struct {
	id       string // of the group
	state    State
	previous State
	// since is when state began, as the group's record has it; zero where the
	// record is of a format without.
	since      time.Time
	generation int32
	// protocolType is "" for a group that has never had a member; such a group
	// only keeps offsets.
	protocolType string
	// protocol is the one that the generation has agreed on; "": none.
	protocol string
	// leader is the id of the member that assigns. Invariant: a member, or ""
	// where there are none.
	leader string
	// leaderless: the group has been a consumer group, so no member knows that it leads. Its record
	// names no leader, and whoever loads that begins a rebalance.
	leaderless bool
	// members are in the order in which they joined.
	members []*member
	byID    map[string]*member
	// static maps instance ids to members. Invariant: those with an instance.
	static map[string]*member
	// pending are ids handed out to members that have yet to join with them.
	pending map[string]struct{}
	// unsynced are those who have not asked for their assignment in this
	// generation.
	unsynced map[string]struct{}
	// support counts the members that know a protocol.
	support map[string]int
	// joined counts the members that wait in the join phase.
	joined int
	// protocolBytes is the sum over members of their protocols.
	protocolBytes int
	// extend: a member has come while the first rebalance waited for more.
	extend bool
	// initialLeft is how long the first rebalance may still be put off.
	initialLeft time.Duration
	// subscribed are the topics of the members, where known.
	subscribed      map[string]struct{}
	subscribedKnown bool
	// shapes are those topics at the last assignment.
	shapes shapes
}

func newClassic(id string, now time.Time) *classic {
	return &classic{
		id: id, state: Empty, previous: Empty, since: now,
		byID: make(map[string]*member), static: make(map[string]*member),
		pending: make(map[string]struct{}), unsynced: make(map[string]struct{}),
		support: make(map[string]int),
	}
}

func (c *classic) summary() Summary {
	return Summary{ID: c.id, State: c.state.String(), Epoch: c.generation, Members: len(c.members)}
}

func (c *classic) tombstones() []coordinator.Record {
	return []coordinator.Record{groupTombstone(c.id)}
}

// add makes m a member.
func (c *classic) add(m *member) {
	if len(c.members) == 0 {
		c.leader = m.id
	}
	c.members = append(c.members, m)
	c.byID[m.id] = m
	if m.instance != "" {
		c.static[m.instance] = m
	}
	delete(c.pending, m.id)
	c.count(m, +1)
}

// remove takes a member out. Another leads where it has led.
func (c *classic) remove(m *member) {
	i := slices.Index(c.members, m)
	if i < 0 {
		panic(fmt.Sprintf("group %q: removing %q, which is no member", c.id, m.id))
	}
	c.members = slices.Delete(c.members, i, i+1)
	delete(c.byID, m.id)
	delete(c.unsynced, m.id)
	if m.instance != "" {
		delete(c.static, m.instance)
	}
	c.count(m, -1)
	if c.leader == m.id {
		c.leader = ""
		if len(c.members) > 0 {
			c.leader = c.members[0].id
		}
	}
}

// count adds m to the group's sums, or takes it out of them.
func (c *classic) count(m *member, sign int) {
	for _, p := range m.protocols {
		c.support[p.name] += sign
		if c.support[p.name] == 0 {
			delete(c.support, p.name)
		}
	}
	c.protocolBytes += sign * m.protocolBytes()
	if m.joining != nil {
		c.joined += sign
	}
}

// rename gives a static member another id: the client that had the old one is fenced.
func (c *classic) rename(m *member, id string) {
	delete(c.byID, m.id)
	if c.leader == m.id {
		c.leader = id
	}
	if _, ok := c.unsynced[m.id]; ok {
		delete(c.unsynced, m.id)
		c.unsynced[id] = struct{}{}
	}
	m.id = id
	c.byID[id] = m
}

// check refuses a request of somebody who is not the member it claims to be.
func (c *classic) check(id string, instance *string) *kerr.Error {
	if instance != nil && *instance != "" {
		m := c.static[*instance]
		if m == nil {
			return kerr.UnknownMemberID
		}
		if m.id != id {
			return kerr.FencedInstanceID
		}
	}
	if c.byID[id] == nil {
		return kerr.UnknownMemberID
	}
	return nil
}

// supports reports whether somebody with these protocols could be a member:
// one of them must be known to all.
func (c *classic) supports(protocolType string, protocols []protocol) bool {
	if protocolType == "" || len(protocols) == 0 {
		return false
	}
	if c.state == Empty {
		return true
	}
	return protocolType == c.protocolType && slices.ContainsFunc(protocols, func(p protocol) bool {
		return c.support[p.name] == len(c.members)
	})
}

// choose is the protocol that most members prefer among those that all know.
func (c *classic) choose() string {
	votes := make(map[string]int)
	var best string
	for _, m := range c.members {
		for _, p := range m.protocols {
			if c.support[p.name] < len(c.members) {
				continue
			}
			votes[p.name]++
			if best == "" || votes[p.name] > votes[best] {
				best = p.name
			}
			break
		}
	}
	return best
}

// allJoined reports whether the join phase waits for nobody.
func (c *classic) allJoined() bool { return c.joined == len(c.members) && len(c.pending) == 0 }

// rebalanceTimeout is the longest that a member asks for.
func (c *classic) rebalanceTimeout() time.Duration {
	var longest time.Duration
	for _, m := range c.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

// electJoined makes somebody leader who takes part in the rebalance; false where
// nobody does.
func (c *classic) electJoined() bool {
	if leader := c.byID[c.leader]; leader == nil {
		return false
	} else if leader.joining != nil {
		return true
	}
	for _, m := range c.members {
		if m.joining != nil {
			c.leader = m.id
			return true
		}
	}
	return false
}
