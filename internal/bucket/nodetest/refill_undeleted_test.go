package nodetest_test

import (
	"cmp"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	chronik "github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
	"github.com/chronik/chronik/internal/tools/cli/logfile/repair"
)

// softDelete deletes topic t, waits for two points without it, and returns its id.
func softDelete(t *testing.T, b *virtual.Node, store *memstore.Store) string {
	id := b.Image().Topics.ByName("t").ID.String()
	_, err := b.Client().Admin.DeleteTopic(t.Context(), "t")
	require.NoError(t, err)
	for _, other := range []string{"a", "b"} {
		b.Client().EnsureTopicOn(other, [][]int32{{1}})
		awaitCommitted(t, b, awaitEach(t, store, other, func(point.Partition) bool { return true }))
	}
	return id
}

func TestAnUndeletedTopicGetsItsTailAfterAnUncleanElection(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		logger, _ := newLog(t)
		cluster := virtual.StartCluster(t, logger, store, settings(never)...)
		client := cluster.Client(testclient.Prompt()...)
		client.EnsureTopicOn("t", [][]int32{{3}})
		fillFirstObjects(t, store, client, "t", 1)
		awaitCommitted(t, cluster.Nodes[0], awaitCut(t, store, "t", client.WriteUnique("t", "second")+1))
		id := softDelete(t, cluster.Nodes[0], store)

		disk, kept := cluster.Nodes[2].Disk, []string(nil)
		require.Until(t, "the log is soft-deleted", func() bool {
			kept = virtual.Glob(disk, virtual.Dir+"/*-kept")
			return len(kept) == 1
		})
		cluster.Stop(3)
		require.NoError(t, errors.Join(disk.RemoveAll(kept[0]), vfs.WriteFileAtomically(disk, virtual.Dir+"/normal-epoch-checkpoint", nil)))
		cluster.Start(3)
		require.NoError(t, chronik.Undelete(brokertest.Context(t), cluster.Client(), "t", id))
		admin := cluster.Client().Admin
		require.Eventually(t, func() error {
			if topic := cluster.Nodes[0].Image().Topics.ByName("t"); topic != nil && topic.Partitions[0].Leader == 3 {
				return nil
			}
			elected, err := admin.ElectLeaders(t.Context(), kadm.ElectLiveReplica, kadm.TopicsSet{"t": {0: {}}})
			return cmp.Or(err, elected["t"][0].Err, errors.New("no leader yet"))
		})
		wantRecords(t, cluster.Nodes[0], store, "0:first 1:second 2:new")
	})
}

func TestAnUndeletedTopicIsRefilledOnASingleNode(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy string) {
		n := newSoleNode(t, policy)
		id := softDelete(t, n.Node, n.store)
		n.loseDisk()
		n.start()
		require.NoError(t, chronik.Undelete(brokertest.Context(t), n.Client(), "t", id))
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 3:new")
	})
}

// Only the run that finds a log directory declared lost takes missing logs for granted.
func TestAnUndeletedTopicIsRefilledAfterARepair(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete")
		id := softDelete(t, n.Node, n.store)
		n.loseDisk()
		n.start()
		n.Stop()
		n.start()
		require.NoError(t, chronik.Undelete(brokertest.Context(t), n.Client(), "t", id))
		awaitAlarm(t, n.Node, "is missing")
		n.Stop()
		_, err := repair.Run(t.Context(), repair.Options{FS: n.disk, Dir: logDir + "/t-0", End: 10, Progress: func(_, _ int64) {}})
		require.NoError(t, err)
		n.start()
		wantRecords(t, n.Node, n.store, "0:first 1:second 2:third 10:new")
	})
}
