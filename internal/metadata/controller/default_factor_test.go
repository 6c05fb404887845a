package controller

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The default replication factor is capped by the number of brokers, or of voters if that is larger. Creation fails
// while too few of them have registered.
func TestDefaultReplicationFactorIsCappedByTheNodes(t *testing.T) {
	for _, tc := range []struct {
		name            string
		brokers, voters int
		want            int16 // 0: refused
	}{
		{"one node that may get company", 1, 1, 1},
		{"it has got some", 2, 1, 2},
		{"more than are needed", 5, 3, 3},
		{"three that are still starting", 1, 3, 0},
	} {
		c := newCluster(t, tc.brokers)
		env := c.env()
		env.Settings, env.Voters = ownFile(), make([]model.NodeID, tc.voters)
		_, result, err := CreateTopics{Topics: []CreateTopic{topicOf("t", 1, -1)}}.Decide(c.image, env)
		require.NoError(t, err)
		if got := result.(CreateTopicsResult).Topics[0]; (got.Err != nil) != (tc.want == 0) ||
			got.Err == nil && got.ReplicationFactor != tc.want {
			t.Errorf("%s: %+v", tc.name, got)
		}
	}
}
