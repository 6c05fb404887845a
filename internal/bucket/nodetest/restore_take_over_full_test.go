package nodetest_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// loseJunk loses a cluster whose records are all in data objects. While full is set, the store takes no write until the first
// record of topic junk has left it.
func loseJunk(t *testing.T) (_ lostCluster, full *atomic.Bool) {
	store, full := memstore.New(), new(atomic.Bool)
	old := startNode(t, store, "remote.log.copy.interval.ms=200")
	for _, topic := range []string{"junk", "kept"} {
		old.kafka.CreateTopic(topic, 1, -1)
		old.kafka.WriteKeyed(topic, long(8)...)
		require.Until(t, topic+" is copied", func() bool { return old.Image().Topics.ByName(topic).RemoteOf(0).End == 8 })
	}
	lost := old.lose(store)
	junk, marker, deletes := lost.objectWith("junk", 0).Key, tiering.MarkerKey(lost.Folder), new(atomic.Bool)
	store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
		if call.Op == objstore.OpDelete && strings.HasPrefix(call.Key, lost.Folder) && !strings.Contains(call.Key, "/damage/") &&
			!deletes.Swap(true) && call.Key != marker {
			t.Errorf("%s is deleted before the old cluster is locked out", call.Key)
		}
		if call.Op == objstore.OpPut && full.Load() && slices.Contains(store.Keys(), junk) {
			return memstore.Full
		}
		return memstore.None
	})
	return lost, full
}

func (c *cluster) purge(topic string) {
	_, err := c.admin.DeleteTopic(c.ctx(), topic)
	require.NoError(c.t, err)
	require.Until(c.t, topic+" is purged", func() bool { return len(c.Image().SoftDeleted.Sorted()) == 0 })
}

// takeOverFails returns the error of a take-over that has to wait for the store, and checks that it has deleted nothing.
func (l lostCluster) takeOverFails(c *cluster, deletes bool, want string) {
	l.t.Helper()
	before := l.store.Keys()
	require.Until(l.t, "the old cluster is quiet", func() bool {
		_, err := c.tryRestore(bucketjob.Restore{TakeOver: true, DryRun: true})
		return err == nil
	})
	_, err := c.jobs.Restore(l.t.Context(), bucketjob.Restore{From: url, TakeOver: true, DeleteOldPoints: deletes})
	wantError(l.t, err, want)
	if after := l.store.Keys(); !slices.Equal(before, after) {
		l.t.Errorf("the store has %q instead of %q", after, before)
	}
}

func TestATakeOverFreesAFullStore(t *testing.T) {
	const noGrace, all = "delete.topic.grace.ms=0", "0=0 1=1 2=2 3=3 4=4 5=5 6=6 7=7 next=8"
	virtual.Run(t, "before the cluster has a folder", func(t *testing.T) {
		lost, full := loseJunk(t)
		full.Store(true)
		c := startNode(t, lost.store, noGrace)
		c.restore(bucketjob.Restore{})
		lost.takeOverFails(c, true, "delete topics or records")
		if f := (nodeinfo.Request{Store: true}).Report(c.ctx(), c.kafka.SeedBrokers()[0]).Store.Failure; f == nil || strings.Contains(f.Error, "not a valid") {
			t.Errorf("the store's failure is %+v", f)
		}
		c.purge("junk")
		lost.takeOverFails(c, false, "--delete-old-points")
		wantEntries(t, c.takeOver(bucketjob.Restore{DeleteOldPoints: true}).Account, "topic:junk=8?")
		c.wantSound()
		c.want("kept", all)
	})
	virtual.Run(t, "after its first point", func(t *testing.T) {
		lost, full := loseJunk(t)
		c := startNode(t, lost.store, noGrace)
		c.restore(bucketjob.Restore{})
		c.awaitPoint()
		full.Store(true)
		var offsets kadm.Offsets
		offsets.AddOffset("junk", 0, 7, -1)
		_, err := c.admin.DeleteRecords(c.ctx(), offsets)
		require.NoError(t, err)
		lost.takeOverFails(c, true, `--accept point:own`)
		c.takeOver(bucketjob.Restore{DeleteOldPoints: true, Accept: loss.Consent{"point:own"}})
		c.awaitPoint()
		c.wantSound()
		c.want("junk", "7=7 next=8")
		c.want("kept", all)
	})
	virtual.Run(t, "of a topic that its own point has", func(t *testing.T) {
		lost, full := loseJunk(t)
		c := startNode(t, lost.store, noGrace)
		c.restore(bucketjob.Restore{})
		c.awaitPoint()
		full.Store(true)
		c.purge("junk")
		c.takeOver(bucketjob.Restore{DeleteOldPoints: true, AllowLoss: true})
		c.wantSound()
		c.want("kept", all)
	})
	virtual.Run(t, "after another has begun", func(t *testing.T) {
		lost, full := loseJunk(t)
		full.Store(true)
		c := startNode(t, lost.store, noGrace)
		c.restore(bucketjob.Restore{})
		c.purge("junk")
		require.NoError(t, lost.store.Delete(t.Context(), []string{tiering.MarkerKey(lost.Folder)}))
		lost.takeOverFails(c, true, "another cluster may have begun")
	})
	virtual.Run(t, "not while it has room", func(t *testing.T) {
		lost, _ := loseJunk(t)
		c := startNode(t, lost.store, noGrace)
		c.restore(bucketjob.Restore{})
		c.purge("junk")
		c.takeOver(bucketjob.Restore{}) // the hook of loseJunk reports any deletion
	})
}

// A store may deny writes and allow deletions, as under a wrong policy. The old cluster may then be running.
func TestATakeOverDeletesNothingInAStoreThatOnlyFailsWrites(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		lost, _ := loseJunk(t)
		lost.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpPut {
				return memstore.Fail
			}
			return memstore.None
		})
		c := startNode(t, lost.store, "delete.topic.grace.ms=0")
		c.restore(bucketjob.Restore{})
		c.purge("junk")
		lost.takeOverFails(c, true, memstore.ErrInjected.Error())
	})
}
