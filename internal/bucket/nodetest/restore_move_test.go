package nodetest_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/bucket/restorepoint"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

const (
	otherURL      = "file:///other"
	fourRecords   = "0=0 1=1 2=2 3=3 next=4"
	keepsNoPoints = "remote.restore.retention.ms=1"
)

var sweepsAtOnce = []string{keepsNoPoints, "remote.sweep.interval.ms=100", "delete.topic.grace.ms=0"}

// buckets has the stores by URL.
type buckets map[string]*memstore.Store

func (b buckets) start(t *testing.T, disk vfs.FS, at string, settings ...string) *cluster {
	o := broker.Options{FS: disk, Store: b[at], OpenStore: func(url string) (objstore.Store, error) {
		if b[url] == nil {
			return nil, errors.New("there is no such bucket")
		}
		return b[url], nil
	}}
	return through(t, virtual.Start(t, o, append(withDefaults(settings), "remote.storage.url="+at)...), b[at])
}

// stoppedSource returns a stopped cluster with fourRecords in topic t, and its store.
func stoppedSource(t *testing.T) (*cluster, *memstore.Store) {
	store := memstore.New()
	c := startNode(t, store, keepsNoPoints)
	c.kafka.CreateTopic("t", 1, -1)
	c.kafka.WriteKeyed("t", long(4)...)
	c.awaitObjects("t", 1)
	c.awaitPoint()
	c.Stop()
	return c, store
}

// tryTakeOver waits until the old clusters count as stopped.
func (c *cluster) tryTakeOver(r bucketjob.Restore) (result *bucketjob.Restored, err error) {
	r.TakeOver = true
	require.Until(c.t, "the old clusters are quiet", func() bool {
		result, err = c.tryRestore(r)
		return !strings.Contains(fmt.Sprint(err), "may still run")
	})
	return result, err
}

func (c *cluster) takeOver(r bucketjob.Restore) *bucketjob.Restored {
	c.t.Helper()
	result, err := c.tryTakeOver(r)
	require.NoError(c.t, err)
	return result
}

func (c *cluster) accept(q bucketjob.Accept) *bucketjob.Accepted {
	c.t.Helper()
	accepted, err := c.jobs.Accept(c.ctx(), q)
	require.NoError(c.t, err)
	return accepted
}

func dataKeys(store *memstore.Store) []string {
	return slices.DeleteFunc(store.Keys(), func(key string) bool { return !strings.HasSuffix(key, ".data") })
}

// erase deletes topic t, and waits until it has left a store.
func (c *cluster) erase(store *memstore.Store) {
	_, err := c.admin.DeleteTopic(c.ctx(), "t")
	require.NoError(c.t, err)
	require.Until(c.t, "the records are erased", func() bool { return len(dataKeys(store)) == 0 })
}

func copyObjects(t *testing.T, from, to *memstore.Store, keys []string) {
	for _, key := range keys {
		data, err := from.GetAll(t.Context(), key, math.MaxInt32)
		require.NoError(t, err)
		require.NoError(t, to.Put(t.Context(), key, data))
	}
}

func TestACopyOfARestoredClusterDeletesOnlyInItsOwnStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		original := startNode(t, store)
		original.takeOver(bucketjob.Restore{})
		original.Stop()
		before := store.Keys()

		b := buckets{url: store, otherURL: store.Clone()}
		c := b.start(t, original.Disk, otherURL, sweepsAtOnce...)
		c.want("t", fourRecords)
		c.erase(b[otherURL])
		if !slices.Equal(store.Keys(), before) {
			t.Errorf("the original has %v, and had %v", store.Keys(), before)
		}
	})
}

func TestAFolderIsTakenOverElsewhereAndThenMoved(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		b := buckets{url: store, otherURL: memstore.New()}
		c := b.start(t, vfs.NewMem(), otherURL, sweepsAtOnce...)
		wantNote := func(notes []string, text string) {
			t.Helper()
			wantError(t, fmt.Errorf("%q", notes), text)
		}
		wantNote(c.takeOver(bucketjob.Restore{}).Notes, "Nothing is deleted at "+url)

		data := dataKeys(store)
		copyObjects(t, store, b[otherURL], slices.DeleteFunc(store.Keys(), func(key string) bool { return key == data[0] }))
		wantNote(c.accept(bucketjob.Accept{}).Notes, "Keep folder")
		c.wantSound()

		copyObjects(t, store, b[otherURL], data)
		wantNote(c.accept(bucketjob.Accept{}).Notes, "no longer needs")
		require.NoError(t, store.Delete(t.Context(), store.Keys()))
		c.want("t", fourRecords)
		c.erase(b[otherURL])
	})
}

func TestATakeOverFencesAChainAndASibling(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		first, store := stoppedSource(t)
		second := startNode(t, store, keepsNoPoints)
		second.restore(bucketjob.Restore{})
		second.awaitPoint()
		second.Stop()
		ofSecond := bucketjob.Restore{Folder: second.Image().Bucket.ID}

		sibling := startNode(t, store)
		if r := sibling.takeOver(ofSecond); len(r.Fenced) != 2 || sibling.Image().Bucket.Newest.Key == "" {
			t.Errorf("%+v, with %+v", r, sibling.Image().Bucket)
		}
		sibling.Stop()
		first = buckets{url: store}.start(t, first.Disk, url)
		_, err := first.jobs.Accept(first.ctx(), bucketjob.Accept{AllowLoss: true, DiscardOtherPoints: true})
		wantError(t, err, "taken")

		c, former := startNode(t, store, sweepsAtOnce...), sibling.Image().Bucket
		_, err = c.tryTakeOver(ofSecond)
		wantError(t, err, "--take-from="+former.ID)
		ofSecond.TakeFrom = former.ID
		c.takeOver(ofSecond)
		for _, source := range former.Sources {
			wantError(t, restorepoint.ConfirmSource(t.Context(), store, url, former.ID, source), "now taken over by")
		}
		c.want("t", fourRecords)
		require.NoError(t, store.Delete(t.Context(), slices.DeleteFunc(store.Keys(), func(key string) bool { return !strings.HasPrefix(key, former.ID) })))
		c.erase(store)
	})
}

func TestATakeOverReadsTheRecordsBackFirst(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		intact, key := store.Clone(), dataKeys(store)[0]
		data, err := store.GetAll(t.Context(), key, math.MaxInt32)
		require.NoError(t, err)
		c := startNode(t, store)
		c.restore(bucketjob.Restore{})
		require.NoError(t, store.Put(t.Context(), key, make([]byte, len(data))))
		for _, r := range []bucketjob.Restore{{}, {AllowLoss: true, SkipDamaged: true}, {AllowLoss: true, DeleteOldPoints: true}} {
			_, err = c.tryTakeOver(r)
			wantError(t, err, "t-0: ")
			wantError(t, err, key)
			if source := c.Image().Bucket.Sources[0]; source.Owned || len(pointsOf(t, store, source.ID)) == 0 {
				t.Errorf("after %+v, the folder is owned, or has no points", r)
			}
		}
		copyObjects(t, intact, store, []string{key})
		c.takeOver(bucketjob.Restore{})
	})
}

func TestATakeOverKeepsWhatARestoreHasSkipped(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		require.NoError(t, store.Delete(t.Context(), dataKeys(store)[:1]))
		second := startNode(t, store)
		second.restore(bucketjob.Restore{SkipDamaged: true})
		_, err := second.tryTakeOver(bucketjob.Restore{})
		wantError(t, err, "topic t: a restore has skipped records")
		second.awaitPoint()
		second.Stop()

		third, r := startNode(t, store), bucketjob.Restore{Folder: second.Image().Bucket.ID}
		third.restore(bucketjob.Restore{Folder: r.Folder, SkipDamaged: true})
		_, err = third.tryTakeOver(r)
		wantError(t, err, "topic t: a restore has skipped records")
		r.AllowLoss = true
		third.takeOver(r)
	})
}

func TestAnEmptyStoreIsAcceptedAndRestoresTheCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		old, _ := stoppedSource(t)
		empty := memstore.New()
		c := buckets{url: empty}.start(t, old.Disk, url)
		if a := c.accept(bucketjob.Accept{DryRun: true}); a.Incomplete != 1 || a.LostOffsets != 0 || len(empty.Keys()) > 0 {
			t.Errorf("%+v, and the store has %v", a, empty.Keys())
		}
		c.accept(bucketjob.Accept{})
		require.Until(t, "all is copied again", func() bool { return c.verify(bucketjob.Verify{}).Problems == 0 })
		c.Stop()
		c = startNode(t, empty)
		c.restore(bucketjob.Restore{})
		c.want("t", fourRecords)
	})
}

// Only the node that runs the command has to notice the loss.
func TestABucketIsLostWhileItsClusterRuns(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		nodes := virtual.StartCluster(t, brokertest.Logger(t), store, withDefaults([]string{"log.retention.check.interval.ms=100"})...)
		c := through(t, nodes.Nodes[0], store)
		require.Until(t, "all nodes are up", func() bool { return c.Image().Brokers.Len() == 3 })
		topics := []string{"a", "b", "c"}
		for _, topic := range topics {
			c.kafka.CreateTopic(topic, 1, -1)
			c.kafka.WriteKeyed(topic, long(4)...)
			c.awaitObjects(topic, 1)
		}
		c.kafka.CreateTopic("evicted", 1, -1, "local.retention.ms=1")
		c.kafka.WriteKeyed("evicted", "x")
		require.Until(t, "the record has left the disks", func() bool { return c.Image().Topics.ByName("evicted").HasRemoteOnly(0) })
		_, err := c.admin.AlterTopicConfigs(c.ctx(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "local.retention.ms"}}, "evicted")
		require.NoError(t, err)
		c.awaitPoint()
		c.kafka.WriteKeyed("evicted", long(4)...)
		c.awaitObjects("evicted", 2)
		c.awaitPoint()
		require.NoError(t, store.Delete(t.Context(), store.Keys()))

		_, err = c.jobs.Accept(c.ctx(), bucketjob.Accept{})
		wantError(t, err, "topic evicted, partition 0, offsets 0 to 0")
		c.accept(bucketjob.Accept{AllowLoss: true})
		restored := startNode(t, store)
		require.Eventually(t, func() error { _, err := restored.tryRestore(bucketjob.Restore{}); return err })
		for _, topic := range topics {
			restored.want(topic, fourRecords)
		}
		restored.want("evicted", "1=0 2=1 3=2 4=3 next=5")
	})
}

func TestOldDisksCannotDiscardThePointsThatHaveTheirRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		c, b := startNode(t, store), buckets{url: store}
		c.restore(bucketjob.Restore{})
		c.awaitPoint()
		c.Stop()
		snapshot := virtual.CopyDir(t, vfs.NewMem(), c.Disk, virtual.Dir)
		root := []string{c.Image().Topics.ByName("t").RemoteOf(0).Manifest}
		c = b.start(t, c.Disk, url)
		c.awaitPoint()
		c.awaitPoint()
		c.Stop()
		later, intact := c.Image().Bucket.Newest.Key, store.Clone()
		require.NoError(t, store.Delete(t.Context(), root))

		c = b.start(t, snapshot, url)
		_, err := c.jobs.Accept(c.ctx(), bucketjob.Accept{AllowLoss: true})
		wantError(t, err, tiering.ErrBehind.Error())
		_, err = c.jobs.Accept(c.ctx(), bucketjob.Accept{AllowLoss: true, DiscardOtherPoints: true})
		wantError(t, err, "cannot be discarded")

		copyObjects(t, intact, store, root)
		c.accept(bucketjob.Accept{DiscardOtherPoints: true})
		c.awaitPoint()
		if slices.Contains(store.Keys(), later) {
			t.Error("the other cluster's point is still there")
		}
		c.want("t", fourRecords)
	})
}

// A tool copies in the order of the keys, so it gets later points than logs.
func TestACopyOfABucketInUseRestoresTheTimeWhenItBegan(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, copied := memstore.New(), memstore.New()
		c := startNode(t, store)
		c.kafka.CreateTopic("t", 1, -1)
		c.kafka.WriteKeyed("t", long(4)...)
		began := c.awaitPoint()
		isLog := func(key string) bool { return strings.Contains(key, "/logs/") }
		copyObjects(t, store, copied, slices.DeleteFunc(store.Keys(), func(key string) bool { return !isLog(key) }))
		c.kafka.WriteKeyed("t", long(12)...)
		c.awaitObjects("t", 4)
		c.awaitPoint()
		c.Stop()
		copyObjects(t, store, copied, slices.DeleteFunc(store.Keys(), isLog))

		c = startNode(t, copied)
		_, err := c.tryRestore(bucketjob.Restore{})
		wantError(t, err, "--at")
		c.restore(bucketjob.Restore{At: began})
		c.want("t", fourRecords)
	})
}

func TestTheSweepGoesOnWithoutItsOldestPoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		old, store := stoppedSource(t)
		c := buckets{url: store}.start(t, old.Disk, url, "remote.sweep.interval.ms=100", "delete.topic.grace.ms=0")
		_, err := c.admin.DeleteTopic(c.ctx(), "t")
		require.NoError(t, err)
		require.Until(t, "the topic is purged", func() bool { return len(c.Image().SoftDeleted.Sorted()) == 0 })
		c.awaitPoint()
		kept := c.Image().Bucket.Newest.Key
		c.awaitPoint()
		require.NoError(t, store.Delete(t.Context(), slices.DeleteFunc(store.Keys(), func(key string) bool {
			return !strings.Contains(key, "/points/") || key >= kept
		})))
		require.Until(t, "the records are erased", func() bool { return len(dataKeys(store)) == 0 })
		if oldest := c.Image().Bucket.Oldest.Key; oldest != kept {
			t.Errorf("the oldest point is %s, want %s", oldest, kept)
		}
	})
}
