package nodetest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/admin/trim"
	"github.com/chronik/chronik/internal/client/position"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// unequal returns sites whose retention is checked all the time. West's mirror has overrides.
func unequal(t *testing.T, overrides map[string]string, eastSettings ...string) *reversal {
	t.Parallel()
	settings := []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "log.retention.check.interval.ms=20"}
	s := &reversal{
		T: t, ctx: brokertest.Context(t),
		east: brokertest.Start(t, t.TempDir(), append(settings, eastSettings...)...), west: brokertest.Start(t, t.TempDir(), settings...),
	}
	s.east.Client().CreateTopic("orders", 1, 1)
	s.east.Client().Write("orders", "a", "b", "c")
	s.west.Mirror("m", s.east, model.MirrorSpec{Settings: overrides})
	return s
}

func (s *reversal) awaitStart(b *brokertest.Broker, want model.Offset) {
	s.Helper()
	require.Until(s, fmt.Sprint("the log starts at ", want), func() bool { return b.Image().Topics.ByName("orders").StartOf(0) == want })
}

func (s *reversal) retention(b *brokertest.Broker) string {
	described, err := b.Client().Admin.DescribeTopicConfigs(s.ctx, "orders")
	require.NoError(s, err)
	for _, c := range described[0].Configs {
		if c.Key == "retention.ms" {
			return c.MaybeValue()
		}
	}
	return ""
}

func (s *reversal) alter(b *brokertest.Broker, name, value string) {
	s.Helper()
	altered, err := b.Client().Admin.AlterTopicConfigs(s.ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, "orders")
	require.NoError(s, err)
	require.NoError(s, altered[0].Err)
}

func TestEachSideKeepsItsRetentionThereAndBack(t *testing.T) {
	s := unequal(t, map[string]string{"retention.ms": "3600000"}, "log.retention.ms=-1")
	for range 2 {
		for _, at := range []*brokertest.Broker{s.west, s.east} {
			s.promote(at, true)
			plan, _, err := s.reverse(at, reverse.Options{})
			require.NoError(t, err)
			if len(plan.Account) > 0 || fmt.Sprint(plan.Follow.OwnHistory) != "[orders]" {
				t.Errorf("account %v, plan %+v", plan.Account, plan.Follow)
			}
		}
		if got := fmt.Sprint(s.retention(s.east), s.mirrorStatus(s.west).Spec.Settings, s.retention(s.west)); got != "-1map[retention.ms:3600000]3600000" {
			t.Errorf("east, the overrides and west: %s", got)
		}
	}
}

func TestARoundTripLeavesDefaultsInheritedAndNoTopicUncopied(t *testing.T) {
	s := unequal(t, nil)
	s.promote(s.west, false)
	s.east.Client().CreateTopic("late", 1, 1)
	s.east.Client().Write("late", "l")
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if len(plan.Staying) != 1 || plan.Staying[0].Name != "late" {
		t.Errorf("staying: %+v", plan.Staying)
	}
	s.east.Client().CreateTopic("own", 1, 1) // made while east was the standby
	s.alter(s.west, "retention.ms", "-1")
	s.promote(s.east, false) // it copies the settings
	_, _, err = s.reverse(s.east, reverse.Options{})
	require.NoError(t, err)
	s.expect(s.west, "late", "0l")
	image := s.east.Image()
	overrides := image.TopicLayers(image.Topics.ByName("orders"), 0, nil).Topic
	if got := fmt.Sprint(overrides, s.mirrorStatus(s.west).Spec.ExcludedTopics); got != "map[retention.ms:-1] [own]" {
		t.Errorf("east's overrides, and west's exclusions: %s", got)
	}
}

func TestWhatOnlyTheOldSideHasDeletedIsInTheAccount(t *testing.T) {
	s := beforePromotion(t, "delete.topic.grace.ms=0")
	s.addTopic("gone")
	s.promote(s.west, false)
	s.trimTo(s.east, 2)
	_, err := s.east.Client().Admin.DeleteTopic(s.ctx, "gone")
	require.NoError(t, err)
	f := func(o reverse.Options, want string) {
		t.Helper()
		o.Mirror, o.Promoted = "m", client.Options{Servers: []string{s.west.Addr}}
		r, err := reverse.Prepare(s.ctx, o)
		require.NoError(t, err)
		r.Close()
		var got []string
		for _, e := range r.Plan.Account {
			got = append(got, fmt.Sprint(e.Kind, ":", e.Name, " ", e.Offsets))
		}
		if strings.Join(got, ", ") != want || r.Check() != nil {
			t.Errorf("account %+v, want %s", r.Plan.Account, want)
		}
	}
	f(reverse.Options{}, "erasure:orders-0 <nil>, erasure:gone <nil>")
	f(reverse.Options{Copy: true, Topics: []string{"orders"}}, "partition:orders-0 2")
}

// By the time of the reversal both sides have the same settings, so only the record of the erasure tells it from retention.
func TestTheOldSideFollowsErasuresButNotRetention(t *testing.T) {
	s := unequal(t, map[string]string{"retention.ms": "1"}, "log.retention.ms=-1")
	s.promote(s.west, false)
	s.west.Client().Write("orders", "d")
	s.awaitStart(s.west, 4)
	s.alter(s.west, "retention.ms", "-1")
	s.west.Client().Write("orders", "e", "f")
	west, err := client.Open(s.ctx, client.Options{Servers: []string{s.west.Addr}, Timeout: time.Minute})
	require.NoError(t, err)
	defer west.Close()
	belowStart, err := position.ParsePast("1", time.Now())
	require.NoError(t, err)
	erasure, err := trim.NewPlan(s.ctx, west, "orders", nil, belowStart)
	require.NoError(t, err)
	require.NoError(t, trim.Delete(s.ctx, west, "orders", erasure.ID, erasure.Starts()))
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if a := plan.Account; len(a) != 2 || a[0].Offsets.String() != "1" || !strings.HasSuffix(a[1].Detail(), "here (offsets 3 to 3)") {
		t.Errorf("account: %+v", a)
	}
	s.awaitStart(s.east, 1)
	s.expect(s.east, "orders", "1b 2c 4e 5f")
	s.trimTo(s.west, 5)
	s.awaitStart(s.east, 5)
	s.promote(s.east, false)
	s.expect(s.east, "orders", "5f")
}

func TestAnArchiveFollowsOnlyTheErasuresThatTheFailBackHasNamed(t *testing.T) {
	s := unequal(t, map[string]string{"retention.ms": "-1"})
	s.promote(s.west, false)
	_, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.promote(s.east, false)
	s.trimTo(s.east, 1)
	plan, _, err := s.reverse(s.east, reverse.Options{})
	require.NoError(t, err)
	if len(plan.Account) != 1 {
		t.Errorf("account: %+v", plan.Account)
	}
	s.awaitStart(s.west, 1)
	s.trimTo(s.east, 2)
	s.promote(s.west, false) // it applies the erasures that the copy follows
	s.expect(s.west, "orders", "1b 2c")
}

func TestAnOwnSettingFollowsAgainOnceItIsUnset(t *testing.T) {
	s := unequal(t, map[string]string{"retention.ms": "3600000"})
	s.promote(s.west, false)
	_, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	require.Until(t, "the status tells the retention in force", func() bool {
		return strings.Contains(fmt.Sprint(s.mirrorStatus(s.east).LeftOut), "604800000 in force, and not 3600000")
	})
	s.runJob(s.east, mirrorjob.Request{Update: &mirrorjob.Update{Unset: []string{"retention.ms"}}})
	require.Until(t, "east has west's retention", func() bool { return s.retention(s.east) == "3600000" })
}

// deleteOrders deletes the topic, and returns a function that undeletes it.
func (s *reversal) deleteOrders(b *brokertest.Broker) (undelete func()) {
	id := b.Image().Topics.ByName("orders").ID
	_, err := b.Client().Admin.DeleteTopic(s.ctx, "orders")
	require.NoError(s, err)
	return func() { require.NoError(s, client.Undelete(s.ctx, b.Client(), "orders", id.String())) }
}

func TestAnUndeletedTopicKeepsItsHistory(t *testing.T) {
	reverseWest := func(s *reversal) {
		_, _, err := s.reverse(s.west, reverse.Options{})
		require.NoError(s, err)
	}
	keeps := func(s *reversal) bool { return s.east.Image().Mirrors.ByName("m").OwnRetention("orders") }
	f := func(name string, reverseAndUndelete func(*reversal)) {
		t.Run(name, func(t *testing.T) {
			s := unequal(t, map[string]string{"retention.ms": "3600000"}, "log.retention.ms=-1")
			s.addTopic("other")
			s.promote(s.west, false)
			reverseAndUndelete(s)
			s.west.Client().Write("orders", "d")
			require.Until(t, "east follows the first topic", func() bool {
				copied := s.east.Image().Topics.ByName("orders")
				return copied != nil && copied.ID == s.west.Image().Topics.ByName("orders").ID && copied.HaltedBy(model.NotHalted)
			})
			if !keeps(s) {
				t.Error("east follows west's log start")
			}
			s.promote(s.east, false) // it copies the settings
			if got := s.retention(s.east); got != "-1" {
				t.Errorf("east has retention.ms=%s", got)
			}
			s.expect(s.east, "orders", "0a 1b 2c 3d")
		})
	}
	f("deleted before the reversal", func(s *reversal) {
		undelete := s.deleteOrders(s.west)
		reverseWest(s)
		undelete()
	})
	f("deleted at the old side", func(s *reversal) {
		reverseWest(s)
		undelete := s.deleteOrders(s.east)
		require.Until(s, "east misses it", func() bool { return len(s.mirrorStatus(s.east).LeftOutTopics()) > 0 })
		undelete()
	})
	f("recreated meanwhile", func(s *reversal) {
		reverseWest(s)
		undelete := s.deleteOrders(s.west)
		s.west.Client().CreateTopic("orders", 1, 1)
		require.Until(s, "the new topic has no history", func() bool { return !keeps(s) })
		s.deleteOrders(s.west)
		undelete()
	})
}

func TestRecordsInTheObjectStoreAreCut(t *testing.T) {
	f := func(name, localRetention string, localStart model.Offset) {
		t.Run(name, func(t *testing.T) {
			s := unequal(t, nil, "remote.storage.url=file://"+t.TempDir(), "log.remote.storage.enable=true", "remote.log.copy.interval.ms=1000")
			s.promote(s.west, false)
			s.alter(s.east, "local.retention.ms", localRetention)
			await := func(end, localStart model.Offset) {
				t.Helper()
				require.Until(t, fmt.Sprint("the store has the offsets below ", end), func() bool {
					remote := s.east.Image().Topics.ByName("orders").RemoteOf(0)
					return remote.End == end && remote.LocalStart == localStart
				})
			}
			s.east.Client().Write("orders", "x", "y")
			await(5, localStart)
			s.west.Client().Write("orders", "d", "e", "f")
			_, result, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()})
			require.NoError(t, err)
			if c := result.Truncations[0]; c.From != 3 || c.To != 5 {
				t.Errorf("cut: %+v", c)
			}
			s.promote(s.east, false)
			s.alter(s.east, "local.retention.ms", "1")
			await(6, 6)
			s.expect(s.east, "orders", "0a 1b 2c 3d 4e 5f")
		})
	}
	f("also on the disk", "-2", 0)
	f("only there", "1", 5)
}

func TestATopicThatWasRecreatedHereIsReplacedThere(t *testing.T) {
	s := promoted(t, false)
	_, err := s.west.Client().Admin.DeleteTopic(s.ctx, "orders")
	require.NoError(t, err)
	s.west.Client().CreateTopic("orders", 1, 1)
	s.west.Client().Write("orders", "n")
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if a := plan.Account; len(a) != 1 || a[0].Kind != "topic" {
		t.Errorf("account: %+v", a)
	}
	require.Until(t, "east has the new topic", func() bool {
		copied := s.east.Image().Topics.ByName("orders")
		return copied != nil && copied.ID == s.west.Image().Topics.ByName("orders").ID
	})
	s.expect(s.east, "orders", "0n")
	if len(s.east.Image().SoftDeleted.Sorted()) != 1 {
		t.Error("the former topic is not kept")
	}
}

func TestATopicThatWasRecreatedThereHoldsBackNoOther(t *testing.T) {
	s := beforePromotion(t)
	s.addTopic("again")
	s.promote(s.west, false)
	_, err := s.east.Client().Admin.DeleteTopic(s.ctx, "again")
	require.NoError(t, err)
	s.east.Client().CreateTopic("again", 1, 1)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if got := fmt.Sprint(plan.Follow.Kept, plan.Follow.Last, len(plan.Account)); got != "[orders] false 1" {
		t.Errorf("plan: %s", got)
	}
}

func TestAFailoverKnowsTheAgeOfRecordsThatHaveLeftTheDisk(t *testing.T) {
	f := func(name string, age time.Duration, want bool) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := &reversal{T: t, ctx: brokertest.Context(t), east: brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1"), west: brokertest.Start(t, t.TempDir(),
				"offsets.topic.num.partitions=1", "log.retention.check.interval.ms=20", "remote.storage.url=file://"+t.TempDir(), "remote.log.copy.interval.ms=1000")}
			s.east.Client().CreateTopic("orders", 1, 1)
			s.east.Client().Send(&kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-age)})
			s.west.Mirror("m", s.east, model.MirrorSpec{IntervalMs: 100, Settings: map[string]string{"remote.storage.enable": "true", "local.retention.ms": "1"}})
			require.Until(t, "the record has left the disk", func() bool { return s.west.Image().Topics.ByName("orders").HasRemoteOnly(0) })
			done, err := mirrors.Result[mirrorjob.FailoverResult](s.ctx, brokertest.Mirrors(t, s.west.Addr),
				mirrorjob.Request{Mirror: "m", Failover: &mirrorjob.Failover{DryRun: true}})
			require.NoError(t, err)
			if strings.Contains(fmt.Sprint(done.Account), "retention.ms") != want {
				t.Errorf("account: %+v", done.Account)
			}
		})
	}
	f("young", 0, false)
	f("expired", 8*24*time.Hour, true)
}
