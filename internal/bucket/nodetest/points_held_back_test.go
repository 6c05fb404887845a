package nodetest_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// heldBack returns a point's entry for a topic's first partition, or nil.
func heldBack(p *point.Point, topic string) *point.HeldBack {
	for i, h := range p.HeldBack {
		if p.Image.Topics.ByID(h.Topic).Name == topic && h.Partition == 0 {
			return &p.HeldBack[i]
		}
	}
	return nil
}

// startWithTwoTopics starts a cluster with the topic "rest" on node 1, and "alone" on node 3. Each has a record in its remote log.
func startWithTwoTopics(t *testing.T, c *virtual.Cluster, store *memstore.Store) *testclient.Client {
	c.Start(1, 2, 3)
	client := c.Client(testclient.Prompt()...)
	client.EnsureTopicOn("rest", [][]int32{{1}})
	client.EnsureTopicOn("alone", [][]int32{{3}})
	fillFirstObjects(t, store, client, "rest", 1)
	fillFirstObjects(t, store, client, "alone", 1)
	return client
}

// A point has the records of an open transaction when one of its partitions goes offline. The store fails in between, so no
// point has that partition's marker.
func TestATransactionInAnOfflinePartitionIsNotRestoredInPart(t *testing.T) {
	for name, want := range map[string]struct{ rest, alone string }{
		"open":                  {"0=first 2=later", "0=first"},
		"committed afterwards":  {"0=first 3=later", "0=first"},
		"aborted and succeeded": {"0=first 3=later", "0=first"},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			store := memstore.New()
			logger, _ := newLog(t)
			c := virtual.NewCluster(t, logger, store, settings(never)...)
			plain := startWithTwoTopics(t, c, store)
			client := c.Client(testclient.Prompt(kgo.TransactionalID("both"), kgo.TransactionTimeout(10*time.Minute))...)
			require.NoError(t, client.BeginTransaction())
			client.Write("rest", "both")
			client.Write("alone", "both")
			awaitCut(t, store, "rest", 2)
			awaitCut(t, store, "alone", 2)

			store.SetHook(func(context.Context, memstore.Call) memstore.Fault { return memstore.Fail })
			if name == "aborted and succeeded" { // the next transaction's marker must not commit the aborted record
				require.NoError(t, client.EndTransaction(t.Context(), kgo.TryAbort))
				require.NoError(t, client.BeginTransaction())
				client.Write("alone", "next")
			}
			c.Stop(3)
			end := model.Offset(3)
			if name != "open" {
				require.NoError(t, client.EndTransaction(t.Context(), kgo.TryCommit))
				require.Until(t, "the marker is written", func() bool {
					ends, err := plain.Admin.ListCommittedOffsets(t.Context(), "rest")
					return err == nil && ends["rest"][0].Offset == 3
				})
				end++
			}
			plain.Write("rest", "later")
			store.SetHook(nil)
			if h := heldBack(awaitCut(t, store, "rest", end), "alone"); h == nil || h.Since == 0 || !h.Transactions && name != "open" {
				t.Fatalf("the partition is held back as %+v", h)
			}
			c.Stop(1, 2)

			restored := startNode(t, store)
			restored.restore(bucketjob.Restore{AllowLoss: true})
			for topic, want := range map[string]string{"rest": want.rest, "alone": want.alone} {
				// The read ends only if no transaction hangs. The last entry is the log end, which depends on repeated markers.
				if got := restored.read(topic); strings.Join(got[:len(got)-1], " ") != want {
					t.Errorf("%s has %v, want %s", topic, got, want)
				}
			}
		})
	}
}

// keyOn returns a transactional id or group id whose coordinator is node 3, or is not.
func keyOn(t *testing.T, find func(context.Context, ...string) kadm.FindCoordinatorResponses, prefix string, onThree bool) (key string) {
	n := 0
	require.Until(t, "a coordinator is found", func() bool {
		n++
		key = fmt.Sprint(prefix, n)
		found := find(t.Context(), key)[key]
		return found.Err == nil && found.NodeID > 0 && (found.NodeID == 3) == onThree
	})
	return key
}

func awaitEarlierPointsDeleted(t *testing.T, store *memstore.Store, p *point.Point) {
	require.Until(t, "the earlier points are deleted", func() bool {
		folder, err := point.List(t.Context(), store, p.Folder)
		return err == nil && folder.Points[0].Generation >= p.Generation
	})
}

// awaitCompletion waits for a point in which a transaction is recorded as complete. Its coordinator writes that a little after the
// markers. Restored from an earlier point, it sends them again, and each takes an offset.
func awaitCompletion(t *testing.T, store *memstore.Store) {
	awaitPoint(t, store, "with a complete transaction", func(p *point.Point) bool {
		for name, entries := range contents(t, store, p) {
			var last kmsg.TxnMetadataValue
			if name.Topic == point.TransactionTopic && last.ReadFrom(entries[len(entries)-1].value) == nil &&
				last.State == kmsg.TransactionStateCompleteCommit {
				return true
			}
		}
		return false
	})
}

// Node 3 goes on serving "alone", but no longer uploads. One producer writes to both topics, and another only to "rest".
func TestARestoreHoldsBackTheTransactionsOfAPartitionThatIsHeldBack(t *testing.T) {
	for name, v := range map[string]struct{ copied, coordinatorHeld, expired bool }{
		"in tails": {}, "in remote logs": {copied: true}, "with their coordinator": {coordinatorHeld: true},
		"in tails, after the earlier points have expired":       {expired: true},
		"in remote logs, after the earlier points have expired": {copied: true, expired: true},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			store := memstore.New()
			logger, _ := newLog(t)
			var denied atomic.Bool
			config := settings(never, "remote.storage.object.bytes=4096", "auto.leader.rebalance.enable=false")
			if v.expired {
				config = append(config, "remote.restore.retention.ms=100", "remote.sweep.interval.ms=200")
			}
			c := virtual.NewCluster(t, logger, store, config...)
			c.Stores[2] = store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
				if denied.Load() && call.Op == objstore.OpPut && (strings.Contains(call.Key, "/tails/") || strings.Contains(call.Key, "/logs/")) {
					return memstore.Fail
				}
				return memstore.None
			})
			plain := startWithTwoTopics(t, c, store)
			admin := plain.Admin
			both := c.Client(testclient.Prompt(kgo.TransactionalID(keyOn(t, admin.FindTxnCoordinators, "both", v.coordinatorHeld)))...)
			other := c.Client(testclient.Prompt(kgo.TransactionalID(keyOn(t, admin.FindTxnCoordinators, "other", false)))...)
			ahead, within := keyOn(t, admin.FindGroupCoordinators, "ahead", false), keyOn(t, admin.FindGroupCoordinators, "within", false)
			end := model.Offset(1)
			transact := func(client *testclient.Client, value string, topics ...string) {
				require.NoError(t, client.BeginTransaction())
				for _, topic := range topics {
					client.Write(topic, value)
				}
				require.NoError(t, client.EndTransaction(t.Context(), kgo.TryCommit))
				end += 2
				awaitCut(t, store, "rest", end)
			}
			transact(both, "saved", "rest", "alone")
			awaitCut(t, store, "alone", 3)
			if v.coordinatorHeld {
				awaitCompletion(t, store)
			}
			transact(other, "before", "rest")

			denied.Store(true)
			transact(both, "torn", "rest", "alone")
			transact(other, "harmless", "rest")
			for group, at := range map[string]int64{ahead: 1000, within: 2} {
				require.NoError(t, admin.CommitAllOffsets(t.Context(), group, kadm.Offsets{"alone": {0: {Topic: "alone", At: at, LeaderEpoch: -1}}}))
			}
			for _, value := range long(map[bool]int{false: 1, true: 8}[v.copied]) {
				plain.Write("rest", value)
				end++
			}
			p := awaitPoint(t, store, "with all of rest", func(p *point.Point) bool {
				part := partitionOf(p, "rest", 0)
				return part.Cut == end && (part.From > 7) == v.copied
			})
			if v.expired {
				awaitEarlierPointsDeleted(t, store, p)
			}
			c.Stop(1, 2, 3)

			restored := startNode(t, store)
			_, err := restored.tryRestore(bucketjob.Restore{})
			wantError(t, err, "transaction rest-0")
			cut := int64(partitionOf(p, "alone", 0).Cut)
			result := restored.restore(bucketjob.Restore{AllowLoss: true})
			for _, topic := range result.Topics {
				if topic.Name == "alone" && !topic.LostUnknown || topic.Name == "rest" && (topic.LostUnknown || topic.LostOffsets != 1) {
					t.Errorf("the result has %+v", topic)
				}
			}
			wantEntries(t, result.Account, "transaction:rest-0=1", fmt.Sprint("group:", ahead, "=", 1000-cut, "?"))
			for group, want := range map[string]int64{ahead: cut, within: 2} {
				require.Until(t, fmt.Sprint(group, " is at ", want), func() bool {
					offsets, err := restored.admin.FetchOffsets(t.Context(), group)
					return err == nil && offsets["alone"][0].At == want
				})
			}
			restored.want("alone", fmt.Sprint("0=first 1=saved next=", cut))
			wantRest := func() {
				if got := strings.Join(restored.read("rest"), " "); !strings.HasPrefix(got, "0=first 1=saved 3=before 7=harmless 9=0 ") {
					t.Errorf("rest has %s", got)
				}
			}
			wantRest()

			// The copy that the restored cluster makes has the transaction as aborted too.
			restored.kafka.WriteKeyed("rest", long(8)...)
			require.Until(t, "rest is copied", func() bool { return restored.Image().Topics.ByName("rest").RemoteOf(0).End > 9 })
			restored.awaitPoint()
			again := startNode(t, store.Clone())
			again.restore(bucketjob.Restore{Folder: restored.Image().Bucket.ID})
			restored = again
			wantRest()
		})
	}
}

func TestANodeThatCannotUploadHoldsBackOnlyItsPartitions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		var denied atomic.Bool
		c := virtual.NewCluster(t, logger, store, settings(never)...)
		c.Stores[2] = store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
			if denied.Load() && call.Op == objstore.OpPut && strings.Contains(call.Key, "/tails/") {
				return memstore.Fail
			}
			return memstore.None
		})
		client := startWithTwoTopics(t, c, store)
		client.Write("alone", "saved")
		covered := awaitCut(t, store, "alone", 2)
		awaitFailure := func(text string) {
			t.Helper()
			require.Until(t, "the nodes report "+text, func() bool {
				r := nodeinfo.Request{Store: true}.Report(t.Context(), client.Broker(1))
				if r == nil || r.Store.PointFailure == nil {
					return r != nil && text == ""
				}
				return text != "" && strings.Contains(r.Store.PointFailure.Error, text)
			})
		}

		denied.Store(true)
		client.Write("alone", "unsaved")
		client.Write("rest", "later")
		p := awaitCut(t, store, "rest", 2)
		for heldBack(p, "alone") == nil { // that round may have begun before both records
			client.Write("rest", "later")
			p = awaitCut(t, store, "rest", partitionOf(p, "rest", 0).Cut+1)
		}
		h, part := heldBack(p, "alone"), partitionOf(p, "alone", 0)
		if len(p.HeldBack) != 1 || h.Since < covered.Time || h.Transactions || part.Uploaded() != 2 || part.Cut != 3 {
			t.Fatalf("the point holds back %+v, and has %+v", p.HeldBack, part)
		}
		awaitFailure("1 partition(s): node 3")

		denied.Store(false)
		p = awaitCut(t, store, "alone", 3)
		if got := values(contents(t, store, p)[model.TopicPartition{Topic: "alone"}]); got != "first saved unsaved" || len(p.HeldBack) > 0 {
			t.Errorf("got %q, and %+v", got, p.HeldBack)
		}
		awaitFailure("")
	})
}

// Each node loses the store in turn, so one of them is the active controller then.
func TestPointsGoOnWhicheverNodeLacksTheStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, log := newLog(t)
		var without atomic.Int32
		c := virtual.NewCluster(t, logger, store, settings(never, "remote.storage.lag.max.ms=1000")...)
		for i := range c.Stores {
			c.Stores[i] = store.View(func(context.Context, memstore.Call) memstore.Fault {
				if without.Load() == int32(i+1) {
					return memstore.Fail
				}
				return memstore.None
			})
		}
		client := startWithTwoTopics(t, c, store)
		for node, topic := range []string{"alone", "rest", "rest"} {
			end := partitionOf(newest(t, store.Clone()), topic, 0).Cut
			without.Store(int32(node + 1))
			client.Write(topic, "more")
			awaitCommitted(t, c.Nodes[0], awaitCut(t, store, topic, end+1))
		}
		if log.Count("hands over to a node that has the object store") == 0 {
			t.Error("no controller has handed over")
		}
	})
}

// An open transaction keeps the offline partition's record in a tail object, which it shares with a topic that is deleted.
func TestErasureGoesOnWhileAPartitionIsOffline(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		c := virtual.NewCluster(t, logger, store, settings("remote.storage.lag.max.ms=1000", "remote.log.copy.interval.ms=1000",
			"remote.restore.retention.ms=100", "remote.sweep.interval.ms=200", "delete.topic.grace.ms=0")...)
		plain := startWithTwoTopics(t, c, store)
		plain.EnsureTopicOn("erased", [][]int32{{3}})
		client := c.Client(testclient.Prompt(kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))...)
		require.NoError(t, client.BeginTransaction())
		require.Until(t, "the records share an object", func() bool {
			client.Write("alone", "stays")
			client.Write("erased", "secret")
			data, _ := store.GetAll(t.Context(), holder(t, store, "secret"), 1<<20)
			return strings.Contains(string(data), "stays")
		})
		c.Stop(3)
		before := partitionOf(awaitPoint(t, store, "that holds back", func(p *point.Point) bool { return heldBack(p, "alone") != nil }), "alone", 0)
		_, err := plain.Admin.DeleteTopic(t.Context(), "erased")
		require.NoError(t, err)
		awaitHeld(t, store, "secret", false)
		now := store.Clone()
		if got := contents(t, now, newest(t, now))[model.TopicPartition{Topic: "alone"}]; len(got) < 2 || len(got) != int(before.Uploaded()) {
			t.Errorf("the partition had %+v, and now has %q", before, values(got))
		}
	})
}

// Goal: a clean stop leaves a point that restores without consent to a loss. Nodes 1 and 2 stop, and keep their quorum for some
// seconds, while they wait for node 3, whose disk hangs. Their partitions have no leader meanwhile.
func TestAStoppingControllerHoldsNothingBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		c := virtual.StartCluster(t, logger, store, settings(never)...)
		var hangs atomic.Bool
		released := make(chan struct{})
		c.Stop(3) // if it is the controller, another node takes over
		c.Nodes[2].Disk = vfs.NewFaulty(c.Nodes[2].Disk, func(op vfs.Op) error {
			if hangs.Load() && strings.HasPrefix(string(op.Kind), "sync") {
				<-released
			}
			return nil
		})
		c.Start(3)
		client := c.Client(testclient.Prompt()...)
		client.EnsureTopicOn("rest", [][]int32{{1}})
		client.Write("rest", "last")
		awaitCut(t, store, "rest", 1)

		hangs.Store(true)
		c.Stop(1, 2)
		close(released)
		if h := heldBack(newest(t, store), "rest"); h != nil {
			t.Errorf("the last point holds the partition back: %s", h.Reason)
		}
	})
}
