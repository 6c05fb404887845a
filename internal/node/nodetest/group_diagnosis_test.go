package nodetest_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/client/admin/doctor/gather"
	"github.com/chronik/chronik/internal/client/admin/groups"
	"github.com/chronik/chronik/internal/kafka/extension/insight"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// application is a consumer whose group is diagnosed.
type application struct {
	group, topic string
	// Every so often it reads up to take records, and commits them. It fails at the offset failsAt, if that is not 0. Below 0 it commits nothing.
	every   time.Duration
	take    int
	failsAt int64
	// commitEvery, if set, is how often it commits in the background instead.
	commitEvery time.Duration
	// With a pause it leaves the group after each poll, and joins again that much later.
	pause time.Duration
	share bool
	want  insight.Verdict
}

func (a application) run(ctx context.Context, c *virtual.Cluster, sleep func(time.Duration) error) {
	options := []kgo.Opt{kgo.ConsumeTopics(a.topic)}
	switch {
	case a.share:
		options = append(options, kgo.ShareGroup(a.group), kgo.ShareMaxRecords(int32(a.take)), kgo.ShareMaxRecordsStrict())
	case a.commitEvery > 0:
		options = append(options, kgo.ConsumerGroup(a.group), kgo.AutoCommitInterval(a.commitEvery))
	default:
		options = append(options, kgo.ConsumerGroup(a.group), kgo.DisableAutoCommit())
	}
	for ctx.Err() == nil {
		consumer := c.Client(options...)
		for {
			records := consumer.PollRecords(ctx, a.take).Records()
			records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return a.failsAt != 0 && r.Offset >= a.failsAt })
			if !a.share && a.commitEvery == 0 {
				_ = consumer.CommitRecords(ctx, records...) // a failure would show as a wrong verdict
			}
			if sleep(a.every) != nil || a.pause > 0 {
				break
			}
		}
		consumer.Close()
		_ = sleep(a.pause)
	}
}

// The topic "busy" has a backlog, and gets five records a second. "live" gets as many, with timestamps of last year. "idle" gets none.
// Each group is diagnosed every few seconds, and may at no time raise an alarm that it does not deserve.
func TestGroupsAreDiagnosed(t *testing.T) {
	t.Parallel()
	const second, all = time.Second, 10_000
	applications := []application{
		{group: "hangs", topic: "busy", every: second, take: 50, failsAt: 17, want: insight.Stuck},
		{group: "crashes", topic: "busy", every: second, take: 50, failsAt: 17, pause: 20 * second, want: insight.Stuck},
		{group: "crashes-at-once", topic: "busy", every: second, take: 50, failsAt: -1, pause: 20 * second, want: insight.Stuck},
		{group: "never-commits", topic: "busy", every: second, take: all, failsAt: -1},
		{group: "cron-never-commits", topic: "idle", every: second, take: all, failsAt: -1, pause: 20 * second},
		{group: "slow", topic: "busy", every: 2 * second, take: 4, want: insight.TooSlow},
		{group: "slow-queue", topic: "live", every: 2 * second, take: 2, share: true, want: insight.TooSlow},
		{group: "catches-up", topic: "busy", every: 2 * second, take: 20, want: insight.CatchingUp},
		{group: "paused", topic: "live", every: second, take: all, pause: time.Hour, want: insight.Stopped},
		{group: "cron", topic: "live", every: second, take: all, pause: 110 * second},
		{group: "moved-on", topic: "live", every: second, take: all},
		{group: "cron-moved-on", topic: "live", every: second, take: all, pause: 20 * second},
		{group: "commits-seldom", topic: "live", every: second, take: all, commitEvery: 55 * second},
		{group: "keeps-up", topic: "live", every: second, take: all},
		{group: "idles", topic: "idle", every: second, take: all},
		{group: "commits-one-short", topic: "idle", every: second, take: all, failsAt: 9},
		{group: "cron-one-short", topic: "idle", every: second, take: all, failsAt: 9, pause: 20 * second},
	}
	virtual.Test(t, func(t *testing.T) {
		c := virtual.StartCluster(t, slog.New(slog.DiscardHandler), nil, "offsets.topic.num.partitions=3",
			"share.coordinator.state.topic.num.partitions=3")
		producer := c.Client()
		for i, topic := range []string{"busy", "live", "idle"} {
			producer.CreateTopicOn(topic, [][]int32{{int32(i + 1)}})
		}
		producer.Write("busy", testclient.Numbers(2000)...)
		producer.Write("idle", testclient.Numbers(10)...)
		for _, group := range []string{"moved-on", "cron-moved-on"} { // they keep an offset in a topic that they have read before
			earlier := c.Client(kgo.ConsumeTopics("busy"), kgo.ConsumerGroup(group), kgo.DisableAutoCommit())
			require.NoError(t, earlier.CommitRecords(t.Context(), earlier.PollRecords(t.Context(), 1).Records()...))
			earlier.Close()
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()
		for _, a := range applications {
			running.Go(func() { a.run(ctx, c, func(d time.Duration) error { return retry.Sleep(ctx, d) }) })
		}
		cluster, err := client.New(c.Nodes[0].Options())
		require.NoError(t, err)
		defer cluster.Close()
		got := make(map[string]insight.Diagnosis)
		for range 100 {
			producer.Write("busy", testclient.Numbers(10)...)
			producer.SendCopies(10, kgo.Record{Topic: "live", Timestamp: time.Now().AddDate(-1, 0, 0)})
			require.NoError(t, retry.Sleep(ctx, 2*second))
			listed, _ := groups.Client{Cluster: cluster, Timeout: time.Minute}.List(ctx, []int32{1, 2, 3}, groups.ListOptions{Lag: true})
			for _, g := range listed {
				got[g.Group] = g.Diagnosis
			}
			for _, a := range applications {
				if d := got[a.group]; d.Alarm && d.Verdict != a.want {
					t.Fatalf("a false alarm for %s: %+v", a.group, d)
				}
			}
		}
		for _, a := range applications {
			d := got[a.group]
			if a.want != "" && (d.Verdict != a.want || d.Topic != a.topic) || a.want == insight.Stuck && int64(d.Offset) != max(a.failsAt, 0) {
				t.Errorf("%s: %+v, want %s", a.group, d, a.want)
			}
		}
		var warnings []string
		report, err := gather.Examine(ctx, gather.Options{Client: c.Nodes[0].Options()})
		require.NoError(t, err)
		for _, check := range report.Checks {
			for _, f := range check.Findings {
				if check.Name == doctor.GroupsName && f.Status == doctor.Warning {
					warnings = append(warnings, f.What)
				}
			}
		}
		slices.Sort(warnings)
		const want = `group "crashes" is stuck; group "crashes-at-once" is stuck; group "hangs" is stuck; ` +
			`group "slow" is too slow; group "slow-queue" is too slow`
		if got := strings.Join(warnings, "; "); got != want {
			t.Errorf("the doctor warns: %s", got)
		}
	})
}
