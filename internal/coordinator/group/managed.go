package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/settings"
)

// managed is the state of a group in which the broker assigns: a consumer, share or Streams group.
//
// It changes only by replay of its own records, so an append that fails leaves nothing to take
// back. An event is several steps (Outcome.AndThen), and each sees what the one before has written.
type managed interface {
	membership
	// replay applies a record; key is read up to the group's id. It must not depend on the order of
	// different keys, since compaction leaves only the last record of each.
	replay(kind int16, key *codec.Reader, value []byte) error
	// exists reports whether the group's own record has been replayed.
	exists() bool
	// loaded begins the members' deadlines.
	loaded(now time.Time)
	// tick lets a deadline of its type pass.
	tick(now time.Time, key deadlineKey) outcome
	// committer is nil for one that is no member.
	committer(id string) *committer
}

// managedType tells the records of a type from others.
type managedType struct {
	Type
	// own is the kind of the group's own record. Its tombstone ends the group.
	own    int16
	others []int16
	create func(s *Groups, id string) managed
}

var managedTypes = [...]managedType{
	{Consumer, consumerKeys.group, []int16{consumerKeys.member, consumerKeys.assignment, consumerKeys.target, consumerKeys.current, patternKey},
		func(s *Groups, id string) managed { return newConsumers(s, id, Consumer) }},
	{Share, shareKeys.group, []int16{shareKeys.member, shareKeys.assignment, shareKeys.target, shareKeys.current},
		func(s *Groups, id string) managed { return newConsumers(s, id, Share) }},
	streamsType,
}

// Epochs that a member sends in place of its own.
const (
	joinEpoch  = 0
	leaveEpoch = -1
	awayEpoch  = -2 // a static member leaves, and keeps its partitions for a session
)

// firstEpoch is that of a new group. Members never have 0, which means joining.
const firstEpoch = 1

// retryPause is when a deadline passes again whose records could not be appended.
const retryPause = time.Second

// epochs say whether a group's target assignment is up to date.
type epochs struct {
	// epoch grows with each change that needs another assignment.
	epoch int32
	// assignmentEpoch is the epoch that the target was computed for, at assignedAt.
	assignmentEpoch int32
	assignedAt      time.Time
}

func (e *epochs) assigning() bool { return e.epoch > e.assignmentEpoch }

// assignmentDue lets the changes of an interval share one assignment (KIP-1263). The last one may
// be of a coordinator whose clock is ahead.
func (e *epochs) assignmentDue(now time.Time, interval time.Duration) bool {
	return e.assigning() && (now.Sub(e.assignedAt) >= interval || now.Before(e.assignedAt))
}

// heartbeatMillis is the interval that a member is told. One that waits for partitions asks
// sooner, since nobody reads them between their release and its next heartbeat.
func heartbeatMillis(interval time.Duration, waits bool) int32 {
	if waits {
		interval = min(interval, max(interval/20, 50*time.Millisecond))
	}
	return int32(interval.Milliseconds())
}

// managedOf is nil where there is no such group of that type.
func (s *Groups) managedOf(id string, t Type) managed {
	if g := s.groups[id]; g != nil {
		return g.managed[t]
	}
	return nil
}

// notFound says why managedOf is nil.
func (s *Groups) notFound(id string, t Type) error {
	if s.groups[id] == nil {
		return refuse(kerr.GroupIDNotFound, "Group %s not found.", id)
	}
	return refuse(kerr.GroupIDNotFound, "Group %s is not a %s group.", id, t)
}

// found begins a group of a type with its first records. It takes the place of a classic group
// without members, and keeps its offsets.
func (s *Groups) found(id string, t Type, first ...coordinator.Record) (outcome, error) {
	switch g := s.groups[id]; {
	case g == nil && len(s.groups) >= groupsMax:
		return outcome{}, refuse(kerr.PolicyViolation, "This coordinator has %d groups, and takes no more.", groupsMax)
	case g == nil:
		return outcome{Records: first}, nil
	case g.inForce() != nil || !g.empty() || t == Share:
		return outcome{}, s.notFound(id, t)
	}
	return outcome{Records: append(first, groupTombstone(id))}, nil
}

// checkEnabled refuses a protocol that the broker's settings leave out.
func checkEnabled(t Type, m *settings.Membership) error {
	if !m.Enabled {
		return refuse(kerr.UnsupportedVersion, "The %s protocol is switched off: see group.coordinator.rebalance.protocols.", t)
	}
	return nil
}

func (s *Groups) replayManaged(r coordinator.Record) error {
	kind, key := codec.ReadKey(r.Key)
	i := slices.IndexFunc(managedTypes[:], func(t managedType) bool { return t.own == kind || slices.Contains(t.others, kind) })
	if i < 0 {
		return nil // of a protocol that this version does not have
	}
	t, id := &managedTypes[i], key.KeyText()
	if err := key.Err(); err != nil {
		return fmt.Errorf("key of kind %d: %w", kind, err)
	}
	m := s.managedOf(id, t.Type)
	switch {
	case m == nil && r.Value == nil:
		return nil
	case m == nil:
		m = t.create(s, id)
	case kind == t.own && r.Value == nil:
		s.groups[id].managed[t.Type] = nil
		s.dropIfUnused(s.groups[id])
		return nil
	}
	if err := m.replay(kind, key, r.Value); err != nil {
		return fmt.Errorf("%s group %q: record of kind %d: %w", t.Type, id, kind, err)
	}
	s.keeper(id).managed[t.Type] = m
	return nil
}

// prune leaves a group one protocol. It has more only where a record could not be read.
func (g *group) prune() {
	for t, m := range g.managed {
		if m != nil && (!m.exists() || m != g.inForce()) {
			g.managed[t] = nil
		}
	}
	if g.inForce() != nil && g.classic.state != Empty {
		g.classic = newClassic(g.id, time.Time{})
	}
}
