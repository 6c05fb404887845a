package nodetest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// cutOff cuts a node off from the other nodes, but not from clients, or repairs that.
func cutOff(cluster *virtual.Cluster, node int, cut bool) {
	cluster.SetCut(node, node%3+1, cut)
	cluster.SetCut(node, (node+1)%3+1, cut)
}

// brokersListed asks a node for Metadata once, as the given client library, and counts the brokers in the answer.
func brokersListed(t *testing.T, node *virtual.Node, library string, topics []kmsg.MetadataRequestTopic, more ...kgo.Opt) (int, error) {
	client := node.Client(append(more, kgo.SoftwareNameAndVersion(library, "1"))...)
	defer client.Close()
	response, err := (&kmsg.MetadataRequest{Topics: topics}).RequestWith(t.Context(), client.SeedBrokers()[0])
	if err != nil {
		return 0, err
	}
	return len(response.Brokers), nil
}

func TestWhomACutOffNodeTurnsAway(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		cluster.Client().EnsureTopic("t", 1, 3)
		cutOff(cluster, 3, true)
		defer cutOff(cluster, 3, false)
		named := []kmsg.MetadataRequestTopic{{Topic: new("t")}}
		require.Until(t, "Java's client is turned away", func() bool {
			_, err := brokersListed(t, cluster.Nodes[2], "apache-kafka-java", named)
			return err != nil
		})
		for library, topics := range map[string][]kmsg.MetadataRequestTopic{
			"librdkafka": named, "billing": named, "kafka-python": named, "sarama": nil, "aiokafka": {},
		} {
			if _, err := brokersListed(t, cluster.Nodes[2], library, topics); err != nil {
				t.Errorf("%s: %v", library, err)
			}
		}
	})
}

// librdkafka gets its Metadata from the node that it is connected to, and so would never learn of that node's successor.
func TestACutOffLeaderTurnsAnyProducerAway(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		cluster.Client().EnsureTopicOn("t", [][]int32{{3, 1, 2}})
		produce := func(node int, library string) error {
			client := cluster.Nodes[node-1].Client(kgo.SoftwareNameAndVersion(library, "1"))
			defer client.Close()
			request := brokertest.ProduceBatchTo("t", brokertest.GoodBatch(record.CodecNone, []byte("a")))
			request.Topics[0].TopicID = cluster.Nodes[0].Image().Topics.ByName("t").ID
			_, err := request.RequestWith(t.Context(), client.SeedBrokers()[0])
			return err
		}
		require.NoError(t, produce(1, "librdkafka")) // NOT_LEADER_OR_FOLLOWER, from a node that knows the leader
		cutOff(cluster, 3, true)
		defer cutOff(cluster, 3, false)
		require.Until(t, "a renamed librdkafka is turned away", func() bool { return produce(3, "billing") != nil })
	})
}

// librdkafka's transactions can hang once a broker has left the list, which with Kafka does not happen in a short pause.
func TestClientsSeeASilentBrokerForAsLongAsWithKafka(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		listed := func(clientID string) int {
			n, _ := brokersListed(t, cluster.Nodes[0], "billing", nil, kgo.ClientID(clientID))
			return n
		}
		cutOff(cluster, 3, true)
		require.Until(t, "the node is fenced", func() bool { return listed("chronik") == 2 })
		fenced := time.Now()
		require.Until(t, "applications are told", func() bool { return listed("app") == 2 })
		if virtualTime := time.Since(fenced); virtualTime < 8*time.Second || virtualTime > 10*time.Second {
			t.Errorf("applications are told after %v", virtualTime)
		}

		cutOff(cluster, 3, false)
		require.Until(t, "the node is back", func() bool { return listed("chronik") == 3 })
		cluster.Stop(3)
		require.Until(t, "the node is fenced", func() bool { return listed("chronik") == 2 })
		if n := listed("app"); n != 2 {
			t.Errorf("after a graceful stop, applications see %d brokers", n)
		}
	})
}

// Sarama looks for another coordinator only after an answer, so one that can commit nothing must not stay silent.
func TestACutOffCoordinatorAnswersACommit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		client := cluster.Client(kgo.RequestTimeoutOverhead(time.Minute))
		admin := client.Admin
		client.EnsureTopic("t", 1, 3)
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, 0, -1)
		require.Eventually(t, func() error { return admin.CommitAllOffsets(t.Context(), "g", offsets) })
		coordinator := int(admin.FindGroupCoordinators(t.Context(), "g")["g"].NodeID)

		cutOff(cluster, coordinator, true)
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
		cutOff(cluster, coordinator, false)
	})
}

// A librdkafka transaction can hang after three answers without a coordinator, which Kafka does not give in a short outage.
func TestClientsFindACoordinatorThroughoutAShortOutage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		client := cluster.Client(kgo.SoftwareNameAndVersion("billing", "1"))
		askEachNode := func() error {
			for _, node := range client.SeedBrokers() {
				response, err := (&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"g"}}).RequestWith(t.Context(), node)
				if err == nil {
					err = kerr.ErrorForCode(response.Coordinators[0].ErrorCode)
				}
				if err != nil {
					return err
				}
			}
			return nil
		}
		// The first request creates __consumer_offsets. A node that is cut off before it knows that topic has no coordinator, as in Kafka.
		require.Eventually(t, askEachNode)
		ticker := time.NewTicker(50 * time.Millisecond)
		defer ticker.Stop()
		for _, cut := range []bool{true, false} {
			cutOff(cluster, 1, cut)
			cutOff(cluster, 2, cut)
			for range 100 {
				<-ticker.C
				require.NoError(t, askEachNode())
			}
		}
	})
}

// After NOT_COORDINATOR from the node that then turns out to be the coordinator, a librdkafka consumer that calls assign never starts.
func TestOffsetFetchIsNotDeniedByTheNodeThatIsNamed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		client := cluster.Client(kgo.SoftwareNameAndVersion("billing", "1"))
		require.Eventually(t, func() error { _, err := client.Admin.FetchOffsets(t.Context(), "g"); return err })
		coordinator := int(client.Admin.FindGroupCoordinators(t.Context(), "g")["g"].NodeID)
		ask := func(node int) (answer, failure error) {
			fetch := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1}}}
			response, err := fetch.RequestWith(t.Context(), client.SeedBrokers()[node-1])
			if err != nil {
				return nil, err
			}
			return kerr.ErrorForCode(response.Groups[0].ErrorCode), nil
		}
		if answer, err := ask(coordinator%3 + 1); !errors.Is(answer, kerr.NotCoordinator) {
			t.Errorf("another node answers %v, %v", answer, err)
		}
		cutOff(cluster, coordinator, true)
		defer cutOff(cluster, coordinator, false)
		require.Until(t, "the isolated coordinator resets the connection", func() bool {
			answer, err := ask(coordinator)
			if errors.Is(answer, kerr.NotCoordinator) {
				t.Fatal(answer)
			}
			return err != nil
		})
	})
}

// A client library would retry at the node that Metadata names as the controller, which is never the active one.
func TestAMirrorCommandThatBeginsWithoutAControllerFindsTheNext(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, brokertest.Logger(t), nil)
		options := cluster.Nodes[0].Options()
		options.Timeout = 0 // the library's own limits
		connected, err := client.New(options)
		require.NoError(t, err)
		defer connected.Close()
		cutAll := func(cut bool) {
			cutOff(cluster, 1, cut)
			cutOff(cluster, 2, cut)
		}
		cutAll(true)
		require.Until(t, "no node is the controller", func() bool {
			q, err := connected.Quorum(t.Context())
			return err == nil && q.LeaderID < 0
		})
		time.AfterFunc(time.Second, func() { cutAll(false) })
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second) // of virtual time
		defer cancel()
		_, err = mirrors.Client{Cluster: connected}.List(ctx, mirrorjob.Status{})
		require.NoError(t, err)
	})
}
