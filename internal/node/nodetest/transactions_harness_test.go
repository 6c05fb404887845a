package nodetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// manualProducer sends a producer's requests one by one, to partition 0 of topics.
type manualProducer struct {
	t      *testing.T
	c      *brokertest.Cluster
	client *testclient.Client
	id     string // "": it is only idempotent
	kip890 bool   // it speaks KIP-890
	record.Producer
}

// withBothProtocols runs f once with the protocol of KIP-98 and once with that of KIP-890, each with its own
// transactional id.
func withBothProtocols(t *testing.T, c *brokertest.Cluster, name string, f func(t *testing.T, p *manualProducer)) {
	t.Helper()
	for generation := range protocols() {
		t.Run(name+"-"+generation, func(t *testing.T) { f(t, newManualProducer(t, c, name+"-"+generation, generation == "raising")) })
	}
}

func newManualProducer(t *testing.T, c *brokertest.Cluster, id string, kip890 bool) *manualProducer {
	t.Helper()
	p := &manualProducer{t: t, c: c, id: id, kip890: kip890}
	r := &kmsg.InitProducerIDRequest{TransactionTimeoutMillis: 600_000, ProducerID: -1, ProducerEpoch: -1}
	if id != "" {
		r.TransactionalID = &id
	}
	p.connect()
	got := p.ask(r).(*kmsg.InitProducerIDResponse)
	p.expectCode(got.ErrorCode, nil)
	p.ID, p.Epoch = model.ProducerID(got.ProducerID), model.ProducerEpoch(got.ProducerEpoch)
	return p
}

// connect takes a new client: nodes that were restarted have other addresses.
func (p *manualProducer) connect() {
	name := "plain"
	if p.kip890 {
		name = "raising"
	}
	p.client = p.c.Client(protocols()[name])
}

func (p *manualProducer) ask(r kmsg.Request) kmsg.Response {
	p.t.Helper()
	got, err := p.client.Request(brokertest.Context(p.t), r)
	if err != nil {
		p.t.Fatalf("%T: %v", r, err)
	}
	return got
}

func (p *manualProducer) expectCode(code int16, want ...*kerr.Error) {
	p.t.Helper()
	if got := kerr.TypedErrorForCode(code); !slices.Contains(want, got) {
		p.t.Fatalf("the answer is %v, want %v", got, want)
	}
}

// retry repeats a request for as long as its error is retriable.
func (p *manualProducer) retry(request func() int16) (code int16) {
	p.t.Helper()
	require.Until(p.t, "the answer is final", func() bool {
		code = request()
		return !kerr.IsRetriable(kerr.ErrorForCode(code))
	})
	return code
}

// create creates a topic with one replica, and returns its id.
func (p *manualProducer) create(topic string, node int) string {
	p.t.Helper()
	id := p.c.Client().CreateTopicOn(topic, [][]int32{{int32(node)}})
	awaitTopic(p.t, p.c, topic, true)
	return id.String()
}

// add adds a topic to the transaction, unless producing does.
func (p *manualProducer) add(topic string) {
	p.t.Helper()
	if p.kip890 || p.id == "" {
		return
	}
	p.expectCode(p.retry(func() int16 {
		return p.ask(&kmsg.AddPartitionsToTxnRequest{
			TransactionalID: p.id, ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch),
			Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{0}}},
		}).(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode
	}), nil)
}

// produce sends one batch once.
func (p *manualProducer) produce(node int, topic string, sequence model.Sequence, value string) int16 {
	p.t.Helper()
	p.BaseSequence = sequence
	b := record.NewBuilder(record.BuildOptions{Producer: &p.Producer, Transactional: p.id != ""})
	b.Append(model.TimestampOf(time.Now()), nil, []byte(value))
	r := brokertest.ProduceBatchTo(topic, b.Build())
	r.Version, r.Acks, r.TimeoutMillis = 11, -1, 30_000
	if p.kip890 {
		r.Version = 12
	}
	if p.id != "" {
		r.TransactionID = &p.id
	}
	conn := p.c.Nodes[node-1].Raw(p.t)
	defer conn.Close()
	return conn.Ask(r).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
}

// write has the producer's first record for a topic in its transaction.
func (p *manualProducer) write(node int, topic, value string) {
	p.t.Helper()
	p.add(topic)
	p.expectCode(p.retry(func() int16 { return p.produce(node, topic, 0, value) }), nil)
}

func (p *manualProducer) end(commit bool) int16 {
	p.t.Helper()
	return p.retry(func() int16 {
		r := &kmsg.EndTxnRequest{TransactionalID: p.id, ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch), Commit: commit}
		got := p.ask(r).(*kmsg.EndTxnResponse)
		if got.ErrorCode == 0 && p.kip890 {
			p.ID, p.Epoch = model.ProducerID(got.ProducerID), model.ProducerEpoch(got.ProducerEpoch)
		}
		return got.ErrorCode
	})
}

// awaitState waits until the transactional id is in a state, and returns its coordinator.
func (p *manualProducer) awaitState(state string) (node int) {
	p.t.Helper()
	require.Until(p.t, "the id is "+state, func() bool {
		described, _ := p.client.Admin.DescribeTransactions(brokertest.Context(p.t), p.id)
		node = int(described[p.id].Coordinator)
		return described[p.id].State == state
	})
	return node
}

// expectCommitted waits until no transaction is open in a topic, and checks its committed records.
func (p *manualProducer) expectCommitted(node int, topic string, want ...string) {
	p.t.Helper()
	var got []string
	require.Until(p.t, topic+" is stable", func() bool {
		conn := p.c.Nodes[node-1].Raw(p.t)
		defer conn.Close()
		first := []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20}}
		r := &kmsg.FetchRequest{Version: 11, ReplicaID: -1, MaxBytes: 1 << 20, IsolationLevel: 1, SessionEpoch: -1}
		r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: first}}
		fetched := &conn.Ask(r).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		options := kgo.ProcessFetchPartitionOpts{IsolationLevel: kgo.ReadCommitted(), Topic: topic}
		read, _ := kgo.ProcessFetchPartition(options, fetched, kgo.DefaultDecompressor(), nil)
		got = nil
		for _, r := range read.Records {
			got = append(got, string(r.Value))
		}
		return read.Err == nil && fetched.HighWatermark > 0 && fetched.LastStableOffset == fetched.HighWatermark
	})
	if !slices.Equal(got, want) {
		p.t.Errorf("%s has %v, want %v", topic, got, want)
	}
}

// awaitTopic waits until every node knows that a topic is there, or that it is not.
func awaitTopic(t *testing.T, c *brokertest.Cluster, name string, there bool) {
	t.Helper()
	for _, b := range c.Nodes {
		conn := b.Raw(t)
		require.Until(t, "all nodes know of "+name, func() bool {
			all := conn.Ask(&kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse).Topics
			return there == slices.ContainsFunc(all, func(one kmsg.MetadataResponseTopic) bool { return *one.Topic == name })
		})
	}
}
