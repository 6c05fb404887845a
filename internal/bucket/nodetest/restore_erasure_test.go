package nodetest_test

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestTheErasureDeadlineHoldsAfterATakeOverWithoutPoints(t *testing.T) {
	old := machine{vfs.NewMem(), memstore.New(), 1000}.run(t, 0, func(c *cluster) {
		c.kafka.CreateTopic("t", 1, -1, "local.retention.ms=1")
		c.kafka.WriteKeyed("t", "erase me")
	})
	machine{vfs.NewMem(), old.store, -1}.run(t, time.Hour, func(c *cluster) {
		deadline := func() time.Duration {
			return time.Duration(nodeinfo.Request{Store: true}.Report(c.ctx(), c.kafka.SeedBrokers()[0]).Store.DeletionMillis) * time.Millisecond
		}
		usual := deadline()
		c.restore(bucketjob.Restore{TakeOver: true})
		_, err := c.admin.DeleteTopic(c.ctx(), "t")
		require.NoError(c.t, err)
		deleted, promised := time.Now(), deadline()
		require.Until(c.t, "the record is erased", func() bool { return len(dataKeys(c.store.(*memstore.Store))) == 0 })
		if took := time.Since(deleted); took > promised {
			c.t.Errorf("the erasure took %s, but the deadline was %s", took, promised)
		}
		if got := deadline(); got != usual {
			c.t.Errorf("the deadline stays at %s, want %s", got, usual)
		}
	})
}
