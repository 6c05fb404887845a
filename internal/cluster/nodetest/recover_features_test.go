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
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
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
)

func (c *machines) dial(ctx context.Context, _, address string) (net.Conn, error) {
	return c.clients.Dial(ctx, address)
}

func (c *machines) image() *meta.Image { return c.processes[1].Broker.Image() }

// user is a client that lasts for the test, and for at most five minutes.
type user struct {
	*kgo.Client
	t   *testing.T
	ctx context.Context
}

func (c *machines) user(node int, options ...kgo.Opt) user {
	k, err := kgo.NewClient(append(options, kgo.SeedBrokers(inprocess.ClientAddress(node)), kgo.DisableClientMetrics(), kgo.Dialer(c.dial),
		kgo.ProducerLinger(0), kgo.MetadataMinAge(10*time.Millisecond))...)
	require.NoError(c.t, err)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	c.closers = append(c.closers, cancel, k.Close)
	return user{k, c.t, ctx}
}

func (u user) admin() *kadm.Client { return kadm.NewClient(u.Client) }

// create creates a topic with one partition, which the first replica leads.
func (u user) create(topic string, replicas ...int32) {
	u.t.Helper()
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	response, err := request.RequestWith(u.ctx, u)
	require.NoError(u.t, err)
	require.NoError(u.t, kerr.ErrorForCode(response.Topics[0].ErrorCode))
}

func (u user) send(value string, topics ...string) {
	u.t.Helper()
	for _, topic := range topics {
		require.NoError(u.t, u.ProduceSync(u.ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
}

// wantCommitted reads a topic up to the last of some words.
func (c *machines) wantCommitted(node int, topic, words string, options ...kgo.Opt) {
	c.t.Helper()
	u := c.user(node, append(options, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	var got []string
	want := strings.Fields(words)
	for !slices.Contains(got, want[len(want)-1]) && u.ctx.Err() == nil {
		u.PollFetches(u.ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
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
		return finder.admin().FindTxnCoordinators(finder.ctx, id)[id].NodeID == coordinator
	})
	u := c.user(1, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	_, _, err := u.ProducerID(u.ctx)
	require.NoError(c.t, err)
	require.NoError(c.t, u.BeginTransaction())
	u.send(name, topics...)
	return u
}

// Node 1 misses the last moments of the partitions that node 2 leads: of the topic "behind", and of a third of the transactions' states.
func TestRecoveryEndsTransactions(t *testing.T) {
	synctest.Test(t, withCluster([]int{1, 2, 3}, func(c *machines) {
		c.user(1).create("behind", 2, 3, 1)
		c.user(1).create("whole", 3, 2, 1)
		completed, decided := c.begin("completed", 3, "behind", "whole"), c.begin("decided", 1, "behind", "whole")
		open, unknown := c.begin("open", 3, "whole"), c.begin("unknown", 2)
		time.Sleep(time.Second)
		c.setCut(true, 1, 2)
		require.NoError(c.t, completed.EndTransaction(completed.ctx, kgo.TryCommit))
		require.NoError(c.t, decided.EndTransaction(decided.ctx, kgo.TryCommit))
		open.send("open", "behind")
		unknown.send("unknown", "whole")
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
		u.create("deleted", 2, 3, 1)
		u.send("before", "deleted")
		id := c.image().Topics.ByName("deleted").ID
		offsets := func(at int64) kadm.Offsets {
			return kadm.Offsets{"deleted": {0: {Topic: "deleted", At: at, LeaderEpoch: -1}}}
		}
		require.NoError(c.t, u.admin().CommitAllOffsets(u.ctx, "g", offsets(1)))
		_, err := u.admin().AlterUserSCRAMs(u.ctx, nil, []kadm.UpsertSCRAM{
			{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"},
		})
		require.NoError(c.t, err)
		_, err = u.admin().CreateACLs(u.ctx,
			kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:alice").Operations(kadm.OpRead))
		require.NoError(c.t, err)
		time.Sleep(time.Second)
		_, err = u.admin().DeleteTopic(u.ctx, "deleted")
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
		u.send("after", "deleted")
		c.wantCommitted(1, "deleted", "after", login, kgo.ConsumerGroup("g"), kgo.DisableAutoCommit())
		c.wantCommitted(1, "deleted", "before after", login)
		require.NoError(c.t, u.admin().CommitAllOffsets(u.ctx, "other", offsets(2)))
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
		u.create("followed", 2, 3, 1)
		u.create("elsewhere", 2, 3)
		u.send("copied", "followed", "elsewhere")
		time.Sleep(3 * time.Second)
		c.kill(1)
		u.send("lost", "followed", "elsewhere")
		time.Sleep(5 * time.Second)
		c.kill(2, 3)
		c.settings["remote.restore.retention.ms"] = 1000
		c.recoverOne()

		u = c.user(1)
		_, err := u.admin().ElectLeaders(u.ctx, kadm.ElectLiveReplica, kadm.TopicsSet{"elsewhere": {0: {}}})
		require.NoError(c.t, err)
		before := c.image().Bucket.Oldest.Key
		u.send("after", "followed", "elsewhere")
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
		source.create("followed", 5)
		source.create("elsewhere", 5)
		source.send("before", "followed", "elsewhere")
		mirrors := func() mirrors.Client {
			all, err := client.New(client.Options{Servers: []string{inprocess.ClientAddress(1)}, Dial: c.dial})
			require.NoError(c.t, err)
			c.closers = append(c.closers, all.Close)
			return mirrors.Client{Cluster: all}
		}
		spec := model.MirrorSpec{Source: []string{inprocess.ClientAddress(5)}, ReplicationFactor: 3}
		_, err := mirrors().Create(u.ctx, "m", mirrorjob.Create{Spec: spec}, nil)
		require.NoError(c.t, err)
		_, err = u.admin().AlterPartitionAssignments(u.ctx, kadm.AlterPartitionAssignmentsReq{"elsewhere": {0: {2, 3}}})
		require.NoError(c.t, err)
		time.Sleep(5 * time.Second)
		c.kill(1)
		source.send("missed", "followed", "elsewhere")
		c.wantCommitted(2, "followed", "before missed")
		c.kill(2, 3)
		c.recoverOne()

		u = c.user(1)
		elected, err := u.admin().ElectLeaders(u.ctx, kadm.ElectLiveReplica, kadm.TopicsSet{"elsewhere": {0: {}}})
		require.NoError(c.t, err)
		require.NoError(c.t, elected["elsewhere"][0].Err)
		_, err = mirrors().Promote(u.ctx, "m", mirrorjob.Promote{})
		require.NoError(c.t, err)
		u.send("after", "followed", "elsewhere")
		c.wantCommitted(1, "followed", "before missed after")
		c.wantCommitted(1, "elsewhere", "before missed after")
	}))
}
