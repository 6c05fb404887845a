package goclients

import (
	"bytes"
	"log/slog"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// createTopic sends the request to this very node, which therefore knows the topic afterwards.
func createTopic(t *testing.T, node *brokertest.Broker, name string, partitions int32, replicas int16) {
	t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
	request := &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	created := node.Raw(t).Ask(request).(*kmsg.CreateTopicsResponse).Topics[0]
	require.NoError(t, kerr.ErrorForCode(created.ErrorCode))
}

// expectValues checks with franz-go that the topic t has exactly these values.
func expectValues(t *testing.T, b *brokertest.Broker, want []string, opts ...kgo.Opt) {
	t.Helper()
	ctx := brokertest.Context(t)
	consumer := b.Client(append(opts, kgo.ConsumeTopics("t"))...)
	var got []string
	for len(got) < len(want) {
		fetches := consumer.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	ends, err := kadm.NewClient(consumer).ListEndOffsets(ctx, "t")
	require.NoError(t, err)
	if end, _ := ends.Lookup("t", 0); end.Offset != int64(len(want)) {
		t.Errorf("the partition ends at %d, %d records were produced", end.Offset, len(want))
	}
}

// logWithout returns a logger that fails the test for each line that contains one of the texts.
func logWithout(t *testing.T, texts ...string) *slog.Logger {
	return slog.New(slog.NewTextHandler(checkedLog{t, texts}, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

type checkedLog struct {
	t         *testing.T
	forbidden []string
}

func (l checkedLog) Write(line []byte) (int, error) {
	for _, text := range l.forbidden {
		if bytes.Contains(line, []byte(text)) {
			l.t.Errorf("the log has %q", text)
		}
	}
	return l.t.Output().Write(line)
}
