package nodetest_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// These are the tests of package validate that need a node.

const (
	goodPayload = "\x00\x00\x00\x00\x01\x02\x02"
	badPayload  = "\x00\x00\x00\x00\x01\x02"
)

// createChecked creates the topic t, which checks payloads, and registers schema 1 for it.
func createChecked(t *testing.T, cl *testclient.Client, partitions int32) {
	ctx := brokertest.Context(t)
	cl.CreateTopic("t", partitions, -1, "value.schema.validation=payload")
	price := rest.Schema{Text: `{"type":"record","name":"P","fields":[{"name":"net","type":"long"},{"name":"tax","type":"long"}]}`}
	for {
		_, err := rest.Call[rest.Schema](ctx, schemaclient.Over(cl), "POST", "/subjects/t-value/versions", price)
		if rest.StatusOf(err) != 500 { // no leader in time
			require.NoError(t, err)
			return
		}
	}
}

// Two of the three leaders have to ask another node for the schema.
func TestEveryLeaderRefusesABadRecordInATransaction(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3})
	ctx := brokertest.Context(t)
	createChecked(t, c.Client(), 3)
	cl := c.Client(kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, values := range [][]string{{badPayload}, {goodPayload, badPayload}, {goodPayload}} {
		for p := range int32(3) {
			require.NoError(t, cl.BeginTransaction())
			var err error
			for _, v := range values {
				err = cl.ProduceSync(ctx, &kgo.Record{Partition: p, Value: []byte(v)}).FirstErr()
			}
			if errors.Is(err, kerr.InvalidRecord) != slices.Contains(values, badPayload) {
				t.Fatalf("%q to partition %d: %v", values, p, err)
			}
			require.NoError(t, cl.EndTransaction(ctx, err == nil))
		}
	}
	reader := c.Client(kgo.ConsumeTopics("t"))
	for read := 0; read < 6; {
		fetches := reader.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			read++
			if string(r.Value) != goodPayload {
				t.Errorf("partition %d has %q", r.Partition, r.Value)
			}
		}
	}
}

func TestTheResponseNamesTheRecordAndTheField(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	createChecked(t, b.Client(), 1)
	batch := record.NewBuilder(record.BuildOptions{Codec: record.CodecGzip})
	for _, v := range []string{goodPayload, badPayload, goodPayload} {
		batch.Append(1, nil, []byte(v))
	}
	p := b.Raw(t).Ask(&kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.Build()}},
	}}}).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if p.ErrorCode != kerr.InvalidRecord.Code || len(p.ErrorRecords) != 1 || p.ErrorRecords[0].RelativeOffset != 1 ||
		!strings.Contains(*p.ErrorRecords[0].ErrorMessage, `field "tax"`) {
		t.Errorf("%+v", p)
	}
}

// Kafka and earlier releases would refuse them from a tool that copies all settings.
func TestTheSettingsAreListedOnlyWhereTheyAreSet(t *testing.T) {
	t.Parallel()
	cl := brokertest.Start(t, t.TempDir()).Client()
	createChecked(t, cl, 1)
	described, err := cl.Admin.DescribeTopicConfigs(brokertest.Context(t), "t")
	require.NoError(t, err)
	var listed []string
	for _, c := range described[0].Configs {
		if strings.Contains(c.Key, "schema") || strings.Contains(c.Key, "subject") {
			listed = append(listed, c.Key)
		}
	}
	if !slices.Equal(listed, []string{"value.schema.validation"}) {
		t.Error(listed)
	}
}

// A schema without the subject's rules would have consumers skip them, if they may read it at all.
func TestTheSubjectMustHaveTheVerySchema(t *testing.T) {
	t.Parallel()
	ctx, cl := brokertest.Context(t), brokertest.Start(t, t.TempDir()).Client()
	createChecked(t, cl, 1)
	call := func(method, target string, body any) rest.Schema {
		for {
			s, err := rest.Call[rest.Schema](ctx, schemaclient.Over(cl), method, target, body)
			if rest.StatusOf(err) != 500 { // no leader in time
				require.NoError(t, err)
				return s
			}
		}
	}
	call("PUT", "/config/t-value", stored.Config{Alias: "shared"})
	own := call("POST", "/subjects/t-value/versions", rest.Schema{Text: `"int"`, RuleSet: []byte(`{"domainRules":[{"name":"n","type":"CEL"}]}`)})
	bare := call("POST", "/subjects/other/versions", rest.Schema{Text: `"int"`})
	call("POST", "/subjects/:.eu:other/versions", rest.Schema{Text: `"long"`})
	foreign := call("POST", "/subjects/:.eu:t-value/versions", rest.Schema{Text: `"float"`})
	foreign.ID = 0 // the default context has it too
	for _, s := range []rest.Schema{own, bare, foreign} {
		guid, err := stored.ParseGUID(s.GUID)
		require.NoError(t, err)
		for _, id := range [][]byte{append([]byte{1}, guid[:]...), {0, 0, 0, 0, byte(s.ID)}} {
			r := &kgo.Record{Topic: "t", Value: []byte{2}, Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: id}}}
			if err := cl.ProduceSync(ctx, r).FirstErr(); s.GUID == own.GUID && err != nil || s.GUID != own.GUID && !errors.Is(err, kerr.InvalidRecord) {
				t.Errorf("%s as %x: %v", s.Subject, id, err)
			}
		}
	}
}
