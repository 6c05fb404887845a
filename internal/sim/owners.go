package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// stamp orders the arrivals of members' requests and the moments at which members lose their rights.
type stamp int

// ownersHold: one member at a time works on a partition, and commits for it. A member that the group
// has put out may go on working until it hears of that, but commits nothing. The checker looks at
// what clients do, and reads from the ledger only who is in the group.
type ownersHold struct {
	members []*member
	// classic and modern are the ids in the ledger: in the record of a classic group, and with records
	// of their own.
	classic, modern map[string]bool
	generation      int32

	clock stamp
	// excused is, by id, up to when the group need not respect what it gave a member.
	excused map[string]stamp
	// grants are the assignments of each partition, and epochs the newest epoch in which an id was
	// given any. Both begin anew with a group that was empty, as its epochs may.
	grants map[model.TopicPartition][]grant
	epochs map[string]int32
	// sent are the commits. The offset of each is its place here.
	sent []sentCommit
}

type grant struct {
	to    *member
	epoch int32
}

type sentCommit struct {
	grant
	id        string
	partition model.TopicPartition
}

// The numbers with which Kafka begins the keys of __consumer_offsets.
const (
	offsetKey         = 1
	classicGroupKey   = 2
	consumerMemberKey = 5
	streamsMemberKey  = 19
)

// commitAgeMax is how old a member's last commit may be at the end of a run.
const commitAgeMax = 3 * time.Second

func newOwnersHold() *ownersHold {
	return &ownersHold{
		classic: map[string]bool{}, modern: map[string]bool{}, excused: map[string]stamp{},
		grants: map[model.TopicPartition][]grant{}, epochs: map[string]int32{},
	}
}

func (h *ownersHold) stamp() stamp {
	h.clock++
	return h.clock
}

func (h *ownersHold) excuse(id string) { h.excused[id] = h.stamp() }

func (h *ownersHold) has(id string) bool { return h.classic[id] || h.modern[id] }

// inForce reports whether the group still stands by its answer to a request. It never does for a
// share consumer, which owns nothing.
func (h *ownersHold) inForce(id string, at stamp) bool { return h.has(id) && at > h.excused[id] }

// rivals reports whether two members are two to the group. Static members of one seat are not.
func rivals(a, b *member) bool { return a != b && (a.seat != b.seat || a.seat.instance == nil) }

// given: a member has begun to work on what it is assigned.
func (h *ownersHold) given(k *checkers, m *member, at stamp) {
	if !h.inForce(m.id, at) {
		return
	}
	h.epochs[m.id] = m.epoch
	for _, p := range m.assigned {
		for _, other := range h.members {
			if other != m && h.inForce(other.id, other.holds[p]) {
				k.fail("OneOwner", "member %s is given %s in epoch %d, and %s in epoch %d has not given it up", m.name, p, m.epoch, other.name, other.epoch)
			}
		}
		for _, g := range h.grants[p] {
			if g.epoch == m.epoch && rivals(g.to, m) {
				k.fail("OneOwner", "members %s and %s are given %s in epoch %d", g.to.name, m.name, p, m.epoch)
			}
		}
		h.grants[p] = append(h.grants[p], grant{m, m.epoch})
	}
}

// commits returns the offset that a member is to commit for a partition.
func (h *ownersHold) commits(m *member, p model.TopicPartition) int64 {
	h.sent = append(h.sent, sentCommit{grant{m, m.epoch}, m.id, p})
	return int64(len(h.sent) - 1)
}

// committed: a batch is in the ledger of __consumer_offsets.
func (h *ownersHold) committed(k *checkers, b record.Batch) {
	wasClassic, wasModern := len(h.classic) > 0, len(h.modern) > 0
	var removed []string
	for _, r := range recordsOf(b) {
		key := kbin.Reader{Src: r.Key}
		kind, _ := key.Int16(), key.String()
		switch kind {
		case offsetKey:
			if r.Value != nil {
				h.checkCommit(k, h.sent[mustRead[kmsg.OffsetCommitValue](r.Value).Offset])
			}
		case classicGroupKey:
			removed = slices.AppendSeq(removed, maps.Keys(h.classic))
			clear(h.classic)
			if r.Value != nil {
				h.readClassic(mustRead[kmsg.GroupMetadataValue](r.Value), wasModern)
			}
		case consumerMemberKey, streamsMemberKey:
			if id := key.String(); r.Value == nil {
				removed = append(removed, id)
				delete(h.modern, id)
			} else {
				h.modern[id] = true
			}
		}
	}
	slices.Sort(removed)
	for _, id := range slices.DeleteFunc(removed, h.has) {
		k.c.w.note(-1, "the group has no member "+id+" any more")
		h.excuse(id)
	}
	switch {
	case len(h.classic)+len(h.modern) == 0:
		clear(h.grants)
		clear(h.epochs)
	case wasClassic && len(h.modern) > 0:
		k.c.w.note(-1, "the group is no longer classic")
		k.c.stats.Upgrades++
	case wasModern && len(h.classic) > 0:
		k.c.w.note(-1, "the group is classic again, in generation %d", int64(h.generation))
		k.c.stats.Downgrades++
	}
}

// readClassic takes the members of a classic group. A rebalance goes on without a static member that
// is late: it stays in the group, and its partitions may go to others (KIP-345).
func (h *ownersHold) readClassic(v kmsg.GroupMetadataValue, converted bool) {
	for _, m := range v.Members {
		h.classic[m.MemberID] = true
		late := func(o *member) bool { return o.id == m.MemberID && o.epoch != v.Generation }
		if m.InstanceID != nil && !converted && v.Generation != h.generation && slices.ContainsFunc(h.members, late) {
			h.excuse(m.MemberID)
		}
	}
	h.generation = v.Generation
}

// checkCommit: a commit is of a member of the group. One from an epoch that the member has left behind
// counts only if the partition has had no other owner since (KIP-1251).
func (h *ownersHold) checkCommit(k *checkers, c sentCommit) {
	if !h.has(c.id) {
		k.fail("FencedCommitsNothing", "member %s commits for %s as %q, which is not in the group", c.to.name, c.partition, c.id)
	}
	for _, g := range h.grants[c.partition] {
		if c.epoch < h.epochs[c.id] && c.epoch < g.epoch && rivals(g.to, c.to) {
			k.fail("FencedCommitsNothing", "member %s commits for %s with epoch %d, and %s was given it in epoch %d", c.to.name, c.partition, c.epoch, g.to.name, g.epoch)
		}
	}
}

// ended: once faults are over, every partition has an owner that subscribes to it and can commit.
func (h *ownersHold) ended(k *checkers) {
	c := k.c
	exclusive := c.plan.group.kind != shareGroup
	for _, p := range c.partitionsOf(c.seats[0].topics) {
		var owners []string
		for _, m := range h.members {
			if _, holds := m.holds[p]; !holds {
				continue
			}
			owners = append(owners, m.name)
			switch {
			case !slices.Contains(m.seat.topics, p.Topic):
				k.fail("EveryPartitionOwned", "member %s has %s, and subscribes to %v", m.name, p, m.seat.topics)
			case exclusive && c.w.now-m.committed > commitAgeMax:
				k.fail("EveryPartitionOwned", "member %s has %s, and has committed nothing since %s", m.name, p, m.committed)
			}
		}
		switch {
		case len(owners) == 0:
			k.fail("EveryPartitionOwned", "no member has %s", p)
		case len(owners) > 1 && exclusive:
			k.fail("OneOwner", "members %v have %s in the end", owners, p)
		}
	}
}

// mustRead decodes a value that a coordinator has written.
func mustRead[V any, P interface {
	*V
	ReadFrom([]byte) error
}](b []byte) (v V) {
	if err := P(&v).ReadFrom(b); err != nil {
		panic(err)
	}
	return v
}
