package nodetest_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

func codeOf(err *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	return err.Code
}

// fieldsOf returns the values of a field, wherever in a response it is not zero.
func fieldsOf[T any](resp kmsg.Response, name string) (all []T) {
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		if v.Kind() == reflect.Slice {
			for i := range v.Len() {
				walk(v.Index(i))
			}
		}
		if v.Kind() == reflect.Struct {
			if f := v.FieldByName(name); f.IsValid() && !f.IsZero() {
				all = append(all, reflect.Indirect(f).Interface().(T))
			}
			for _, field := range v.Fields() {
				walk(field)
			}
		}
	}
	walk(reflect.ValueOf(resp).Elem())
	return all
}

// fetchAllOf opens a session on partition 0 of a topic.
func fetchAllOf(topic string) *kmsg.FetchRequest {
	p := kmsg.NewFetchRequestTopicPartition()
	p.PartitionMaxBytes = 1 << 20
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.SessionEpoch = 11, 0
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return r
}

// openTransaction writes a value to topic t in a transaction that it leaves open, and returns the producer.
func openTransaction(t *testing.T, c *brokertest.Cluster, id, value string, opts ...kgo.Opt) *testclient.Client {
	t.Helper()
	cl := c.Client(append(opts, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))...)
	require.NoError(t, cl.BeginTransaction())
	cl.Send(&kgo.Record{Topic: "t", Value: []byte(value)})
	return cl
}
