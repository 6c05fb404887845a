package nodetest_test

import (
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestARestoreDoesNotGuessBetweenAClusterAndItsClone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := startNode(t, memstore.New())
		refusal := func() error {
			_, err := c.tryRestore(bucketjob.Restore{DryRun: true})
			return err
		}
		c.writePoint("shared", 10, "t", 1, meta.Bucket{})
		c.writePoint("shared", 20, "__consumer_offsets", 1, meta.Bucket{}) // the clone has deleted all topics
		require.NoError(t, c.store.Put(c.ctx(), tiering.OwnerPrefix("shared")+tierpolicy.ConflictName(11), []byte("\n")))
		for _, text := range []string{"two clusters have written", "--list", "--at", "--folder=shared"} {
			wantError(t, refusal(), text)
		}
		other := c.writePoint("other", 30, "t", 1, meta.Bucket{})
		wantError(t, refusal(), "written by two clusters")
		if r := c.restore(bucketjob.Restore{Folder: "shared", At: other.Time.Time(), DryRun: true}); !hasNote(r, "two clusters", "--at") {
			t.Errorf("the notes are %q", r.Notes)
		}

		require.NoError(t, c.store.Delete(c.ctx(), []string{other.Key, point.NewestKey("other")}))
		c.writePoint("shared", 20+tierpolicy.ReclaimGap, "t", 1, meta.Bucket{}) // after `store accept`
		if r := c.restore(bucketjob.Restore{DryRun: true}); hasNote(r, "two clusters") {
			t.Errorf("the notes are %q", r.Notes)
		}
	})
}
