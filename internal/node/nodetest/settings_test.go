package nodetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// alterTopic changes one setting of topic t; an empty value deletes it.
func alterTopic(t *testing.T, admin *kadm.Client, name, value string) {
	t.Helper()
	brokertest.MustAlter(t)(admin.AlterTopicConfigs(brokertest.Context(t), []kadm.AlterConfig{brokertest.Alteration(name, value)}, "t"))
}

func TestTheIDOfANodeIsDescribedUnderBothNames(t *testing.T) {
	t.Parallel()
	f := func(id string, settings ...string) {
		t.Helper()
		b := brokertest.Start(t, t.TempDir(), settings...)
		for _, name := range []string{"node.id", "broker.id"} {
			if c := describedSetting(t, b, kmsg.ConfigResourceTypeBroker, id, name); *c.Value != id {
				t.Errorf("with %v, %s is %s", settings, name, *c.Value)
			}
		}
	}
	f("1")
	f("7", "node.id=7")
	f("7", "broker.id=7")
}

// Retention runs every five minutes, which is longer than the test may take.
func TestSilentProducersAreForgottenAtTheirOwnInterval(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "producer.id.expiration.check.interval.ms=10")
	b.Client().CreateTopic("t", 1, 1)
	admin := b.Client().Admin
	b.Client().Send(&kgo.Record{Topic: "t"})
	knows := func(want int) error {
		described, err := admin.DescribeProducers(brokertest.Context(t), kadm.TopicsSet{"t": {0: {}}})
		if got := described.SortedProducers(); err == nil && len(got) != want {
			return fmt.Errorf("the producers are %v, want %d", got, want)
		}
		return err
	}
	require.NoError(t, knows(1))
	brokertest.AlterBrokers(t, admin, "producer.id.expiration.ms", "1")
	require.Eventually(t, func() error { return knows(0) })
}

func TestMaxMessageBytesTakesEffectAtOnce(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	b.Client().CreateTopic("t", 1, 1)
	admin := b.Client().Admin
	c := b.Raw(t)
	batch := brokertest.GoodBatch(record.CodecNone, bytes.Repeat([]byte("v"), 10_000))
	expect := func(when string, want *kerr.Error) {
		t.Helper()
		if got := brokertest.ProduceTo(c, "t", batch).ErrorCode; got != codeOf(want) {
			t.Errorf("%s: %v, want %v", when, kerr.ErrorForCode(got), want)
		}
	}
	expect("by default", nil)
	alterTopic(t, admin, "max.message.bytes", "5000")
	expect("with the topic's own limit", kerr.MessageTooLarge)
	alterTopic(t, admin, "max.message.bytes", "")
	expect("without it", nil)
	brokertest.AlterBrokers(t, admin, "message.max.bytes", "6000")
	expect("with the cluster's limit", kerr.MessageTooLarge)
	brokertest.AlterBrokers(t, admin, "message.max.bytes", "20000", 1)
	expect("with the broker's before the cluster's", nil)
	alterTopic(t, admin, "max.message.bytes", "5000")
	expect("with the topic's before both", kerr.MessageTooLarge)
	alterTopic(t, admin, "max.message.bytes", "")
	brokertest.AlterBrokers(t, admin, "message.max.bytes", "", 1)
	expect("with the cluster's again", kerr.MessageTooLarge)

	b.Stop()
	b = brokertest.Start(t, b.Dir)
	admin, c = b.Client().Admin, b.Raw(t)
	expect("after a restart", kerr.MessageTooLarge)
	brokertest.AlterBrokers(t, admin, "message.max.bytes", "")
	expect("with nothing set", nil)
}

// A broker keeps to one replica's topic whatever min.insync.replicas says.
func TestMinInsyncReplicasOfATopicWithOneReplica(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	b.Client().CreateTopic("t", 1, 1)
	admin := b.Client().Admin
	alterTopic(t, admin, "min.insync.replicas", "2")
	if got := brokertest.ProduceTo(b.Raw(t), "t", brokertest.GoodBatch(record.CodecNone, []byte("v"))).ErrorCode; got != 0 {
		t.Errorf("acks=-1: %v", kerr.ErrorForCode(got))
	}
}

func TestTimestampTypeTakesEffectAtOnce(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	b.Client().CreateTopic("t", 1, 1)
	admin := b.Client().Admin
	c, batch := b.Raw(t), brokertest.GoodBatch(record.CodecNone, []byte("v"))
	if got := brokertest.ProduceTo(c, "t", bytes.Clone(batch)).LogAppendTime; got != -1 {
		t.Errorf("the producer's time, answered as the broker's: %d", got)
	}
	alterTopic(t, admin, "message.timestamp.type", "LogAppendTime")
	if got := brokertest.ProduceTo(c, "t", bytes.Clone(batch)).LogAppendTime; got <= 1_700_000_000_000 {
		t.Errorf("appended at %d", got)
	}
	alterTopic(t, admin, "message.timestamp.type", "")
	alterTopic(t, admin, "message.timestamp.before.max.ms", "1000")
	if got := brokertest.ProduceTo(c, "t", bytes.Clone(batch)).ErrorCode; got != kerr.InvalidTimestamp.Code {
		t.Errorf("a record of the year 2023: %v", kerr.ErrorForCode(got))
	}
}

// Old records stay while nothing limits them, and go once something does.
func TestRetentionTakesEffectOnceItIsChanged(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "log.retention.check.interval.ms=1", "log.retention.ms=-1")
	ctx := brokertest.Context(t)
	b.Client().CreateTopic("t", 1, 1)
	admin := b.Client().Admin
	produced := int64(0)
	produce := func() {
		t.Helper()
		got := brokertest.ProduceTo(b.Raw(t), "t", brokertest.GoodBatch(record.CodecNone, []byte("v"))) // of 2023
		if got.ErrorCode != 0 || got.BaseOffset != produced {
			t.Fatalf("offset %d, %v", got.BaseOffset, kerr.ErrorForCode(got.ErrorCode))
		}
		produced++
	}
	produce()
	alterTopic(t, admin, "retention.ms", "1000")
	awaitStart(ctx, t, admin, produced)
	alterTopic(t, admin, "retention.ms", "")
	produce()
	alterTopic(t, admin, "retention.bytes", "0")
	awaitStart(ctx, t, admin, produced)
	alterTopic(t, admin, "retention.bytes", "")
	produce()
	brokertest.AlterBrokers(t, admin, "log.retention.ms", "1000")
	awaitStart(ctx, t, admin, produced)
}

// awaitStart asks where topic t starts until it is there.
func awaitStart(ctx context.Context, t *testing.T, admin *kadm.Client, want int64) {
	t.Helper()
	for {
		starts, err := admin.ListStartOffsets(ctx, "t")
		if err != nil {
			t.Fatalf("the topic does not start at %d: %v", want, err)
		}
		switch start, _ := starts.Lookup("t", 0); {
		case start.Offset == want:
			return
		case start.Offset > want:
			t.Fatalf("the topic starts at %d, beyond %d", start.Offset, want)
		}
	}
}

// Goal: each of Kafka's settings of transactions that is read at the start does what it says.
// Method: a producer begins one, which creates the topic, and asks for more than is allowed.
func TestSettingsOfTransactions(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "transaction.state.log.num.partitions=2", "transaction.state.log.segment.bytes=2000000",
		"transaction.state.log.min.isr=2", "transaction.state.log.replication.factor=1", "transaction.max.timeout.ms=5000")
	admin, id := b.Client().Admin, "t"
	found := admin.FindTxnCoordinators(brokertest.Context(t), id)
	require.NoError(t, found.Error())
	topics, err := admin.ListTopicsWithInternal(brokertest.Context(t), "__transaction_state")
	if err != nil || len(topics["__transaction_state"].Partitions) != 2 {
		t.Errorf("topics %+v, %v", topics, err)
	}
	described, err := admin.DescribeTopicConfigs(brokertest.Context(t), "__transaction_state")
	require.NoError(t, err)
	want := map[string]string{"segment.bytes": "2000000", "min.insync.replicas": "2", "cleanup.policy": "compact"}
	for _, c := range described[0].Configs {
		if value, ok := want[c.Key]; ok && c.MaybeValue() != value {
			t.Errorf("%s is %s, want %s", c.Key, c.MaybeValue(), value)
		}
	}
	c := b.Raw(t)
	for timeout, want := range map[int32]error{5000: nil, 5001: kerr.InvalidTransactionTimeout} {
		r := kmsg.NewPtrInitProducerIDRequest()
		r.Version, r.TransactionalID, r.TransactionTimeoutMillis = 4, &id, timeout
		ask := func() error { return kerr.ErrorForCode(c.Ask(r).(*kmsg.InitProducerIDResponse).ErrorCode) }
		got := ask()
		for errors.Is(got, kerr.CoordinatorLoadInProgress) { // the topic was created a moment ago
			got = ask()
		}
		if !errors.Is(got, want) {
			t.Errorf("timeout of %d ms: %v, want %v", timeout, got, want)
		}
	}
}
