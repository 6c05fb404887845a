package nodetest_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// trimmed is a node with the topic "a".
type trimmed struct {
	*testing.T
	node  *brokertest.Broker
	admin *kadm.Client
	call  func(address, body, want string) string
	id    string
}

func newTrimmed(t *testing.T, node *brokertest.Broker, partitions int32, settings ...string) *trimmed {
	node.Client().CreateTopic("a", partitions, 1, settings...)
	w := &trimmed{T: t, node: node, admin: node.Client().Admin, call: consoleCallerOf(t, node)}
	w.id = w.call("topic?topic=a", "", `"id":"([^"]+)"`)
	return w
}

func (w *trimmed) producer(opts ...kgo.Opt) *testclient.Client {
	return w.node.Client(append(opts, kgo.DefaultProduceTopic("a"), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// write writes a record to each of some partitions. Their times are the hours of 2020-01-01.
func (w *trimmed) write(by *testclient.Client, partitions ...int32) {
	w.Helper()
	var all []*kgo.Record
	for hour, p := range partitions {
		all = append(all, &kgo.Record{Partition: p, Key: []byte("k"), Timestamp: time.Date(2020, 1, 1, hour, 0, 0, 0, time.UTC)})
	}
	by.Send(all...)
}

func (w *trimmed) preview(query, want string) {
	w.Helper()
	w.call("topic/trim-preview?topic=a&id="+w.id+"&"+query, "", want)
}

func (w *trimmed) trim(starts, want string) {
	w.Helper()
	w.call("topic/trim", fmt.Sprintf(`{"name":"a","id":%q,"starts":{%s}}`, w.id, starts), want)
}

func TestATrimDeletesWhatItsPreviewShowed(t *testing.T) {
	node := brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	w, ctx := newTrimmed(t, node, 2, "retention.ms=-1"), brokertest.Context(t)
	writer := w.producer()
	w.write(writer, 0, 0, 0, 1, 1)
	var read kadm.Offsets
	read.AddOffset("a", 0, 1, -1)
	read.AddOffset("a", 1, 2, -1)
	require.NoError(t, w.admin.CommitAllOffsets(ctx, "billing", read))

	w.preview("before=@2020-01-01T02:00:00Z", `^{"offsets":2,.*"partition":0,"from":0,"to":2,.*"partition":1,"from":0,"to":0,`)
	w.preview("before=1&partitions=0-1,1", `^{"offsets":2,.*"groups":\[\]`)
	w.preview("before=end", `"to":3,"end":3,"unread_by":\["billing"\]},{"partition":1,"from":0,"to":2,"end":2}\],`+
		`"groups":\[{"group":"billing","unread":2}\],"groups_problem":""`)
	w.write(writer, 0, 1)
	w.trim(`"0":3,"1":2`, `{}`)
	w.preview("before=end", `"from":3,"to":4,.*"from":2,"to":3,`)

	open := w.producer(kgo.TransactionalID("job"), kgo.TransactionTimeout(10*time.Minute))
	require.NoError(t, open.BeginTransaction())
	w.write(open, 1, 1)
	w.preview("before=end&partitions=1", `^{"offsets":1,"withheld":2,"partitions":\[{"partition":1,"from":2,"to":3,"end":5`)

	for query, want := range map[string]string{
		"": "no position", "before=@2999-01-01": "future", "before=1": "Name the partitions", "before=9&partitions=0": "ends at offset 4",
		"before=end&partitions=,": "such as 0-3", "before=end&partitions=1-0": "such as 0-3", "before=end&partitions=-1": "such as 0-3",
		"before=end&partitions=0-99999999999": "It has 0 to 1",
	} {
		w.preview(query, "^400 .*"+want)
	}
	for _, starts := range []string{``, `"0":-1`, `"0":4,"2":1`, `"x":1`, `"0":99`} {
		w.trim(starts, "^400")
	}
	w.preview("before=end&partitions=0", `"from":3,`)
}

func TestATrimSparesATopicThatHasTakenTheName(t *testing.T) {
	w, ctx := newTrimmed(t, brokertest.Start(t, t.TempDir()), 1), brokertest.Context(t)
	w.call("topic/delete", fmt.Sprintf(`{"name":"a","id":%q}`, w.id), "kept")
	successor := newTrimmed(t, w.node, 1, "retention.ms=-1")
	successor.write(successor.producer(), 0)
	w.preview("before=end", "^409 .*a new one has its name")
	w.trim(`"0":1`, "^409 .*a new one has its name")

	// The name may also change hands after the client's last check.
	id, err := model.ParseUUID(w.id)
	require.NoError(t, err)
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: "a", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 1}}}}
	req.Topics[0].UnknownTags.Set(extension.TrimmedTopicTag, id[:])
	resp, err := req.RequestWith(ctx, w.node.Client().SeedBrokers()[0])
	require.NoError(t, err)
	if code := resp.Topics[0].Partitions[0].ErrorCode; code != kerr.UnknownTopicID.Code {
		t.Errorf("the node answers %v", kerr.ErrorForCode(code))
	}
	successor.preview("before=end", `"from":0,"to":1,`)
}

func TestATrimNamesWhatKeepsATopicsRecords(t *testing.T) {
	source := newTrimmed(t, brokertest.Start(t, t.TempDir()), 1, "cleanup.policy=compact,delete", "retention.ms=-1")
	source.write(source.producer(), 0)
	source.preview("before=end", `"compacted":true`)

	node := brokertest.Start(t, t.TempDir())
	node.Mirror("old", source.node, model.MirrorSpec{})
	copied := &trimmed{T: t, node: node, call: consoleCallerOf(t, node)}
	require.Until(t, "the mirrored topic", func() bool {
		copied.id = copied.call("topic?topic=a", "", `^404|"id":"([^"]+)"`)
		return copied.id != "" && copied.call("topic?topic=a", "", `"offline":(\d)`) == "0"
	})
	copied.preview("before=end", "^409 .*belongs to the mirror old")
	copied.trim(`"0":1`, "^409 .*belongs to the mirror old")

	_, err := source.admin.AlterTopicConfigs(brokertest.Context(t), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")}}, "a")
	require.NoError(t, err)
	source.preview("before=end", "^409 .*set cleanup.policy to compact,delete")
	source.trim(`"0":1`, "^409 .*set cleanup.policy to compact,delete")

	source.call("topic/create", `{"name":"__consumer_offsets"}`, `{}`)
	source.call("topic/trim", "{"+source.call("topic?topic=__consumer_offsets", "", nameAndID)+`,"starts":{"0":1}}`, `^400 .*internal`)
}

func TestATrimOfManyPartitionsIsOneChangeInTheList(t *testing.T) {
	const partitions = 12
	var log logtest.Buffer
	w := newTrimmed(t, brokertest.StartWith(t, t.TempDir(), broker.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}), partitions,
		"retention.ms=-1")
	var all []int32
	var starts []string
	for p := range int32(partitions) {
		all, starts = append(all, p), append(starts, fmt.Sprintf(`"%d":1`, p))
	}
	w.write(w.producer(), all...)
	w.trim(strings.Join(starts, ","), `{}`)
	resp, err := nodeinfo.Request{Changes: 2}.Send(brokertest.Context(t), w.node.Client().SeedBrokers()[0])
	require.NoError(t, err)
	changes := nodeinfo.ParseReport(resp).Changes
	if len(changes) != 2 || fmt.Sprint(changes[0].Facts) != "[{topic a} {partitions 12}]" || changes[1].What != "Topic created" {
		t.Errorf("the last changes are %+v", changes)
	}
	if n := strings.Count(log.String(), `msg="Records deleted"`); n != partitions {
		t.Errorf("the log has %d partitions", n)
	}
}
