package group

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/coordinator/group/assignor"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/settings"
)

// consumers is the state of a consumer group (KIP-848) or a share group (KIP-932). In both, members
// subscribe, the broker computes a target, and each member is brought to it by its heartbeats. A
// share group differs in that partitions have no owner, so nothing is revoked or waited for.
type consumers struct {
	s        *Groups
	id       string
	kind     Type
	recorded bool
	epochs
	// hash is that of the topics which the target was computed for.
	hash int64
	// emptySince is when the last member has left.
	emptySince time.Time
	members    map[string]*consumer
	// patterns are the topics that regular expressions match.
	patterns map[string]*Match

	// These follow from the members.

	static map[string]*consumer
	// owners has the member that a partition is assigned to, or that has yet to give it up.
	// Invariant: there is only one such member. It is empty in a share group.
	owners        map[assignor.Partition]*consumer
	subscriptions map[string]*subscription
	classics      int            // members that speak the classic protocol
	support       map[string]int // how many of them know an assignor

	// These are in memory only.

	seen   uint64 // the index of the image that hash was last held against
	shapes shapes
	// unread has since when nobody reads a partition, for the history.
	unread map[assignor.Partition]time.Time
	// hold keeps members out of a share group while its offsets are changed; "": none.
	hold string
	// downgradeAfter is when a conversion that has failed is tried again.
	downgradeAfter time.Time
}

// consumer is a member. Each of its three parts has a record.
type consumer struct {
	id string
	profile
	target []assignor.Partition // sorted
	progress
	// asked: a classic member has been told to rejoin, and its time runs. In memory only.
	asked bool
	// told is when it was last sent its partitions. In memory only.
	told time.Time
}

// profile is what a member has said of itself.
type profile struct {
	instance, rack   string
	client           Client
	subscription     *subscription
	rebalanceTimeout time.Duration
	assignor         string
	// protocols and sessionTimeout are those of a member that speaks the classic protocol.
	protocols      []protocol
	sessionTimeout time.Duration
}

func (p *profile) classic() bool { return len(p.protocols) > 0 }

// subscription is shared by all members that have the same, and never changes but for their count.
type subscription struct {
	names   []string // sorted
	pattern string
	members int
}

func newSubscription(names []string, pattern string) *subscription {
	return &subscription{names: slices.Compact(slices.Sorted(slices.Values(names))), pattern: pattern}
}

func (s *subscription) key() string {
	return string(codec.AppendArray(nil, s.names, codec.Writer.Text).Text(s.pattern))
}

func newConsumers(s *Groups, id string, kind Type) *consumers {
	return &consumers{
		s: s, id: id, kind: kind, epochs: epochs{epoch: firstEpoch, assignmentEpoch: firstEpoch},
		members: make(map[string]*consumer), patterns: make(map[string]*Match), static: make(map[string]*consumer),
		owners: make(map[assignor.Partition]*consumer), subscriptions: make(map[string]*subscription),
		support: make(map[string]int), unread: make(map[assignor.Partition]time.Time),
	}
}

// consumersOf is nil where there is no such group of that type.
func (s *Groups) consumersOf(id string, kind Type) *consumers {
	c, _ := s.managedOf(id, kind).(*consumers)
	return c
}

func (c *consumers) exists() bool { return c.recorded }

func (c *consumers) settings() *settings.Membership {
	if c.kind == Share {
		return &c.s.settingsOf(c.id).Share.Membership
	}
	return &c.s.settingsOf(c.id).Consumer.Membership
}

// sorted are the members by id, so that decisions do not depend on a map's order.
func (c *consumers) sorted() []*consumer {
	return slices.SortedFunc(maps.Values(c.members), func(a, b *consumer) int { return strings.Compare(a.id, b.id) })
}

func (c *consumers) summary() Summary {
	return Summary{ID: c.id, Type: c.kind, State: c.state(), Epoch: c.epoch, Members: len(c.members)}
}

func (c *consumers) state() string {
	switch {
	case len(c.members) == 0:
		return Empty.String()
	case c.kind == Share:
		return Stable.String()
	case c.assigning():
		return "Assigning"
	}
	for _, m := range c.members {
		if m.state != reconciled || m.epoch != c.assignmentEpoch {
			return "Reconciling"
		}
	}
	return Stable.String()
}

// setProfile replaces a member's profile, and keeps what follows from it. The zero profile is
// that of a member that goes.
func (c *consumers) setProfile(m *consumer, p profile) {
	if c.static[m.instance] == m {
		delete(c.static, m.instance)
	}
	c.count(&m.profile, -1)
	m.profile = p
	c.count(&m.profile, +1)
	if m.instance != "" {
		c.static[m.instance] = m
	}
}

func (c *consumers) count(p *profile, sign int) {
	if p.subscription == nil {
		return
	}
	key := p.subscription.key()
	p.subscription = cmp.Or(c.subscriptions[key], p.subscription)
	c.subscriptions[key] = p.subscription
	if p.subscription.members += sign; p.subscription.members == 0 {
		delete(c.subscriptions, key)
	}
	if p.classic() {
		c.classics += sign
	}
	for _, known := range p.protocols {
		if c.support[known.name] += sign; c.support[known.name] == 0 {
			delete(c.support, known.name)
		}
	}
}

// setProgress replaces what a member has. In a compacted log a partition's next owner may come
// before the record in which the last one has given it up.
func (c *consumers) setProgress(m *consumer, p progress) {
	if c.kind == Consumer {
		for _, h := range slices.Concat(m.assigned, m.revoking) {
			if c.owners[h.Partition] == m {
				delete(c.owners, h.Partition)
			}
		}
		for _, h := range slices.Concat(p.assigned, p.revoking) {
			c.owners[h.Partition] = m
		}
	}
	m.progress = p
}

func (c *consumers) forget(m *consumer) {
	c.setProfile(m, profile{})
	c.setProgress(m, progress{})
	delete(c.members, m.id)
	c.s.due.Cancel(c.deadline(sessionEnds, m))
	c.s.due.Cancel(c.deadline(joinEnds, m))
}

func (m *consumer) causes(cause history.Cause, detail string) history.Change {
	return by(cause, m.id, m.instance, m.client, detail)
}
