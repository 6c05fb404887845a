package nodetest_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestARepeatedRestoreFinishesTheRepairs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		lost := loseThreeTopics(t)
		store, topic := lost.spoiled(lost.objectWith("long", 3).Key, "missing"), lost.Image.Topics.ByName("long").ID
		repairing, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpPut && strings.Contains(call.Key, topic.String()) {
				interrupt()
				return memstore.Hang
			}
			return memstore.None
		})
		c := startNode(t, store, neverFlush)
		planned := c.restore(bucketjob.Restore{SkipDamaged: true, DryRun: true})
		var first sync.WaitGroup
		first.Go(func() { _, _ = c.jobs.Restore(repairing, bucketjob.Restore{From: url, SkipDamaged: true}) })
		first.Wait()
		c.Stop()
		store.SetHook(nil)

		c = buckets{url: store}.start(t, c.Disk, url)
		if r := c.restore(bucketjob.Restore{SkipDamaged: true}); !r.Already || !slices.Equal(r.Lost, planned.Lost) {
			t.Fatalf("%+v, want the losses %v", r, planned.Lost)
		}
		c.wantAllBut(planned)
		_, err := c.admin.DeleteTopic(c.ctx(), "long")
		require.NoError(t, err)
		c.restore(bucketjob.Restore{})
	})
}
