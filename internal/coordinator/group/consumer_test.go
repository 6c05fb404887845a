package group

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/meta"
)

func TestPartitionMovesOnlyOnceItIsGivenUp(t *testing.T) {
	d, a, b := newConsumerDriver(t, 4), newReader("a"), newReader("b")
	a.has(d, 4)
	b.has(d, 0)
	a.has(d, 2) // it is told, and has not confirmed
	d.advance(300 * time.Millisecond)
	b.has(d, 0)
	d.is(Consumer, "Reconciling")
	if a.interval != 5000 || b.interval != 250 {
		t.Errorf("intervals are %d and, for the one that waits, %d", a.interval, b.interval)
	}
	a.has(d, 2)
	b.has(d, 2)
	d.is(Consumer, "Stable")
	if c := d.caused(history.Joined); c.Member != "b" || c.Standstill != 300*time.Millisecond {
		t.Errorf("the change is %+v", c)
	}
	written := len(d.log)
	if d.converge(a, b); len(d.log) != written {
		t.Error("heartbeats of a stable group write records")
	}
}

func TestEpochsFenceMembersAndCommits(t *testing.T) {
	d, a, b := newConsumerDriver(t, 2), newReader("a"), newReader("b")
	a.has(d, 2)
	zombie := *a
	d.converge(a, b)
	code(t, zombie.beat(d), kerr.FencedMemberEpoch)
	code(t, a.commit(d, zombie.epoch, a.owned[0]), nil)
	code(t, a.commit(d, zombie.epoch, b.owned[0]), kerr.StaleMemberEpoch)
	code(t, b.commit(d, zombie.epoch, b.owned[0]), kerr.StaleMemberEpoch)
	code(t, a.commit(d, a.epoch+1, a.owned[0]), kerr.StaleMemberEpoch)
	code(t, d.commit("", -1, "t", 1), kerr.UnknownMemberID)
	a.epoch = zombie.epoch // the answer with the new epoch was lost
	a.has(d, 1)
}

func TestSilentAndStuckMembersAreRemoved(t *testing.T) {
	d, a, b, c := newConsumerDriver(t, 2), newReader("a"), newReader("b"), newReader("c")
	a.has(d, 2)
	b.has(d, 0)
	for range 2 {
		d.exchange(a.request()) // it beats, and gives nothing up
		d.advance(10 * time.Second)
	}
	b.has(d, 2)
	d.caused(history.PollIntervalPassed)
	code(t, a.beat(d), kerr.UnknownMemberID)

	d.converge(b, c)
	d.advance(44 * time.Second)
	c.has(d, 1)
	d.fail = errAppend // the removal is tried again
	d.advance(2 * time.Second)
	c.has(d, 2)
	if change := d.caused(history.SessionTimedOut); change.Standstill != 46*time.Second {
		t.Errorf("the change is %+v", change)
	}
}

func TestStaticConsumerReturnsWithoutARebalance(t *testing.T) {
	d, a, b, again := newConsumerDriver(t, 4), newReader("a"), newReader("b"), newReader("z")
	a.instance, again.instance = "i", "i"
	d.converge(a, b)
	was := *a
	code(t, again.beat(d), kerr.UnreleasedInstanceID)
	a.instance = "" // as franz-go leaves
	a.leave(d, awayEpoch)
	d.advance(3 * time.Second)
	b.has(d, 2)
	again.has(d, 2)
	if again.epoch != was.epoch || !slices.Equal(again.owned, was.owned) {
		t.Errorf("it is %+v, and was %+v", again, was)
	}
	code(t, was.beat(d), kerr.FencedInstanceID)
	if c := d.caused(history.Left, history.Returned); c.Standstill != 3*time.Second {
		t.Errorf("the change is %+v", c)
	}
}

func TestPatternFollowsTopics(t *testing.T) {
	d, a := newConsumerDriver(t, 1), &reader{id: "a", pattern: "t|t2|x"}
	a.has(d, 1)
	d.grow("t22", 1)
	d.grow("x", 1)
	a.has(d, 1)
	d.caused(history.Joined)
	d.grow("t2", 2)
	a.has(d, 3)
	d.grow("t", 1)
	a.has(d, 4)
	d.metadata(&meta.RemoveTopicRecord{ID: idOfTopic("t2")})
	a.has(d, 2)
	d.caused(history.TopicsChanged, history.PartitionsAdded, history.TopicsChanged)
	for _, wrong := range []string{"(", `(?=t)`, strings.Repeat("t", 1<<15), "(?:" + strings.Repeat("t", 3000) + "){1000}"} {
		if _, err := MatchTopics(t.Context(), d.s.image, wrong, nil); !errors.Is(err, kerr.InvalidRegularExpression) {
			t.Errorf("%.10s: %v", wrong, err)
		}
	}
}

func TestTwoPatternsShareANewTopic(t *testing.T) {
	d, a, b := newConsumerDriver(t, 1), &reader{id: "a", pattern: "u"}, &reader{id: "b", pattern: "(u)"}
	d.converge(a, b)
	d.grow("u", 2)
	d.converge(a, b)
	b.has(d, 1)
}

func TestSettingsOfAConsumerGroup(t *testing.T) {
	d, a, b := newConsumerDriver(t, 2, "group.consumer.max.size", "2", "group.consumer.assignment.interval.ms", "1000"), newReader("a"), newReader("b")
	a.has(d, 2)
	b.has(d, 0)
	code(t, newReader("c").beat(d), kerr.GroupMaxSizeReached)
	d.metadata(&meta.ConfigRecord{Resource: meta.Resource{Type: meta.GroupResource, Name: "g"}, Name: "consumer.heartbeat.interval.ms", Value: "7000"})
	if a.has(d, 2); a.interval != 7000 {
		t.Errorf("the interval is %d", a.interval)
	}
	d.is(Consumer, "Assigning")
	d.advance(time.Second)
	a.has(d, 1)
	code(t, newReader("a").beat(newConsumerDriver(t, 1, "group.coordinator.rebalance.protocols", "classic")), kerr.UnsupportedVersion)
}

func TestEmptyConsumerGroupKeepsOffsetsForTheRetention(t *testing.T) {
	d, a := newConsumerDriver(t, 1), &reader{id: "a", pattern: "t"}
	a.has(d, 1)
	code(t, a.commit(d, a.epoch, a.owned[0]), nil)
	d.now = d.now.Add(2 * d.s.config.OffsetsRetention)
	a.has(d, 1)
	d.advance(time.Second)
	a.leave(d, leaveEpoch)
	d = d.reload()
	if d.advance(time.Hour); d.fetch("t") != 1 {
		t.Fatal("the offset has gone with the last member")
	}
	d.advance(d.s.config.OffsetsRetention)
	if d.compactLog(len(d.log), len(d.log)); len(d.log)+len(d.s.groups)+len(d.s.histories) > 0 {
		t.Errorf("left are %v, %v and %v", d.log, d.s.groups, d.s.histories)
	}
}

func TestShareGroupHasNoOwners(t *testing.T) {
	d := newConsumerDriver(t, 1)
	for _, id := range []string{"a", "b"} {
		if resp := d.shareBeat(id, joinEpoch); len(resp.Assignment.TopicPartitions) != 1 {
			t.Fatalf("%s is told %+v", id, resp.Assignment)
		}
	}
	if _, err := d.s.holdShareGroup("s", "x", false); !errors.Is(err, kerr.NonEmptyGroup) {
		t.Fatalf("a group with members is held: %v", err)
	}
	d = d.reload()
	d.advance(time.Hour)
	if _, err := d.s.holdShareGroup("s", "x", false); err != nil {
		t.Fatal(err)
	}
	code(t, d.shareBeat("a", joinEpoch).ErrorCode, kerr.CoordinatorLoadInProgress)
	if _, err := d.s.holdShareGroup("s", "y", false); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
		t.Fatalf("a second hold: %v", err)
	}
	d.s.releaseShareGroup("s", "x")
	code(t, d.shareBeat("a", joinEpoch).ErrorCode, nil)
}

func TestShareMemberIsToldAgainOnceASession(t *testing.T) {
	d := newConsumerDriver(t, 1)
	epoch := d.shareBeat("a", joinEpoch).MemberEpoch
	for i, want := range []bool{false, true, false} {
		d.advance(30 * time.Second)
		if told := d.shareBeat("a", epoch).Assignment != nil; told != want {
			t.Errorf("heartbeat %d: told %t", i, told)
		}
	}
}

// Members come, go and change their topics, while answers are lost, appends fail, and other
// coordinators load what compaction has left.
func TestConsumerGroupUnderFaults(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		d, all := newConsumerDriver(t, 5), []*reader{newReader("a"), newReader("b"), newReader("c")}
		d.grow("u", 3)
		all[0].instance = "i"
		some := func(rt *rapid.T) *reader { return rapid.SampledFrom(all).Draw(rt, "member") }
		beat := func(m *reader) {
			if got := m.beat(d); got == kerr.FencedMemberEpoch.Code || got == kerr.UnknownMemberID.Code {
				m.epoch, m.owned = joinEpoch, nil
			}
		}
		rt.Repeat(map[string]func(*rapid.T){
			"beat":      func(rt *rapid.T) { beat(some(rt)); beat(some(rt)) },
			"lose":      func(rt *rapid.T) { d.exchange(some(rt).request()) },
			"fail":      func(rt *rapid.T) { d.fail, d.failAfter = errAppend, rapid.IntRange(0, 3).Draw(rt, "step") },
			"grow":      func(*rapid.T) { d.grow("t", 1) },
			"subscribe": func(rt *rapid.T) { some(rt).pattern = rapid.SampledFrom([]string{"", "u", "."}).Draw(rt, "pattern") },
			"leave": func(rt *rapid.T) {
				m := some(rt)
				m.epoch = rapid.Int32Range(awayEpoch, leaveEpoch).Draw(rt, "epoch")
				m.beat(d)
				m.epoch, m.owned = joinEpoch, nil
			},
			"reload": func(rt *rapid.T) {
				want, at := d.s.DescribeConsumers("g", Consumer), rapid.IntRange(0, len(d.log))
				d.compactLog(at.Draw(rt, "compacted"), at.Draw(rt, "tombstones"))
				d = d.reload()
				if got := d.s.DescribeConsumers("g", Consumer); !reflect.DeepEqual(got, want) {
					rt.Fatalf("loaded %+v, want %+v", got, want)
				}
			},
			"": func(rt *rapid.T) {
				if read := slices.Concat(all[0].owned, all[1].owned, all[2].owned); len(read.sorted()) < len(read) {
					rt.Fatalf("a partition has two readers: %v, %v, %v", all[0], all[1], all[2])
				}
			},
		})
		d.fail, all[0].pattern = nil, "u"
		for _, m := range all {
			beat(m)
		}
		d.converge(all...)
		if got, want := len(all[0].owned)+len(all[1].owned)+len(all[2].owned), 3+len(d.s.image.Topics.ByName("t").Partitions); got != want {
			rt.Fatalf("%d of %d partitions are read", got, want)
		}
	})
}

// A member joins and leaves 1,000 others on 10,000 partitions.
func BenchmarkJoinOfALargeGroup(b *testing.B) {
	d := newConsumerDriver(b, 10_000, "group.consumer.assignment.interval.ms", "1000")
	for i := range 1000 {
		code(b, newReader(strconv.Itoa(i)).beat(d), nil)
	}
	for b.Loop() {
		d.now, d.log = d.now.Add(time.Second), nil
		m := newReader("new")
		m.has(d, 0)
		m.leave(d, leaveEpoch)
	}
}
