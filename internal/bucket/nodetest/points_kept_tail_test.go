package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	chronik "github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// uncover changes settings of topic t, and waits for a point that does not cover it.
func (n *soleNode) uncover(changes ...kadm.AlterConfig) {
	result, err := n.Client().Admin.AlterTopicConfigs(n.t.Context(), changes, "t")
	require.NoError(n.t, err)
	require.NoError(n.t, result[0].Err)
	awaitCommitted(n.t, n.Node, awaitEach(n.t, n.store, "t", func(p point.Partition) bool { return p.Coverage != point.Covered }))
}

func copyDisabled() kadm.AlterConfig {
	return kadm.AlterConfig{Name: "remote.log.copy.disable", Value: new("true")}
}

func TestAKeptTailRefillsALostDisk(t *testing.T) {
	eachPolicy(t, func(t *testing.T, policy string) {
		n := newSoleNode(t, policy)
		n.uncover(copyDisabled())
		n.loseDisk()
		n.start()
		wantReadable(t, n.Node, "0:first 1:second 2:third 1000000003:new")
	})
}

// The transaction's abort marker is not in the store.
func TestAKeptTailIsRestored(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete")
		client := n.Client(testclient.Prompt(kgo.TransactionalID("x"))...)
		require.NoError(t, client.BeginTransaction())
		n.writeToTail(client, "aborted")
		n.configure(kadm.AlterConfig{Name: "log.remote.storage.enable", Value: new("false")})
		awaitEach(t, n.store, "t", func(p point.Partition) bool { return p.Coverage == point.Untiered })
		require.NoError(t, client.EndTransaction(t.Context(), kgo.TryAbort))
		require.NoError(t, client.BeginTransaction())
		client.WriteUnique("t", "not copied")
		require.NoError(t, client.EndTransaction(t.Context(), kgo.TryCommit))
		n.Client(testclient.Prompt()...).WriteUnique("t", "not copied")
		n.Client().CreateTopic("other", 1, 1)
		awaitEach(t, n.store, "other", func(point.Partition) bool { return true })
		n.Stop()
		n.disk = vfs.NewMem()
		n.start()
		_, err := chronik.BucketJobs{Node: n.Client().SeedBrokers()[0]}.Restore(brokertest.Context(t), bucketjob.Restore{From: virtual.StoreURL})
		require.NoError(t, err)
		wantReadable(t, n.Node, "0:first 1:second 2:third")
	})
}

func TestAKeptTailIsUploadedAnewUntilItsRecordsAreDeleted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		n := newSoleNode(t, "delete", "remote.restore.retention.ms=100", "remote.sweep.interval.ms=50")
		n.uncover(copyDisabled())
		n.Client(testclient.Prompt()...).WriteUnique("t", "not copied")
		old := holder(t, n.store, "third")
		n.configure(kadm.AlterConfig{Name: "remote.log.copy.interval.ms", Value: new("200")})
		awaitHeld(t, n.store, old, false)
		store := n.store.Clone()
		if got := values(contents(t, store, newest(t, store))[model.TopicPartition{Topic: "t"}]); got != "first second third" {
			t.Errorf("the newest point has %q", got)
		}
		var before kadm.Offsets
		before.AddOffset("t", 0, 2, -1)
		_, err := n.Client().Admin.DeleteRecords(t.Context(), before)
		require.NoError(t, err)
		awaitHeld(t, n.store, "second", false)
		awaitHeld(t, n.store, "third", true)
		n.uncover(kadm.AlterConfig{Name: "remote.storage.enable", Value: new("false")}, kadm.AlterConfig{Name: "remote.log.delete.on.disable", Value: new("true")})
		awaitHeld(t, n.store, "third", false)
	})
}
