package nodetest_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// segmented is a cluster whose topic t has four segments of three batches, with one record each.
type segmented struct {
	*virtual.Cluster
	t      *testing.T
	client *testclient.Client
	end    int
}

func newSegmented(t *testing.T, store objstore.Store, replicas []int32, topicSettings ...string) *segmented {
	logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	c := &segmented{Cluster: virtual.StartCluster(t, logger, store, "log.scrub.interval.ms=2000", "remote.storage.lag.max.ms=1000"), t: t}
	c.client = c.Client(testclient.Prompt()...)
	c.client.EnsureTopicOn("t", [][]int32{replicas}, append(topicSettings, "segment.ms=1000")...)
	for range 4 {
		time.Sleep(1100 * time.Millisecond)
		c.write(3)
	}
	time.Sleep(time.Second)
	return c
}

func recordText(offset int) []byte { return fmt.Appendf(nil, "record %02d", offset) }

func (c *segmented) write(n int) {
	c.t.Helper()
	for range n {
		c.client.Send(&kgo.Record{Topic: "t", Key: fmt.Append(nil, c.end), Value: recordText(c.end)})
		c.end++
	}
}

func segmentAt(base int) string { return fmt.Sprintf("%s/t-0/%020d.log", virtual.Dir, base) }

func (c *segmented) flip(node, offset int) {
	disk, path := c.Nodes[node-1].Disk, segmentAt(offset/3*3)
	data, err := vfs.ReadFile(disk, path, 1<<20)
	require.NoError(c.t, err)
	f, err := disk.OpenReadWrite(path)
	require.NoError(c.t, err)
	_, err = f.WriteAt([]byte("R"), int64(bytes.Index(data, recordText(offset))))
	require.NoError(c.t, errors.Join(err, f.Close()))
}

func (c *segmented) remove(base int, nodes ...int) {
	for _, node := range nodes {
		require.NoError(c.t, c.Nodes[node-1].Disk.Remove(segmentAt(base)))
	}
}

// faults returns the reasons of a node's alarms that make the cluster unhealthy.
func (c *segmented) faults(node int) (reasons string) {
	for _, a := range c.Nodes[node-1].Alarms() {
		if a.Kind.Fault() {
			reasons += a.Reason
		}
	}
	return reasons
}

func (c *segmented) awaitFault(text string, nodes ...int) {
	c.t.Helper()
	for _, node := range nodes {
		require.Eventually(c.t, func() error {
			if got := c.faults(node); !strings.Contains(got, text) || text == "" && got != "" {
				return fmt.Errorf("node %d has the alarms %q, want %q", node, got, text)
			}
			return nil
		})
	}
}

// awaitWhole waits until the nodes have all records in their files, and no alarm.
func (c *segmented) awaitWhole(nodes ...int) {
	c.t.Helper()
	for _, node := range nodes {
		require.Until(c.t, fmt.Sprintf("node %d has all records", node), func() bool {
			var all []byte
			for _, path := range virtual.Glob(c.Nodes[node-1].Disk, virtual.Dir+"/t-0/*.log") {
				data, _ := vfs.ReadFile(c.Nodes[node-1].Disk, path, 1<<30) // it may just have been replaced
				all = append(all, data...)
			}
			return bytes.Count(all, []byte("record ")) == c.end
		})
	}
	c.awaitFault("", nodes...)
}

func (c *segmented) wantSetAside(node, segments int) {
	c.t.Helper()
	if got := virtual.Glob(c.Nodes[node-1].Disk, virtual.Dir+"/t-0.*-damaged/*.log"); len(got) != segments {
		c.t.Errorf("node %d has set aside %v, want %d segments", node, got, segments)
	}
}

// wantServed checks that a consumer gets all offsets from one on, except some.
func (c *segmented) wantServed(from int, except ...int) {
	c.t.Helper()
	consumer := c.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(int64(from))}}))
	defer consumer.Close()
	next := from
	consumer.ReadUntil(func() bool { return next >= c.end }, func(r *kgo.Record) {
		for slices.Contains(except, next) {
			next++
		}
		if int(r.Offset) != next || !bytes.Equal(r.Value, recordText(next)) {
			c.t.Fatalf("got %q at offset %d, want offset %d", r.Value, r.Offset, next)
		}
		next++
	})
}

func (c *segmented) trim(start int64) {
	c.t.Helper()
	var before kadm.Offsets
	before.AddOffset("t", 0, start, -1)
	require.Eventually(c.t, func() error {
		results, err := c.client.Admin.DeleteRecords(c.t.Context(), before)
		return errors.Join(err, results.Error())
	})
}

// failReads restarts a node on a disk that cannot read a segment while the result is set.
func (c *segmented) failReads(node, base int) *atomic.Bool {
	failing := new(atomic.Bool)
	c.Stop(node)
	c.Nodes[node-1].Disk = vfs.NewFaulty(c.Nodes[node-1].Disk, func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Name == segmentAt(base) && failing.Load() {
			return syscall.EIO
		}
		return nil
	})
	c.Start(node)
	return failing
}

// No replica has a whole copy of the second segment, nor of the active one.
func TestReplicasRepairEachOtherBatchByBatch(t *testing.T) {
	for _, policy := range []string{"delete", "compact"} {
		virtual.Run(t, policy, func(t *testing.T) {
			c := newSegmented(t, nil, []int32{1, 2, 3}, "cleanup.policy="+policy)
			for node := 1; node <= 3; node++ {
				c.flip(node, 2+node)
				c.flip(node, 8+node)
			}
			c.wantServed(0)
			c.write(1)
			c.awaitWhole(1, 2, 3)
			for node := 1; node <= 3; node++ {
				c.wantSetAside(node, 2)
			}
		})
	}
}

func TestSegmentsThatAreMissingAtAStartAreCopiedAlone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, nil, []int32{1, 2})
		c.Stop(1, 2, 3)
		c.remove(0, 1)
		c.remove(6, 1)
		c.remove(3, 2)
		c.remove(9, 2) // the active one
		c.Start(1, 2, 3)
		c.write(1)
		c.awaitWhole(1, 2)
		c.wantServed(0)
		c.wantSetAside(1, 0)
		c.wantSetAside(2, 0)
	})
}

func TestARemovedActiveSegmentIsCopiedAlone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, nil, []int32{1, 2, 3})
		c.Stop(1, 2, 3) // for a recovery point
		c.Start(1, 2, 3)
		c.remove(9, 1)
		c.write(1)
		c.awaitWhole(1, 2, 3)
		c.wantServed(0)
		c.wantSetAside(1, 0)
	})
}

func TestRecordsThatAllReplicasLackAreReportedAndWritesGoOn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const lost = "offsets 3 to 5 are lost"
		c := newSegmented(t, nil, []int32{1, 2, 3})
		c.Stop(3)
		c.remove(3, 1, 2)
		c.awaitFault("waits for node 3", 1, 2)
		c.write(1)
		c.wantServed(6)

		require.NoError(t, c.Nodes[2].Disk.RemoveAll(virtual.Dir+"/t-0")) // it has to copy the log, with its gap
		c.Start(3)
		c.awaitFault(lost, 1, 2, 3)
		c.Stop(1)
		c.write(1)
		c.wantServed(0, 3, 4, 5)
		c.Start(1)
		c.awaitFault(lost, 1)

		c.trim(6)
		c.awaitFault("", 1, 2, 3)
	})
}

// The second trim ends inside the damaged segment.
func TestAnOnlyReplicaReportsItsDamageUntilThatIsTrimmed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, nil, []int32{1})
		c.remove(0, 1)
		c.flip(1, 7)
		c.awaitFault("2 segments are damaged", 1)
		c.write(1)
		c.Stop(1)
		c.Start(1)
		c.awaitFault("offsets 0 to 2 cannot be read", 1)
		if remedy := c.Nodes[0].Alarms()[0].Remedy; !strings.Contains(remedy, "chronik log repair") || !strings.Contains(remedy, "--before 3") {
			t.Errorf("the remedy is %q", remedy)
		}
		c.trim(3)
		c.awaitFault("offsets 7 to 7 cannot be read", 1)
		c.trim(8)
		c.awaitFault("", 1)
		c.wantServed(8)
	})
}

// The other replicas have compacted the segment too, but have their own files.
func TestACompactedSegmentIsRepaired(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, nil, []int32{1, 2, 3}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01")
		for range 2 {
			time.Sleep(1100 * time.Millisecond)
			c.client.Send(&kgo.Record{Topic: "t", Key: []byte("1"), Value: recordText(c.end)})
			c.end++
		}
		has := func(offset int) bool {
			data, _ := vfs.ReadFile(c.Nodes[0].Disk, segmentAt(0), 1<<20) // it may be missing
			return bytes.Contains(data, recordText(offset))
		}
		time.Sleep(time.Minute)
		if has(1) || !has(2) {
			t.Fatal("the first segment is not compacted")
		}
		c.remove(0, 1)
		require.Until(t, "the segment is back", func() bool { return has(2) })
		c.awaitFault("", 1)
		c.wantServed(0, 1)
		c.wantSetAside(1, 0)
	})
}

func TestLostRecordsComeBackWithTheirFile(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, nil, []int32{1, 2, 3})
		saved, err := vfs.ReadFile(c.Nodes[1].Disk, segmentAt(0), 1<<20)
		require.NoError(t, err)
		c.remove(0, 1, 2, 3)
		c.awaitFault("offsets 0 to 2 are lost", 1, 2, 3)
		c.Stop(2)
		require.NoError(t, vfs.WriteFile(c.Nodes[1].Disk, segmentAt(0), saved))
		c.Start(2)
		c.awaitWhole(1, 2, 3)
	})
}

func TestTheObjectStoreRepairsWhatAllReplicasLack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, memstore.New(), []int32{1, 2}, "remote.storage.enable=true", "local.retention.ms=3600000")
		require.Until(t, "the store has the first segment", func() bool { return c.remoteEnd() >= 3 })
		c.remove(0, 1, 2)
		c.awaitWhole(1, 2)
	})
}

func (c *segmented) remoteEnd() int {
	return int(c.Nodes[0].Image().Topics.ByName("t").RemoteOf(0).End)
}

// The error stays with the path, so the repaired file has it too.
func TestALeaderThatCannotReadASegmentHandsOver(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, nil, []int32{1, 2, 3})
		failing := c.failReads(1, 3)
		require.Until(t, "node 1 leads", func() bool {
			_, _ = c.client.Admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil) // it is repeated
			return c.Nodes[0].Image().Topics.ByName("t").Partitions[0].Leader == 1
		})
		c.Stop(3)
		require.NoError(t, c.Nodes[2].Disk.RemoveAll(virtual.Dir+"/t-0"))
		failing.Store(true)
		c.Start(3)
		c.write(1)
		c.awaitWhole(3)
		c.wantServed(0)
		time.Sleep(time.Minute)
		c.awaitFault("cannot read the repaired file either", 1)
		c.wantSetAside(1, 1)
		failing.Store(false)
		c.awaitWhole(1)
	})
}

func TestReadErrorsOnAllReplicasLoseNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newSegmented(t, nil, []int32{1, 2})
		first, second := c.failReads(1, 3), c.failReads(2, 3)
		first.Store(true)
		second.Store(true)
		c.awaitFault("no replica can read them", 1, 2)
		c.write(1)
		first.Store(false)
		second.Store(false)
		c.awaitWhole(1, 2)
		c.wantServed(0)
	})
}
