package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// reversal are two clusters. West mirrors east's topic "orders", which has three records.
type reversal struct {
	*testing.T
	ctx        context.Context
	east, west *brokertest.Broker
}

func beforePromotion(t *testing.T, eastSettings ...string) *reversal {
	return mirroredWith(t, nil, eastSettings)
}

func mirroredWith(t *testing.T, bothSettings, eastSettings []string) *reversal {
	t.Parallel()
	settings := slices.Clip(append(bothSettings, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"))
	s := &reversal{
		T: t, ctx: brokertest.Context(t),
		east: brokertest.Start(t, t.TempDir(), append(settings, eastSettings...)...),
		west: brokertest.Start(t, t.TempDir(), append(settings, "log.cleaner.backoff.ms=10")...),
	}
	s.east.Client().CreateTopic("orders", 1, 1)
	s.east.Client().Write("orders", "a", "b", "c")
	s.commit(s.east, 1)
	s.west.Mirror("m", s.east, model.MirrorSpec{})
	return s
}

func promoted(t *testing.T, fence bool, eastSettings ...string) *reversal {
	s := beforePromotion(t, eastSettings...)
	s.promote(s.west, fence)
	return s
}

func (s *reversal) promote(b *brokertest.Broker, fence bool) {
	s.Helper()
	_, err := brokertest.Mirrors(s.T, b.Addr).Run(s.ctx, mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{Fence: fence, IdleMs: 20}})
	require.NoError(s, err)
}

func (s *reversal) commit(b *brokertest.Broker, offset int64) {
	s.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, offset, -1)
	require.NoError(s, b.Client().Admin.CommitAllOffsets(s.ctx, "g", offsets))
}

// expect waits for a topic's first committed records, given as offset and value.
func (s *reversal) expect(b *brokertest.Broker, topic, want string) {
	s.Helper()
	require.Until(s, topic+" exists", func() bool { return b.Image().Topics.ByName(topic) != nil })
	consumer := b.Client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(10*time.Millisecond))
	var got []string
	for _, r := range consumer.Read(len(strings.Fields(want))) {
		got = append(got, fmt.Sprintf("%d%s", r.Offset, r.Value))
	}
	if strings.Join(got, " ") != want {
		s.Fatalf("%s has %v, want %s", topic, got, want)
	}
}

func (s *reversal) expectOffset(b *brokertest.Broker, want int64) {
	s.Helper()
	admin := b.Client().Admin
	require.Until(s, fmt.Sprint("the group is at ", want), func() bool {
		offsets, _ := admin.FetchOffsets(s.ctx, "g")
		return offsets["orders"][0].At == want
	})
}

func (s *reversal) reverse(at *brokertest.Broker, o reverse.Options) (reverse.Plan, *reverse.Result, error) {
	o.Mirror, o.Promoted = "m", client.Options{Servers: []string{at.Addr}, Timeout: time.Minute}
	r, err := reverse.Prepare(s.ctx, o)
	if err != nil {
		return reverse.Plan{}, nil, err
	}
	defer r.Close()
	result, err := r.Run(s.ctx)
	return r.Plan, result, err
}

func TestTheOldSideIsCutAndFollows(t *testing.T) {
	s := promoted(t, false)
	s.east.Client().Write("orders", "stray")
	s.west.Client().Write("orders", "d", "e")
	s.west.Client().CreateTopic("new", 1, 1)
	s.west.Client().Write("new", "n")
	s.commit(s.west, 4)

	// The first run stops after it has held the topic.
	if _, _, err := s.reverse(s.west, reverse.Options{Save: os.DevNull}); err == nil || !strings.Contains(err.Error(), "nothing was truncated") {
		t.Fatalf("without a directory: %v", err)
	}
	s.expect(s.east, "orders", "0a 1b 2c 3stray")
	plan, result, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()})
	require.NoError(t, err)
	if got := fmt.Sprint(plan.Follow.Kept, plan.Follow.New, plan.Follow.Truncations); got != "[orders] [new] [{orders 0 3 4 }]" {
		t.Fatalf("plan: %s", got)
	}
	saved, err := os.ReadFile(result.Truncations[0].File)
	require.NoError(t, err)
	if b, rest, err := record.Split(saved); err != nil || len(rest) > 0 || b.BaseOffset() != 3 || !strings.Contains(string(b), "stray") {
		t.Errorf("saved %q: %v", saved, err)
	}
	s.expectOffset(s.east, 4)
	s.promote(s.east, true)
	s.expect(s.east, "orders", "0a 1b 2c 3d 4e")
	s.expect(s.east, "new", "0n")
	if _, _, err := s.reverse(s.west, reverse.Options{}); !errors.Is(err, mirrors.ErrNoMirror) {
		t.Errorf("after the reversal: %v", err)
	}

	// And back again, through the fence.
	s.east.Client().Write("orders", "f")
	_, _, err = s.reverse(s.east, reverse.Options{})
	require.NoError(t, err)
	s.promote(s.west, false)
	s.west.Client().Write("orders", "g")
	s.expect(s.west, "orders", "0a 1b 2c 3d 4e 5f 6g")
}

func TestACutBelowTheLogStartIsRefused(t *testing.T) {
	s := promoted(t, false)
	s.east.Client().Write("orders", "x", "y")
	trim := kadm.Offsets{}
	trim.AddOffset("orders", 0, 4, -1)
	_, err := s.east.Client().Admin.DeleteRecords(s.ctx, trim)
	require.NoError(t, err)
	if _, _, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()}); err == nil || !strings.Contains(err.Error(), "--exclude-topics orders ") {
		t.Fatal(err)
	}
	admin := s.east.Client().Admin
	_, err = admin.AlterBrokerConfigs(s.ctx, []kadm.AlterConfig{{Name: "delete.topic.grace.ms", Value: new("0")}})
	require.NoError(t, err)
	_, err = admin.DeleteTopic(s.ctx, "orders")
	require.NoError(t, err)
	_, _, err = s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	s.expect(s.east, "orders", "0a 1b 2c")
}

func TestAFailoversMarkersAreNotTakenForTheSources(t *testing.T) {
	s := beforePromotion(t)
	producer := s.east.Client(kgo.TransactionalID("t"))
	require.NoError(t, producer.BeginTransaction())
	producer.Write("orders", "open")
	jobs := brokertest.Mirrors(t, s.west.Addr)
	require.Until(s, "the open transaction is copied", func() bool {
		status, err := jobs.Status(s.ctx, "m")
		return err == nil && status.Topics[0].Partitions[0].HighWatermark == 4
	})
	_, err := jobs.Run(s.ctx, mirrorjob.Request{Mirror: "m", Failover: &mirrorjob.Failover{KeepAll: true}})
	require.NoError(t, err)
	require.NoError(t, producer.EndTransaction(s.ctx, kgo.TryCommit))
	s.expect(s.east, "orders", "0a 1b 2c 3open")
	s.west.Client().Write("orders", "d")

	_, result, err := s.reverse(s.west, reverse.Options{Save: t.TempDir()})
	require.NoError(t, err)
	if len(result.Truncations) != 1 || result.Truncations[0].From != 4 {
		t.Errorf("cuts: %+v", result.Truncations)
	}
	s.promote(s.east, false)
	s.expect(s.east, "orders", "0a 1b 2c 5d")
}
