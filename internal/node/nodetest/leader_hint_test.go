package nodetest_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Every node names the leader of a partition to a client that fetches from it, also one that has no
// replica (KIP-951).
func TestFetchNamesTheLeaderWithoutAReplica(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3})
	client := c.Client()
	client.CreateTopic("t", 1, 1)
	awaitTopic(t, c, "t", true)
	topics, err := client.Admin.ListTopics(brokertest.Context(t), "t")
	require.NoError(t, err)
	leader := topics["t"].Partitions[0].Leader
	raw := c.Nodes[leader%brokertest.ClusterSize].Raw(t) // the one after the leader
	for version := int16(11); version <= 18; version++ {
		r := kmsg.NewPtrFetchRequest()
		r.Version, r.ReplicaID, r.MaxBytes, r.SessionEpoch = version, -1, 1<<20, -1
		p := kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = 1 << 20
		r.Topics = []kmsg.FetchRequestTopic{{Topic: "t", TopicID: topics["t"].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		resp := raw.Ask(r).(*kmsg.FetchResponse)
		got := resp.Topics[0].Partitions[0]
		hint := int32(-1)
		if version >= 16 {
			hint = leader
		}
		if got.ErrorCode != kerr.NotLeaderForPartition.Code || got.CurrentLeader.LeaderID != hint {
			t.Errorf("v%d: %v, leader %d, want %d", version, kerr.ErrorForCode(got.ErrorCode), got.CurrentLeader.LeaderID, hint)
		}
		if named := len(resp.Brokers) == 1 && resp.Brokers[0].NodeID == leader; named != (version >= 16) {
			t.Errorf("v%d: its address: %+v", version, resp.Brokers)
		}
	}
}
