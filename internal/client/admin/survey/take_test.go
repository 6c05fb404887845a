package survey

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// leader is node 1 as the leader of three voters. It has last heard the others at the time that the function returns.
type leader func() time.Time

func (heard leader) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	q := kmsg.DescribeQuorumResponseTopicPartition{LeaderID: 1, CurrentVoters: []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
		{ReplicaID: 1, LastFetchTimestamp: time.Now().UnixMilli()},
		{ReplicaID: 2, LastFetchTimestamp: heard().UnixMilli()}, {ReplicaID: 3, LastFetchTimestamp: heard().UnixMilli()},
	}}
	return &kmsg.DescribeQuorumResponse{Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{q}}}}, nil
}

func TestNodesBehindAFirewallAreNotDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(heard leader, down ...int32) {
			t.Helper()
			s := &State{Nodes: []Node{{ID: 1, State: Up, Address: "a"}, {ID: 2, State: Unreachable, Address: "b"}, {ID: 3, State: Unreachable, Address: "c"}}}
			s.askQuorum(t.Context(), heard, time.Second)
			if s.QuorumLost() != (len(down) > 0) || !slices.Equal(s.Down(), down) {
				t.Errorf("lost: %v, down: %v", s.Lost, s.Down())
			}
		}
		f(func() time.Time { return time.Now().Truncate(time.Second) })
		died := time.Now()
		f(func() time.Time { return died }, 2, 3)
	})
}
