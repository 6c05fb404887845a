package nodetest_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func withQueues(t *testing.T, eastSettings ...string) *reversal {
	return mirroredWith(t, []string{"share.coordinator.state.topic.num.partitions=1"}, eastSettings)
}

func (s *reversal) setStart(b *brokertest.Broker, queue string, start int64) {
	s.Helper()
	starts, c := kadm.Offsets{"orders": {0: {At: start}}}, b.Client()
	require.Eventually(s, func() error { return client.SetShareStarts(s.ctx, c, queue, starts) })
}

func (s *reversal) expectStart(b *brokertest.Broker, queue string, want int64) {
	s.Helper()
	c := b.Client()
	require.Eventually(s, func() error {
		starts, err := client.ShareStarts(s.ctx, c, queue)
		if got, exists := starts.Lookup("orders", 0); err != nil || !exists || got.At != want {
			return fmt.Errorf("%s starts at %v, want %d: %v", queue, starts, want, err)
		}
		return nil
	})
}

// work checks the jobs that the queue "q" gets next. It accepts all but the one to release.
func (s *reversal) work(b *brokertest.Broker, want, release string) {
	s.Helper()
	worker := b.Client(kgo.ShareGroup("q"), kgo.ConsumeTopics("orders"))
	defer worker.Close()
	var got []string
	worker.ReadUntil(func() bool { return len(got) >= len(strings.Fields(want)) }, func(r *kgo.Record) {
		got = append(got, string(r.Value))
		if string(r.Value) == release {
			r.Ack(kgo.AckRelease)
		} else {
			r.Ack(kgo.AckAccept)
		}
	})
	require.NoError(s, worker.FlushAcks(s.ctx))
	if strings.Join(got, " ") != want {
		s.Fatalf("the queue delivers %v, want %s", got, want)
	}
}

func groupSettings(b *brokertest.Broker) client.ConfigResources {
	return client.ConfigResources{Node: b.Client(), Type: kmsg.ConfigResourceTypeGroupConfig}
}

// configure sets a group's settings, each name=value, and unsets those without a value.
func (s *reversal) configure(b *brokertest.Broker, group string, settings ...string) {
	s.Helper()
	values := map[string]*string{}
	for _, setting := range settings {
		name, value, sets := strings.Cut(setting, "=")
		values[name] = nil
		if sets {
			values[name] = &value
		}
	}
	require.NoError(s, groupSettings(b).Alter(s.ctx, group, values))
}

func (s *reversal) expectSettings(b *brokertest.Broker, group, want string) {
	s.Helper()
	cluster := groupSettings(b)
	require.Eventually(s, func() error {
		all, err := cluster.Read(s.ctx, []string{group})
		var got []string
		for _, name := range slices.Sorted(maps.Keys(all[group])) {
			got = append(got, name+"="+all[group][name])
		}
		if err != nil || strings.Join(got, " ") != want {
			return fmt.Errorf("%s has %q, want %q: %v", group, got, want, err)
		}
		return nil
	})
}

func TestAQueueSkipsNoJobThereAndBack(t *testing.T) {
	s := withQueues(t)
	s.setStart(s.east, "q", 2)
	s.expectStart(s.west, "q", 2)
	s.setStart(s.east, "q", 1)
	s.expectStart(s.west, "q", 1)

	require.Eventually(t, func() error {
		_, err := brokertest.Mirrors(t, s.west.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Drill: &mirrorjob.Drill{}})
		return err
	})
	s.setStart(s.west, "q", 1) // the checkpoint may be older
	s.west.Client().Write("orders", "drill")
	s.work(s.west, "b c drill", "b")
	s.runJob(s.west, mirrorjob.Request{Drill: &mirrorjob.Drill{End: true}})
	s.east.Client().Write("orders", "d")
	s.promote(s.west, false)

	// The old side finishes jobs above its start, and beyond the common point. Another queue begins there.
	s.east.Client().Write("orders", "stray", "stray")
	s.work(s.east, "b c d stray stray", "b")
	s.setStart(s.east, "late", 6)
	s.west.Client().Write("orders", "e", "f")
	_, _, err := s.reverse(s.west, reverse.Options{Save: t.TempDir(), Accept: loss.Consent{loss.AcceptAll}})
	require.NoError(t, err)
	s.promote(s.east, false)
	s.work(s.east, "b c d e f", "")
	s.expectStart(s.east, "late", 4)
}

func TestAFailoverTakesQueuesBackToTheCheckpoint(t *testing.T) {
	s := withQueues(t)
	s.setStart(s.east, "q", 1)
	s.east.Client().Write("orders", "d")
	require.Until(t, "a checkpoint has the record", func() bool {
		image := s.west.Image()
		if topic := image.Topics.ByName("orders"); topic != nil {
			_, end, _ := image.Mirrors.ByName("m").Checkpoint.Bounds(topic.ID, 0)
			return end == 4
		}
		return false
	})
	s.east.Stop()
	// These stand for starts that were copied after the checkpoint. What their jobs have produced is lost.
	s.configure(s.west, "earliest", "share.auto.offset.reset=earliest")
	for _, queue := range []string{"q", "latest", "earliest"} {
		s.setStart(s.west, queue, 4)
	}
	s.runJob(s.west, mirrorjob.Request{Failover: &mirrorjob.Failover{}})
	s.expectStart(s.west, "latest", 4)
	s.expectStart(s.west, "earliest", 0)
	s.work(s.west, "b c d", "")
}

func TestGroupSettingsFollowTheSideInUse(t *testing.T) {
	const reset, limit, backoff = "share.auto.offset.reset", "share.delivery.count.limit", "share.retry.backoff.ms"
	s := withQueues(t, "group.share.max.delivery.count.limit=20")
	s.west.Client().CreateTopic("dlq.own", 1, 1)
	s.configure(s.west, "own", limit+"=3")
	s.configure(s.east, "own", limit+"=4", reset+"=earliest")
	s.configure(s.east, "unfit", limit+"=20", backoff+"=5000", "errors.deadletterqueue.topic.name=dlq.own")
	s.configure(s.east, "q", reset+"=earliest", limit+"=7", backoff+"=1000", "errors.deadletterqueue.topic.name=dlq.q")
	s.configure(s.east, "g", "consumer.session.timeout.ms=50000")
	s.expectSettings(s.west, "g", "consumer.session.timeout.ms=50000")
	s.expectSettings(s.west, "own", reset+"=earliest "+limit+"=3")
	s.expectSettings(s.west, "unfit", backoff+"=5000")
	s.expectSettings(s.west, "q", "errors.deadletterqueue.topic.name=dlq.q "+reset+"=earliest "+limit+"=7 "+backoff+"=1000")
	require.Until(t, "three settings are left out", func() bool {
		return len(slices.DeleteFunc(s.westStatus().LeftOut, func(e loss.Entry) bool { return e.Kind != loss.KindGroupSetting })) == 3
	})

	s.runJob(s.west, mirrorjob.Request{Promote: &mirrorjob.Promote{Groups: []string{"g"}, IdleMs: 20}})
	s.configure(s.east, "g", "consumer.session.timeout.ms")
	s.configure(s.east, "q", limit+"=8", "errors.deadletterqueue.topic.name")
	s.promote(s.west, false)
	s.expectSettings(s.west, "q", reset+"=earliest "+limit+"=8 "+backoff+"=1000")
	s.expectSettings(s.west, "g", "consumer.session.timeout.ms=50000")

	s.configure(s.west, "q", limit+"=9", backoff)
	_, _, err := s.reverse(s.west, reverse.Options{Accept: loss.Consent{loss.AcceptAll}})
	require.NoError(t, err)
	s.expectSettings(s.east, "q", reset+"=earliest "+limit+"=9")
	s.expectSettings(s.east, "own", reset+"=earliest "+limit+"=4")
}

func TestAQueueGoesBackToKafka(t *testing.T) {
	s := withQueues(t, "group.share.max.delivery.count.limit=6")
	s.setStart(s.east, "q", 1)
	s.setStart(s.east, "rewound", 3)
	s.configure(s.east, "q", "share.record.lock.duration.ms=20000")
	s.promote(s.west, true)
	s.west.Client().Write("orders", "d", "e")
	s.work(s.west, "b c d e", "e")
	s.setStart(s.west, "new", 2)
	s.setStart(s.west, "rewound", 1)
	s.configure(s.west, "q", "share.record.lock.duration.ms=25000", "share.delivery.count.limit=9")
	plan, _, err := s.copyBack(reverse.Options{})
	require.NoError(t, err)
	if !slices.ContainsFunc(plan.Account, func(e loss.Entry) bool { return e.Name == "share.delivery.count.limit of q" }) {
		t.Errorf("the account is %v", plan.Account)
	}
	s.expectSettings(s.east, "q", "share.record.lock.duration.ms=25000")
	s.expectStart(s.east, "new", 2)
	s.expectStart(s.east, "rewound", 1)
	s.work(s.east, "e", "")
}

func TestWhatWasRewoundGoesBackToKafka(t *testing.T) {
	s := withQueues(t)
	for _, queue := range []string{"rewound", "both", "stays"} {
		s.setStart(s.east, queue, 2)
	}
	s.commitAs(s.east, "readers", 2)
	s.promote(s.west, true)
	s.commitAs(s.west, "readers", 1)
	for _, queue := range []string{"rewound", "both", "late"} {
		s.setStart(s.west, queue, 0)
	}
	for _, queue := range []string{"both", "stays", "late"} {
		s.setStart(s.east, queue, 3)
	}
	s.refusedCopy("queue:both queue:late")
	s.mustCopyBack(reverse.Options{Accept: loss.Consent{loss.KindQueue}})
	for queue, start := range map[string]int64{"rewound": 0, "both": 0, "late": 0, "stays": 3} {
		s.expectStart(s.east, queue, start)
	}
	s.expectAtKafka("readers=1")
}

func (s *reversal) expectNamed(a loss.Account, want string) {
	s.Helper()
	groups := slices.DeleteFunc(slices.Clone(a), func(e loss.Entry) bool { return e.Kind != loss.KindGroup && e.Kind != loss.KindQueue })
	if got := strings.Join(namesIn(groups), " "); got != want || len(groups.Exceptions()) > 0 {
		s.Errorf("the account is %+v, want %s", groups, want)
	}
}

func TestGroupsThatThePatternsLeaveOutAreNamed(t *testing.T) {
	s := withQueues(t)
	s.runJob(s.west, mirrorjob.Request{Update: &mirrorjob.Update{ExcludedGroups: &[]string{"out-.*"}}})
	s.setStart(s.east, "out-queue", 1)
	s.commitAs(s.east, "out-readers", 1)
	s.commitAs(s.east, "readers", 1)
	s.configure(s.east, "out-unrelated", "consumer.session.timeout.ms=50000")
	r, err := s.tryToPromote(s.west, false)
	require.NoError(t, err)
	s.expectNamed(r.Account, "group:out-readers queue:out-queue")

	s.commitAs(s.west, "out-readers", 2)
	plan, _, err := s.copyBack(reverse.Options{})
	require.NoError(t, err)
	s.expectNamed(plan.Account, "group:out-readers")
}

func TestOffsetsThatTheSourceHasDeletedAreNamed(t *testing.T) {
	s := withQueues(t)
	for _, queue := range []string{"deleted", "stays"} {
		s.setStart(s.east, queue, 3)
		s.expectStart(s.west, queue, 3)
	}
	s.commitAs(s.west, "own", 1)
	admin, request := brokertest.Mirrors(t, s.west.Addr), mirrorjob.Request{Mirror: "m", Failover: &mirrorjob.Failover{DryRun: true}}
	awaitFailover := func(groups int, named bool) {
		require.Eventually(t, func() error {
			r, err := mirrors.Result[mirrorjob.FailoverResult](s.ctx, admin, request)
			if err == nil && (r.Groups != groups || slices.Contains(namesIn(r.Account), "queue:deleted") != named) {
				err = fmt.Errorf("a failover restores %d groups, and loses %+v", r.Groups, r.Account)
			}
			return err
		})
	}
	awaitFailover(3, false)
	deleted, err := s.east.Client().Admin.DeleteGroup(s.ctx, "deleted")
	require.NoError(t, errors.Join(err, deleted.Err))
	awaitFailover(2, true)
	r, err := s.tryToPromote(s.west, false)
	require.NoError(t, err)
	s.expectNamed(r.Account, "queue:deleted")
	s.expectStart(s.west, "deleted", 3)
}

func TestAReversalNamesGroupsThatBeganAnewAfterTheFailover(t *testing.T) {
	s := withQueues(t)
	s.setStart(s.east, "copied", 1)
	s.expectStart(s.west, "copied", 1)
	s.failOverAt(3)
	s.setStart(s.east, "q", 1)
	s.setStart(s.east, "finished", 3)
	s.commitAs(s.east, "readers", 2)
	for _, queue := range []string{"copied", "q", "finished", "new"} {
		s.setStart(s.west, queue, 3)
	}
	s.commitAs(s.west, "readers", 3)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.expectNamed(plan.Account, "group:q group:readers")
}
