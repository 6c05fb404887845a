package nodetest_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/bucket/tiering"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

const (
	inDoubtLine    = "The object store is in doubt"
	notEvictedLine = "Copied records stay on the disks"
)

// copyFirstSegment fills the first segment, and waits for its copy.
func (f *tiered) copyFirstSegment() {
	f.t.Helper()
	f.produce(12)
	f.await("a copy of the first segment", func() bool { return f.remote().End >= 10 })
}

func (f *tiered) expectNoEviction(line string) {
	f.t.Helper()
	f.await(line, func() bool { return f.log.Count(line) > 0 })
	if start := f.remote().LocalStart; start != 0 {
		f.t.Fatalf("the records below %d are evicted", start)
	}
}

func TestOnlyWhatWasReadBackIsEvicted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startOne(t)
		f.copyFirstSegment()
		f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpGet && strings.HasSuffix(call.Key, ".data") {
				return memstore.Fail
			}
			return memstore.None
		})
		f.alter("local.retention.ms=1")
		f.expectNoEviction(notEvictedLine)
		f.store.SetHook(nil)
		f.awaitEvicted()
	})
}

func TestAFullDiskEvictsNothingInDoubt(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, disk := newTiered(t), &shrinkingDisk{FS: vfs.NewMem()}
		f.start(disk, "log.dir.reserve.bytes=-1")
		f.create(1, 1)
		f.client.CreateTopic("deleted", 1, 1)
		_, err := f.admin.DeleteTopic(f.ctx(), "deleted")
		require.NoError(t, err)
		f.copyFirstSegment()
		require.NoError(t, f.store.Delete(f.ctx(), []string{tiering.MarkerKey(f.node.Image().Bucket.ID)}))
		disk.short.Store(true)
		f.await("the purge that follows the eviction", func() bool {
			f.produce(1) // a write has the space checked
			return f.node.Image().SoftDeleted.Len() == 0
		})
		f.expectNoEviction(inDoubtLine)
	})
}

// startThree starts a cluster whose nodes all have a copied segment.
func startThree(t *testing.T) (*tiered, *virtual.Cluster) {
	f := newTiered(t)
	c := virtual.StartCluster(t, f.logger(), f.store, nodeSettings("auto.leader.rebalance.enable=false")...)
	f.node = c.Nodes[0]
	f.connect(f.node.Client)
	f.create(1, 3)
	f.copyFirstSegment()
	f.await("the segment on node 3", func() bool { return len(f.segments(c.Nodes[2])) > 1 })
	return f, c
}

func TestANodeWithACopyOfTheBucketKeepsItsRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f, c := startThree(t)
		c.Stop(3)
		c.Stores[2] = f.store.Clone()
		c.Start(3)
		f.await("the doubt", func() bool { return f.log.Count("node 3 does not see what") > 0 })
		f.alter("local.retention.ms=1")
		f.expectNoEviction(notEvictedLine)

		c.Stop(3)
		f.produce(1) // node 3 will have to start over
		f.awaitEvicted()
		// After two evictions the first copy would show its age. Only a probe can tell this one from the bucket.
		c.Stores[2] = f.store.Clone()
		for range 2 { // the second start finds the new log start on the disk
			before := f.log.Count("what node 3 writes")
			c.Start(3)
			f.await("the doubt of node 3", func() bool { return f.log.Count("what node 3 writes") > before })
			c.Stop(3)
			if segments := f.segments(c.Nodes[2]); !slices.Contains(segments, 0) {
				t.Fatalf("node 3 has the segments %v", segments)
			}
		}
		c.Stores[2] = f.store
		c.Start(3)
		f.await("the removal", func() bool { return !slices.Contains(f.segments(c.Nodes[2]), 0) })
	})
}

func TestANodeWithoutTheStoreKeepsOnlyItsOwnRecords(t *testing.T) {
	for _, store := range []string{"failing", "unmounted"} {
		virtual.Run(t, store, func(t *testing.T) {
			f, c := startThree(t)
			c.Stop(3)
			c.Stores[2] = memstore.New()
			if store == "failing" {
				c.Stores[2] = f.store.View(always(memstore.Fail))
			}
			c.Start(3)
			f.await("a full ISR", func() bool { return len(f.topic().Partitions[0].ISR) == 3 })
			f.alter("local.retention.ms=1")
			f.awaitEvicted()
			f.await("the removal", func() bool { return !slices.Contains(f.segments(c.Nodes[1]), 0) })
			f.await("the warning of node 3", func() bool { return f.log.Count("This node keeps old segments") > 0 })
			if segments := f.segments(c.Nodes[2]); !slices.Contains(segments, 0) {
				t.Fatalf("node 3 has the segments %v", segments)
			}
		})
	}
}

// evictWhileNode3IsDown starts a cluster, stops node 3, and evicts all records. Node 3 will have to start over.
func evictWhileNode3IsDown(t *testing.T) (*tiered, *virtual.Cluster) {
	f, c := startThree(t)
	c.Stop(3)
	f.produce(1)
	f.alter("local.retention.ms=1")
	f.awaitEvicted()
	return f, c
}

func TestAReplicaCatchesUpWhileTheStoreIsDown(t *testing.T) {
	for _, store := range []string{"intact", "damaged", "damaged and refusing"} {
		virtual.Run(t, store, func(t *testing.T) {
			f, c := evictWhileNode3IsDown(t)
			if store != "intact" {
				f.removeObjects(f.objectAt(3).Key)
			}
			f.breakStore(memstore.Fail)
			c.Start(3)
			f.await("a full ISR", func() bool {
				return len(f.topic().Partitions[0].ISR) == 3 && !slices.Contains(f.segments(c.Nodes[2]), 0)
			})
			setAside := func(kind string) bool {
				return len(virtual.Glob(c.Nodes[2].Disk, virtual.Dir+"/*-"+kind+"/*.log")) > 0
			}
			if !setAside("unconfirmed") {
				t.Fatal("node 3 has deleted its records")
			}
			if store == "damaged" {
				c.Stop(3)
				c.Start(3)
			}
			refusing := store == "damaged and refusing"
			f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
				if refusing && isLogWrite(call) {
					return memstore.Fail
				}
				return memstore.None
			})
			f.await("the end of the wait", func() bool { return !setAside("unconfirmed") })
			if setAside("diverged") != refusing {
				t.Errorf("node 3 keeps its records for ever: %t", !refusing)
			}
			if !refusing {
				f.checkRemote(0)
			}
		})
	}
}

// The store passes the check of its folder, and then does not deliver the records that the replica has to find there.
func TestAReplicaCatchesUpWhileItsRecordsCannotBeReadBack(t *testing.T) {
	for name, fault := range map[string]memstore.Fault{"failing": memstore.Fail, "hanging": memstore.Hang} {
		virtual.Run(t, name, func(t *testing.T) {
			f, c := evictWhileNode3IsDown(t)
			f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
				if call.Op == objstore.OpGet && strings.HasSuffix(call.Key, ".data") {
					return fault
				}
				return memstore.None
			})
			c.Start(3)
			f.await("a full ISR", func() bool { return len(f.topic().Partitions[0].ISR) == 3 })
			setAside := func() bool { return len(virtual.Glob(c.Nodes[2].Disk, virtual.Dir+"/*-unconfirmed/*.log")) > 0 }
			if !setAside() {
				t.Fatal("node 3 has deleted its records")
			}
			f.store.SetHook(nil)
			f.await("the confirmation", func() bool { return !setAside() })
		})
	}
}

func TestAReturningReplicaSavesWhatTheStoreHasLost(t *testing.T) {
	for _, store := range []string{"writable", "refusing"} {
		virtual.Run(t, store, func(t *testing.T) {
			f, c := evictWhileNode3IsDown(t)
			for o, err := range f.bucket().Objects(f.ctx(), f.remote()) {
				require.NoError(t, err)
				if o.End < 6 {
					require.NoError(t, f.store.Delete(f.ctx(), []string{o.Key}))
				}
			}
			f.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
				if store == "refusing" && isLogWrite(call) {
					return memstore.Fail
				}
				return memstore.None
			})
			c.Start(3)
			f.await("the removal", func() bool { return !slices.Contains(f.segments(c.Nodes[2]), 0) })
			kept := virtual.Glob(c.Nodes[2].Disk, virtual.Dir+"/*-diverged/00000000000000000000.log")
			if (len(kept) == 0) != (store == "writable") {
				t.Errorf("node 3 has set aside %v", kept)
			}
			if store == "writable" {
				f.checkRemote(0)
			}
		})
	}
}
