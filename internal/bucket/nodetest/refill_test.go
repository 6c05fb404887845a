package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	chronik "github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
	"github.com/chronik/chronik/internal/tools/cli/logfile/repair"
)

func failAll(context.Context, memstore.Call) memstore.Fault { return memstore.Fail }

// logDir is the log directory of a soleNode.
const logDir = "/logs"

// soleNode is a single node whose topic t has "first" in its remote log, and "second" and "third" in two tail objects.
type soleNode struct {
	*virtual.Node
	t     *testing.T
	store *memstore.Store
	disk  vfs.FS
}

func newSoleNode(t *testing.T, policy string, more ...string) *soleNode {
	n := &soleNode{t: t, store: memstore.New(), disk: vfs.NewMem()}
	n.start(more...)
	n.Client().CreateTopic("t", 1, 1, "cleanup.policy="+policy)
	n.Client(testclient.Prompt()...).WriteUnique("t", "first")
	awaitEach(t, n.store, "t", func(p point.Partition) bool { return p.From == 1 })
	n.writeToTail(n.Client(testclient.Prompt()...), "second")
	n.writeToTail(n.Client(testclient.Prompt()...), "third")
	return n
}

func (n *soleNode) start(more ...string) {
	n.Node = virtual.Start(n.t, broker.Options{FS: n.disk, Store: n.store}, settings(append(more, never, "log.dirs="+logDir)...)...)
}

func (n *soleNode) writeToTail(client *testclient.Client, value string) {
	awaitCommitted(n.t, n.Node, awaitCut(n.t, n.store, "t", client.WriteUnique("t", value)+1))
}

func awaitCommitted(t *testing.T, b *virtual.Node, p *point.Point) {
	require.Eventually(t, func() error {
		if b.Image().Bucket.Newest.Time < p.Time {
			return errors.New("the point is not committed")
		}
		return nil
	})
}

// loseDisk stops the node, empties its log directory, and declares that lost.
func (n *soleNode) loseDisk() {
	n.Stop()
	require.NoError(n.t, errors.Join(n.disk.RemoveAll(logDir), n.disk.MkdirAll(logDir)))
	virtual.ReplaceInFile(n.t, n.disk, virtual.Dir+"/"+datadir.MetaFile, logDir, "lost")
}

// deleteObjects deletes the objects that have a text in their key or content.
func (n *soleNode) deleteObjects(text string) {
	require.NoError(n.t, n.store.Delete(n.t.Context(), slices.DeleteFunc(n.store.Keys(), func(key string) bool {
		data, _ := n.store.GetAll(n.t.Context(), key, 1<<20)
		return !strings.Contains(key+string(data), text)
	})))
}

// awaitAlarm waits until a node says that a replica is closed for the given reason.
func awaitAlarm(t *testing.T, b *virtual.Node, reason string) {
	t.Helper()
	node := b.Client().SeedBrokers()[0]
	require.Eventually(t, func() error {
		answer, err := nodeinfo.Request{Machine: true}.Send(t.Context(), node)
		if err != nil {
			return err
		}
		alarms := nodeinfo.ParseReport(answer).Machine.Alarms
		if !slices.ContainsFunc(alarms, func(a nodeinfo.Alarm) bool { return a.Closed && strings.Contains(a.Reason, reason) }) {
			return fmt.Errorf("the alarms are %+v", alarms)
		}
		return nil
	})
}

// wantRecords is wantReadable, and waits for a point that covers the records.
func wantRecords(t *testing.T, b *virtual.Node, store *memstore.Store, want string) {
	t.Helper()
	end := wantReadable(t, b, want)
	awaitEach(t, store, "t", func(p point.Partition) bool { return p.Cut >= end })
}

// wantReadable writes "new", compares the committed records with their offsets, and returns the log end.
func wantReadable(t *testing.T, b *virtual.Node, want string) model.Offset {
	t.Helper()
	client := b.Client(testclient.Prompt(kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	end := client.WriteUnique("t", "new") + 1
	var got string
	client.ReadUntil(func() bool { return strings.HasSuffix(got, "new") }, func(r *kgo.Record) { got += fmt.Sprintf(" %d:%s", r.Offset, r.Value) })
	if !strings.HasPrefix(got, " "+want) || strings.Count(got[min(len(want)+1, len(got)):], ":") > 1 {
		t.Fatalf("got%s, want %s", got, want)
	}
	return end
}

func eachPolicy(t *testing.T, test func(t *testing.T, policy string)) {
	for _, policy := range []string{"delete", "compact"} {
		virtual.Run(t, policy, func(t *testing.T) { test(t, policy) })
	}
}

func TestALostDiskIsRefilledOnceTheStoreIsBack(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy string) {
		n := newSoleNode(t, policy)
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, 2, -1)
		require.NoError(t, n.Client().Admin.CommitAllOffsets(t.Context(), "g", offsets))
		n.writeToTail(n.Client(testclient.Prompt()...), "fourth")
		n.loseDisk()
		n.store.SetHook(failAll)
		n.start()
		awaitAlarm(t, n.Node, "waits to get")
		n.Stop() // a restart does not end the wait
		n.start()
		awaitAlarm(t, n.Node, "waits to get")
		n.store.SetHook(nil)
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 3:fourth 1000000004:new")
		require.Eventually(t, func() error {
			if got, err := n.Client().Admin.FetchOffsets(t.Context(), "g"); got["t"][0].At != 2 {
				return fmt.Errorf("the group has %v: %w", got, err)
			}
			return nil
		})
	})
}

func TestARefillGivesUpOnlyWhatIsLostAndOnlyWhenAllowed(t *testing.T) {
	for lost, want := range map[string]string{
		"second": "0:first 2:third 1000000003:new", "third": "0:first 1:second 1000000003:new",
		"first": "1:second 2:third 1000000003:new", "/points/": "0:first 1000000001:new",
	} {
		virtual.Run(t, lost, func(t *testing.T) {
			n := newSoleNode(t, "compact")
			n.loseDisk()
			n.deleteObjects(lost)
			n.start()
			awaitAlarm(t, n.Node, "waits to get")
			_, err := n.Client().Admin.AlterBrokerConfigs(t.Context(),
				[]kadm.AlterConfig{{Name: "remote.log.refill.timeout.ms", Value: new("0")}})
			require.NoError(t, err)
			wantRecords(t, n.Node, n.store, want)
		})
	}
}

func TestARefillNeedsNoManifest(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "compact")
		root := n.Image().Topics.ByName("t").RemoteOf(0).Manifest
		n.loseDisk()
		require.NoError(t, n.store.Delete(t.Context(), []string{root}))
		n.start()
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 1000000003:new")
	})
}

func TestRecordsWrittenAfterGivingUpOutliveAnOlderPoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete")
		n.loseDisk()
		n.store.SetHook(failAll)
		n.start("remote.log.refill.timeout.ms=0")
		n.Client(testclient.Prompt()...).WriteUnique("t", "kept")
		n.Stop()
		n.store.SetHook(nil)
		logger, lines := newLog(t)
		n.Node = virtual.Start(t, broker.Options{FS: n.disk, Logger: logger, Store: n.store}, settings(never, "log.dirs="+logDir)...)
		wantRecords(t, n.Node, n.store, "0:first 1000000001:kept 1000000002:new")
		require.Until(t, "the loss is named", func() bool { return lines.Count("has gone on without records") > 0 })
	})
}

func TestACompactedLogOutlastsAnAbsentStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "compact")
		n.loseDisk()
		store, down, unmounted := n.store, memstore.New(), memstore.New()
		down.SetHook(failAll)
		for _, n.store = range []*memstore.Store{down, unmounted} {
			n.start("remote.log.refill.timeout.ms=0")
			awaitAlarm(t, n.Node, "cannot go on without its copy")
			n.Stop()
		}
		n.store = store
		n.start()
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 1000000003:new")
	})
}

func TestAShortenedLogWaitsForTheStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete")
		n.Stop()
		old := virtual.CopyDir(t, vfs.NewMem(), n.disk, logDir)
		n.start()
		n.writeToTail(n.Client(testclient.Prompt()...), "fourth")
		n.Stop()
		virtual.CopyDir(t, n.disk, old, logDir)
		n.store.SetHook(failAll)
		n.start()
		awaitAlarm(t, n.Node, "waits to get")
		n.store.SetHook(nil)
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 3:fourth 1000000004:new")
	})
}

func TestARestoredClusterRefillsBeforeItsFirstPoint(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy string) {
		n := newSoleNode(t, policy)
		n.Stop()
		n.disk = vfs.NewMem()
		n.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpPut && (strings.Contains(call.Key, "/logs/") || strings.Contains(call.Key, "/tails/")) {
				return memstore.Fail
			}
			return memstore.None
		})
		n.start()
		jobs := chronik.BucketJobs{Node: n.Client().SeedBrokers()[0]}
		_, err := jobs.Restore(brokertest.Context(t), bucketjob.Restore{From: virtual.StoreURL})
		require.NoError(t, err)
		n.loseDisk()
		n.start()
		if next := n.Client(testclient.Prompt()...).WriteUnique("t", "new"); next != 3+storage.SkippedOffsets {
			t.Errorf("the log goes on at %d", next)
		}
	})
}

func TestARefillKeepsTheOutcomesOfTransactions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete")
		client := n.Client(testclient.Prompt(kgo.TransactionalID("x"), kgo.TransactionTimeout(10*time.Minute))...)
		for _, value := range []string{"aborted", "committed", "open"} {
			require.NoError(t, client.BeginTransaction())
			n.writeToTail(client, value)
			if value != "open" {
				require.NoError(t, client.EndTransaction(t.Context(), value == "committed"))
			}
		}
		n.loseDisk()
		n.start()
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 5:committed")
	})
}

// The open transaction keeps the others' markers out of the remote log, and there is no point.
func TestARefillTakesLostMarkersFromTheRemoteLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := &soleNode{t: t, store: memstore.New(), disk: vfs.NewMem()}
		n.start("remote.storage.lag.max.ms=-1")
		n.Client().CreateTopic("t", 1, 1)
		var clients []*testclient.Client
		for i, value := range []string{"committed", "aborted", "open"} {
			clients = append(clients, n.Client(testclient.Prompt(kgo.TransactionalID(value))...))
			require.NoError(t, clients[i].BeginTransaction())
			clients[i].WriteUnique("t", value)
		}
		require.NoError(t, clients[1].EndTransaction(t.Context(), kgo.TryAbort))
		require.NoError(t, clients[1].BeginTransaction())
		clients[1].WriteUnique("t", "after the marker")
		require.NoError(t, clients[0].EndTransaction(t.Context(), kgo.TryCommit))
		require.Eventually(t, func() error {
			if end := n.Image().Topics.ByName("t").RemoteOf(0).End; end != 2 {
				return fmt.Errorf("the remote log ends at %d", end)
			}
			return nil
		})
		n.loseDisk()
		n.start()
		wantRecords(t, n.Node, n.store, "0:committed 1000000004:new")
	})
}

func TestARefillLeavesALargeRemoteLogInTheStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete", "log.segment.bytes=1048576")
		client := n.Client(testclient.Prompt()...)
		for range 20 {
			client.Write("t", strings.Repeat("x", 900<<10))
		}
		awaitEach(t, n.store, "t", func(p point.Partition) bool { return p.From >= 22 }) // the active segment may be copied ahead of a point
		n.writeToTail(client, "last")
		n.loseDisk()
		n.start()
		next := n.Client(testclient.Prompt()...).WriteUnique("t", "new")
		if topic := n.Image().Topics.ByName("t"); next != 24+storage.SkippedOffsets || topic.StartOf(0) != 0 || topic.RemoteOf(0).LocalStart < 22 {
			t.Errorf("the log goes on at %d, and has %+v", next, topic.RemoteOf(0))
		}
	})
}

// The store lacks "late", and is down at the start that precedes it.
func TestARepairedLogGetsItsLostRecordsBack(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy string) {
		n := newSoleNode(t, policy)
		dir, want := logDir+"/t-0", "0:first 1:second 2:third"
		for i, lost := range []string{"third", "first", "directory"} {
			n.store.SetHook(failAll)
			n.Stop()
			n.start()
			n.Client(testclient.Prompt()...).WriteUnique("t", fmt.Sprint("late", i))
			n.Stop()
			n.store.SetHook(nil)
			if lost == "directory" {
				require.NoError(t, n.disk.RemoveAll(dir))
			} else {
				virtual.ReplaceInFile(n.t, n.disk, dir+"/00000000000000000000.log", lost, "XXXXX")
				want += fmt.Sprintf(" %d:late%d", 3+2*i, i)
			}
			_, err := repair.Run(t.Context(), repair.Options{FS: n.disk, Dir: dir, End: model.NoOffset, Progress: func(_, _ int64) {}})
			require.NoError(t, err)
			n.start()
			n.writeToTail(n.Client(testclient.Prompt()...), fmt.Sprint("next", i))
			want += fmt.Sprintf(" %d:next%d", 4+2*i, i)
		}
		wantRecords(t, n.Node, n.store, want)
	})
}

func TestAnOldCopyOfALogDirectoryIsRefilled(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete")
		n.Stop()
		old := virtual.CopyDir(t, vfs.NewMem(), n.disk, logDir)
		n.start()
		n.writeToTail(n.Client(testclient.Prompt()...), "fourth")
		n.Stop()
		virtual.CopyDir(t, n.disk, old, logDir)
		n.store.SetHook(func(_ context.Context, call memstore.Call) memstore.Fault {
			if strings.Contains(call.Key, "/tails/") {
				return memstore.Fail
			}
			return memstore.None
		})
		n.start()
		n.Stop()
		n.store.SetHook(failAll) // so the node has to remember what the point has shown
		n.start()
		awaitAlarm(t, n.Node, "waits to get")
		n.store.SetHook(nil)
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 3:fourth 1000000004:new")
	})
}

// Node 1 is elected at last, with a longer log that has other records than the store.
func TestTheStoreWinsAnUncleanElection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		cluster := virtual.StartCluster(t, logger, store, settings(never)...)
		client := cluster.Client(testclient.Prompt()...)
		client.EnsureTopicOn("t", [][]int32{{1, 2}}, "unclean.leader.election.enable=true", "min.insync.replicas=1")
		fillFirstObjects(t, store, client, "t", 1)
		cluster.Stop(2)
		awaitCommitted(t, cluster.Nodes[0], awaitCut(t, store, "t", client.WriteUnique("t", "second")+1))
		store.SetHook(failAll)
		client.WriteUnique("t", "lost")
		client.WriteUnique("t", "lost too")

		cluster.Stop(1, 3)
		cluster.Start(2, 3)
		awaitAlarm(t, cluster.Nodes[1], "waits to get")
		store.SetHook(nil)
		awaitCommitted(t, cluster.Nodes[1], awaitCut(t, store, "t", cluster.Client(testclient.Prompt()...).WriteUnique("t", "third")+1))

		cluster.Stop(2, 3)
		cluster.Start(1, 3)
		wantRecords(t, cluster.Nodes[0], store, "0:first 1:second 2:third 3:new")
		if start := cluster.Nodes[0].Image().Topics.ByName("t").RemoteOf(0).LocalStart; start != 0 {
			t.Errorf("the disks have given up the records below %d", start)
		}
	})
}
