package brokertest

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// plainUsers is the start of the setting that lists the PLAIN users of the listener SASL_PLAINTEXT.
const plainUsers = "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"

// startThreeNodes starts a cluster whose nodes must not log an error.
func startThreeNodes(t *testing.T, settings ...string) *Cluster {
	t.Helper()
	return StartCluster(t, strictLogger(t), []int{1, 2, 3}, settings...)
}

// strictLogger writes to the test's log, and fails the test if a node logs an error.
func strictLogger(t testing.TB) *slog.Logger {
	return logtest.OnError(logger(t), func(r slog.Record) { t.Errorf("logged as an error: %s", r.Message) })
}

func goodBatch(codec record.Codec, value []byte) record.Batch {
	builder := record.NewBuilder(record.BuildOptions{Codec: codec})
	builder.Append(1_700_000_000_000, nil, value)
	return builder.Build()
}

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
			for i := range v.NumField() {
				walk(v.Field(i))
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

func produceBatchTo(topic string, batch []byte) *kmsg.ProduceRequest {
	return &kmsg.ProduceRequest{Version: 9, Acks: 1,
		Topics: []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
}

// page returns the body of an HTTP page, which must have status 200.
func page(t *testing.T, url string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(Context(t), http.MethodGet, url, nil)
	must(t, err)
	request.Close = true // no connection is left for the broker to wait for
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s %v\n%s", url, response.Status, err, body)
	}
	return string(body)
}

// metric returns the value of a metric without labels.
func metric(t *testing.T, admin, name string) float64 {
	t.Helper()
	for line := range strings.Lines(page(t, "http://"+admin+"/metrics")) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			must(t, err)
			return v
		}
	}
	t.Fatalf("there is no %s", name)
	return 0
}

// adminAddresses is a log handler that reports the address of each broker's admin listener.
type adminAddresses struct {
	slog.Handler
	admin chan string
}

func (adminAddresses) Enabled(context.Context, slog.Level) bool { return true }

func (r adminAddresses) WithAttrs(attrs []slog.Attr) slog.Handler {
	return adminAddresses{r.Handler.WithAttrs(attrs), r.admin}
}

func (r adminAddresses) Handle(ctx context.Context, record slog.Record) error {
	record.Attrs(func(a slog.Attr) bool {
		if a.Key == "admin" {
			r.admin <- a.Value.String()
		}
		return a.Key != "admin"
	})
	if r.Handler.Enabled(ctx, record.Level) {
		return r.Handler.Handle(ctx, record)
	}
	return nil
}

func alteration(name, value string) kadm.AlterConfig {
	if value == "" {
		return kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name}
	}
	return kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: &value}
}

// produceTo sends a batch to partition 0 of a topic with acks=all.
func produceTo(c *Raw, topic string, batch []byte) kmsg.ProduceResponseTopicPartition {
	c.t.Helper()
	r := produceBatchTo(topic, batch)
	r.Acks, r.TimeoutMillis = -1, 10_000
	return c.Ask(r).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
}

// mustAlter returns a function that fails the test unless a request to alter configs has succeeded for every resource.
func mustAlter(t *testing.T) func(kadm.AlterConfigsResponses, error) {
	return func(responses kadm.AlterConfigsResponses, err error) {
		t.Helper()
		must(t, err)
		for _, r := range responses {
			if r.Err != nil {
				t.Fatalf("alter %s: %v: %s", r.Name, r.Err, r.ErrMessage)
			}
		}
	}
}

// openTransaction writes a value to topic t in a transaction that it leaves open, and returns the producer.
func openTransaction(t *testing.T, c *Cluster, id, value string, opts ...kgo.Opt) *testclient.Client {
	t.Helper()
	cl := c.Client(append(opts, kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))...)
	must(t, cl.BeginTransaction())
	cl.Send(&kgo.Record{Topic: "t", Value: []byte(value)})
	return cl
}
