package smallmachines

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// produceAsNewProducer takes a producer id, and writes one record to every partition, as a script or a serverless function does.
func (n *cappedNode) produceAsNewProducer(t kadm.TopicDetail, key, value []byte) error {
	id, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(n.ctx, n.client)
	if err == nil {
		err = kerr.ErrorForCode(id.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("get a producer id: %w", err)
	}
	batch := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: model.ProducerID(id.ProducerID)}})
	batch.Append(model.TimestampOf(time.Now()), key, value)
	return n.produce(t, batch.Build())
}

// takesShortLivedProducers has each producer write once, to every partition.
func takesShortLivedProducers(producers int, partitions int32) func(*cappedNode) error {
	return func(n *cappedNode) error {
		t, err := n.createTopic("events", partitions)
		if err != nil {
			return err
		}
		if err := n.inParallel(producers, func(i int) error { return n.produceAsNewProducer(t, number(i), number(i)) }); err != nil {
			return err
		}
		return n.hasEverywhere(t, producers, number)
	}
}

// compactsShortLivedProducers has so many producers that their state is larger than a segment of a second.
func compactsShortLivedProducers(n *cappedNode) error {
	const producers, keys = 3000, 10
	t, err := n.createTopic("profiles", 1, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0")
	if err != nil {
		return err
	}
	write := func(value string) func(int) error {
		return func(i int) error { return n.produceAsNewProducer(t, number(i%keys), []byte(value)) }
	}
	if err := cmp.Or(n.inParallel(producers, write("old")), n.inParallel(keys, write("new"))); err != nil {
		return err
	}
	// The cleaner looks every 15 s, and only at segments that a later record has ended.
	return cluster.Await(n.ctx, 2*harness.PropagationTimeout, time.Second, func(context.Context) error {
		if err := n.produceAsNewProducer(t, []byte("later"), number(0)); err != nil {
			return err
		}
		records, err := n.read(t)
		var values []string
		for _, r := range records[0] {
			if string(r.Key) != "later" {
				values = append(values, string(r.Value))
			}
		}
		return cmp.Or(err, harness.ErrorUnless(slices.Equal(values, slices.Repeat([]string{"new"}, keys)),
			"%d records remain of %d keys, not only the newest of each", len(values), keys))
	})
}

// takesHTTPSenders has each host post once, to every partition. A Kafka producer must still be served afterwards.
func takesHTTPSenders(hosts int, partitions int32) func(*cappedNode) error {
	return func(n *cappedNode) error {
		t, err := n.createTopic("readings", partitions)
		if err != nil {
			return err
		}
		if err := n.inParallel(hosts, func(i int) error {
			records := make([]string, partitions)
			for p := range records {
				records[p] = fmt.Sprintf(`{"partition": %d, "key": %d, "value": %[2]d}`, p, i)
			}
			return n.post(net.IPv4(127, 1, byte(i/200), byte(1+i%200)), t.Topic, `{"records": [`+strings.Join(records, ",")+`]}`)
		}); err != nil {
			return err
		}
		if err := n.produceAsNewProducer(t, number(hosts), number(hosts)); err != nil {
			return fmt.Errorf("a Kafka producer afterwards: %w", err)
		}
		return n.hasEverywhere(t, hosts+1, number)
	}
}

// post sends records by the REST Proxy's v2, on a new connection from a loopback address.
func (n *cappedNode) post(from net.IP, topic, body string) error {
	request, err := http.NewRequestWithContext(n.ctx, http.MethodPost, "http://"+n.httpAddr+"/topics/"+topic, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/vnd.kafka.json.v2+json")
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}
	response, err := (&http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return cmp.Or(err, harness.ErrorUnless(response.StatusCode == http.StatusOK, "%s: …%s", response.Status, text[max(len(text)-250, 0):]))
}

// holdsIdleConnections opens connections that ask once. While they are idle a producer and a consumer work, and then each must still answer.
func holdsIdleConnections(count int) func(*cappedNode) error {
	return func(n *cappedNode) error {
		t, err := n.createTopic("orders", 1)
		if err != nil {
			return err
		}
		held := make([]net.Conn, count)
		defer func() {
			for _, conn := range held {
				if tcp, open := conn.(*net.TCPConn); open {
					_ = tcp.SetLinger(0) // or its port would be taken for a minute
					tcp.Close()
				}
			}
		}()
		ask := func(i int) (err error) {
			if held[i] == nil {
				held[i], err = new(net.Dialer).DialContext(n.ctx, "tcp", n.addr)
			}
			if err == nil {
				_, err = rawkafka.ExchangeWithin(held[i], rawkafka.APIVersionsRequest(), time.Minute)
			}
			return err
		}
		if err := n.inParallel(count, ask); err != nil {
			return err
		}
		if err := n.produceAsNewProducer(t, number(0), number(0)); err != nil {
			return err
		}
		return cmp.Or(n.hasEverywhere(t, 1, number), n.inParallel(count, ask))
	}
}
