package nodetest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func pointsOf(t *testing.T, store *memstore.Store, folder string) []point.Name {
	c, err := point.List(t.Context(), store, folder)
	require.NoError(t, err)
	return c.Points
}

// loseAfterADeletion loses a cluster that keeps points for a minute. Topic t has four records at first, and eight at second. It is
// then deleted. Topic "brief" exists only at second, and "early" only before first.
func loseAfterADeletion(t *testing.T) (store *memstore.Store, folder string, first, second time.Time) {
	store = memstore.New()
	old := startNode(t, store, "remote.restore.retention.ms=60000", "delete.topic.grace.ms=0")
	old.kafka.CreateTopic("early", 1, -1)
	old.kafka.WriteKeyed("early", "a", "b", "c")
	old.awaitPoint()
	old.purge("early")
	old.kafka.CreateTopic("t", 1, -1)
	old.kafka.WriteKeyed("t", long(4)...)
	old.awaitObjects("t", 1)
	first = old.awaitPoint()
	old.kafka.WriteKeyed("t", long(4)...)
	old.kafka.CreateTopic("brief", 1, -1)
	old.kafka.WriteKeyed("brief", "a", "b")
	second = old.awaitPoint()
	old.purge("t")
	old.purge("brief")
	return store, old.lose(store).Folder, first, second
}

func wantWholeAt(t *testing.T, store *memstore.Store, folder string, at time.Time) {
	spare := startNode(t, store.Clone())
	spare.restore(bucketjob.Restore{Folder: folder, At: at, ReadAll: true})
	spare.want("t", "0=0 1=1 2=2 3=3 4=0 5=1 6=2 7=3 next=8")
	spare.want("brief", "0=a 1=b next=2")
	spare.Stop()
}

func TestTheOldPointsOutlastATakeOver(t *testing.T) {
	for name, between := range map[string]func(*testing.T, *cluster, *memstore.Store) *cluster{
		"as it is": func(_ *testing.T, c *cluster, _ *memstore.Store) *cluster { return c },
		"after a restart": func(t *testing.T, c *cluster, store *memstore.Store) *cluster {
			c.Stop()
			return buckets{url: store}.start(t, c.Disk, url, sweepsAtOnce...)
		},
		"without the hold": func(t *testing.T, c *cluster, store *memstore.Store) *cluster {
			require.NoError(t, store.Delete(t.Context(), []string{c.Image().Bucket.Sources[0].ID + "/hold"}))
			return c
		},
		"in a chain": func(t *testing.T, c *cluster, store *memstore.Store) *cluster {
			c.lose(store)
			c = startNode(t, store, sweepsAtOnce...)
			c.takeOver(bucketjob.Restore{})
			return c
		},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			store, folder, first, second := loseAfterADeletion(t)
			time.Sleep(2 * time.Minute) // all points are older than the retention
			points, c := pointsOf(t, store, folder), startNode(t, store, sweepsAtOnce...)
			account := c.takeOver(bucketjob.Restore{At: first}).Account
			wantEntries(t, account, "partition:t-0=unknown (at least 4)?", "topic:brief=unknown (at least 2)?")
			if !slices.ContainsFunc(account, func(e loss.Entry) bool {
				return e.Name == "t-0" && strings.Contains(e.Reason, "until 2000-01-01T00:03:0")
			}) {
				t.Errorf("the account does not say when the records go: %+v", account)
			}
			c = between(t, c, store)
			c.purge("t")
			time.Sleep(55 * time.Second)
			if got := pointsOf(t, store, folder); !slices.Equal(got, points) {
				t.Errorf("%d of %d points are left", len(got), len(points))
			}
			wantWholeAt(t, store, folder, second)
			time.Sleep(7 * time.Second)
			if left := fmt.Sprint(pointsOf(t, store, folder), dataKeys(store)); left != "[] []" {
				t.Errorf("the store still has %s", left)
			}
		})
	}
}

// The second cluster's points name objects in the first one's folder, whose own points expire at once.
func TestAHoldCoversTheEarlierFolders(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		_, store := stoppedSource(t)
		second := startNode(t, store, "remote.restore.retention.ms=60000")
		second.takeOver(bucketjob.Restore{})
		lost := second.lose(store)
		third := startNode(t, store, sweepsAtOnce...)
		third.takeOver(bucketjob.Restore{})
		third.purge("t")
		time.Sleep(30 * time.Second)
		spare := startNode(t, store.Clone())
		spare.restore(bucketjob.Restore{Folder: lost.Folder, ReadAll: true})
		spare.want("t", fourRecords)
	})
}

func TestDeletingTheOldPointsIsAStepOfItsOwn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, folder, first, second := loseAfterADeletion(t)
		c, r := startNode(t, store, "remote.sweep.interval.ms=100"), bucketjob.Restore{At: first, DeleteOldPoints: true}
		_, err := c.tryTakeOver(r)
		wantError(t, err, "restore the cluster first")
		c.takeOver(bucketjob.Restore{At: first})
		r.Accept = loss.Consent{"partition:t-0"}
		_, err = c.tryTakeOver(r)
		wantError(t, err, `--accept topic:brief`)
		wantWholeAt(t, store, folder, second)

		r.Accept = append(r.Accept, "topic:brief")
		spare := startNode(t, store)
		spare.restore(bucketjob.Restore{At: second})
		spare.awaitPoint()
		_, err = c.tryRestore(r)
		wantError(t, err, "may still run")
		spare.Stop()
		wantEntries(t, c.takeOver(r).Account, "partition:t-0=unknown (at least 4)", "topic:brief=unknown (at least 2)", "topic:early=3?")
		require.Until(t, "the sweep frees the folder", func() bool {
			return !slices.ContainsFunc(store.Keys(), func(key string) bool { return strings.HasPrefix(key, point.TailsPrefix(folder)) })
		})
		if got := c.takeOver(r).Account; len(pointsOf(t, store, folder)) > 0 || len(got) != 2 { // the tail and the spare
			t.Errorf("points are left, or a second run loses %+v", got)
		}
		c.wantSound()
		c.want("t", fourRecords)
	})
}

// Only the second cluster's points show which of the first one's it has restored, and they expire first.
func TestDeletingOldPointsNeedsConsentOnceNothingShowsWhichWasRestored(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store, folder, first, second := loseAfterADeletion(t)
		c := startNode(t, store, sweepsAtOnce...)
		c.takeOver(bucketjob.Restore{At: first})
		between := c.lose(store).Folder
		c = startNode(t, store, sweepsAtOnce...)
		c.takeOver(bucketjob.Restore{Folder: between})
		require.Until(t, "the second cluster's points expire", func() bool { return len(pointsOf(t, store, between)) == 0 })

		r := bucketjob.Restore{Folder: between, DeleteOldPoints: true}
		_, err := c.tryTakeOver(r)
		wantError(t, err, `--accept folder:`+folder)
		wantWholeAt(t, store, folder, second)
		r.Accept = loss.Consent{"folder:" + folder}
		c.takeOver(r)
		if left := pointsOf(t, store, folder); len(left) > 0 {
			t.Errorf("%d points are left", len(left))
		}
	})
}
