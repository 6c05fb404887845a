package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (c *cluster) transact(id, topic, value string) *testclient.Client {
	c.t.Helper()
	producer := c.Client(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.ProducerLinger(0))
	require.NoError(c.t, producer.BeginTransaction())
	producer.Write(topic, value)
	return producer
}

func (c *cluster) commitOffset(group, topic string, offset int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	require.NoError(c.t, c.admin.CommitAllOffsets(c.ctx(), group, offsets))
}

func (c *cluster) wantOffset(group, topic string, want int64) {
	c.t.Helper()
	offsets, err := c.admin.FetchOffsets(c.ctx(), group)
	if got, _ := offsets.Lookup(topic, 0); err != nil || got.At != want {
		c.t.Errorf("group %s is at %+v, %v; want %d", group, got, err, want)
	}
}

func hasNote(r *bucketjob.Restored, words ...string) bool {
	return slices.ContainsFunc(r.Notes, func(note string) bool {
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(note, w) })
	})
}

func TestEveryKindOfTopicComesBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("long", 1, -1, "retention.ms=7654321", "leader.replication.throttled.replicas=*")
		old.kafka.WriteKeyed("long", long(9)...)
		old.kafka.CreateTopic("trimmed", 1, -1)
		old.kafka.Send(&kgo.Record{Topic: "trimmed", Value: []byte("a")},
			&kgo.Record{Topic: "trimmed", Value: []byte("b")}, &kgo.Record{Topic: "trimmed", Value: []byte("c")})
		var before kadm.Offsets
		before.AddOffset("trimmed", 0, 2, -1)
		_, err := old.admin.DeleteRecords(old.ctx(), before)
		require.NoError(t, err)
		old.kafka.CreateTopic("compacted", 1, -1, "cleanup.policy=compact", "min.compaction.lag.ms=3600000")
		old.kafka.WriteKeyed("compacted", long(7)...)
		old.kafka.CreateTopic("untiered", 1, -1, "remote.storage.enable=false")
		old.kafka.WriteKeyed("untiered", "a", "b")
		old.kafka.CreateTopic("paused", 1, -1)
		old.kafka.WriteKeyed("paused", "a")
		old.awaitObjects("paused", 1)
		_, err = old.admin.AlterTopicConfigs(old.ctx(), []kadm.AlterConfig{{Name: "remote.log.copy.disable", Value: new("true")}}, "paused")
		require.NoError(t, err)
		old.kafka.WriteKeyed("paused", "b", "c")
		old.kafka.CreateTopic("unused", 2, -1)
		old.kafka.CreateTopic("deleted", 1, -1)
		_, err = old.admin.DeleteTopic(old.ctx(), "deleted")
		require.NoError(t, err)
		old.awaitObjects("long", 2)
		old.awaitObjects("compacted", 2)
		old.awaitPoint()
		was := old.Image()
		old.Stop()

		nodes := virtual.StartCluster(t, brokertest.Logger(t), store, withDefaults(nil)...)
		c := through(t, nodes.Nodes[1], store)
		if dry := c.restore(bucketjob.Restore{DryRun: true}); c.Image().Topics.Len() > 0 || len(dry.Topics) != 6 {
			t.Fatalf("a dry run gives %+v, and leaves %d topics", dry, c.Image().Topics.Len())
		}
		r := c.restore(bucketjob.Restore{})
		if !hasNote(r, "not tiered", ": untiered.") || !hasNote(r, "had been copied", ": paused.") {
			t.Errorf("the notes are %q", r.Notes)
		}
		wantEntries(t, r.Account, "topic:deleted?", "partition:untiered-0=unknown (at least 2)?", "partition:paused-0=unknown (at least 2)?")
		is := c.Image()
		for topic := range was.Topics.All() {
			back := is.Topics.ByID(topic.ID)
			if back == nil || back.Name != topic.Name || back.Partitions[0].LeaderEpoch < topic.Partitions[0].LeaderEpoch+1000 {
				t.Fatalf("%+v is back as %+v", topic, back)
			}
		}
		if values := is.Configs.Of(meta.Resource{Type: meta.TopicResource, Name: "long"}); fmt.Sprint(values) != "map[retention.ms:7654321]" {
			t.Errorf("the settings are %v", values)
		}
		if !is.Topics.ByName("long").HasRemoteOnly(0) || is.Topics.ByName("compacted").HasRemoteOnly(0) {
			t.Error("the nodes should have downloaded the compacted topic, and only that")
		}
		for range 2 {
			c.wantSound()
			nodes.Stop(1, 2, 3)
			nodes.Start(1, 2, 3)
			c = through(t, nodes.Nodes[1], store)
		}
		c.want("long", "0=0 1=1 2=2 3=3 4=4 5=5 6=6 7=7 8=8 next=9")
		c.want("trimmed", "2=c next=3")
		c.want("compacted", "0=0 1=1 2=2 3=3 4=4 5=5 6=6 next=7")
		c.want("untiered", "next=2")
		c.want("paused", "0=a next=3")
		c.want("unused", "next=0")
	})
}

func TestACompactedTopicComesBackAsItWasCleaned(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store, "log.cleaner.backoff.ms=20", "remote.log.copy.interval.ms=1000")
		old.kafka.CreateTopic("prices", 1, -1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0", "max.compaction.lag.ms=1")
		old.kafka.WriteKeyed("prices", "a1", "b1", "a2", "c1", "b2")
		require.Until(t, "the topic is cleaned", func() bool {
			return !slices.ContainsFunc(old.read("prices"), func(r string) bool { return r == "0=a1" || r == "1=b1" })
		})
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store, "log.cleaner.backoff.ms=20")
		c.restore(bucketjob.Restore{})
		c.kafka.WriteKeyed("prices", "a3")
		require.Until(t, "the restored topic is cleaned", func() bool {
			values := slices.DeleteFunc(c.read("prices"), func(r string) bool { return !strings.ContainsAny(r, "abc") })
			return len(values) == 3 && values[0] == "3=c1" && values[1] == "4=b2" && strings.HasSuffix(values[2], "=a3")
		})
		c.wantSound()
	})
}

// Transactional ids keep their partitions, however many the new cluster would create, or has created.
func TestCoordinatorsGoOnAndOldProducersDoNot(t *testing.T) {
	const partitions = "transaction.state.log.num.partitions="
	virtual.Run(t, "from Kafka's default", func(t *testing.T) { restoreCoordinators(t, partitions+"50", partitions+"1") })
	virtual.Run(t, "to Kafka's default", func(t *testing.T) { restoreCoordinators(t, partitions+"1", partitions+"50") })
}

func restoreCoordinators(t *testing.T, oldSetting, newSetting string) {
	store := memstore.New()
	old := startNode(t, store, oldSetting)
	old.kafka.CreateTopic("t", 1, -1)
	require.NoError(t, old.transact("done", "t", "committed").EndTransaction(old.ctx(), kgo.TryCommit))
	require.Until(t, "the marker is written", func() bool {
		ends, _ := old.admin.ListEndOffsets(old.ctx(), "t")
		return ends["t"][0].Offset == 2
	})
	zombie, epoch, err := old.transact("open", "t", "open").ProducerID(old.ctx())
	require.NoError(t, err)
	old.kafka.WriteKeyed("t", "after")
	old.commitOffset("g", "t", 1)
	require.Eventually(t, func() error {
		resp, err := (&kmsg.AlterShareGroupOffsetsRequest{GroupID: "queue", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
			Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 3}},
		}}}).RequestWith(old.ctx(), old.kafka)
		if err != nil || resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			return fmt.Errorf("%+v, %w", resp, err)
		}
		return nil
	})
	old.awaitPoint()
	used := old.Image().NextProducerID
	old.Stop()

	// Clients have connected early: they have a topic, a group, and a block of producer ids.
	c := startNode(t, store, newSetting)
	c.kafka.CreateTopic("t", 3, -1)
	c.commitOffset("g", "t", 0)
	_, _, err = c.Client(kgo.TransactionalID("early")).ProducerID(c.ctx())
	require.NoError(t, err)
	if r := c.restore(bucketjob.Restore{}); !hasNote(r, "created by clients before the restore", "__consumer_offsets") {
		t.Errorf("the notes are %q", r.Notes)
	}
	c = through(t, c.Node, store)
	require.Until(t, "the open transaction is aborted", func() bool {
		ends, _ := c.admin.ListCommittedOffsets(c.ctx(), "t")
		return ends["t"][0].Offset > 4
	})
	if got := c.read("t"); len(got) != 3 || got[0] != "0=committed" || got[1] != "3=after" { // a marker may be written again
		t.Errorf("the topic has %q", got)
	}
	c.wantOffset("g", "t", 1)
	require.Eventually(t, func() error {
		resp, err := (&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "queue"}}}).
			RequestWith(c.ctx(), c.kafka)
		if err != nil || len(resp.Groups[0].Topics) != 1 || resp.Groups[0].Topics[0].Partitions[0].StartOffset != 3 {
			return fmt.Errorf("%+v, %w", resp, err)
		}
		return nil
	})
	for _, later := range []int16{0, 1, 2} { // it may have gone on after the point
		again := &kmsg.InitProducerIDRequest{
			TransactionalID: new("open"), TransactionTimeoutMillis: 1000, ProducerID: zombie, ProducerEpoch: epoch + later,
		}
		if resp, err := again.RequestWith(c.ctx(), c.kafka); err != nil || resp.ErrorCode != kerr.ProducerFenced.Code {
			t.Errorf("the old producer starts again with %+v, %v", resp, err)
		}
		add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: "open", ProducerID: zombie, ProducerEpoch: epoch + later, Group: "g"}
		if resp, err := add.RequestWith(c.ctx(), c.kafka); err != nil || resp.ErrorCode != kerr.ProducerFenced.Code {
			t.Errorf("the old producer begins a transaction with %+v, %v", resp, err)
		}
		end := &kmsg.EndTxnRequest{TransactionalID: "open", ProducerID: zombie, ProducerEpoch: epoch + later}
		if resp, err := end.RequestWith(c.ctx(), c.kafka); err != nil || resp.ErrorCode != kerr.ProducerFenced.Code {
			t.Errorf("the old producer ends its transaction with %+v, %v", resp, err)
		}
	}
	successor := c.transact("open", "t", "new")
	if id, _, err := successor.ProducerID(c.ctx()); err != nil || model.ProducerID(id) < used+1e9 {
		t.Errorf("the new producer has id %d, %v", id, err)
	}
	require.NoError(t, successor.EndTransaction(c.ctx(), kgo.TryCommit))
}

// A producer that got its id from the empty cluster has the id of one whose batches are in the restored log.
func TestAnEarlyProducersBatchIsNoDuplicate(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		old.kafka.CreateTopic("t", 1, -1, "cleanup.policy=compact")
		old.kafka.WriteKeyed("t", "a", "b")
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store)
		_, _, err := c.kafka.ProducerID(c.ctx())
		require.NoError(t, err)
		c.restore(bucketjob.Restore{})
		c.kafka.WriteKeyed("t", "c")
		c.want("t", "0=a 1=b 2=c next=3")
	})
}

func TestWithoutASecretUsersAreLeftOutAndARestoreSaysSo(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := func(users ...kadm.UpsertSCRAM) {
			t.Helper()
			store := memstore.New()
			old := startNode(t, store)
			old.kafka.CreateTopic("t", 1, 1)
			altered, err := old.admin.AlterUserSCRAMs(old.ctx(), nil, users)
			require.NoError(t, errors.Join(err, altered.Error()))
			old.awaitPoint()
			old.Stop()

			c := startNode(t, store)
			r := c.restore(bucketjob.Restore{})
			says := strings.Contains(fmt.Sprint(r.Account), "had no remote.restore.secret.key")
			if got := c.Image().Users.Names(); got != nil || says != (users != nil) {
				t.Errorf("the users are %v, and the account is %v", got, r.Account)
			}
		}
		f(kadm.UpsertSCRAM{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "x"})
		f()
	})
}

func TestAccessComesBackAndKeepsTheOperatorIn(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		secured := []string{
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true",
			"audit.log.destination=topic",
		}
		setUser := func(c *cluster, name string, mechanism kadm.ScramMechanism) {
			users, err := c.admin.AlterUserSCRAMs(c.ctx(), nil, []kadm.UpsertSCRAM{{User: name, Mechanism: mechanism, Iterations: 4096, Password: "x"}})
			require.NoError(t, errors.Join(err, users.Error()))
		}
		old := startNode(t, store, append(secured, "super.users=User:ANONYMOUS", "remote.restore.secret.key=the old cluster's secret")...)
		setUser(old, "alice", kadm.ScramSha256)
		setUser(old, "admin", kadm.ScramSha256)
		_, err := old.admin.CreateACLs(old.ctx(), kadm.NewACLs().Allow("User:alice").AllowHosts().Clusters().Topics("t").
			ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAlter))
		require.NoError(t, err)
		_, err = old.admin.AlterClientQuotas(old.ctx(), []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 5}},
		}})
		require.NoError(t, err)
		_, err = old.admin.AlterBrokerConfigs(old.ctx(), []kadm.AlterConfig{
			{Name: "leader.replication.throttled.rate", Value: new("5")}, {Name: "log.cleaner.delete.retention.ms", Value: new("5")},
		})
		require.NoError(t, err)
		_, err = old.Client().Request(old.ctx(), &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeClientMetrics, ResourceName: "all",
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "metrics", Value: new("*")}},
		}}})
		require.NoError(t, err)
		require.Until(t, "events are audited", func() bool { return old.Image().Topics.ByName("__audit") != nil })
		old.awaitPoint()
		was := old.Image()
		old.Stop()

		other := startNode(t, store, append(secured, "remote.storage.lag.max.ms=-1")...)
		_, err = other.tryRestore(bucketjob.Restore{})
		wantError(t, err, "--without-users")
		if r := other.restore(bucketjob.Restore{WithoutUsers: true, DryRun: true}); r.Users != 0 || r.ACLs != 2 {
			t.Errorf("without users: %+v", r)
		}

		c := startNode(t, store, append(secured, "remote.restore.secret.key=the old cluster's secret")...)
		setUser(c, "admin", kadm.ScramSha512)
		r := c.restore(bucketjob.Restore{})
		is := c.Image()
		_, hasAlice := is.Users.Credential("alice", meta.Mechanisms()[0])
		_, hasOldPassword := is.Users.Credential("admin", meta.Mechanisms()[0])
		if !hasAlice || hasOldPassword || is.ACLs.Len() != 2 || is.Quotas.Len() != 1 || r.Users != 1 || r.Quotas != 1 || r.Settings != 2 ||
			is.Configs.Subscriptions().Len() != 1 {
			t.Errorf("alice: %t, admin's old password: %t, %+v", hasAlice, hasOldPassword, r)
		}
		if values := is.Configs.Of(meta.Resource{Type: meta.BrokerResource}); len(values) != 1 || values["log.cleaner.delete.retention.ms"] == "" {
			t.Errorf("the cluster's settings are %v", values)
		}
		_, err = c.tryRestore(bucketjob.Restore{})
		wantError(t, err, "authorization failed") // only now
		if id := was.Topics.ByName("__audit").ID; is.Topics.ByID(id).Name != "__audit-"+id.String() {
			t.Errorf("the old audit log is %s", is.Topics.ByID(id).Name)
		}
		events := c.Client(kgo.ConsumeTopics("__audit"), kgo.MetadataMinAge(10*time.Millisecond))
		events.ReadThrough(func(r *kgo.Record) bool { return strings.Contains(string(r.Value), "Restore requested") })
	})
}

func TestARestoreBesideARunningClusterChangesNothingOfIt(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		running := startNode(t, store)
		running.kafka.CreateTopic("t", 1, -1)
		running.kafka.WriteKeyed("t", long(6)...)
		running.awaitObjects("t", 2)
		earlier := running.awaitPoint()
		running.kafka.WriteKeyed("t", "mistake")
		running.awaitPoint()
		folder := running.Image().Bucket.ID

		var swept atomic.Bool
		view := store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpDelete {
				swept.Store(true)
			}
			if (call.Op == objstore.OpPut || call.Op == objstore.OpDelete) && strings.HasPrefix(call.Key, folder) {
				t.Errorf("the restored cluster changes %s", call.Key)
			}
			return memstore.None
		})
		c := startNode(t, view, "remote.restore.retention.ms=1", "remote.sweep.interval.ms=100", "remote.storage.lag.max.ms=3600000")
		_, err := c.tryRestore(bucketjob.Restore{TakeOver: true})
		wantError(t, err, "may still run")
		if r := c.restore(bucketjob.Restore{At: earlier}); !r.Point.Time.Equal(earlier) {
			t.Errorf("restored %v, want %v", r.Point.Time, earlier)
		}
		c.want("t", "0=0 1=1 2=2 3=3 4=4 5=5 next=6")
		if !c.restore(bucketjob.Restore{At: earlier}).Already {
			t.Error("the second run does not know of the first")
		}
		_, err = c.tryRestore(bucketjob.Restore{At: time.Now()})
		wantError(t, err, "empty directories")

		_, err = c.admin.AlterBrokerConfigs(c.ctx(), []kadm.AlterConfig{
			{Name: "remote.storage.lag.max.ms", Value: new("100")}, {Name: "delete.topic.grace.ms", Value: new("0")},
		})
		require.NoError(t, err)
		c.kafka.CreateTopic("own", 1, -1)
		_, err = c.admin.DeleteTopic(c.ctx(), "t")
		require.NoError(t, err)
		for range 3 {
			c.awaitPoint()
		}
		require.Until(t, "the restored cluster has swept", swept.Load)
		c.Stop()
		running.wantSound()

		// Both have been in use since, so a third cluster cannot know which is meant.
		running.awaitPoint()
		_, err = startNode(t, store).tryRestore(bucketjob.Restore{})
		wantError(t, err, "--folder="+folder)
		_, err = running.tryRestore(bucketjob.Restore{})
		wantError(t, err, "not empty")
	})
}

func TestARestoredClusterIsRestoredAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		first := startNode(t, store, keepsNoPoints)
		first.kafka.CreateTopic("t", 1, -1)
		first.kafka.WriteKeyed("t", long(4)...)
		first.commitOffset("g", "t", 2)
		first.kafka.CreateTopic("gone", 1, -1)
		first.kafka.WriteKeyed("gone", "x")
		first.awaitObjects("gone", 1)
		first.awaitPoint()
		gone := first.Image().Topics.ByName("gone").RemoteOf(0).Manifest
		first.Stop()

		second := startNode(t, store, keepsNoPoints, "delete.topic.grace.ms=0")
		require.Eventually(t, func() error { _, err := second.tryRestore(bucketjob.Restore{TakeOver: true}); return err })
		second.kafka.WriteKeyed("t", long(4)...)
		_, err := second.admin.DeleteTopic(second.ctx(), "gone")
		require.NoError(t, err)
		second.awaitPoint()
		second.Stop()

		third := startNode(t, store, "remote.restore.retention.ms=1", "remote.sweep.interval.ms=100")
		require.Eventually(t, func() error { _, err := third.tryRestore(bucketjob.Restore{TakeOver: true}); return err })
		if sources := third.Image().Bucket.Sources; len(sources) != 2 || !sources[0].Owned || !sources[1].Owned {
			t.Errorf("the sources are %+v", sources)
		}
		require.Until(t, "the first cluster's folder is swept", func() bool {
			third.awaitPoint()
			return !slices.Contains(store.Keys(), gone)
		})
		third.want("t", "0=0 1=1 2=2 3=3 4=0 5=1 6=2 7=3 next=8")
		third.wantOffset("g", "t", 2)
		third.wantSound()
	})
}

// gate holds up a node's reads of data objects while it is shut.
type gate struct {
	shut    atomic.Bool
	waiting atomic.Int64
}

func (g *gate) hook(ctx context.Context, call memstore.Call) memstore.Fault {
	if g.shut.Load() && call.Op == objstore.OpGet && call.Bytes > 1 && strings.Contains(call.Key, "/logs/") {
		g.waiting.Add(1)
		context.AfterFunc(ctx, func() { g.waiting.Add(-1) })
		return memstore.Hang
	}
	return memstore.None
}

func TestAnInterruptedRestoreIsCancelledOrRunAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := virtual.StartCluster(t, brokertest.Logger(t), store, withDefaults(nil)...)
		source := through(t, old.Nodes[0], store)
		require.Until(t, "all nodes are up", func() bool { return source.Image().Brokers.Len() == 3 })
		source.kafka.CreateTopic("t", 1, 3, "cleanup.policy=compact")
		source.kafka.WriteKeyed("t", long(4)...)
		source.awaitObjects("t", 1)
		source.awaitPoint()
		old.Stop(1, 2, 3)

		var g gate
		g.shut.Store(true)
		nodes := virtual.NewCluster(t, brokertest.Logger(t), store, withDefaults(nil)...)
		nodes.Stores[2] = store.View(g.hook)
		nodes.Start(1, 2, 3)
		c := through(t, nodes.Nodes[0], store)
		// interrupt lets a restore get as far as node 3's download, and returns its error after do.
		interrupt := func(do func()) (err error) {
			var running sync.WaitGroup
			running.Go(func() { _, err = c.tryRestore(bucketjob.Restore{}) })
			require.Until(t, "node 3 downloads", func() bool { return g.waiting.Load() > 0 })
			do()
			running.Wait()
			require.Until(t, "node 3 has given up", func() bool { return g.waiting.Load() == 0 })
			return err
		}

		wantError(t, interrupt(func() {
			_, err := c.admin.CreateTopic(c.ctx(), 1, 1, nil, "early")
			if !errors.Is(err, kerr.PolicyViolation) {
				t.Errorf("a topic is created during a restore: %v", err)
			}
			require.NoError(t, c.jobs.CancelRestore(c.ctx()))
		}), "cancelled")
		for _, node := range nodes.Nodes {
			require.Until(t, "the logs are discarded", func() bool { _, err := node.Disk.Stat(virtual.Dir + "/t-0"); return err != nil })
		}
		c.kafka.CreateTopic("early", 1, -1)

		wantError(t, interrupt(func() { nodes.Stop(3) }), "run this command again")
		g.shut.Store(false)
		nodes.Start(3)
		c = through(t, nodes.Nodes[1], store)
		c.restore(bucketjob.Restore{})
		if p := c.Image().Topics.ByName("t").Partitions[0]; len(p.ISR) != 3 {
			t.Errorf("the partition is %+v", p)
		}
		wantError(t, c.jobs.CancelRestore(c.ctx()), "no restore is under way")
		nodes.Stop(1)
		c.want("t", "0=0 1=1 2=2 3=3 next=4")

		alone := startNode(t, store)
		if r := alone.restore(bucketjob.Restore{Folder: source.Image().Bucket.ID}); !hasNote(r, "fewer replicas", ": t.") {
			t.Errorf("the notes are %q", r.Notes)
		}
		alone.want("t", "0=0 1=1 2=2 3=3 next=4")
	})
}

// Method: the audit topic is the one that can be created during a restore, so that the part which has the old one fails.
// Large settings put that into another part than topic A.
func TestAPartlyRestoredClusterIsCompleted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		store := memstore.New()
		old := startNode(t, store)
		var groups kmsg.IncrementalAlterConfigsRequest
		for i := range 17 {
			groups.Resources = append(groups.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: fmt.Sprintf("%030650d", i),
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
			})
		}
		_, err := groups.RequestWith(old.ctx(), old.kafka)
		require.NoError(t, err)
		old.kafka.CreateTopic("A", 1, -1, "cleanup.policy=compact")
		old.kafka.CreateTopic("__audit", 1, -1, fmt.Sprintf("retention.ms=%04000d", 7654321))
		old.kafka.WriteKeyed("A", "a")
		old.commitOffset("g", "A", 1)
		old.awaitObjects("A", 1)
		old.awaitPoint()

		var reached atomic.Bool
		proceed := make(chan struct{})
		c := startNode(t, store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op == objstore.OpGet && call.Bytes > 1 && strings.Contains(call.Key, "/logs/") {
				reached.Store(true)
				<-proceed
			}
			return memstore.None
		}))
		failed := make(chan error, 1)
		go func() { _, err := c.tryRestore(bucketjob.Restore{}); failed <- err }()
		require.Until(t, "the node downloads", reached.Load)
		_, err = c.admin.CreateTopic(c.ctx(), 1, 1, nil, "__audit")
		close(proceed)
		require.NoError(t, err)
		wantError(t, <-failed, "run this command again")
		begun := c.Image().Bucket.Restore.Point
		if c.Image().Topics.ByName("A") == nil {
			t.Fatal("the first part has not been restored")
		}
		wantError(t, c.jobs.CancelRestore(c.ctx()), "to finish it")

		old.kafka.WriteKeyed("A", "b")
		old.awaitPoint()
		c.kafka.WriteKeyed("A", "c")
		if r := c.restore(bucketjob.Restore{}); r.Point.Key != begun.Key || r.Settings < 17 {
			t.Errorf("began with %s, and went on with %+v", begun.Key, r.Point)
		}
		c.want("A", "0=a 1=c next=2")
		c.wantOffset("g", "A", 1)
	})
}

func TestManyPartitions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		if !require.Long() {
			t.Skip("set CHRONIK_LONG=1")
		}
		const topics, partitions = 100, 100
		store := memstore.New()
		start := func(store objstore.Store) *cluster {
			return startNode(t, store, "remote.storage.lag.max.ms=5000", "remote.storage.object.bytes=16777216")
		}
		old := start(store)
		for i := range topics {
			old.kafka.CreateTopic(fmt.Sprint("t", i), partitions, -1)
		}
		for range 2 { // one record in the remote log, and one in the tail
			var records []*kgo.Record
			for i := range topics * partitions {
				records = append(records, &kgo.Record{Topic: fmt.Sprint("t", i/partitions), Partition: int32(i % partitions), Value: []byte("x")})
			}
			old.kafka.Send(records...)
			for i := range topics {
				old.awaitObjects(fmt.Sprint("t", i), 1)
			}
		}
		old.awaitPoint()
		old.Stop()

		var reads atomic.Int64
		c := start(store.View(func(_ context.Context, call memstore.Call) memstore.Fault {
			if call.Op != objstore.OpPut {
				reads.Add(1)
			}
			return memstore.None
		}))
		r, err := c.jobs.Restore(t.Context(), bucketjob.Restore{From: url})
		require.NoError(t, err)
		t.Logf("the restore took %d requests", reads.Load())
		if len(r.Topics) != topics || slices.ContainsFunc(r.Topics, func(t bucketjob.Topic) bool { return t.Offsets != 2*partitions }) {
			t.Errorf("%+v", r.Topics)
		}
		c.want("t99", "0=x 1=x next=2")
		c.wantSound()
	})
}
