package nodetest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// Sarama looks for another coordinator only after an answer, so one that can commit nothing must not stay silent.
func TestACutOffCoordinatorAnswersACommit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, logger(t), nil)
		client := cluster.Client(kgo.RequestTimeoutOverhead(time.Minute))
		admin := kadm.NewClient(client)
		brokertest.EnsureTopic(t, admin, "t", 1, 3)
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, 0, -1)
		require.Eventually(t, func() error { return admin.CommitAllOffsets(t.Context(), "g", offsets) })
		coordinator := int(admin.FindGroupCoordinators(t.Context(), "g")["g"].NodeID)

		cluster.SetCut(coordinator, coordinator%3+1, true)
		cluster.SetCut(coordinator, (coordinator+1)%3+1, true)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		commit := kmsg.NewPtrOffsetCommitRequest()
		commit.Group = "g"
		commit.Topics = []kmsg.OffsetCommitRequestTopic{{
			Topic: "t", TopicID: cluster.Nodes[0].Image().Topics.ByName("t").ID, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1}},
		}}
		// The first commit ends with the node's lease. The second comes after that.
		for range 2 {
			response, err := commit.RequestWith(ctx, client.Broker(coordinator))
			require.NoError(t, err)
			if code := response.Topics[0].Partitions[0].ErrorCode; code != kerr.NotCoordinator.Code && code != kerr.CoordinatorNotAvailable.Code {
				t.Errorf("got %v", kerr.ErrorForCode(code))
			}
		}
		cluster.SetCut(coordinator, coordinator%3+1, false)
		cluster.SetCut(coordinator, (coordinator+1)%3+1, false)
	})
}
