package nodetest_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

func (c *machines) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return c.clients.Dial(ctx, address)
}

func (c *machines) image() *meta.Image { return c.processes[1].Broker.Image() }

// user is a client that lasts for the test, and for at most five minutes.
type user struct {
	*testclient.Client
	t   *testing.T
	ctx context.Context
}

func (c *machines) user(node int, options ...kgo.Opt) user {
	k := testclient.New(c.t, append(options, kgo.SeedBrokers(inprocess.ClientAddress(node)), kgo.DisableClientMetrics(), kgo.Dialer(c.dial),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(10*time.Millisecond))...)
	k.Timeout = 5 * time.Minute
	ctx, cancel := context.WithTimeout(context.Background(), k.Timeout)
	c.closers = append(c.closers, cancel, k.Close)
	return user{k, c.t, ctx}
}

// wantCommitted reads a topic up to the last of some words.
func (c *machines) wantCommitted(node int, topic, words string, options ...kgo.Opt) {
	c.t.Helper()
	u := c.user(node, append(options, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	want := strings.Fields(words)
	got := testclient.Values(u.ReadThrough(func(r *kgo.Record) bool { return string(r.Value) == want[len(want)-1] }))
	if !slices.Equal(got, want) {
		c.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// startAlone starts a new standalone node beside the cluster.
func (c *machines) startAlone(id int) {
	ids := c.ids
	c.ids, c.disks[id] = nil, vfs.NewMem()
	c.start(id)
	c.ids = ids
	c.await("the standalone node serves", c.processes[id].Serving)
}

// begin begins a transaction whose coordinator is a given node, and writes its name to the topics.
func (c *machines) begin(name string, coordinator int32, topics ...string) user {
	c.t.Helper()
	finder, id := c.user(1), name
	c.await(fmt.Sprint("node ", coordinator, " coordinates an id"), func() bool {
		id += "x"
		return finder.Admin.FindTxnCoordinators(finder.ctx, id)[id].NodeID == coordinator
	})
	u := c.user(1, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	_, _, err := u.ProducerID(u.ctx)
	require.NoError(c.t, err)
	require.NoError(c.t, u.BeginTransaction())
	for _, topic := range topics {
		u.Write(topic, name)
	}
	return u
}

// Node 1 misses the last moments of the partitions that node 2 leads: of the topic "behind", and of a third of the transactions' states.
func TestRecoveryEndsTransactions(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.user(1).CreateTopicOn("behind", [][]int32{{2, 3, 1}})
		c.user(1).CreateTopicOn("whole", [][]int32{{3, 2, 1}})
		completed, decided := c.begin("completed", 3, "behind", "whole"), c.begin("decided", 1, "behind", "whole")
		open, unknown := c.begin("open", 3, "whole"), c.begin("unknown", 2)
		time.Sleep(time.Second)
		c.setCut(true, 1, 2)
		require.NoError(c.t, completed.EndTransaction(completed.ctx, kgo.TryCommit))
		require.NoError(c.t, decided.EndTransaction(decided.ctx, kgo.TryCommit))
		open.Write("behind", "open")
		unknown.Write("whole", "unknown")
		time.Sleep(400 * time.Millisecond)
		c.kill(1, 2, 3)
		c.recoverOne()

		after := c.begin("after", 1, "behind", "whole")
		require.NoError(c.t, after.EndTransaction(after.ctx, kgo.TryCommit))
		c.wantCommitted(1, "behind", "completed decided after")
		c.wantCommitted(1, "whole", "completed decided after")
		if err := open.EndTransaction(open.ctx, kgo.TryCommit); err == nil {
			c.t.Error("a transaction that has lost a record was committed")
		}
	}, func(c *machines) { c.settings["transaction.state.log.num.partitions"] = 3 }))
}

func TestRecoveryKeepsOffsetsRightsAndDeletedTopics(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		u := c.user(1)
		u.CreateTopicOn("deleted", [][]int32{{2, 3, 1}})
		u.Write("deleted", "before")
		id := c.image().Topics.ByName("deleted").ID
		offsets := func(at int64) kadm.Offsets {
			return kadm.Offsets{"deleted": {0: {Topic: "deleted", At: at, LeaderEpoch: -1}}}
		}
		require.NoError(c.t, u.Admin.CommitAllOffsets(u.ctx, "g", offsets(1)))
		_, err := u.Admin.AlterUserSCRAMs(u.ctx, nil, []kadm.UpsertSCRAM{
			{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"},
		})
		require.NoError(c.t, err)
		_, err = u.Admin.CreateACLs(u.ctx,
			kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:alice").Operations(kadm.OpRead))
		require.NoError(c.t, err)
		time.Sleep(time.Second)
		_, err = u.Admin.DeleteTopic(u.ctx, "deleted")
		require.NoError(c.t, err)
		time.Sleep(time.Second)
		c.kill(1, 2, 3)
		maps.Copy(c.settings, map[string]any{
			"listeners": "SASL_PLAINTEXT://" + inprocess.ClientAddress(1), "sasl.enabled.mechanisms": "SCRAM-SHA-256",
		})
		c.recoverOne()

		login := kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism())
		u = c.user(1, login)
		require.NoError(c.t, client.Undelete(u.ctx, u, "deleted", id.String()))
		u.Write("deleted", "after")
		c.wantCommitted(1, "deleted", "after", login, kgo.ConsumerGroup("g"), kgo.DisableAutoCommit())
		c.wantCommitted(1, "deleted", "before after", login)
		require.NoError(c.t, u.Admin.CommitAllOffsets(u.ctx, "other", offsets(2)))
		c.wantError(u.ProduceSync(u.ctx, &kgo.Record{Topic: "t"}).FirstErr(), "TOPIC_AUTHORIZATION_FAILED")
	}, func(c *machines) {
		c.settings["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
		c.settings["allow.everyone.if.no.acl.found"] = true
	}))
}

// The others have gone on copying and writing restore points, of which the survivor knows nothing.
func TestRecoveryContinuesTheBucket(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		u := c.user(2)
		u.CreateTopicOn("followed", [][]int32{{2, 3, 1}})
		u.CreateTopicOn("elsewhere", [][]int32{{2, 3}})
		u.Write("followed", "copied")
		u.Write("elsewhere", "copied")
		time.Sleep(3 * time.Second)
		c.kill(1)
		u.Write("followed", "lost")
		u.Write("elsewhere", "lost")
		time.Sleep(5 * time.Second)
		c.kill(2, 3)
		c.settings["remote.restore.retention.ms"] = 1000
		c.recoverOne()

		u = c.user(1)
		_, err := u.Admin.ElectLeaders(u.ctx, kadm.ElectLiveReplica, kadm.TopicsSet{"elsewhere": {0: {}}})
		require.NoError(c.t, err)
		before := c.image().Bucket.Oldest.Key
		u.Write("followed", "after")
		u.Write("elsewhere", "after")
		stored := c.store.Keys()
		time.Sleep(5 * time.Second)
		if slices.ContainsFunc(stored, func(key string) bool { return !slices.Contains(c.store.Keys(), key) }) {
			c.t.Error("the later state is swept before anybody has given it up")
		}
		_, err = client.BucketJobs{Node: u}.Accept(u.ctx, bucketjob.Accept{DiscardOtherPoints: true})
		require.NoError(c.t, err)
		time.Sleep(10 * time.Second)
		if slices.Contains(c.store.Keys(), before) {
			c.t.Errorf("the sweep has left %s", before)
		}
		c.wantCommitted(1, "followed", "copied after")
		c.wantCommitted(1, "elsewhere", "copied after")
		c.kill(1)
		c.startAlone(5)
		_, err = client.BucketJobs{Node: c.user(5)}.Restore(u.ctx, bucketjob.Restore{From: "file:///bucket"})
		require.NoError(c.t, err)
		c.wantCommitted(5, "followed", "copied after")
		c.wantCommitted(5, "elsewhere", "copied after")
	}, tiered, func(c *machines) {
		maps.Copy(c.settings, map[string]any{
			"log.remote.storage.enable": true, "remote.log.copy.interval.ms": 1000, "remote.sweep.interval.ms": 1000,
		})
	}))
}

// A mirror fetches again what was lost, also where the metadata has a checkpoint and no replica is left.
func TestRecoveryContinuesAMirror(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.startAlone(5)
		source, u := c.user(5), c.user(1)
		source.CreateTopicOn("followed", [][]int32{{5}})
		source.CreateTopicOn("elsewhere", [][]int32{{5}})
		source.Write("followed", "before")
		source.Write("elsewhere", "before")
		mirrors := func() mirrors.Client {
			all, err := client.New(client.Options{Servers: []string{inprocess.ClientAddress(1)}, Dial: c.dial})
			require.NoError(c.t, err)
			c.closers = append(c.closers, all.Close)
			return mirrors.Client{Cluster: all}
		}
		spec := model.MirrorSpec{Source: []string{inprocess.ClientAddress(5)}, ReplicationFactor: 3}
		_, err := mirrors().Create(u.ctx, "m", mirrorjob.Create{Spec: spec}, nil)
		require.NoError(c.t, err)
		_, err = u.Admin.AlterPartitionAssignments(u.ctx, kadm.AlterPartitionAssignmentsReq{"elsewhere": {0: {2, 3}}})
		require.NoError(c.t, err)
		time.Sleep(5 * time.Second)
		c.kill(1)
		source.Write("followed", "missed")
		source.Write("elsewhere", "missed")
		c.wantCommitted(2, "followed", "before missed")
		c.kill(2, 3)
		c.recoverOne()

		u = c.user(1)
		elected, err := u.Admin.ElectLeaders(u.ctx, kadm.ElectLiveReplica, kadm.TopicsSet{"elsewhere": {0: {}}})
		require.NoError(c.t, err)
		require.NoError(c.t, elected["elsewhere"][0].Err)
		_, err = mirrors().Promote(u.ctx, "m", mirrorjob.Promote{})
		require.NoError(c.t, err)
		u.Write("followed", "after")
		u.Write("elsewhere", "after")
		c.wantCommitted(1, "followed", "before missed after")
		c.wantCommitted(1, "elsewhere", "before missed after")
	}))
}
