package goclients

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const (
	// saramaFetchWait is short because closing a consumer waits for its fetch.
	saramaFetchWait = 20 * time.Millisecond
	// joinBackoff replaces the five seconds that kafka-go waits if a group's coordinator is still loading.
	joinBackoff = 20 * time.Millisecond
)

// expectValues checks with franz-go that the topic t has exactly these values.
func expectValues(t *testing.T, b *brokertest.Broker, want []string, opts ...kgo.Opt) {
	t.Helper()
	ctx := brokertest.Context(t)
	consumer := b.Client(append(opts, kgo.ConsumeTopics("t"))...)
	if got := consumer.ReadValues(len(want)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	ends, err := consumer.Admin.ListEndOffsets(ctx, "t")
	require.NoError(t, err)
	if end, _ := ends.Lookup("t", 0); end.Offset != int64(len(want)) {
		t.Errorf("the partition ends at %d, %d records were produced", end.Offset, len(want))
	}
}

// logWithout returns a logger at the debug level. The test fails if the log contains one of the texts at its end.
func logWithout(t *testing.T, texts ...string) *slog.Logger {
	var log logtest.Buffer
	t.Cleanup(func() {
		for _, text := range texts {
			if log.Has(text) {
				t.Errorf("the log has %q", text)
			}
		}
		if t.Failed() {
			t.Log(log.String())
		}
	})
	return log.Logger(slog.LevelDebug)
}
