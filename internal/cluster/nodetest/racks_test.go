package nodetest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Goal: no acknowledged record is lost with a rack, although the ISR had shrunk to that rack. Method: nodes 4 and 5 share a rack, and
// nodes 6 and 7 leave one after the other. The voters have no replica.
func TestAcknowledgedRecordsSurviveTheLossOfARack(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3})
	racks := map[int]string{4: "a", 5: "a", 6: "b", 7: "c"}
	nodes, dirs, addresses := map[int]*brokertest.Broker{1: c.Nodes[0]}, map[int]string{}, map[int]string{}
	for id := range racks {
		dirs[id], addresses[id] = t.TempDir(), "127.0.0.1:"+brokertest.FreePort(t)
	}
	up := func(ids ...int) {
		for _, id := range ids {
			nodes[id] = brokertest.StartLogged(t, dirs[id], brokertest.Logger(t).With("on", id), brokertest.LongSessionTimeout,
				fmt.Sprint("node.id=", id), "raft.addr="+addresses[id], "broker.rack="+racks[id], "peers="+c.Layout.Peers(id))
		}
	}
	awaitISR := func(on int, isr ...int32) {
		t.Helper()
		conn, request := nodes[on].Raw(t), &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
		require.Eventually(t, func() error {
			topic := conn.Ask(request).(*kmsg.MetadataResponse).Topics[0]
			if len(topic.Partitions) == 0 || !slices.Equal(topic.Partitions[0].ISR, isr) {
				return fmt.Errorf("want the ISR %v: %+v", isr, topic)
			}
			return nil
		})
	}
	write := func(value string) kmsg.ProduceResponseTopicPartition {
		return brokertest.ProduceTo(nodes[4].Raw(t), "t", brokertest.GoodBatch(record.CodecNone, []byte(value)))
	}
	up(4, 5, 6, 7)
	nodes[1].Client().CreateTopicOn("t", [][]int32{{4, 5, 6, 7}}, "min.insync.replicas=2")

	nodes[6].Stop()
	awaitISR(4, 4, 5, 7)
	require.NoError(t, kerr.ErrorForCode(write("in two racks").ErrorCode))
	nodes[7].Stop()
	awaitISR(4, 4, 5)
	if r := write("in one rack"); r.ErrorCode != kerr.NotEnoughReplicas.Code || !strings.Contains(*r.ErrorMessage, "in one rack") {
		t.Fatalf("with the ISR in one rack, a producer gets %+v", r)
	}

	nodes[5].Stop()
	nodes[4].Stop()
	up(6, 7)
	admin := nodes[1].Client().Admin
	require.Eventually(t, func() error { // until node 4 is fenced
		elected, err := admin.ElectLeaders(brokertest.Context(t), kadm.ElectLiveReplica, kadm.TopicsSet{"t": {0: {}}})
		require.NoError(t, err)
		return elected["t"][0].Err
	})
	awaitISR(1, 6, 7)
	if got := nodes[1].Client(kgo.ConsumeTopics("t")).ReadSorted(1); got[0] != "in two racks" {
		t.Errorf("read %q", got)
	}
}
