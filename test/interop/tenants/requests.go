package tenants

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/tools/setup"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

func requestLoads() []load {
	return []load{
		{name: "large requests that never end", run: func(t *trial) {
			for _, mib := range []int{1, 8, 99} {
				whole := encode(produceRequest(careless, make([]byte, mib<<20)))
				t.sendOnAll(20, whole[:len(whole)-1])
			}
			t.awaitWaiting("request")
		}},
		{name: "pipelined fetches that wait", run: func(t *trial) {
			topic := t.createTopic("empty", 100)
			t.sendOnAll(200, bytes.Repeat(encode(fetchRequest(topic, 100)), 40))
			t.sendOnAll(300, bytes.Repeat(encode(fetchRequest(topic, 1)), 40))
			t.awaitWaiting("request")
		}},
		{name: "joins that wait", run: joinAndWait},
		{name: "large batches that are fetched and not read", run: fetchWithoutReading},
		{name: "large responses that are not read", run: describeWithoutReading},
		{name: "requests that grow when they are decoded or answered", long: true, run: askForTooMuch},
	}
}

// awaitWaiting returns when the node has run out of the careless user's memory for requests, or for responses.
func (t *trial) awaitWaiting(kind string) {
	name := "chronik_" + kind + "_memory_waits_total"
	t.Eventually(func() error {
		t.neighbourIsServed()
		if page := t.metrics(); !bytes.Contains(page, []byte("\n"+name+" ")) || bytes.Contains(page, []byte("\n"+name+" 0\n")) {
			return fmt.Errorf("%s has counted nothing", name)
		}
		return nil
	})
}

// metrics returns the node's page for Prometheus.
func (t *trial) metrics() []byte {
	request, err := http.NewRequestWithContext(t.Ctx, http.MethodGet, "https://"+t.node.AdminAddr()+"/metrics", http.NoBody)
	t.NoError(err)
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(t.ReadFile(filepath.Join(t.dir, "node1", setup.TokenFile))))
	response, err := (&http.Transport{TLSClientConfig: t.tlsOf(administrator), DisableKeepAlives: true}).RoundTrip(request)
	t.NoError(err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	t.NoError(err)
	return page
}

// joinAndWait has many members wait for one that does not join again.
func joinAndWait(t *trial) {
	r := kmsg.NewPtrJoinGroupRequest()
	r.Version, r.Group, r.ProtocolType, r.SessionTimeoutMillis, r.RebalanceTimeoutMillis = 3, careless, "consumer", 300_000, 300_000
	r.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, 200<<10)}}
	t.askAtOnce(1, r)
	t.sendOnAll(100, bytes.Repeat(encode(r), 30))
	t.awaitWaiting("request")
}

func fetchWithoutReading(t *trial) {
	topic := t.createTopic("large", 1, "max.message.bytes=30000000")
	value := make([]byte, 20<<20)
	_, _ = rand.Read(value) // it never fails
	t.produceAtOnce(1, topic, newBatch(record.CodecNone, 1, value), nil)
	// Those that read get the batch, although it is larger than their share of the memory.
	for _, r := range t.askAtOnce(8, fetchRequest(topic, 1)) {
		t.Equal("the batch is whole", bytes.Contains(r.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches, value), true)
	}
	t.sendOnAll(5, encode(fetchRequest(topic, 1)))
	t.Equal("the share consumer's record is whole", bytes.Equal(t.firstJob(topic), value), true)
	t.sendOnAll(60, encode(fetchRequest(topic, 1)))
	t.awaitWaiting("response")
}

// firstJob returns the value of a topic's first record, as a share consumer of the careless user gets it.
func (t *trial) firstJob(topic string) []byte {
	t.askAtOnce(1, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: careless,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}})
	ctx, cancel := context.WithTimeout(t.Ctx, 3*serviceTimeout)
	defer cancel()
	fetches := t.client(careless, kgo.ShareGroup(careless), kgo.ConsumeTopics(topic)).PollFetches(ctx)
	t.NoError(fetches.Err())
	return fetches.Records()[0].Value
}

func describeWithoutReading(t *trial) {
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Version, r.IncludeSynonyms, r.IncludeDocumentation = 3, true, true
	r.Resources = slices.Repeat([]kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: careless}}, 1000)
	t.sendOnAll(200, bytes.Repeat(encode(r), 5))
	t.awaitWaiting("response")
	// The neighbour's large response does not queue behind them.
	for i := range r.Resources[:100] {
		r.Resources[i].ResourceName = neighbour
	}
	r.Resources = r.Resources[:100]
	conn, err := t.dial(t.tlsOf(neighbour))
	t.NoError(err)
	_, err = rawkafka.ExchangeWithin(conn, r, serviceTimeout)
	t.NoError(err)
}

func askForTooMuch(t *trial) {
	topic := t.createTopic(strings.Repeat("long", 15), 100) // or the requests would be refused as too costly for their size
	var offsets kadm.Offsets
	for p := range int32(100) {
		offsets.Add(kadm.Offset{Topic: topic, Partition: p, LeaderEpoch: -1})
	}
	t.NoError(kadm.NewClient(t.client(careless, kgo.RequestRetries(20))).CommitAllOffsets(t.Ctx, careless, offsets))
	allOffsets := &kmsg.OffsetFetchRequest{Version: 8, Groups: slices.Repeat([]kmsg.OffsetFetchRequestGroup{{Group: careless}}, 10_000)}
	t.Equal("groups in the response", len(t.askAtOnce(1, allOffsets)[0].(*kmsg.OffsetFetchResponse).Groups), 1)

	settings := []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic}}
	for _, r := range []kmsg.Request{
		&kmsg.MetadataRequest{Version: 8, Topics: slices.Repeat([]kmsg.MetadataRequestTopic{{Topic: &topic}}, 100_000)},
		&kmsg.DescribeConfigsRequest{Version: 3, Resources: slices.Repeat(settings, 300_000)},
		fetchRequest(topic, 2_000_000),
	} {
		_, err := rawkafka.ExchangeWithin(t.dialMany(1)[0], r, serviceTimeout)
		t.Equal("the result of "+kmsg.NameForKey(r.Key()), err, rawkafka.ErrClosed)
	}
	t.sendOnAll(40, encode(fetchRequest(topic, 25_000)))
	t.sendOnAll(10, encode(fetchRequest(topic, 200_000)))
	t.awaitWaiting("request")
}
