package nodetest_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// deleteInternal tries to add a partition to an internal topic, and deletes it. It returns what brings the topic back. Both
// steps end when all running nodes know of them.
func deleteInternal(t *testing.T, c *brokertest.Cluster, name string) (undelete func()) {
	t.Helper()
	cl := c.Nodes[0].Client()
	grown, err := cl.Admin.CreatePartitions(brokertest.Context(t), 1, name)
	a := grown[name]
	if err != nil || !errors.Is(a.Err, kerr.InvalidRequest) || !strings.Contains(a.ErrMessage, "by the number of partitions") {
		t.Fatalf("one more partition: %+v, %v", a, err)
	}
	spread := func() (id string) {
		for _, b := range c.Nodes {
			kept, err := client.SoftDeletedTopics(brokertest.Context(t), b.Client().SeedBrokers()[0])
			if err != nil || len(kept) != 1 || kept[0].Name != name {
				t.Fatalf("kept: %+v, %v", kept, err)
			}
			id = kept[0].ID
		}
		return id
	}
	mustDelete(t, cl, name)
	id := spread()
	return func() {
		t.Helper()
		expectUndelete(t, cl, name, id, "")
		spread()
	}
}

// Goal: the offsets from before the deletion count again. Those of a transaction that was open then hold up nobody.
func TestUndeleteBringsGroupsOffsetsBack(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, "offsets.topic.num.partitions=3")
	topic, _ := model.ParseUUID(filledTopic(c.Client(), "t", 1, 3))
	groups := strings.Split("abcdef", "")
	commit := func(at int64) {
		t.Helper()
		admin := c.Client().Admin
		for _, g := range groups {
			require.Eventually(t, func() error {
				return admin.CommitAllOffsets(brokertest.Context(t), g, kadm.Offsets{"t": {0: {Topic: "t", At: at}}})
			})
		}
	}
	expect := func(at int64) {
		t.Helper()
		admin := c.Client().Admin
		for _, g := range groups {
			require.Eventually(t, func() error {
				offsets, err := admin.FetchOffsets(kadm.RequireStable(brokertest.Context(t)), g)
				err = errors.Join(err, offsets.Error())
				if err == nil && offsets["t"][0].At != at {
					t.Fatalf("group %s has %v; want %d", g, offsets, at)
				}
				return err
			})
		}
	}
	commit(5)
	producer := c.Client(kgo.TransactionalID("x"), kgo.TransactionTimeout(10*time.Minute))
	id, epoch, err := producer.ProducerID(brokertest.Context(t))
	require.NoError(t, err)
	wantCodes(t, producer, &kmsg.TxnOffsetCommitRequest{
		TransactionalID: "x", Group: "a", ProducerID: id, ProducerEpoch: epoch, Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", TopicID: topic,
			Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{}}}},
	})
	undelete := deleteInternal(t, c, group.OffsetsTopic)
	commit(1)
	undelete()
	expect(5)
	commit(6)
	c.Stop(1, 2, 3)
	c.Start(1, 2, 3)
	expect(6)
}

// Goal: a transaction from before the deletion can be committed afterwards. One of the topic that was created in between has
// lost its coordinator, and holds up nobody.
func TestUndeleteBringsTransactionsBack(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, "transaction.state.log.num.partitions=2")
	filledTopic(c.Client(), "t", 1, 3)
	old, kip890 := openTransaction(t, c, "old", "old", protocols()["plain"]), openTransaction(t, c, "raising", "raising")
	undelete := deleteInternal(t, c, transaction.StateTopic)
	openTransaction(t, c, "between", "between")
	undelete()
	for _, cl := range []*testclient.Client{old, kip890, openTransaction(t, c, "between", "after")} {
		require.NoError(t, cl.EndTransaction(brokertest.Context(t), kgo.TryCommit))
	}
	if got := readCommitted(t, c, []string{"t"}, 3)["t-0"]; !slices.Equal(got, []string{"old", "raising", "after"}) {
		t.Errorf("it has %v", got)
	}
}

func TestUndeleteBringsShareGroupsStateBack(t *testing.T) {
	t.Parallel()
	c, cl := startWithJobs(t, "share.coordinator.state.topic.num.partitions=2")
	wantCodes(t, cl, startsAt("jobs", 1, 2, 3))
	undelete := deleteInternal(t, c, sharestate.Topic)
	wantCodes(t, cl, startsAt("jobs", 0, 0, 0))
	undelete()
	awaitStarts(t, c.Nodes[0], "jobs-0=1+2", "jobs-1=2+1", "jobs-2=3+0")
	leader := brokertest.LeaderOf(brokertest.Context(t), t, cl.Admin, "jobs", 0)
	session := shareTopic(t, cl, "q", "jobs").session(c.Nodes[leader-1], "m")
	session.Topics[0].Partitions = session.Topics[0].Partitions[:1]
	session.getsInTheEnd(t, "0:1-2×1")
	session.MaxWaitMillis = 0
	session.accepting(1, 2).gets("")
	awaitStarts(t, c.Nodes[0], "jobs-0=3+0", "jobs-1=2+1", "jobs-2=3+0")
}
