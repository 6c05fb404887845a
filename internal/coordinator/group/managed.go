package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
)

// managed is the state of a group in which the broker assigns: a consumer, share or Streams group.
//
// It changes only by replaying its own records, so a failed append needs no rollback. An event has several steps
// (Outcome.AndThen), and each sees what the previous one has written.
type managed interface {
	membership
	// replay applies a record; key has been read up to and including the group id. It must not depend on the order of
	// different keys, since compaction leaves only the last record of each.
	replay(kind int16, key *codec.Reader, value []byte) error
	// exists reports whether the group's own record has been replayed.
	exists() bool
	// loaded starts the members' timeouts.
	loaded(now time.Time)
	// tick handles one of the group's deadlines.
	tick(now time.Time, key deadlineKey) outcome
	// committer returns a member for the checks of offset requests, or nil if there is no such member.
	committer(id string) *committer
}

// managedType lists the record types of one type of group.
type managedType struct {
	Type
	// own is the type of the group's own record. Its tombstone deletes the group.
	own    int16
	others []int16
	create func(s *Groups, id string) managed
}

var managedTypes = [...]managedType{
	{Consumer, consumerKeys.group,
		[]int16{consumerKeys.member, consumerKeys.assignment, consumerKeys.target, consumerKeys.current, patternKey},
		func(s *Groups, id string) managed { return newConsumerGroup(s, id, Consumer) }},
	{Share, shareKeys.group, []int16{shareKeys.member, shareKeys.assignment, shareKeys.target, shareKeys.current},
		func(s *Groups, id string) managed { return newConsumerGroup(s, id, Share) }},
	streamsType,
}

// Epochs that a member sends in place of its own.
const (
	joinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2 // a static member leaves temporarily, and keeps its partitions for a session timeout
)

// firstEpoch is the epoch of a new group. It is not 0, since a member sends 0 to join.
const firstEpoch = 1

// retryBackoff is the backoff for a deadline whose records could not be appended.
const retryBackoff = time.Second

// managedBase is the state that consumer, share and Streams groups have in common.
type managedBase struct {
	s    *Groups // the machine that the group is in
	id   string
	kind Type
	// recorded is set once the group's own record has been replayed.
	recorded bool
	// epoch is the group epoch. It grows with each change that needs a new target assignment.
	epoch int32
	// assignmentEpoch is the epoch that the target assignment was computed for, at assignedAt.
	assignmentEpoch int32
	assignedAt      time.Time
}

func newManagedBase(s *Groups, id string, kind Type) managedBase {
	return managedBase{s: s, id: id, kind: kind, epoch: firstEpoch, assignmentEpoch: firstEpoch}
}

func (b *managedBase) exists() bool { return b.recorded }

// assigning reports whether the target assignment is older than the group epoch.
func (b *managedBase) assigning() bool { return b.epoch > b.assignmentEpoch }

// assignmentRecord returns the record that completes a target assignment: Kafka's TargetAssignmentMetadata.
func (b *managedBase) assignmentRecord(epoch int32, at model.Timestamp) coordinator.Record {
	kinds := [...]int16{Consumer: consumerKeys.assignment, Share: shareKeys.assignment, Streams: streamsAssignmentKey}
	return coordinator.Record{
		Key:   codec.Key(kinds[b.kind], b.id),
		Value: codec.Value().Int32(epoch).End(codec.Tag{Field: codec.Writer{}.Int64(int64(at))}),
	}
}

// readAssignment decodes the value of an assignmentRecord, and returns the function that applies it.
func (b *managedBase) readAssignment(r *codec.Reader) (apply func()) {
	epoch, at := r.Int32(), int64(0)
	r.End(func(tag uint32, field *codec.Reader) {
		if tag == 0 {
			at = field.Int64()
		}
	})
	return func() { b.assignmentEpoch, b.assignedAt = epoch, time.UnixMilli(at) }
}

func (b *managedBase) deadline(kind deadlineKind, member string) deadlineKey {
	return deadlineKey{kind: kind, of: b.kind, group: b.id, member: member}
}

// setRevocationTimeout starts the rebalance timeout of a member that has to revoke, and cancels that of any other.
func (b *managedBase) setRevocationTimeout(now time.Time, member string, state memberState, length time.Duration) {
	if state == unrevoked {
		b.s.deadlines.SetTimeout(b.deadline(joinDeadline, member), now, length)
	} else {
		b.s.deadlines.Cancel(b.deadline(joinDeadline, member))
	}
}

// assignmentDue reports whether to compute the target assignment now. The changes of one interval share an assignment
// (KIP-1263). assignedAt may be in the future if the previous coordinator's clock was ahead.
func (b *managedBase) assignmentDue(now time.Time, interval time.Duration) bool {
	return b.assigning() && (now.Sub(b.assignedAt) >= interval || now.Before(b.assignedAt))
}

// heartbeatMillis returns the heartbeat interval for a member. It is shorter for one that waits for partitions, since
// nobody consumes them between their release and its next heartbeat.
func heartbeatMillis(interval time.Duration, waits bool) int32 {
	if waits {
		interval = min(interval, max(interval/20, 50*time.Millisecond))
	}
	return int32(interval.Milliseconds())
}

// managedOf returns a group, or nil if it does not exist or has another type.
func (s *Groups) managedOf(id string, t Type) managed {
	if g := s.groups[id]; g != nil {
		return g.managed[t]
	}
	return nil
}

// notFound returns the error for a group that does not exist or does not have type t.
func (s *Groups) notFound(id string, t Type) error {
	if s.groups[id] == nil {
		return errorf(kerr.GroupIDNotFound, "Group %s not found.", id)
	}
	return errorf(kerr.GroupIDNotFound, "Group %s is not a %s group.", id, t)
}

// createManaged creates a group of type t by writing its first records. A consumer or Streams group can replace an empty
// classic group, and keeps its offsets.
func (s *Groups) createManaged(id string, t Type, first ...coordinator.Record) (outcome, error) {
	switch g := s.groups[id]; {
	case g == nil:
		return outcome{Records: first}, nil
	case g.activeManaged() != nil || !g.empty() || t == Share:
		return outcome{}, s.notFound(id, t)
	}
	return outcome{Records: append(first, groupTombstone(id))}, nil
}

// checkEnabled rejects a protocol that is disabled in the broker's settings.
func checkEnabled(t Type, m *settings.Membership) error {
	if !m.Enabled {
		return errorf(kerr.UnsupportedVersion, "The %s protocol is disabled: see group.coordinator.rebalance.protocols.", t)
	}
	return nil
}

// managedTypeOf returns the type of group that has records of a kind, or nil.
func managedTypeOf(kind int16) *managedType {
	for i := range managedTypes {
		if t := &managedTypes[i]; t.own == kind || slices.Contains(t.others, kind) {
			return t
		}
	}
	return nil
}

// replayManaged applies a record of a consumer, share or Streams group.
func (s *Groups) replayManaged(r coordinator.Record) error {
	kind, key := codec.ReadKey(r.Key)
	t := managedTypeOf(kind)
	if t == nil {
		return nil // of a protocol that this version does not have
	}
	id := key.KeyText()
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
	s.getOrCreate(id).managed[t.Type] = m
	return nil
}

// prune drops all but one of a group's protocols after loading. There are several only if a record could not be read.
func (g *group) prune() {
	for t, m := range g.managed {
		if m != nil && (!m.exists() || m != g.activeManaged()) {
			g.managed[t] = nil
		}
	}
	if g.activeManaged() != nil && g.classic.state != Empty {
		g.classic = newClassicGroup(g.id, time.Time{})
	}
}
