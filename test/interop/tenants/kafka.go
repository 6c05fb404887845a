package tenants

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// kafkaLoads are the loads on a node's connections, and on its memory for requests and responses.
func kafkaLoads() []load {
	return slices.Concat(connectionLoads(), requestLoads(), batchLoads())
}

// dialMany opens connections of the careless user, which are closed at the end.
func (t *trial) dialMany(n int) []net.Conn {
	as := t.tlsOf(careless)
	all := make([]net.Conn, n)
	for i := range all {
		var err error
		all[i], err = t.dial(as)
		t.NoError(err)
	}
	return all
}

func encode(r kmsg.Request) []byte { return kmsg.NewRequestFormatter().AppendRequest(nil, r, 1) }

// sendOnAll writes the same bytes to n new connections, as far as the node takes them, and reads no response.
func (t *trial) sendOnAll(n int, data []byte) {
	for _, conn := range t.dialMany(n) {
		go func() { _, _ = conn.Write(data) }() // until the connection is closed
	}
}

// askAtOnce sends a request on n new connections together, checks that the neighbour is served meanwhile, and returns the responses.
func (t *trial) askAtOnce(n int, r kmsg.Request) []kmsg.Response {
	responses, failures := make([]kmsg.Response, n), make([]error, n)
	var asking sync.WaitGroup
	for i, conn := range t.dialMany(n) {
		asking.Go(func() { responses[i], failures[i] = rawkafka.ExchangeWithin(conn, r, 5*serviceTimeout) })
	}
	t.neighbourIsServed()
	asking.Wait()
	t.NoError(errors.Join(failures...))
	return responses
}

// createTopic creates a topic of the careless user. Each setting is name=value.
func (t *trial) createTopic(suffix string, partitions int32, settings ...string) string {
	configs := make(map[string]*string)
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	name := careless + "-" + suffix
	_, err := kadm.NewClient(t.client(careless)).CreateTopic(t.Ctx, partitions, 1, configs, name)
	t.NoError(err)
	return name
}

// produceRequest sends a batch to partition 0.
func produceRequest(topic string, batch []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
	}}
}

// produceAtOnce has n connections send a batch, and checks that each gets the error, which may be nil.
func (t *trial) produceAtOnce(n int, topic string, batch []byte, want error) {
	for _, r := range t.askAtOnce(n, produceRequest(topic, batch)) {
		p := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		t.Equal(fmt.Sprint("the result in ", topic), kerr.ErrorForCode(p.ErrorCode), want)
	}
}

// fetchRequest asks for the first partitions of a topic from their start, without a session.
func fetchRequest(topic string, partitions int32) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxWaitMillis, r.MinBytes, r.MaxBytes = 12, 600_000, 1, 50<<20
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic}}
	for i := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.PartitionMaxBytes = i, 1<<20
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, p)
	}
	return r
}
