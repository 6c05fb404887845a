package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func startQueueAt(t *testing.T, client *testclient.Client, group, topic string, start int64) {
	require.Eventually(t, func() error {
		resp, err := (&kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: start}},
		}}}).RequestWith(t.Context(), client)
		if err != nil || resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			return fmt.Errorf("%+v, %w", resp, err)
		}
		return nil
	})
}

// The queues stand beyond what the point has of a partition, so their offsets are used again for new jobs.
func TestAQueueSkipsNoJobAfterARestore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		var denied atomic.Bool
		c := virtual.NewCluster(t, logger, store, settings(never, "auto.leader.rebalance.enable=false", "share.coordinator.state.topic.num.partitions=3")...)
		c.Stores[2] = store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
			if denied.Load() && call.Op == objstore.OpPut && (strings.Contains(call.Key, "/tails/") || strings.Contains(call.Key, "/logs/")) {
				return memstore.Fail
			}
			return memstore.None
		})
		client := startWithTwoTopics(t, c, store)
		startQueueAt(t, client, "within", "alone", 0)
		awaitPoint(t, store, "with the queue", func(p *point.Point) bool { return p.Image.Topics.ByName("__share_group_state") != nil && isSettled(p) })
		denied.Store(true)
		client.Write("alone", "lost")
		var ahead []string
		for i := range 6 { // some have their state on node 3, which no longer uploads
			ahead = append(ahead, fmt.Sprint("ahead", i))
			startQueueAt(t, client, ahead[i], "alone", 1000)
		}
		client.Write("rest", "later")
		cut := partitionOf(awaitCut(t, store, "rest", 2), "alone", 0).Cut
		c.Stop(1, 2, 3)

		restored := startNode(t, store)
		account := restored.restore(bucketjob.Restore{AllowLoss: true}).Account
		lowered := 0
		for _, e := range account {
			if e.Kind != "group" {
				continue
			}
			lowered++
			if !slices.Contains(ahead, e.Name) {
				t.Errorf("the account has %+v", e)
			}
			restored.kafka.WriteKeyed("alone", "job")
			worker := restored.Client(kgo.ShareGroup(e.Name), kgo.ConsumeTopics("alone"))
			if got := worker.PollFetches(restored.ctx()).Records(); len(got) == 0 || model.Offset(got[0].Offset) != cut {
				t.Errorf("%s gets %v, want offset %d", e.Name, got, cut)
			}
			worker.Close()
		}
		if lowered == 0 {
			t.Errorf("the account is %+v", account)
		}
	})
}

// The point's end of an untiered partition lags behind the groups' offsets if that partition is offline.
func TestAGroupBeyondAnUntieredPartitionIsLowered(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("plain", 1, -1, "remote.storage.enable=false")
		old.kafka.CreateTopic("tiered", 1, -1)
		old.kafka.WriteKeyed("plain", "a", "b")
		for group, at := range map[string]int64{"ahead": 9, "within": 1} {
			offsets := kadm.Offsets{"plain": {0: {Topic: "plain", At: at}}, "tiered": {0: {Topic: "tiered", At: at}}}
			require.Eventually(t, func() error { return old.admin.CommitAllOffsets(old.ctx(), group, offsets) })
		}
		old.lose(store)
		c := startNode(t, store)
		wantEntries(t, c.restore(bucketjob.Restore{}).Account, "group:ahead=7?")
		for group, want := range map[string][2]int64{"ahead": {2, 9}, "within": {1, 1}} {
			offsets, err := c.admin.FetchOffsets(c.ctx(), group)
			require.NoError(t, err)
			if got := [2]int64{offsets["plain"][0].At, offsets["tiered"][0].At}; got != want {
				t.Errorf("%s is at %v, want %v", group, got, want)
			}
		}
	})
}
