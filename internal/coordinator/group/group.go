package group

import (
	"cmp"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/model"
)

// Type is the protocol that a group's members speak.
type Type uint8

// The types.
const (
	Classic  Type = iota
	Consumer      // KIP-848
	Share         // KIP-932
	Streams       // KIP-1071
	TypesEnd
)

// String is Kafka's word.
func (t Type) String() string { return [...]string{"classic", "consumer", "share", "streams"}[t] }

// group is one group: the offsets that it has committed, and the state of the protocol that
// its members speak. Offsets outlive members, and a change of the protocol.
type group struct {
	id      string
	offsets offsets
	// pending is how many transactions have an offset for a partition and have not ended.
	// Invariant: as Groups.held has them, and none is 0.
	pending map[model.TopicPartition]int
	// classic is never nil, and has no members while another protocol is in force.
	classic *classic
	// recorded: the log has a record of classic.
	recorded bool
	// managed has a place for each type, since a compacted log may mix the records of a group's
	// past types. Invariant: at most one is there once the log is loaded.
	managed [TypesEnd]managed
}

// membership is what offsets and administrators need of a group's protocol.
type membership interface {
	summary() Summary
	// subscribesTo reports whether a topic's offsets are in use.
	subscribesTo(topic string) bool
	// unusedSince tells since when nobody has used an offset; false: it is in use.
	unusedSince(topic string, committed time.Time) (time.Time, bool)
	// abandoned reports whether the group may go with its last offset.
	abandoned() bool
	// tombstones delete all records of the protocol. The group's own comes last.
	tombstones() []coordinator.Record
}

// Summary is a group at a glance.
type Summary struct {
	ID      string
	Type    Type
	State   string
	Epoch   int32
	Members int
	// Last is the newest change. Only the Coordinator's methods fill it in.
	Last *history.Change
}

func newGroup(id string, now time.Time) *group {
	return &group{id: id, offsets: make(offsets), pending: make(map[model.TopicPartition]int), classic: newClassic(id, now)}
}

// inForce is the group's protocol if the broker assigns in it, and else nil.
func (g *group) inForce() managed { return cmp.Or(g.managed[:]...) }

func (g *group) membership() membership {
	if m := g.inForce(); m != nil {
		return m
	}
	return g.classic
}

func (g *group) empty() bool { return g.membership().summary().State == Empty.String() }

// keeps reports whether the group has offsets, pending ones included.
func (g *group) keeps() bool { return len(g.offsets) > 0 || len(g.pending) > 0 }
