package nodetest_test

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// Three nodes, started in any order, are one cluster, whichever of them is asked; and
// so they are again when all have been stopped in order.
func TestThreeNodesAreOneCluster(t *testing.T) {
	t.Parallel()
	order := rand.Perm(brokertest.ClusterSize)
	for i := range order {
		order[i]++
	}
	t.Logf("started in the order %v", order)
	c := brokertest.StartCluster(t, brokertest.StrictLogger(t), order, "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0")
	t.Run("a topic made through any node is on all", func(t *testing.T) { testTopics(t, c) })
	t.Run("any node is asked for any change", func(t *testing.T) { testChanges(t, c) })
	t.Run("franz-go", func(t *testing.T) { testFranzGo(t, c) })
	before := describeAt(t, c.Nodes[0], "by-1", "by-2", "by-3")
	c.Stop(1, 2, 3)
	c.Start(order...)
	after := describeAt(t, c.Nodes[0], "by-1", "by-2", "by-3")
	if len(after) != len(before) {
		t.Errorf("there were %d partitions, and %d are left", len(before), len(after))
	}
	t.Run("franz-go, after a restart of all", func(t *testing.T) {
		if got := c.Nodes[1].Client(kgo.ConsumeTopics("franz-1")).ReadSorted(90); len(got) != 90 {
			t.Errorf("%d records are left", len(got))
		}
	})
}

// partitionState is a partition's state in a Metadata response.
type partitionState struct {
	topic             string
	partition, leader int32
	replicas, isr     string
}

// describeAt returns a node's metadata for topics. Like a client, it retries while a topic is unknown.
func describeAt(t *testing.T, node *brokertest.Broker, topics ...string) []partitionState {
	t.Helper()
	ctx := brokertest.Context(t)
	for {
		all, err := described(t, node, topics)
		switch {
		case err == nil:
			return all
		case ctx.Err() != nil || !errors.Is(err, kerr.UnknownTopicOrPartition):
			t.Fatal(err)
		}
	}
}

func described(t *testing.T, node *brokertest.Broker, topics []string) (all []partitionState, err error) {
	t.Helper()
	ask := kmsg.NewPtrMetadataRequest()
	ask.Version = 4 // no topic is created by it
	for _, name := range topics {
		ask.Topics = append(ask.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	raw := node.Raw(t)
	defer raw.Close() // callers poll, and would use up the process's files
	for _, topic := range raw.Ask(ask).(*kmsg.MetadataResponse).Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return nil, fmt.Errorf("%s: %w", *topic.Topic, err)
		}
		for _, p := range topic.Partitions {
			all = append(all, partitionState{*topic.Topic, p.Partition, p.Leader, fmt.Sprint(p.Replicas), fmt.Sprint(p.ISR)})
		}
	}
	return all, nil
}

func testTopics(t *testing.T, c *brokertest.Cluster) {
	for i, node := range c.Nodes {
		name := fmt.Sprint("by-", i+1)
		node.Raw(t).CreateTopic(name, 6, brokertest.ClusterSize)
		want := describeAt(t, node, name)
		leaders := map[int32]int{}
		for _, p := range want {
			leaders[p.leader]++
			if len(p.replicas) != len("[1 2 3]") || p.replicas != p.isr {
				t.Errorf("%+v", p)
			}
		}
		if len(want) != 6 || len(leaders) != brokertest.ClusterSize {
			t.Errorf("%d partitions, led so often by whom: %v", len(want), leaders)
		}
		for j, other := range c.Nodes { // a client goes to another node next
			if got := describeAt(t, other, name); !slices.Equal(got, want) {
				t.Errorf("node %d says %v of what was made through node %d: %v", j+1, got, i+1, want)
			}
		}
	}
}

// testChanges sends each kind of metadata change to each node, of which only one is the active controller.
func testChanges(t *testing.T, c *brokertest.Cluster) {
	for i, node := range c.Nodes {
		other := c.Nodes[(i+1)%brokertest.ClusterSize]
		name := fmt.Sprint("changed-", i+1)
		node.Raw(t).CreateTopic(name, 1, brokertest.ClusterSize)

		more := &kmsg.CreatePartitionsRequest{TimeoutMillis: 10_000, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: 3}}}
		if got := node.Raw(t).Ask(more).(*kmsg.CreatePartitionsResponse).Topics[0]; got.ErrorCode != 0 {
			t.Errorf("create partitions: %v", kerr.ErrorForCode(got.ErrorCode))
		}
		if got := describeAt(t, node, name); len(got) != 3 {
			t.Errorf("the node that was asked for 3 partitions knows of %d", len(got))
		}

		alter := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new("12345")}},
		}}}
		if got := node.Raw(t).Ask(alter).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]; got.ErrorCode != 0 {
			t.Errorf("alter a setting: %v", kerr.ErrorForCode(got.ErrorCode))
		}
		if got := brokertest.Retention(t, node, name); got != "12345" {
			t.Errorf("the node that was asked says that retention.ms is %s", got)
		}

		remove := kmsg.NewPtrDeleteTopicsRequest()
		remove.Version, remove.TopicNames, remove.TimeoutMillis = 1, []string{name, "none"}, 10_000
		got := node.Raw(t).Ask(remove).(*kmsg.DeleteTopicsResponse).Topics
		if got[0].ErrorCode != 0 || got[1].ErrorCode != kerr.UnknownTopicOrPartition.Code {
			t.Errorf("delete: %+v", got)
		}
		other.Raw(t).CreateTopic(name, 2, brokertest.ClusterSize) // nobody has it any more
		if got := describeAt(t, node, name); len(got) != 2 {
			t.Errorf("%d partitions of the topic that was made anew", len(got))
		}
	}
}

// testFranzGo produces through each node alone, and consumes through the next.
func testFranzGo(t *testing.T, c *brokertest.Cluster) {
	for i, node := range c.Nodes {
		topic := fmt.Sprint("franz-", i+1)
		node.Raw(t).CreateTopic(topic, 3, brokertest.ClusterSize)
		producer := node.Client(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
		var want []string
		for n := range 90 {
			want = append(want, fmt.Sprintf("%02d", n))
		}
		producer.Send(testclient.Records(topic, want...)...)
		if got := c.Nodes[(i+1)%brokertest.ClusterSize].Client(kgo.ConsumeTopics(topic)).ReadSorted(len(want)); !slices.Equal(got, want) {
			t.Errorf("through node %d: %v", i+1, got)
		}
	}
}

// When all nodes are stopped, the last one does not wait for a successor.
func TestTheLastNodeWaitsForNobody(t *testing.T) {
	t.Parallel()
	var log logtest.Buffer
	c := brokertest.StartCluster(t, slog.New(slog.NewTextHandler(&log, nil)), []int{1, 2, 3})
	c.Stop(1, 2)
	log.Take()
	c.Stop(3)
	if said := strings.Join(log.Take(), ""); !strings.Contains(said, "most of the voters are stopped already") ||
		strings.Contains(said, "level=WARN") {
		t.Errorf("it said\n%s", said)
	}
}
