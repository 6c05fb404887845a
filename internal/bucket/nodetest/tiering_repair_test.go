package nodetest_test

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// removeObjects deletes the objects whose keys contain a text, and returns their keys.
func (f *tiered) removeObjects(text string) []string {
	keys := slices.DeleteFunc(f.store.Keys(), func(key string) bool { return !strings.Contains(key, text) })
	require.NoError(f.t, f.store.View(nil).Delete(f.ctx(), keys))
	return keys
}

func (f *tiered) objectAt(offset int) tier.Object {
	for o, err := range f.bucket().Objects(f.ctx(), f.remote()) {
		require.NoError(f.t, err)
		if int(o.End) > offset {
			return o
		}
	}
	panic("no such object")
}

// flipBit damages the block of an offset, or undoes that.
func (f *tiered) flipBit(offset int) {
	o := f.objectAt(offset)
	data, err := f.store.GetAll(f.ctx(), o.Key, math.MaxInt32)
	require.NoError(f.t, err)
	data[(offset-int(o.Start))*valueBytes+valueBytes/2] ^= 1
	require.NoError(f.t, f.store.View(nil).Put(f.ctx(), o.Key, data))
}

func (f *tiered) awaitIntactCopy() {
	f.t.Helper()
	f.await("an intact copy", func() bool {
		found, err := f.bucket().Check(f.t.Context(), f.remote(), tier.Check{To: math.MaxInt64, Deep: true})
		return int(f.remote().End) == f.produced && err == nil && len(found) == 0
	})
}

func (f *tiered) awaitMessage(text string) {
	f.t.Helper()
	f.await(text, func() bool { return strings.Contains(f.log.String(), text) })
}

func TestTheScrubRepairsFromTheDisk(t *testing.T) {
	for _, setting := range []string{"cleanup.policy=delete", "cleanup.policy=compact", "remote.log.copy.disable=true"} {
		virtual.Run(t, setting, func(t *testing.T) {
			f := newTiered(t)
			f.start(vfs.NewMem(), "remote.sweep.interval.ms=100", "remote.log.copy.interval.ms=100")
			f.create(1, 1)
			for i := range 4 {
				f.send(&kgo.Record{Key: []byte{byte(i)}, Value: valueAt(i)})
			}
			f.awaitIntactCopy()
			f.alter(setting)
			f.flipBit(2)
			f.awaitIntactCopy()

			used := f.store.Keys()
			f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
				if isLogWrite(call) && slices.Contains(used, call.Key) {
					return memstore.Fail
				}
				return memstore.None
			})
			f.removeObjects("/logs/")
			f.awaitIntactCopy()
			f.checkRemote(0)
		})
	}
}

func TestAFailedReadRebuildsTheManifest(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, disk := newTiered(t), vfs.NewMem()
		f.start(disk)
		f.create(1, 1, "local.retention.ms=1")
		f.produce(5)
		f.awaitEvicted()
		f.node.Stop()
		f.removeObjects(".root")
		f.start(disk)
		f.checkRecords(0)
	})
}

// The leader looks twice at what it is told to check. By the second time, the copier may have replaced a lost manifest from its
// memory, or a copy of the bucket may have brought it back.
func TestTheObjectsOfAManifestThatReturnsAreRepaired(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		f.start(vfs.NewMem(), "remote.sweep.interval.ms=3600000", "remote.log.copy.interval.ms=100")
		f.create(1, 1)
		for range 3 {
			f.produce(1)
			f.awaitIntactCopy()
		}
		root := f.remote().Manifest
		data, err := f.store.GetAll(f.ctx(), root, math.MaxInt32)
		require.NoError(t, err)
		f.removeObjects("/logs/")
		const readsUntilLost = 3 // for the command, and again for the leader's first look
		var reads atomic.Int32
		f.store.SetHook(func(ctx context.Context, call memstore.Call) memstore.Fault {
			if call.Key == root && reads.Add(1) == 2*readsUntilLost+1 && f.store.View(nil).Put(ctx, root, data) != nil {
				return memstore.Fail
			}
			return memstore.None
		})
		_, err = client.BucketJobs{Node: f.client.SeedBrokers()[0]}.Accept(f.ctx(), bucketjob.Accept{})
		require.NoError(t, err)
		f.awaitIntactCopy()
	})
}

func TestCopyingGoesOnPastAnObjectThatCannotBeTrimmed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		f.start(vfs.NewMem(), "remote.log.copy.interval.ms=100")
		f.create(1, 1, "remote.storage.enable=false")
		f.produce(4)
		f.alter("remote.storage.enable=true", "local.retention.ms=1")
		f.awaitEvicted()
		f.removeObjects(f.objectAt(0).Key)
		f.deleteRecords(1)
		f.awaitMessage("first_offset=1 last_offset=1")
		f.produce(1)
		f.awaitEvicted()
	})
}

func TestALossIsNamedAndGivenUpOnlyOnRequest(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newTiered(t)
		f.start(vfs.NewMem(), "remote.sweep.interval.ms=100")
		f.create(1, 1, "local.retention.ms=1")
		f.produce(5)
		f.awaitEvicted()
		f.flipBit(1)
		f.awaitMessage("first_offset=1 last_offset=1")
		f.flipBit(1)
		f.awaitMessage("can be read again")

		f.flipBit(2)
		f.awaitMessage("first_offset=2 last_offset=2")
		jobs := client.BucketJobs{Node: f.client.SeedBrokers()[0]}
		verified, err := jobs.Verify(f.ctx(), bucketjob.Verify{})
		require.NoError(t, err)
		if want := []bucketjob.Loss{{Topic: tieredTopic, From: 2, End: 3}}; !slices.Equal(verified.Lost, want) {
			t.Fatalf("%+v", verified)
		}
		f.flipBit(3)
		if _, err := jobs.Verify(f.ctx(), bucketjob.Verify{AcceptLoss: verified.Lost}); err == nil || !strings.Contains(err.Error(), "more is lost") {
			t.Fatal(err)
		}
		f.flipBit(3)
		verified.Lost[0].From = 0 // intact records stay
		if verified, err = jobs.Verify(f.ctx(), bucketjob.Verify{AcceptLoss: verified.Lost}); err != nil || verified.Problems > 0 {
			t.Fatal(verified, err)
		}
		consumer, ctx := f.node.Client(kgo.ConsumeTopics(tieredTopic)), f.ctx()
		for got := []int64{}; !slices.Equal(got, []int64{0, 1, 3, 4}); {
			require.NoError(t, ctx.Err())
			consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, r.Offset) })
		}
	})
}
