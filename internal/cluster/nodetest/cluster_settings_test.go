package nodetest_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// askForCoordinator asks once for the coordinator of a group (0) or of a transaction (1), which creates its topic.
func askForCoordinator(t *testing.T, n *virtual.Node, keyType int8) {
	t.Helper()
	r := kmsg.NewPtrFindCoordinatorRequest()
	r.CoordinatorType, r.CoordinatorKeys = keyType, []string{"k"}
	_, err := r.RequestWith(brokertest.Context(t), n.Client().SeedBrokers()[0])
	require.NoError(t, err)
}

// replicasInSync returns the size of the ISR of a topic's first partition, or 0 if there is no such topic.
func replicasInSync(n *virtual.Node, topic string) int {
	if found := n.Image().Topics.ByName(topic); found != nil {
		return len(found.Partitions[0].ISR)
	}
	return 0
}

func TestAnEarlyClientLeavesNoTopicWithTooFewReplicas(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		lines := new(logtest.Buffer)
		c := virtual.NewSplitCluster(t, lines.Logger(slog.LevelInfo), nil, "default.replication.factor=2", "transaction.state.log.replication.factor=2")
		c.Start(1, 2)
		first := c.Nodes[1]
		if _, err := first.Client().Admin.CreateTopic(brokertest.Context(t), 1, -1, nil, "orders"); !errors.Is(err, kerr.InvalidReplicationFactor) {
			t.Errorf("a topic on one broker: %v", err)
		}
		askForCoordinator(t, first, 0)
		askForCoordinator(t, first, 1)
		require.Equal(t, replicasInSync(first, "__consumer_offsets"), 1)
		require.Equal(t, replicasInSync(first, "__transaction_state"), 0)
		if !strings.Contains(lines.String(), "transaction.state.log.replication.factor is 2") {
			t.Errorf("no line names the setting:\n%s", lines)
		}

		c.Start(3)
		first.Client().CreateTopic("orders", 1, -1)
		askForCoordinator(t, first, 1)
		for _, topic := range []string{"orders", "__transaction_state"} {
			require.Until(t, topic+" has two replicas", func() bool { return replicasInSync(first, topic) == 2 })
		}
		require.Equal(t, replicasInSync(first, "__consumer_offsets"), 1) // or all groups would need both brokers
	})
}

func TestAnInternalTopicGetsItsReplicasWithTheThirdBroker(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.NewDedicatedCluster(t, brokertest.Logger(t))
		c.StartController()
		c.Start(1)
		askForCoordinator(t, c.Nodes[0], 0)
		require.Equal(t, replicasInSync(c.Nodes[0], "__consumer_offsets"), 1)
		c.Start(2, 3)
		require.Until(t, "the topic has three replicas", func() bool { return replicasInSync(c.Nodes[0], "__consumer_offsets") == 3 })
	})
}

func TestBrokersWithKafkasTimeoutsAreNotFenced(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		lines := new(logtest.Buffer)
		c := virtual.NewSplitCluster(t, lines.Logger(slog.LevelInfo), nil, "broker.session.timeout.ms=30000", "broker.heartbeat.interval.ms=10000")
		c.Start(1, 2, 3)
		c.Stop(1)
		c.Start(1)
		began := time.Now()
		require.Until(t, "several heartbeats are due", func() bool { return time.Since(began) > 15*time.Second })
		for line := range strings.Lines(lines.String()) {
			if strings.Contains(line, "Node is down") && !strings.Contains(line, "node=1") {
				t.Error(line)
			}
		}
	})
}

func TestASettingChangesNodeByNode(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := virtual.StartCluster(t, brokertest.Logger(t), nil, "num.partitions=2")
		for i, want := range []int{2, 5, 5} {
			c.Stop(i + 1)
			c.Settings[i] = []string{"num.partitions=5"}
			c.Start(i + 1)
			name := strings.Repeat("t", i+1)
			c.Nodes[i].Client().CreateTopic(name, -1, -1)
			require.Until(t, "the topic exists", func() bool { return c.Nodes[i].Image().Topics.ByName(name) != nil })
			require.Equal(t, len(c.Nodes[i].Image().Topics.ByName(name).Partitions), want)
		}
	})
}

func TestADedicatedControllerBalancesAndDeletesAsTheBrokersSay(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		lines := new(logtest.Buffer)
		c := virtual.NewSplitCluster(t, lines.Logger(slog.LevelInfo), nil,
			"balancer.enable=true", "balancer.check.interval.seconds=1", "delete.topic.grace.ms=0")
		c.Settings[0] = append(c.Settings[0], "delete.topic.grace.ms=60000")
		c.Start(1, 2, 3)
		n := c.Nodes[1]
		n.Client().CreateTopicOn("orders", slices.Repeat([][]int32{{2}}, 8))
		require.Until(t, "a partition has moved", func() bool {
			topic := n.Image().Topics.ByName("orders")
			return topic != nil && slices.ContainsFunc(topic.Partitions, func(p meta.Partition) bool { return p.Leader == 3 })
		})
		_, err := n.Client().Admin.DeleteTopic(brokertest.Context(t), "orders")
		require.NoError(t, err)
		require.Equal(t, c.Nodes[0].Image().SoftDeleted.Len(), 0)
		if !strings.Contains(lines.String(), "settings=[delete.topic.grace.ms]") {
			t.Errorf("the controller does not say that its file is overruled:\n%s", lines)
		}
	})
}
