package sim

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/record"
)

// judgedGroup is the checker of a group with one partition and two members, of which a has it.
type judgedGroup struct {
	*checkers
	a, b *member
}

func newJudgedGroup() judgedGroup {
	j := judgedGroup{checkers: judged()}
	j.Owners, j.c.plan = newOwnersHold(), &plan{group: &groupPlan{kind: consumerGroup}}
	j.c.checkers = j.checkers
	j.a, j.b = j.join("a"), j.join("b")
	j.give(j.a, 1)
	return j
}

func (j judgedGroup) join(name string) *member {
	s := &seat{c: j.c, topics: j.c.topics}
	m := &member{c: j.c, seat: s, name: name, id: name, holds: map[model.TopicPartition]stamp{}}
	j.c.seats, j.Owners.members = append(j.c.seats, s), append(j.Owners.members, m)
	j.write(codec.Key(consumerMemberKey, groupID, name), []byte{0})
	return m
}

func (j judgedGroup) write(key, value []byte) {
	b := record.NewBuilder(record.BuildOptions{})
	b.Append(1, key, value)
	j.Owners.committed(j.checkers, b.Build())
}

func (j judgedGroup) expel(m *member) { j.write(codec.Key(consumerMemberKey, groupID, m.id), nil) }

func (j judgedGroup) give(m *member, epoch int32) {
	m.epoch = epoch
	m.take(j.c.partitionsOf(j.c.topics), j.Owners.stamp())
}

// commit returns what puts the member's commit into the ledger.
func (j judgedGroup) commit(m *member) (arrive func()) {
	v := kmsg.OffsetCommitValue{Version: 3, Offset: j.Owners.commits(m, m.held()[0])}
	return func() { j.write(codec.Key(offsetKey, groupID), v.AppendTo(nil)) }
}

func checkerOf(k *checkers) string {
	if k.violation == nil {
		return ""
	}
	return k.violation.Checker
}

func TestCheckersOfOwnersFire(t *testing.T) {
	f := func(want string, story func(j judgedGroup)) {
		t.Helper()
		j := newJudgedGroup()
		story(j)
		if checkerOf(j.checkers) != want {
			t.Errorf("%v, want %q", j.violation, want)
		}
	}
	f("", func(j judgedGroup) { j.a.dropAll(); j.give(j.b, 2); j.Owners.ended(j.checkers) })
	f("", func(j judgedGroup) { j.expel(j.a); j.give(j.b, 2) })
	f("OneOwner", func(j judgedGroup) { j.give(j.b, 2) })
	f("OneOwner", func(j judgedGroup) { j.a.dropAll(); j.give(j.b, 1) })
	f("OneOwner", func(j judgedGroup) { j.Owners.excuse("a"); j.give(j.a, 2); j.give(j.b, 3) })
	f("OneOwner", func(j judgedGroup) { j.expel(j.a); j.give(j.b, 2); j.Owners.ended(j.checkers) })

	f("", func(j judgedGroup) { late := j.commit(j.a); j.give(j.a, 2); late() })
	f("FencedCommitsNothing", func(j judgedGroup) { j.expel(j.a); j.commit(j.a)() })
	f("FencedCommitsNothing", func(j judgedGroup) {
		late := j.commit(j.a)
		j.a.dropAll()
		j.give(j.b, 2)
		j.b.dropAll()
		j.give(j.a, 3)
		late()
	})

	f("EveryPartitionOwned", func(j judgedGroup) { j.a.dropAll(); j.Owners.ended(j.checkers) })
	f("EveryPartitionOwned", func(j judgedGroup) { j.c.w.now = time.Minute; j.Owners.ended(j.checkers) })
	f("EveryPartitionOwned", func(j judgedGroup) {
		j.a.dropAll()
		j.give(j.b, 2)
		j.b.seat.topics = nil
		j.Owners.ended(j.checkers)
	})
}
