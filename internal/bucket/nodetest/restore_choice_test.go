package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// writePoint writes the point of a cluster that has a topic with some empty partitions.
func (c *cluster) writePoint(folder string, at model.Timestamp, topic string, partitions int, bucket meta.Bucket) meta.RestorePoint {
	c.t.Helper()
	id := model.NewUUID()
	bucket.Generation, bucket.ID = int64(at), folder
	records := []meta.Record{
		&meta.VersionRecord{Version: meta.Version4}, &meta.BucketRecord{Bucket: bucket}, &meta.TopicRecord{ID: id, Name: topic},
	}
	for n := range model.Partition(partitions) {
		one := []model.NodeID{1}
		records = append(records, &meta.PartitionRecord{Topic: id, Index: n, Replicas: one, ISR: one, Leader: 1})
	}
	image, err := new(meta.Image).After(records, 1)
	require.NoError(c.t, err)
	p := point.Point{
		Name: point.NewName(folder, bucket.Generation, at), Image: image,
		Partitions: map[model.TopicID][]point.Partition{id: make([]point.Partition, partitions)},
	}
	_, err = p.Write(c.ctx(), c.store, "")
	require.NoError(c.t, err)
	return meta.RestorePoint{Key: p.Key, Time: at}
}

func restoredFrom(folder string, p meta.RestorePoint, began model.Timestamp) meta.Bucket {
	return meta.Bucket{Sources: []meta.BucketSource{{ID: folder, URL: url}}, Restore: meta.Restore{Point: p, Began: began}}
}

func TestAPointWithImpossibleMetadataIsRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startNode(t, memstore.New())
		c.writePoint("path", 1, "../outside", 1, meta.Bucket{})
		c.writePoint("empty", 1, "t", 0, meta.Bucket{})
		c.writePoint("nested", 1, "t", 1, restoredFrom("a/logs", meta.RestorePoint{}, 0))
		for _, folder := range []string{"path", "empty", "nested"} {
			_, err := c.tryRestore(bucketjob.Restore{Folder: folder, DryRun: true})
			wantError(t, err, "is not valid")
		}

		c.kafka.CreateTopic("own", 1, -1)
		require.Until(t, "the cluster has a folder", func() bool { return c.Image().Bucket.ID != "" })
		c.writePoint("child", 1, "t", 1, restoredFrom(c.Image().Bucket.ID, meta.RestorePoint{}, 0))
		_, err := c.tryRestore(bucketjob.Restore{Folder: "child", DryRun: true})
		wantError(t, err, "was restored from this one")
	})
}

func TestARestoreDoesNotGuessWhichClusterIsMeant(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startNode(t, memstore.New())
		choose := func(at model.Timestamp) (string, error) {
			r, err := c.tryRestore(bucketjob.Restore{At: at.Time(), DryRun: true})
			if err != nil {
				return "", err
			}
			return r.Point.Folder, nil
		}
		want := func(at model.Timestamp, folder string) {
			t.Helper()
			if got, err := choose(at); got != folder {
				t.Errorf("at %d: got %q, %v; want %s", at, got, err, folder)
			}
		}
		earlier := c.writePoint("idle", 10, "t", 1, meta.Bucket{})
		last := c.writePoint("idle", 20, "t", 1, meta.Bucket{})

		c.writePoint("spare", 40, "t", 1, restoredFrom("idle", last, 30))
		want(25, "idle")
		_, err := choose(45) // it may be an attempt that went wrong
		wantError(t, err, "--folder=idle")

		c.writePoint("spare", 60, "t", 1, restoredFrom("idle", earlier, 50)) // it lacks what came after 10
		_, err = choose(65)
		wantError(t, err, "--folder=idle")

		owner := restoredFrom("idle", last, 50)
		owner.Sources[0].Owned = true
		c.writePoint("spare", 66, "t", 1, owner)
		require.NoError(t, c.store.Put(c.ctx(), last.Key, []byte("damage in a folder that is not needed")))
		if r := c.restore(bucketjob.Restore{DryRun: true}); r.Point.Folder != "spare" || !hasNote(r, "taken them over", "idle") {
			t.Errorf("%+v", r)
		}

		c.writePoint("younger", 70, "t", 1, meta.Bucket{})
		_, err = choose(25)
		wantError(t, err, "--folder=idle")
	})
}

func TestCopiedRecordsComeBackAfterTheDefaultOfTieringHasChanged(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("t", 1, -1)
		old.kafka.WriteKeyed("t", "a")
		old.awaitObjects("t", 1)
		altered, err := old.admin.AlterBrokerConfigs(old.ctx(), []kadm.AlterConfig{{Name: "log.remote.storage.enable", Value: new("false")}})
		require.NoError(t, err)
		require.NoError(t, altered[0].Err)
		old.kafka.WriteKeyed("t", "b")
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store)
		if r := c.restore(bucketjob.Restore{}); !hasNote(r, "had been copied", ": t.") {
			t.Errorf("the notes are %q", r.Notes)
		}
		c.want("t", "0=a next=2")
	})
}
