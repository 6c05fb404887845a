package service

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// store has a coordinator keep about 4 KB for a group, and returns the error code.
type store func(ctx context.Context, c *cluster, id string) int16

func storeOffset(ctx context.Context, c *cluster, id string) int16 {
	return c.OffsetCommit(ctx, undo.Author{}, &kmsg.OffsetCommitRequest{Group: id, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{
		Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Metadata: new(strings.Repeat("m", 4000))}},
	}}}).Topics[0].Partitions[0].ErrorCode
}

func storeConsumer(ctx context.Context, c *cluster, id string) int16 {
	return c.ConsumerGroupHeartbeat(ctx, group.Client{ID: strings.Repeat("c", 4000)}, &kmsg.ConsumerGroupHeartbeatRequest{
		Group: id, MemberID: "m", SubscribedTopicNames: []string{"t"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}, group.VisibleTopics{}).ErrorCode
}

// storeClassic joins without syncing, so that the member is in no record.
func storeClassic(ctx context.Context, c *cluster, id string) int16 {
	return c.JoinGroup(ctx, group.Client{}, &kmsg.JoinGroupRequest{
		Version: 3, Group: id, SessionTimeoutMillis: 1_800_000, RebalanceTimeoutMillis: 1_800_000, ProtocolType: "other",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "p", Metadata: make([]byte, 4000)}},
	}).ErrorCode
}

func storeTxnOffset(ctx context.Context, c *cluster, id string) int16 {
	return c.TxnOffsetCommit(ctx, &kmsg.TxnOffsetCommitRequest{Group: id, Generation: -1, ProducerID: 7, Topics: []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Metadata: new(strings.Repeat("m", 4000))}},
	}}}, func(context.Context) (producers.TxnID, error) { return producers.TxnID{}, nil }).Topics[0].Partitions[0].ErrorCode
}

// fill stores groups as a user until that is refused, and returns their number.
func (c *cluster) fill(t *testing.T, s store, user, prefix string) int {
	t.Helper()
	ctx := coordinator.WithUser(t.Context(), &model.Principal{Type: "User", Name: user})
	for n := range 100 {
		switch code := s(ctx, c, user+prefix+strconv.Itoa(n)); code {
		case 0:
		case kerr.GroupMaxSizeReached.Code, kerr.UnknownServerError.Code:
			return n
		default:
			t.Fatal(kerr.ErrorForCode(code))
		}
	}
	t.Fatal("nothing is refused")
	return 0
}

func withSmallBudget(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWithin(t, 2, 200_000)
		defer c.stop()
		var err error
		c.image, err = meta.Build()
		require.NoError(t, err)
		c.elect(1)
		synctest.Wait()
		test(t, c)
	})
}

func TestAUserGetsAShareOfTheMemoryAndGivesItBack(t *testing.T) {
	for name, s := range map[string]store{"offset": storeOffset, "consumer": storeConsumer, "classic": storeClassic, "txn": storeTxnOffset} {
		withSmallBudget(t, func(t *testing.T, c *cluster) {
			first, second := c.fill(t, s, "ann", "a"), c.fill(t, s, "bob", "a")
			if first < 10 || first > 40 || second < first/5 || second >= first {
				t.Errorf("%s: %d groups, and %d for the next user", name, first, second)
			}
			for p := range c.logs {
				require.NoError(t, c.EndTransaction(t.Context(), p, partition.Marker{Producer: 7}))
			}
			<-time.After(8 * 24 * time.Hour) // members and offsets expire
			if again := c.fill(t, s, "ann", "b"); again != first {
				t.Errorf("%s: %d groups at first, and %d after they have expired", name, first, again)
			}
		})
	}
}

func TestANewLeaderKnowsWhoHoldsWhat(t *testing.T) {
	withSmallBudget(t, func(t *testing.T, c *cluster) {
		first := c.fill(t, storeOffset, "ann", "a")
		c.elect(2)
		synctest.Wait()
		if more := c.fill(t, storeOffset, "ann", "b"); more > 0 {
			t.Errorf("%d more groups", more)
		}
		if again := c.fill(t, storeOffset, "ann", "a"); again != first {
			t.Errorf("%d of %d groups can still commit", again, first)
		}
		if other := c.fill(t, storeOffset, "bob", "a"); other < first/3 {
			t.Errorf("%d groups, and %d for the next user", first, other)
		}
	})
}

func TestWhatIsStoredLoadsBeyondTheLimit(t *testing.T) {
	withSmallBudget(t, func(t *testing.T, c *cluster) {
		first := c.fill(t, storeOffset, "ann", "a")
		smaller := newClusterWithin(t, 2, 1)
		defer smaller.stop()
		smaller.logs, smaller.image = c.logs, c.image
		smaller.elect(2)
		synctest.Wait()
		if again := smaller.fill(t, storeOffset, "ann", "a"); again != first {
			t.Errorf("%d of %d groups can still commit", again, first)
		}
	})
}

// storeSynced joins and syncs, so that the member is in the group's record.
func storeSynced(ctx context.Context, c *cluster, id string) int16 {
	joined := c.JoinGroup(ctx, group.Client{}, &kmsg.JoinGroupRequest{
		Version: 3, Group: id, SessionTimeoutMillis: 1_800_000, RebalanceTimeoutMillis: 1_800_000, ProtocolType: "other",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "p", Metadata: make([]byte, 4000)}},
	})
	if joined.ErrorCode != 0 {
		return joined.ErrorCode
	}
	r := &kmsg.SyncGroupRequest{Group: id, MemberID: joined.MemberID, Generation: joined.Generation}
	return c.SyncGroup(ctx, group.Client{}, r).ErrorCode
}

func TestANewLeaderCountsClassicMembersForTheirUser(t *testing.T) {
	withSmallBudget(t, func(t *testing.T, c *cluster) {
		c.fill(t, storeSynced, "ann", "a")
		before := c.budget.Stats()
		c.elect(2)
		synctest.Wait()
		if after := c.budget.Stats(); after != before || before.Refusals == 0 {
			t.Errorf("%+v, and %+v under the new leader", before, after)
		}
		if more := c.fill(t, storeSynced, "ann", "b"); more > 0 {
			t.Errorf("%d more groups", more)
		}
		<-time.After(8 * 24 * time.Hour) // members and groups expire
		if left := c.budget.Stats().Bytes; left != 0 {
			t.Errorf("%d bytes are left", left)
		}
	})
}

// Kafka has no such limit, but it has these answers for a member without room and for records that it cannot store.
func TestTheLimitHasKafkasCodes(t *testing.T) {
	f := func(s store, want *kerr.Error) {
		t.Helper()
		withSmallBudget(t, func(t *testing.T, c *cluster) {
			c.fill(t, s, "ann", "a")
			wantCode(t, s(coordinator.WithUser(t.Context(), &model.Principal{Type: "User", Name: "ann"}), c, "one more group"), want)
		})
	}
	f(storeClassic, kerr.GroupMaxSizeReached)
	f(storeConsumer, kerr.GroupMaxSizeReached)
	f(storeOffset, kerr.UnknownServerError)
	f(storeTxnOffset, kerr.UnknownServerError)
}
