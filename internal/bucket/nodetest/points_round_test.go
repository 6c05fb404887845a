package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// never is a remote.log.copy.interval.ms that does not end during a test, so only a partition's first records are copied.
const never = "remote.log.copy.interval.ms=4000000000000000000"

// fillFirstObjects writes a record to each partition, and waits until the copier has them. Later ones stay in the tails.
func fillFirstObjects(t *testing.T, store *memstore.Store, client *testclient.Client, topic string, partitions int32) {
	t.Helper()
	client.WriteToEach(topic, partitions, "first")
	awaitEach(t, store, topic, func(p point.Partition) bool { return p.From == 1 })
}

func awaitEach(t *testing.T, store *memstore.Store, topic string, wanted func(point.Partition) bool) *point.Point {
	t.Helper()
	return awaitPoint(t, store, "with all of "+topic, func(p *point.Point) bool {
		found := p.Image.Topics.ByName(topic)
		return found != nil && !slices.ContainsFunc(p.Partitions[found.ID], func(p point.Partition) bool { return !wanted(p) })
	})
}

func values(records []entry) string {
	var all []string
	for _, r := range records {
		all = append(all, string(r.value))
	}
	return strings.Join(all, " ")
}

// The sweep's listings show that time passes.
func TestQuietPartitionsShareObjectsAndAnIdleNodeWritesNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		partitions := int32(30)
		if require.Long() {
			partitions = 10_000
		}
		store := memstore.New()
		var idleListings, points, tails atomic.Int64
		store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			switch {
			case call.Op == objstore.OpList:
				idleListings.Add(1)
			case call.Op != objstore.OpGet || strings.Contains(call.Key, "/logs/"):
				idleListings.Store(0)
			}
			if call.Op == objstore.OpPut && strings.Contains(call.Key, "/points/") {
				points.Add(1)
			} else if call.Op == objstore.OpPut && strings.Contains(call.Key, "/tails/") {
				tails.Add(1)
			}
			return memstore.None
		})
		b := virtual.Start(t, broker.Options{Store: store}, settings(never, "remote.sweep.interval.ms=30", "remote.restore.retention.ms=0")...)
		client := b.Client(testclient.Prompt()...)
		client.EnsureTopic("quiet", partitions, 1)
		fillFirstObjects(t, store, client, "quiet", partitions)
		var p *point.Point
		for cut := model.Offset(2); cut <= 5; cut++ {
			client.WriteToEach("quiet", partitions, fmt.Sprint(cut))
			p = awaitEach(t, store, "quiet", func(p point.Partition) bool { return p.Cut == cut && len(p.Runs) == 1 })
		}
		if got := values(contents(t, store.Clone(), p)[model.TopicPartition{Topic: "quiet", Partition: 7}]); got != "first 2 3 4 5" {
			t.Errorf("got %q", got)
		}
		require.Eventually(t, func() error {
			if idleListings.Load() < 30 {
				return errors.New("the node goes on writing, deleting, or reading manifests")
			}
			return nil
		})
		t.Logf("%d tail objects for %d points", tails.Load(), points.Load())
		if tails.Load() > points.Load() {
			t.Error("a round has written more than one")
		}
	})
}

// Stopping each node in turn changes the controller and each partition's leader.
func TestTailsAreUploadedOnceAndPointsNeedNoLeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, log := newLog(t)
		cluster := virtual.StartCluster(t, logger, store, settings(never)...)
		client := cluster.Client(testclient.Prompt()...)
		client.EnsureTopic("quiet", 3, 3)
		client.EnsureTopicOn("untiered", [][]int32{{2}}, "remote.storage.enable=false")
		client.EnsureTopicOn("delayed", [][]int32{{2}}, "remote.copy.lag.ms=3600000", "remote.copy.lag.bytes=-1")
		client.Write("untiered", "gone")
		client.Write("delayed", "gone")
		fillFirstObjects(t, store, client, "quiet", 3)
		client.WriteToEach("quiet", 3, "second")
		before := awaitEach(t, store, "quiet", func(p point.Partition) bool { return p.Cut == 2 })
		require.Eventually(t, func() error {
			if cluster.Nodes[0].Image().Bucket.Newest.Time < before.Time {
				return errors.New("the point is not committed")
			}
			return nil
		})

		for node := 1; node <= 3; node++ {
			if node == 3 {
				cluster.Client().EnsureTopicOn("alone", [][]int32{{3}})
			}
			cluster.Stop(node)
			if node == 3 {
				require.Until(t, "a line says what is held back", func() bool { return strings.Contains(log.String(), "alone-0") })
			}
			cluster.Client(testclient.Prompt()...).Write("quiet", "more")
			after := awaitCut(t, store, "quiet", model.Offset(2+node))
			for _, n := range []model.Partition{1, 2} {
				if was, is := partitionOf(before, "quiet", n), partitionOf(after, "quiet", n); !slices.Equal(was.Runs, is.Runs) {
					t.Errorf("after node %d has stopped, partition %d has %+v, and had %+v", node, n, is, was)
				}
			}
			for topic, want := range map[string]point.Coverage{"untiered": point.Untiered, "delayed": point.Delayed} {
				if got := partitionOf(after, topic, 0); got.Coverage != want || got.Cut != 1 {
					t.Errorf("after node %d has stopped, %s is %+v", node, topic, got)
				}
			}
			if node != 3 {
				cluster.Start(node)
				awaitInSync(t, store, "quiet", 3)
			}
		}
	})
}

func awaitInSync(t *testing.T, store *memstore.Store, topic string, replicas int) {
	t.Helper()
	awaitPoint(t, store, "with all replicas in sync", func(p *point.Point) bool {
		found := p.Image.Topics.ByName(topic)
		return found != nil && !slices.ContainsFunc(found.Partitions, func(placed meta.Partition) bool {
			return len(placed.ActiveISR(p.Image.Brokers)) != replicas
		})
	})
}

// The new leader's log reaches the same offset with other records, before any round sees it.
func TestTailIsUploadedAnewAfterAnUncleanElection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		cluster := virtual.StartCluster(t, logger, store, settings(never, "remote.log.refill.timeout.ms=0")...)
		client := cluster.Client(testclient.Prompt()...)
		client.EnsureTopicOn("t", [][]int32{{1, 2}}, "unclean.leader.election.enable=true", "min.insync.replicas=1")
		fillFirstObjects(t, store, client, "t", 1)
		cluster.Stop(2)
		awaitInSync(t, store, "t", 1)
		client.Write("t", "lost")
		awaitCut(t, store, "t", 2)

		store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.Fail })
		cluster.Stop(1, 3)
		cluster.Start(2, 3)
		cluster.Client(testclient.Prompt()...).Write("t", "kept")
		store.SetHook(nil)
		p := awaitPoint(t, store, "after the election", func(p *point.Point) bool { return p.Image.Topics.ByName("t").Partitions[0].Leader == 2 })
		if got := values(contents(t, store, p)[model.TopicPartition{Topic: "t"}]); got != "first kept" {
			t.Errorf("got %q", got)
		}
	})
}

func TestPointsGoOnAfterTheNewestIsLost(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, disk := memstore.New(), vfs.NewMem()
		b := virtual.Start(t, broker.Options{FS: disk, Store: store}, settings(never)...)
		client := b.Client(testclient.Prompt()...)
		client.EnsureTopic("t", 1, 1)
		fillFirstObjects(t, store, client, "t", 1)
		client.Write("t", "second")
		awaitCut(t, store, "t", 2)
		b.Stop()
		require.NoError(t, store.Delete(t.Context(), slices.DeleteFunc(store.Keys(), func(key string) bool {
			return strings.Contains(key, "/logs/") || strings.HasSuffix(key, "/cluster")
		})))
		virtual.Start(t, broker.Options{FS: disk, Store: store}, settings(never)...)
		if got := values(contents(t, store, awaitCut(t, store, "t", 2))[model.TopicPartition{Topic: "t"}]); got != "first second" {
			t.Errorf("got %q", got)
		}
	})
}
