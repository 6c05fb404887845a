package nodetest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// neverFlush keeps records that fill no object in the tails.
const neverFlush = "remote.log.copy.interval.ms=8640000000"

// lostCluster is what remains of a cluster: its store, and the newest point.
type lostCluster struct {
	*point.Point
	t     *testing.T
	store *memstore.Store
}

func (c *cluster) lose(store *memstore.Store) lostCluster {
	c.t.Helper()
	c.awaitPoint()
	id := c.Image().Bucket.ID
	c.Stop()
	folder, err := point.List(c.ctx(), store, id)
	require.NoError(c.t, err)
	p, err := point.Read(c.ctx(), store, folder.Points[len(folder.Points)-1].Key)
	require.NoError(c.t, err)
	_, err = p.Write(c.ctx(), store, "") // the node may have stopped before it wrote the object newest
	require.NoError(c.t, err)
	return lostCluster{p, c.t, store}
}

// objectWith returns the data or tail object that has an offset of partition 0.
func (l lostCluster) objectWith(topic string, offset model.Offset) tier.Object {
	t := l.Image.Topics.ByName(topic)
	for o, err := range tier.New(tier.Options{Store: l.store}).Objects(l.t.Context(), t.RemoteOf(0)) {
		require.NoError(l.t, err)
		if offset < o.End {
			return o
		}
	}
	for _, tail := range l.Tails {
		pieces, err := tail.Read(l.t.Context(), l.store)
		require.NoError(l.t, err)
		for _, p := range pieces {
			if p.Topic == t.ID && offset < p.End {
				return tier.Object{Key: tail.Key, Start: p.From, End: p.End}
			}
		}
	}
	l.t.Fatalf("no object has offset %d of %s", offset, topic)
	return tier.Object{}
}

// spoiled returns a copy of the store in which an object is missing, short or flipped.
func (l lostCluster) spoiled(key, how string) *memstore.Store {
	store := l.store.Clone()
	data, err := store.GetAll(l.t.Context(), key, 1<<20)
	require.NoError(l.t, err)
	switch how {
	case "missing":
		err = store.Delete(l.t.Context(), []string{key})
	case "short":
		err = store.Put(l.t.Context(), key, data[:2])
	case "flipped":
		data[len(data)-20] ^= 1
		err = store.Put(l.t.Context(), key, data)
	}
	require.NoError(l.t, err)
	return store
}

// loseThreeTopics loses a cluster whose records have their offsets as values. The topics "long" and "compacted" have nine,
// mostly in data objects. "quiet" has four, the last three in one tail object each.
func loseThreeTopics(t *testing.T) lostCluster {
	store := memstore.New()
	old := startNode(t, store, neverFlush)
	old.kafka.CreateTopic("long", 1, -1)
	old.kafka.CreateTopic("compacted", 1, -1, "cleanup.policy=compact", "min.compaction.lag.ms=3600000")
	old.kafka.CreateTopic("quiet", 1, -1)
	old.awaitPoint()
	for _, topic := range []string{"long", "compacted"} {
		old.kafka.WriteKeyed(topic, long(9)...)
		old.awaitObjects(topic, 3)
	}
	for i := range 4 {
		old.kafka.WriteKeyed("quiet", fmt.Sprint(i))
		old.awaitObjects("quiet", 1)
		old.awaitPoint()
	}
	return old.lose(store)
}

// wantAllBut checks that the three topics have exactly the records that a restore has not reported as lost.
func (c *cluster) wantAllBut(r *bucketjob.Restored) {
	c.t.Helper()
	for i, count := range []int64{9, 9, 4} {
		topic := r.Topics[i]
		var want []string
		for n := range count {
			if !slices.ContainsFunc(r.Lost, func(l bucketjob.Loss) bool { return l.Topic == topic.Name && l.From <= n && n < l.End }) {
				want = append(want, fmt.Sprint(n, "=", n))
			}
		}
		if back := int64(len(want)); topic.Offsets != back || topic.LostOffsets != count-back {
			c.t.Errorf("%+v has %d records", topic, back)
		}
		c.want(topic.Name, fmt.Sprint(strings.Join(want, " "), " next=", count))
	}
}

// offeredTime returns the --at of the last command in an error.
func offeredTime(t *testing.T, err error) time.Time {
	t.Helper()
	wantError(t, err, "newest earlier point that is whole")
	at, err := time.Parse(time.RFC3339, strings.Fields(err.Error()[strings.LastIndex(err.Error(), "--at "):])[1])
	require.NoError(t, err)
	return at
}

func TestARestoreFromADamagedStore(t *testing.T) {
	for topic, offset := range map[string]model.Offset{"long": 3, "compacted": 3, "quiet": 2} {
		for _, how := range []string{"missing", "short", "flipped"} {
			virtual.Run(t, topic+" has an object "+how, func(t *testing.T) {
				lost := loseThreeTopics(t)
				o := lost.objectWith(topic, offset)
				c := startNode(t, lost.spoiled(o.Key, how))
				readAll := how == "flipped" && topic == "long" // no node downloads it
				_, err := c.tryRestore(bucketjob.Restore{DryRun: how != "flipped", ReadAll: readAll})
				wantError(t, err, "topic "+topic+", partition 0, offsets ")
				wantError(t, err, fmt.Sprintf("to %d: %s", o.End-1, o.Key))
				c.restore(bucketjob.Restore{At: offeredTime(t, err), ReadAll: true, DryRun: true})
				_, err = c.tryTakeOver(bucketjob.Restore{SkipDamaged: true, ReadAll: readAll})
				wantError(t, err, "without --take-over")
				r := c.restore(bucketjob.Restore{SkipDamaged: true, ReadAll: readAll})
				if len(r.Lost) != 1 || r.Lost[0].From < int64(o.Start) || r.Lost[0].End != int64(o.End) {
					t.Errorf("%+v is lost of %+v", r.Lost, o)
				}
				c.wantAllBut(r)
			})
		}
		virtual.Run(t, topic+" has no manifest", func(t *testing.T) {
			lost := loseThreeTopics(t)
			c := startNode(t, lost.spoiled(lost.Image.Topics.ByName(topic).RemoteOf(0).Manifest, "missing"))
			r := c.restore(bucketjob.Restore{})
			if len(r.Lost) > 0 || !hasNote(r, "rebuilt", topic+"-0") {
				t.Errorf("%+v", r)
			}
			c.wantAllBut(r)
		})
	}
	for _, how := range []string{"missing", "short", "flipped"} {
		virtual.Run(t, "the point is "+how, func(t *testing.T) {
			lost := loseThreeTopics(t)
			c := startNode(t, lost.spoiled(lost.Key, how))
			_, err := c.tryRestore(bucketjob.Restore{SkipDamaged: true})
			wantError(t, err, lost.Key)
			c.restore(bucketjob.Restore{At: offeredTime(t, err), DryRun: true})
		})
	}
	for name, fault := range map[string]memstore.Fault{"fails": memstore.Fail, "has wrong bytes": memstore.WrongBytes} {
		virtual.Run(t, "each first read "+name, func(t *testing.T) {
			lost := loseThreeTopics(t)
			var seen sync.Map
			store := lost.store.Clone()
			store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
				if _, again := seen.LoadOrStore(call, true); again || !strings.HasPrefix(call.Key, lost.Folder) {
					return memstore.None
				}
				return fault
			})
			c := startNode(t, store)
			r := c.restore(bucketjob.Restore{})
			store.SetHook(nil)
			c.wantAllBut(r)
		})
	}
	virtual.Run(t, "it is resumed", func(t *testing.T) { resume(t, false) })
	virtual.Run(t, "it is resumed after a restart", func(t *testing.T) { resume(t, true) })
}

// refusing is a store that refuses to download some objects. It lets checks of their sizes pass.
type refusing struct {
	objstore.Store
	keys sync.Map
}

func (r *refusing) Get(ctx context.Context, key string, offset int64, into []byte) error {
	if _, refused := r.keys.Load(key); refused && len(into) > 1 {
		return &objstore.RefusedError{Problem: key}
	}
	return r.Store.Get(ctx, key, offset, into)
}

func (r *refusing) GetAll(ctx context.Context, key string, maxBytes int64) ([]byte, error) {
	if _, refused := r.keys.Load(key); refused {
		return nil, &objstore.RefusedError{Problem: key}
	}
	return r.Store.GetAll(ctx, key, maxBytes)
}

// Method: each attempt fails at a later object, and the store refuses what the attempts before it have downloaded.
func resume(t *testing.T, restart bool) {
	lost := loseThreeTopics(t)
	store, disk := &refusing{Store: lost.store.Clone()}, vfs.NewMem()
	start := func() *cluster {
		return through(t, virtual.Start(t, broker.Options{FS: disk, Store: store}, withDefaults(nil)...), store)
	}
	c := start()
	failAt := func(topic string, offset model.Offset) {
		key := lost.objectWith(topic, offset).Key
		store.keys.Store(key, true)
		_, err := c.tryRestore(bucketjob.Restore{})
		wantError(t, err, key)
		store.keys.Delete(key)
		if restart {
			c.Stop()
			c = start()
		}
		c.awaitProblem(survey.RestoreUnfinished)
	}
	failAt("compacted", 3)
	store.keys.Store(lost.objectWith("compacted", 0).Key, true)
	failAt("quiet", 3)
	store.keys.Store(lost.objectWith("compacted", 3).Key, true)
	if !restart { // a log's end does not tell which objects of a run it has
		store.keys.Store(lost.objectWith("quiet", 2).Key, true)
	}
	r := c.restore(bucketjob.Restore{})
	store.keys.Clear()
	c.wantAllBut(r)
	if _, err := disk.Stat(virtual.Dir + "/.restore"); err == nil {
		t.Error("the list of built logs remains")
	}
}

func TestCoordinatorsGoOnWithoutTheirLostRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store, neverFlush, "offsets.topic.num.partitions=1")
		old.kafka.CreateTopic("t", 1, -1)
		old.commitOffset("earlier", "t", 1)
		old.awaitObjects("__consumer_offsets", 1)
		old.awaitPoint()
		ends, err := old.admin.ListEndOffsets(old.ctx(), "__consumer_offsets")
		require.NoError(t, err)
		second := model.Offset(ends["__consumer_offsets"][0].Offset)
		old.commitOffset("earlier", "t", 2)
		old.awaitPoint()
		old.commitOffset("later", "t", 3)
		lost := old.lose(store)

		nodes := virtual.StartCluster(t, brokertest.Logger(t), lost.spoiled(lost.objectWith("__consumer_offsets", second).Key, "missing"),
			withDefaults(nil)...)
		c := through(t, nodes.Nodes[0], nil)
		if r := c.restore(bucketjob.Restore{SkipDamaged: true}); !hasNote(r, "__consumer_offsets", "earlier offsets") {
			t.Errorf("the notes are %q", r.Notes)
		}
		c.wantOffset("earlier", "t", 1)
		c.wantOffset("later", "t", 3)
	})
}

// Two transactions are open at a gap of one offset, which has had the second one's abort marker.
func TestALostMarkerDoesNotCommitAbortedRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store, neverFlush)
		old.kafka.CreateTopic("t", 1, -1)
		old.kafka.WriteKeyed("t", "first")
		old.awaitObjects("t", 1)
		end := func(producer *testclient.Client, how kgo.TransactionEndTry, logEnd int64) {
			require.NoError(t, producer.EndTransaction(old.ctx(), how))
			require.Until(t, "the marker is written", func() bool {
				ends, _ := old.admin.ListEndOffsets(old.ctx(), "t")
				return ends["t"][0].Offset == logEnd
			})
			old.awaitPoint()
		}
		a, b := old.transact("a", "t", "undecided"), old.transact("b", "t", "aborted")
		old.awaitPoint()
		end(b, kgo.TryAbort, 4)
		end(a, kgo.TryAbort, 5)
		end(old.transact("b", "t", "inseparable"), kgo.TryCommit, 7)
		end(old.transact("b", "t", "committed"), kgo.TryCommit, 9)
		lost := old.lose(store)

		c := startNode(t, lost.spoiled(lost.objectWith("t", 3).Key, "missing"))
		r := c.restore(bucketjob.Restore{SkipDamaged: true})
		var named []int64
		for _, l := range r.Lost {
			if l.Topic == "t" {
				named = append(named, l.From, l.End)
			}
		}
		if topic := r.Topics[len(r.Topics)-1]; !slices.Equal(named, []int64{1, 3, 3, 4, 5, 6}) || topic.LostOffsets != 4 || topic.Offsets != 5 {
			t.Errorf("%+v has lost %+v", topic, r.Lost)
		}
		if got := c.read("t"); len(got) != 3 || got[1] != "7=committed" {
			t.Errorf("the topic has %q", got)
		}
	})
}
