package nodetest_test

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestOldDisksOfAClusterWithoutPointsAreAccepted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		settings := []string{"remote.storage.lag.max.ms=-1", "remote.sweep.interval.ms=100", "log.retention.check.interval.ms=100"}
		c := buckets{url: store}.start(t, vfs.NewMem(), url, settings...)
		c.kafka.CreateTopic("t", 1, -1, "local.retention.ms=1")
		c.kafka.WriteKeyed("t", long(4)...)
		require.Until(t, "the records have left the disk", func() bool { return c.Image().Topics.ByName("t").RemoteOf(0).LocalStart == 4 })
		c.Stop()
		snapshot := virtual.CopyDir(t, vfs.NewMem(), c.Disk, virtual.Dir)
		root, data := c.Image().Topics.ByName("t").RemoteOf(0).Manifest, dataKeys(store)
		c = buckets{url: store}.start(t, c.Disk, url, settings...)
		c.kafka.WriteKeyed("t", long(4)...)
		require.Until(t, "the old manifest is swept", func() bool { return !slices.Contains(store.Keys(), root) })
		c.Stop()

		damaged, disks := store.Clone(), virtual.CopyDir(t, vfs.NewMem(), snapshot, virtual.Dir)
		c = buckets{url: store}.start(t, snapshot, url, settings...)
		_, err := c.jobs.Accept(c.ctx(), bucketjob.Accept{})
		wantError(t, err, "if it has no restore point, add --discard-other-points")
		if a := c.accept(bucketjob.Accept{DiscardOtherPoints: true}); a.LostOffsets != 0 {
			t.Errorf("%+v", a)
		}
		c.want("t", fourRecords)

		require.NoError(t, damaged.Delete(t.Context(), data[:1]))
		c = buckets{url: damaged}.start(t, disks, url, settings...)
		_, err = c.jobs.Accept(c.ctx(), bucketjob.Accept{DiscardOtherPoints: true})
		wantError(t, err, "add --allow-loss")
		if a := c.accept(bucketjob.Accept{DiscardOtherPoints: true, AllowLoss: true}); a.LostOffsets == 0 {
			t.Errorf("%+v", a)
		}
	})
}
