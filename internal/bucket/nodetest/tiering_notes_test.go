package nodetest_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (f *tiered) hasNote() bool {
	return slices.ContainsFunc(f.store.Keys(), func(key string) bool { _, ok := tiering.ParseNote(key); return ok })
}

func TestANewLeaderKnowsALossUntilItIsOver(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const lost = "first_offset=2 last_offset=2"
		f, c := startThree(t)
		f.alter("local.retention.ms=1")
		f.awaitEvicted()
		f.flipBit(2)
		_, err := client.BucketJobs{Node: f.client.SeedBrokers()[0]}.Verify(f.ctx(), bucketjob.Verify{ReadAll: true})
		require.NoError(t, err)
		f.awaitMessage(lost)
		f.await("a note", f.hasNote)

		// No scrub can list the logs, so only the note leads to the damage.
		f.store.SetHook(failLogListings)
		leader := f.topic().Partitions[0].Leader
		f.node = c.Nodes[leader%3]
		c.Stop(int(leader))
		f.await("the loss on the new leader", func() bool { return f.log.Count(lost) > 1 })
		f.store.SetHook(nil)
		f.connect(f.node.Client)
		verified, err := client.BucketJobs{Node: f.client.SeedBrokers()[0]}.Verify(f.ctx(), bucketjob.Verify{})
		require.NoError(t, err)
		if want := []bucketjob.Loss{{Topic: tieredTopic, From: 2, End: 3}}; !slices.Equal(verified.Lost, want) {
			t.Fatalf("%+v", verified)
		}

		f.flipBit(2)
		f.alterBrokers("remote.sweep.interval.ms=100")
		f.await("the deletion of the note", func() bool { return !f.hasNote() })
	})
}

func failLogListings(_ context.Context, call memstore.Call) memstore.Fault {
	if call.Op == objstore.OpList && strings.HasSuffix(call.Key, "/logs/") {
		return memstore.Fail
	}
	return memstore.None
}

func TestANodeScrubsAtItsStart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, disk := newTiered(t), vfs.NewMem()
		f.start(disk)
		f.create(1, 1, "local.retention.ms=1")
		f.produce(1)
		f.awaitEvicted()
		f.node.Stop()
		f.removeObjects(".data")
		began := time.Now()
		f.start(disk)
		f.awaitMessage("Records are lost")
		if took := time.Since(began); took >= time.Minute {
			t.Errorf("the first scrub came after %s", took)
		}
	})
}
