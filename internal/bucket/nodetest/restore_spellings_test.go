package nodetest_test

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestADiskThatIgnoresCaseGetsOneOfTwoSpellings(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		if old.Image().Brokers.Sorted()[0].IgnoresCase {
			t.Skip("the disks follow Windows' rules")
		}
		old.kafka.CreateTopic("orders", 1, -1)
		old.kafka.CreateTopic("Orders", 1, -1)
		old.kafka.WriteKeyed("orders", "a")
		old.awaitPoint()
		old.Stop()

		c := buckets{url: store}.start(t, vfs.NewWindowsMem(), url)
		_, err := c.tryRestore(bucketjob.Restore{})
		wantError(t, err, "ignores case, so the cluster can have only one of the two: leave one out with --without-topic")
		c.restore(bucketjob.Restore{WithoutTopics: []string{"Orders"}})
		c.want("orders", "0=a next=1")
	})
}
