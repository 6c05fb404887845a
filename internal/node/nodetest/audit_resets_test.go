package nodetest_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Resets and aborts use the requests of consumers and producers. The clients here have ids that are not known as tools.
func TestResetsAndAbortsAreAudited(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t, t.TempDir(), "audit.log.destination=file", "audit.log.events=administration"), brokertest.Context(t)
	b.Client().CreateTopic("t", 1, 1)
	client, raw := b.Client(), b.Raw(t)
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis, join.SubscribedTopicNames = "joined", "m", 60_000, []string{"t"}
	join.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, r := range []*kmsg.ConsumerGroupHeartbeatRequest{join, {Group: "joined", MemberID: "m", MemberEpoch: -1}} {
		require.Eventually(t, func() error {
			resp, err := r.RequestWith(ctx, client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.ErrorCode)
		})
	}
	commit := func(group, member string, offsets ...int64) {
		for _, offset := range offsets {
			require.Eventually(t, func() error {
				return kerr.ErrorForCode(raw.Ask(&kmsg.OffsetCommitRequest{Version: 8, Group: group, MemberID: member, Generation: -1,
					Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}},
				}).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
			})
		}
	}
	commit("joined", "", 1, 2)
	commit("manual", "", 1, 2, 3, 4, 5)
	commit("manual", "made up", 0)
	for range 2 { // the second aborts the transaction of the first
		producer := b.Client(kgo.TransactionalID("job"))
		require.NoError(t, producer.BeginTransaction())
		producer.Send(&kgo.Record{Topic: "t"})
	}
	b.Stop()

	text, err := os.ReadFile(filepath.Join(b.Dir, "audit.log"))
	require.NoError(t, err)
	var got []string
	for line := range strings.Lines(string(text)) {
		var e struct {
			Result, Operation, Resource string
			Details                     struct{ New string }
		}
		require.NoError(t, json.Unmarshal([]byte(line), &e))
		if e.Result == "success" {
			got = append(got, strings.TrimSpace(e.Operation+" "+e.Resource+" "+e.Details.New))
		}
	}
	want := []string{
		"Topic created TOPIC:t", "Offsets reset GROUP:joined t-0=1", "Offsets reset GROUP:joined t-0=2",
		"Offsets set GROUP:manual t-0=1", "Offsets set GROUP:manual t-0=2", "Offsets set GROUP:manual t-0=3",
		"Offsets reset GROUP:manual t-0=0", "Transaction aborted TRANSACTIONAL_ID:job",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
