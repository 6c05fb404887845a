package nodetest_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// fetchAs fetches partition 0 of a topic with a client id.
func fetchAs(t *testing.T, b *brokertest.Broker, clientID string, r *kmsg.FetchRequest) kmsg.FetchResponseTopicPartition {
	t.Helper()
	conn := b.Raw(t)
	defer conn.Close()
	conn.Send(kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, r, 1))
	resp, err := conn.Answer(r)
	require.NoError(t, err)
	return resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
}

// baseOffsets lists the batches by their base offsets. One without records has an "e" after it.
func baseOffsets(t *testing.T, batches []byte) string {
	t.Helper()
	var all []string
	for len(batches) > 0 {
		b, rest, err := record.Split(batches)
		require.NoError(t, err)
		require.NoError(t, b.CheckCRC())
		all, batches = append(all, fmt.Sprint(b.BaseOffset(), map[bool]string{true: "e"}[b.Count() == 0])), rest
	}
	return fmt.Sprint(all)
}

// Goal: consumers get no batch without records but the last, and kafka-go not even that. Method: compaction empties an idempotent
// producer's batches, also the last two, which have no key.
func TestConsumersGetNoEmptyBatchButTheLast(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "log.cleaner.backoff.ms=10")
	b.Client().CreateTopic("t", 1, 1, "max.compaction.lag.ms=1", "min.cleanable.dirty.ratio=0")
	admin := b.Client().Admin
	id, conn := newSender(t, b).id, b.Raw(t)
	for i, key := range [][]byte{{'a'}, {'b'}, {'b'}, {'b'}, nil, nil} {
		batch := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: id, BaseSequence: model.Sequence(i)}})
		batch.Append(model.TimestampOf(time.Now()), key, []byte("v"))
		require.NoError(t, kerr.ErrorForCode(brokertest.ProduceTo(conn, "t", batch.Build()).ErrorCode))
	}
	brokertest.MustAlter(t)(admin.AlterTopicConfigs(brokertest.Context(t),
		[]kadm.AlterConfig{brokertest.Alteration("cleanup.policy", "compact")}, "t"))
	fetch := func(clientID string, version int16, session int32, offset int64, bytes int32) string {
		r := fetchAllOf("t")
		r.Version, r.SessionEpoch = version, session
		r.Topics[0].Partitions[0].FetchOffset, r.Topics[0].Partitions[0].PartitionMaxBytes = offset, bytes
		return baseOffsets(t, fetchAs(t, b, clientID, r).RecordBatches)
	}
	require.Eventually(t, func() error {
		if got := fetch("chronik-mirror", 11, -1, 0, 1<<20); got != "[0 1e 2e 3 4e 5e]" {
			return fmt.Errorf("a mirror gets %s", got)
		}
		return nil
	})
	for _, c := range []struct {
		version int16
		session int32
		offset  int64
		bytes   int32
		want    string
	}{
		{11, -1, 0, 1 << 20, "[0 3 5e]"}, {11, -1, 1, 1, "[3]"}, {11, -1, 4, 1, "[5e]"}, {10, 0, 4, 1 << 20, "[5e]"},
		{10, -1, 0, 1 << 20, "[0 3]"}, {10, -1, 1, 1, "[3]"}, {10, -1, 4, 1, "[]"}, {4, 0, 0, 1 << 20, "[0 3 5e]"},
	} {
		if got := fetch("app", c.version, c.session, c.offset, c.bytes); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// A consumer that a follower refuses asks the leader, and resets its offset only if the leader refuses it too.
func TestConsumersAreRedirectedOnlyToAFollowerThatHasTheirOffset(t *testing.T) {
	t.Parallel()
	const selector = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3}, selector)
	leader := c.Nodes[0]
	follower := brokertest.Start(t, t.TempDir(), brokertest.LongSessionTimeout, "node.id=4", "raft.addr=127.0.0.1:"+brokertest.FreePort(t),
		"broker.rack=near",
		"peers="+c.Layout.Peers(4), selector)
	leader.Client().CreateTopicOn("t", [][]int32{{1, 4}})
	awaitTopic(t, c, "t", true)
	c.Client().Write("t", testclient.Numbers(20)...)
	var before kadm.Offsets
	before.AddOffset("t", 0, 10, -1)
	deleted, err := leader.Client().Admin.DeleteRecords(brokertest.Context(t), before)
	require.NoError(t, err)
	require.NoError(t, deleted.Error())
	rack := "near"
	expect := func(node *brokertest.Broker, offset int64, lastEpoch int32, code *kerr.Error, replica int32) {
		t.Helper()
		r := fetchAllOf("t")
		r.Version, r.Rack = 12, rack
		r.Topics[0].Partitions[0].FetchOffset, r.Topics[0].Partitions[0].LastFetchedEpoch = offset, lastEpoch
		require.Eventually(t, func() error {
			if got := fetchAs(t, node, "app", r); got.ErrorCode != codeOf(code) || got.PreferredReadReplica != replica {
				return fmt.Errorf("offset %d: %v, replica %d", offset, kerr.ErrorForCode(got.ErrorCode), got.PreferredReadReplica)
			}
			return nil
		})
	}
	expect(leader, 10, -1, nil, 4)
	expect(leader, 20, -1, nil, 4)
	for _, node := range []*brokertest.Broker{leader, follower} {
		expect(node, 9, -1, kerr.OffsetOutOfRange, -1)
		expect(node, 21, -1, kerr.OffsetOutOfRange, -1)
	}
	expect(follower, 15, 0, nil, -1)
	expect(follower, 15, 99, kerr.OffsetOutOfRange, -1) // the log does not know that epoch

	rack = "" // so it takes any node that it asks for the leader
	expect(follower, 21, -1, kerr.NotLeaderForPartition, -1)
	expect(leader, 21, -1, kerr.OffsetOutOfRange, -1)
}

// Goal: no Metadata response of any node lacks a leader during a rolling restart. Method: all nodes are asked for all topics without a pause.
func TestRollingRestartShowsNoPartitionWithoutALeader(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3})
	client := c.Client()
	client.CreateTopic("t", 12, 3)
	awaitTopic(t, c, "t", true)
	for id := 1; id <= brokertest.ClusterSize; id++ {
		require.Until(t, "all replicas are in sync", func() bool {
			return !slices.ContainsFunc(c.Nodes[:], func(b *brokertest.Broker) bool {
				topic := b.Image().Topics.ByName("t")
				return topic == nil || slices.ContainsFunc(topic.Partitions, func(p meta.Partition) bool { return len(p.ISR) < 3 })
			})
		})
		var askers sync.WaitGroup
		var conns []*brokertest.Raw
		for _, node := range c.Nodes {
			conn := node.Raw(t)
			conns = append(conns, conn)
			askers.Go(func() {
				for r := (&kmsg.MetadataRequest{Version: 9}); ; {
					conn.Send(brokertest.Frame(r, 1))
					resp, err := conn.Answer(r)
					if err != nil {
						return
					}
					if slices.Contains(fieldsOf[int32](resp, "Leader"), -1) {
						t.Errorf("while node %d stops, %s answers %+v", id, node.Addr, resp)
						return
					}
				}
			})
		}
		c.Stop(id)
		for _, conn := range conns {
			conn.Close()
		}
		askers.Wait()
		c.Start(id)
	}
}
