package replication

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

func numbered(from, to int) []string {
	var values []string
	for i := from; i < to; i++ {
		values = append(values, fmt.Sprint("record ", i))
	}
	return values
}

func TestFollowersGetWhatTheirLeaderHas(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.create(4, 1, 2, 3)
		for i := range model.Partition(4) {
			c.nodes[1].produce(i, numbered(0, 20)...)
			c.wantIdentical(i, numbered(0, 20))
		}
		// Its followers' consumers see all of that a moment later, without another record.
		for _, n := range c.running() {
			if !c.until(func() bool { return n.partition(3).Offsets().HighWatermark == 20 }) {
				t.Errorf("node %d's high watermark is %d", n.id, n.partition(3).Offsets().HighWatermark)
			}
		}
	})
}

// A follower may apply a topic's creation long before its leader has.
func TestFollowerThatIsAheadIsNotForgotten(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		before := c.current()
		next, delta, err := before.Apply([]meta.Record{
			&meta.TopicRecord{ID: topicID, Name: "t"},
			&meta.PartitionRecord{
				Topic: topicID, Replicas: []model.NodeID{1, 2}, ISR: []model.NodeID{1, 2}, Leader: 1,
			},
		}, before.Index+1)
		require.NoError(t, err)
		c.nodes[2].set.Apply(delta, next)
		sleep(50 * time.Millisecond) // its position has come, and found nothing
		began := time.Now()
		c.nodes[1].set.Apply(delta, next)
		c.nodes[1].produce(0, "a")
		if waited := time.Since(began); waited > 100*time.Millisecond {
			t.Errorf("the first record waited %v for a follower that had been there all the time", waited)
		}
	})
}

func TestFollowerCatchesUpWhenItIsBack(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.create(1, 1, 2, 3)
		c.nodes[1].produce(0, numbered(0, 10)...)
		c.disconnect(3)
		c.nodes[1].produce(0, numbered(10, 30)...)
		if held := len(c.nodes[3].values(0)); held > 10 {
			t.Fatalf("without a connection it has got %d records", held)
		}
		c.connect(3)
		c.awaitIdentical(0)
		c.nodes[1].produce(0, "live")
		if held := c.awaitIdentical(0); len(held) != 31 {
			t.Errorf("%d records", len(held))
		}
	})
}

// It leaves the ISR when it lags too long, and comes back when it has caught up.
func TestFollowerLeavesTheISRAndComesBack(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.create(1, 1, 2, 3)
		c.disconnect(3)
		c.nodes[1].produce(0, "a") // it lags from here on
		c.awaitISR(1, 0, 2)
		c.connect(3)
		c.awaitISR(1, 0, 3)
	})
}

func TestFollowerWithoutAStreamLeavesTheISROfAnIdlePartition(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.create(1, 1, 2, 3)
		<-time.After(time.Hour)
		c.disconnect(3)
		c.awaitISR(1, 0, 2)
		<-time.After(time.Hour)
		if isr := c.current().Topics.ByID(topicID).Partitions[0].ISR; len(isr) != 2 {
			t.Errorf("the ISR is %v", isr)
		}
		c.connect(3)
		c.awaitISR(1, 0, 3)
	})
}

// Records that only a deposed leader has were not acknowledged, and are truncated.
func TestDivergingLogsBecomeOne(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.proposes = false
		c.create(1, 1, 2, 3)
		c.nodes[1].produce(0, numbered(0, 5)...)
		c.awaitIdentical(0) // or 2 might not be the one to elect
		c.disconnect(1)
		for _, v := range numbered(100, 110) {
			_ = c.nodes[1].append(0, v) // nobody else gets it
		}
		c.elect(0, 2)
		c.nodes[2].produce(0, numbered(5, 8)...) // 3 has that, as 1 is not there
		c.connect(1)
		c.wantIdentical(0, numbered(0, 8))
		// And once more, over two leaders: 1 leads again, of what it did not write itself.
		c.disconnect(2)
		_ = c.nodes[2].append(0, "lost")
		c.elect(0, 1)
		c.nodes[1].produce(0, numbered(8, 9)...)
		c.connect(2)
		c.wantIdentical(0, numbered(0, 9))
	})
}

func TestNodeThatCrashesIsAFollowerAgain(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.proposes = false
		c.create(2, 1, 2, 3)
		for i := range model.Partition(2) {
			c.nodes[1].produce(i, numbered(0, 10)...)
			c.awaitIdentical(i) // or 2 might not be the one to elect
		}
		disk := c.crash(1)
		for i := range model.Partition(2) {
			c.elect(i, 2)
			c.nodes[2].produce(i, numbered(10, 20)...)
		}
		c.apply(&meta.RegisterBrokerRecord{ID: 1, Epoch: 2})
		c.connect(1)
		c.start(1, disk)
		for i := range model.Partition(2) {
			c.wantIdentical(i, numbered(0, 20))
		}
		c.nodes[2].produce(0, "live")
		c.awaitIdentical(0)
	})
}

// A follower with an empty disk gets everything; one that lacks what its leader has
// deleted begins where that begins.
func TestFollowerBeginsWhereTheLogBegins(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.proposes = false
		c.create(1, 1, 2)
		c.nodes[1].produce(0, numbered(0, 10)...)
		c.crash(2)
		for _, v := range numbered(10, 20) {
			_ = c.nodes[1].append(0, v)
		}
		c.apply(&meta.VersionRecord{Version: meta.Newest})
		c.apply(&meta.LogStartRecord{Topic: c.nodes[1].partition(0).TopicID(), Start: 8})
		c.apply(&meta.RegisterBrokerRecord{ID: 2, Epoch: 2})
		c.connect(2)
		c.start(2, vfs.NewMem())
		c.wantIdentical(0, numbered(8, 20))
		c.nodes[1].produce(0, "live")
		c.awaitIdentical(0)
	})
}

// Records flow while connections break again and again; all arrive, once.
func TestStreamsThatBreakBeginAgain(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.create(8, 1, 2, 3)
		stop := make(chan struct{})
		go func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				case <-time.After(time.Duration(i%7) * 10 * time.Millisecond):
				}
				id := model.NodeID(2 + i%2)
				c.disconnect(id)
				sleep(time.Duration(i%3) * 5 * time.Millisecond)
				c.connect(id)
			}
		}()
		for round := range 30 {
			for i := range model.Partition(8) {
				c.nodes[1].produce(i, fmt.Sprint("record ", round))
			}
		}
		close(stop)
		synctest.Wait()
		c.connect(2)
		c.connect(3)
		for i := range model.Partition(8) {
			c.wantIdentical(i, numbered(0, 30))
		}
	})
}

// Bytes that change in transit cost a stream its connection, or delay a partition, but lose no
// record.
func TestDamagedFramesAreRefused(t *testing.T) {
	damages := map[string]func(frame []byte){
		"the kind":             func(f []byte) { f[0] = 99 },
		"the length":           func(f []byte) { f[74] = 0xff },
		"the batch":            func(f []byte) { f[len(f)-1] ^= 1 },
		"the batch's length":   func(f []byte) { f[entryHeaderBytes+11]++ },
		"the entry's position": func(f []byte) { f[53]++ },
		"the topic":            func(f []byte) { f[2]++ },
		"the stream":           func(f []byte) { f[33]++ },
	}
	for name, damage := range damages {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 2, func(t *testing.T, c *cluster) {
				c.proposes = false
				c.create(1, 1, 2)
				c.nodes[1].produce(0, "first")
				var done atomic.Bool
				c.setTamper(func(_ link, toFollower bool, frame []byte) {
					if toFollower && len(frame) > entryHeaderBytes && done.CompareAndSwap(false, true) {
						damage(frame)
					}
				})
				_ = c.nodes[1].append(0, "second")
				if !c.until(done.Load) {
					t.Fatal("nothing was sent")
				}
				synctest.Wait()
				c.nodes[1].produce(0, "third")
				c.wantIdentical(0, []string{"first", "second", "third"})
			})
		})
	}
}

func TestDeletedTopicIsForgotten(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.create(4, 1, 2)
		c.nodes[1].produce(2, numbered(0, 3)...)
		c.apply(&meta.RemoveTopicRecord{ID: topicID})
		sleep(time.Second) // what is in flight arrives
		f := c.nodes[1].streams.ends.Load().leading[2][0]
		f.mu.Lock()
		if len(f.mu.partitions) > 0 || f.mu.bytes > 0 || len(f.mu.early) > 0 {
			t.Errorf("%d partitions with %d bytes, and %d early positions are kept", len(f.mu.partitions), f.mu.bytes, len(f.mu.early))
		}
		f.mu.Unlock()
		for _, n := range c.running() {
			for leader, u := range n.streams.ends.Load().upstreams {
				in := u.ends[0]
				if queued := len(in.out.mu.order) + len(in.out.mu.newest); queued > 0 {
					t.Errorf("node %d has %d messages for node %d", n.id, queued, leader)
				}
			}
		}
		c.create(4, 2, 1) // of the same name
		c.nodes[2].produce(2, "again")
		c.wantIdentical(2, []string{"again"})
	})
}

// When a leadership ends, bytes that followers have not acknowledged leave the window: they
// would count against the other partitions for ever.
func TestWindowIsGivenBackWhenLeadershipEnds(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.proposes = false
		c.create(2, 1, 2)
		c.nodes[1].produce(0, "first")
		var deaf atomic.Bool
		deaf.Store(true)
		c.setTamper(func(_ link, toFollower bool, frame []byte) {
			for at := 0; !toFollower && deaf.Load() && at < len(frame); at += entryHeaderBytes {
				if frame[at] == byte(replica.Ack) {
					clear(frame[at+46 : at+54]) // that it has anything
				}
			}
		})
		_ = c.nodes[1].append(0, "unacknowledged")
		window := func() int {
			f := c.nodes[1].streams.ends.Load().leading[2][0]
			f.mu.Lock()
			defer f.mu.Unlock()
			return f.mu.bytes
		}
		if !c.until(func() bool { return window() > 0 && len(c.nodes[2].values(0)) == 2 }) {
			t.Fatal("nothing is in flight")
		}
		c.elect(0, 2)
		deaf.Store(false)
		if bytes := window(); bytes != 0 {
			t.Errorf("%d bytes of a partition that it no longer leads count as in flight", bytes)
		}
		c.nodes[2].produce(0, "by the other")
		c.awaitIdentical(0)
	})
}

// Goal: a partition that has much to catch up with does not hold up active ones. Method: one of
// 64 lacks 20 MB. Meanwhile each of the others gets a record, which has to be in one of the next
// frames.
func TestLivePartitionsPassOneThatCatchesUp(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		c.proposes = false
		const partitions, behind = 64, 7
		c.create(partitions, 1, 2)
		for i := range model.Partition(partitions) {
			c.nodes[1].produce(i, "first")
		}
		c.disconnect(2)
		large := strings.Repeat("x", 200<<10)
		for range 100 {
			_ = c.nodes[1].append(behind, large)
		}
		var started, appended atomic.Bool
		var frames atomic.Int32 // since all are appended
		var passed sync.Map     // partition → frame
		c.setTamper(func(_ link, toFollower bool, frame []byte) {
			if !toFollower || len(frame) <= entryHeaderBytes {
				return
			}
			started.Store(true)
			n := int32(0)
			if appended.Load() {
				n = frames.Add(1)
			}
			for rest := frame; len(rest) > 0; {
				e, after, err := nextEntry(rest)
				if err != nil {
					t.Error(err)
					return
				}
				if len(e.batches) > 0 && e.partition != behind {
					passed.Store(e.partition, n)
				}
				rest = after
			}
		})
		c.connect(2)
		for !started.Load() {
			sleep(time.Microsecond)
		}
		var pending []partition.Pending
		for i := range model.Partition(partitions) {
			if i != behind {
				pending = append(pending, c.nodes[1].append(i, "live"))
			}
		}
		appended.Store(true)
		for _, p := range pending {
			c.awaitAck(p)
		}
		for i := range model.Partition(partitions) {
			if n, ok := passed.Load(i); i != behind && (!ok || n.(int32) > 3) {
				t.Errorf("partition %d had to wait for %v frames", i, n)
			}
		}
		c.awaitIdentical(behind)
	})
}
