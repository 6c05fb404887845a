package nodetest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

func TestOneUsersProducersLeaveRoomForOthers(t *testing.T) {
	t.Parallel()
	address := "127.0.0.1:" + brokertest.FreePort(t)
	b := brokertest.Start(t, t.TempDir(), "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://"+address, "sasl.enabled.mechanisms=PLAIN",
		brokertest.PlainUsers+` user_ann="secret" user_bob="secret";`, "producer.state.max.bytes.per.user=1024")
	b.Client().CreateTopic("t", 1, 1)
	admin := b.Client().Admin
	producer := func(user string) *testclient.Client {
		return brokertest.Client(t, address, kgo.SASL(plain.Auth{User: user, Pass: "secret"}.AsMechanism()), kgo.DefaultProduceTopic("t"))
	}
	send := func(c *testclient.Client) error {
		return c.ProduceSync(brokertest.Context(t), kgo.StringRecord("v")).FirstErr()
	}
	running := producer("ann")
	require.NoError(t, errors.Join(send(running), send(producer("ann")), send(producer("ann")), send(producer("ann"))))
	refused := producer("ann")
	if err := send(refused); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("the fifth producer: %v", err)
	}
	require.NoError(t, errors.Join(send(running), send(producer("bob"))))

	described := b.Raw(t).Ask(&kmsg.DescribeProducersRequest{
		Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}},
	}).(*kmsg.DescribeProducersResponse).Topics[0].Partitions
	if len(described) != 1 || len(described[0].ActiveProducers) != 5 {
		t.Errorf("%+v", described)
	}

	// The remedy takes effect long before producer.id.expiration.check.interval.ms.
	_, err := admin.AlterBrokerConfigs(brokertest.Context(t), []kadm.AlterConfig{{Name: "producer.id.expiration.ms", Value: new("1")}})
	require.NoError(t, err)
	require.Eventually(t, func() error { return send(refused) })
}

// Each of two leaders would admit 1,024 producers, and their follower has room for 8.
func TestLeadersRefuseProducersForWhichAFollowerHasNoRoom(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2}, "producer.state.max.bytes.per.user=262144")
	c.Settings = []string{"producer.state.max.bytes.per.user=1024"}
	c.Start(3)
	for topic, replicas := range map[string][]int32{"a": {1, 3}, "b": {2, 3}, "elsewhere": {1, 2}} {
		c.Nodes[0].Client().CreateTopicOn(topic, [][]int32{replicas})
	}
	send := func(topic string) error {
		producer := c.Client(kgo.DefaultProduceTopic(topic), kgo.MetadataMinAge(10*time.Millisecond))
		defer producer.Close()
		return producer.ProduceSync(brokertest.Context(t), kgo.StringRecord("v")).FirstErr()
	}
	for _, topic := range []string{"a", "b"} {
		admitted := 0
		err := send(topic)
		for ; err == nil; err = send(topic) {
			admitted++
		}
		if !errors.Is(err, kerr.PolicyViolation) || admitted >= 1024 {
			t.Fatalf("%s: after %d producers: %v", topic, admitted, err)
		}
	}
	require.NoError(t, send("elsewhere"))

	// The follower forgets producers although it refuses none itself.
	_, err := c.Client().Admin.AlterBrokerConfigs(brokertest.Context(t), []kadm.AlterConfig{{Name: "producer.id.expiration.ms", Value: new("1")}})
	require.NoError(t, err)
	require.Eventually(t, func() error { return errors.Join(send("a"), send("b")) })
}

// A marker creates a producer's state even in a partition to which its transaction has written nothing.
func TestPartitionsOfEmptyTransactionsCountAsProducers(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "producer.state.max.bytes.per.user=1024", "transaction.state.log.num.partitions=1")
	b.Client().CreateTopic("t", 2, 1)
	client := b.Client()
	for i, want := range []error{nil, nil, kerr.UnknownServerError} {
		id := fmt.Sprint("id", i)
		var producer *kmsg.InitProducerIDResponse
		require.Eventually(t, func() (err error) {
			producer, err = (&kmsg.InitProducerIDRequest{
				TransactionalID: &id, TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1,
			}).RequestWith(brokertest.Context(t), client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(producer.ErrorCode)
		})
		added := b.Raw(t).Ask(&kmsg.AddPartitionsToTxnRequest{
			Version: 3, TransactionalID: id, ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0, 1}}},
		}).(*kmsg.AddPartitionsToTxnResponse)
		if err := kerr.ErrorForCode(added.Topics[0].Partitions[0].ErrorCode); !errors.Is(err, want) {
			t.Errorf("transaction %d: %v", i, err)
		}
	}
}
