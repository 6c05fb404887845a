package nodetest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// startWithQuota has the topic t with 10,000 bytes in it, and one quota. The quotas of these tests are
// so low that waits take hours, and no result depends on how fast the machine is.
func startWithQuota(t *testing.T, entity, name, key string, rate float64) *brokertest.Broker {
	t.Helper()
	b := brokertest.Start(t, t.TempDir())
	client := b.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	admin := client.Admin
	client.CreateTopic("t", 1, 1)
	client.Send(&kgo.Record{Topic: "t", Value: make([]byte, 10_000)})
	altered, err := admin.AlterClientQuotas(brokertest.Context(t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: entity, Name: &name}}, Ops: []kadm.AlterClientQuotaOp{{Key: key, Value: rate}},
	}})
	if err != nil || altered[0].Err != nil {
		t.Fatal(altered, err)
	}
	return b
}

func throttledForLong(resp kmsg.Response) bool {
	millis, _ := resp.(kmsg.ThrottleResponse).Throttle()
	return time.Duration(millis)*time.Millisecond > time.Hour
}

func TestAProducerOverItsQuotaIsAnsweredAndMuted(t *testing.T) {
	t.Parallel()
	b := startWithQuota(t, "client-id", "raw", "producer_byte_rate", 1)
	raw := b.Raw(t)
	produce := brokertest.ProduceBatchTo("t", fieldsOf[[]byte](raw.Ask(fetchAllOf("t")), "RecordBatches")[0])
	if resp := raw.Ask(produce); !throttledForLong(resp) || len(fieldsOf[int16](resp, "ErrorCode")) > 0 {
		t.Errorf("%+v", resp)
	}
	raw.Send(brokertest.Frame(produce, 8))
	if err := b.Client().ProduceSync(brokertest.Context(t), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Errorf("another client id: %v", err)
	}
	b.Stop()
	raw.Closed() // the second request was never read
}

func TestAConsumerGainsNothingByConnectingAgain(t *testing.T) {
	t.Parallel()
	b := startWithQuota(t, "user", "ANONYMOUS", "consumer_byte_rate", 1)
	for _, batches := range []int{1, 0} {
		if resp := b.Raw(t).Ask(fetchAllOf("t")); !throttledForLong(resp) || len(fieldsOf[[]byte](resp, "RecordBatches")) != batches {
			t.Errorf("not %d batches and a throttle time: %+v", batches, resp)
		}
	}
}

func TestRequestTimeIsThrottledForOneWindow(t *testing.T) {
	t.Parallel()
	b := startWithQuota(t, "client-id", "raw", "request_percentage", 1e-12)
	// The response gives what is left of the window, so a slow machine may report none.
	for ctx := brokertest.Context(t); ; {
		millis := b.Raw(t).Ask(&kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse).ThrottleMillis
		if millis > 1000 || ctx.Err() != nil {
			t.Fatalf("throttled for %d ms", millis)
		}
		if millis > 0 {
			return
		}
	}
}

func TestMutationsOverTheQuotaAreRefused(t *testing.T) {
	t.Parallel()
	b := startWithQuota(t, "client-id", "raw", "controller_mutation_rate", 1e-4)
	const timeout = 20_000
	create := func(version int16, names ...string) kmsg.Request {
		r := &kmsg.CreateTopicsRequest{Version: version, TimeoutMillis: timeout}
		for _, name := range names {
			r.Topics = append(r.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: 1, ReplicationFactor: 1})
		}
		return r
	}
	if resp := b.Raw(t).Ask(create(7, "t")); throttledForLong(resp) {
		t.Errorf("a topic that exists has counted: %+v", resp)
	}
	exceeded := []int16{kerr.ThrottlingQuotaExceeded.Code}
	for _, step := range []struct {
		request kmsg.Request
		codes   []int16
	}{
		{create(7, "first", "second"), exceeded},
		{&kmsg.CreatePartitionsRequest{Version: 3, TimeoutMillis: timeout,
			Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 2}}}, exceeded},
		{&kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: timeout, TopicNames: []string{"first"}}, exceeded},
		{create(5, "second"), nil}, // this version does not know the error
	} {
		if resp := b.Raw(t).Ask(step.request); !throttledForLong(resp) || !slices.Equal(fieldsOf[int16](resp, "ErrorCode"), step.codes) {
			t.Errorf("%T: %+v", step.request, resp)
		}
	}
}

func TestAnAddressOverItsQuotaIsRefused(t *testing.T) {
	t.Parallel()
	b := startWithQuota(t, "ip", "127.0.0.1", "connection_creation_rate", 1)
	ask := kmsg.NewPtrApiVersionsRequest()
	connections := make([]*brokertest.Raw, 100)
	for i := range connections {
		connections[i] = b.Raw(t)
		connections[i].Send(brokertest.Frame(ask, 1))
	}
	served := len(slices.DeleteFunc(connections, func(raw *brokertest.Raw) bool {
		_, err := raw.Answer(ask)
		return err != nil
	}))
	if served == 0 || served > 50 {
		t.Errorf("%d of 100 connections were served", served)
	}
}

// A request that has timed out may be carried out all the same.
func TestAMutationCountsWhateverItsTimeout(t *testing.T) {
	t.Parallel()
	b := startWithQuota(t, "client-id", "raw", "controller_mutation_rate", 1e-4)
	if resp := b.Raw(t).Ask(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"t"}}); !throttledForLong(resp) {
		t.Errorf("%+v", resp)
	}
}
