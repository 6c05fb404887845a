package nodetest_test

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// turn promotes a side, and makes the other one its mirror.
func (s *reversal) turn(to *brokertest.Broker, meanwhile func()) {
	s.Helper()
	s.promote(to, true)
	meanwhile()
	_, _, err := s.reverse(to, reverse.Options{})
	require.NoError(s, err)
}

func (s *reversal) awaitSettings(b *brokertest.Broker, topic, want string) {
	s.Helper()
	require.Until(s, topic+" has "+want, func() bool {
		return fmt.Sprint(b.Image().Configs.Of(meta.Resource{Type: meta.TopicResource, Name: topic})) == want
	})
}

func TestAStandbyOfOneNodeDoesNotWeakenAPrimaryOfThree(t *testing.T) {
	t.Parallel()
	few := []string{"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}
	east := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, few...)
	s := &reversal{T: t, ctx: brokertest.Context(t), east: east.Nodes[0], west: brokertest.Start(t, t.TempDir(), append(few, "log.retention.ms=3600000")...)}
	s.east.Client().CreateTopic("orders", 1, 3, "min.insync.replicas=2")
	s.east.Client().Write("orders", "a")
	s.west.Mirror("m", s.east, model.MirrorSpec{ReplicationFactor: 1, SkipGaps: true, Rate: 1 << 30, Settings: map[string]string{
		"min.insync.replicas": "1", "unclean.leader.election.enable": "true", "flush.ms": "1000", "compression.type": "zstd",
	}})
	own := func(b *brokertest.Broker) string {
		spec := s.mirrorStatus(b).Spec
		return fmt.Sprint(spec.ReplicationFactor, spec.SkipGaps, spec.Rate, spec.Settings)
	}
	standby := own(s.west)
	for round := range 2 {
		created := fmt.Sprint("created-", round)
		s.turn(s.west, func() {
			s.alter(s.west, "max.message.bytes", "5000000")
			s.west.Client().CreateTopic(created, 1, 1, "min.insync.replicas=1", "cleanup.policy=compact")
			_, err := s.west.Client().Admin.CreatePartitions(s.ctx, 1, "orders")
			require.NoError(t, err)
		})
		if got := own(s.east); got != "0 false 1073741824 map[]" {
			t.Errorf("the primary's mirror has %s", got)
		}
		s.turn(s.east, func() {})
		s.awaitSettings(s.east, "orders", "map[max.message.bytes:5000000 min.insync.replicas:2]")
		s.awaitSettings(s.east, created, "map[cleanup.policy:compact]")
		for _, name := range []string{"orders", created} {
			for _, p := range s.east.Image().Topics.ByName(name).Partitions {
				if len(p.Replicas) != 3 {
					t.Errorf("%s has the replicas %v", name, p.Replicas)
				}
			}
		}
		if got := own(s.west); got != standby {
			t.Errorf("the standby's mirror has %s, and had %s", got, standby)
		}
	}
}

func TestThePrimaryTakesNoShorterRetentionButTheStandbyDoes(t *testing.T) {
	s := unequal(t, nil)
	s.turn(s.west, func() {})
	s.alter(s.west, "retention.ms", "1")
	s.awaitStart(s.west, 3)
	s.alter(s.west, "retention.ms", "604800000")
	s.promote(s.east, false)
	s.expect(s.east, "orders", "0a 1b 2c")
	_, _, err := s.reverse(s.east, reverse.Options{})
	require.NoError(t, err)
	s.alter(s.east, "retention.ms", "3600000")
	require.Until(t, "west follows", func() bool { return s.retention(s.west) == "3600000" })
}

func TestAFailBackDoesNotUndoWhatUsersHaveRaisedAtTheStandby(t *testing.T) {
	s := unequal(t, map[string]string{"retention.ms": "3600000"})
	s.turn(s.west, func() { s.alter(s.west, "retention.ms", "-1") })
	s.turn(s.east, func() {})
	s.promote(s.west, false) // it copies the settings
	if got := s.retention(s.east) + s.retention(s.west); got != "-1-1" {
		t.Errorf("east and west have %s", got)
	}
}

func TestWhatUsersHaveWeakenedAtTheStandbyIsNamed(t *testing.T) {
	s := unequal(t, map[string]string{"flush.ms": "1000"})
	s.promote(s.west, false)
	s.alter(s.west, "cleanup.policy", "compact")
	s.alter(s.west, "unclean.leader.election.enable", "true")
	s.alter(s.west, "retention.ms", "-1")
	s.alter(s.west, "max.message.bytes", "5000")
	named := func(account loss.Account) (names []string) {
		for _, e := range account {
			names = append(names, e.Kind+" "+e.Name)
		}
		return names
	}
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if got := fmt.Sprint(named(plan.Account)); got != "[setting orders: cleanup.policy setting orders: unclean.leader.election.enable]" {
		t.Errorf("the reversal names %s", got)
	}
	s.awaitSettings(s.east, "orders", "map[max.message.bytes:5000 retention.ms:-1]")
	done, err := mirrors.Result[mirrorjob.PromoteResult](s.ctx, brokertest.Mirrors(t, s.east.Addr),
		mirrorjob.Request{Mirror: "m", Promote: &mirrorjob.Promote{IdleMs: 20}})
	require.NoError(t, err)
	if got := fmt.Sprint(named(done.Account)); got != "[setting orders: cleanup.policy]" {
		t.Errorf("the fail back names %s", got)
	}
}

func TestAReversalNotesTheSettingsThatTheOldSideKeeps(t *testing.T) {
	s := unequal(t, map[string]string{"retention.ms": "3600000", "unclean.leader.election.enable": "true"})
	s.turn(s.west, func() {})
	mirror := s.east.Image().Mirrors.ByName("m")
	got := fmt.Sprint(slices.Collect(maps.Values(maps.Collect(note.OwnHistory.All(mirror)))), mirror.OwnRetention("orders"), len(note.SourceSettings.Of(mirror)))
	if got != "[[retention.ms unclean.leader.election.enable]] true 2" {
		t.Error(got)
	}
}

func TestSettingsThatKafkaDoesNotGetAreNamed(t *testing.T) {
	s := mirroredWith(t, nil, []string{"message.max.bytes=500000"})
	alter := func(b *brokertest.Broker, topic string, changes ...kadm.AlterConfig) {
		altered, err := b.Client().Admin.AlterTopicConfigs(s.ctx, changes, topic)
		require.NoError(t, err)
		require.NoError(t, altered[0].Err)
	}
	for _, topic := range []string{"own", "inherits"} {
		s.east.Client().CreateTopic(topic, 1, 1)
	}
	alter(s.east, "own", kadm.AlterConfig{Name: "max.message.bytes", Value: new("700000")})
	alter(s.east, "orders", kadm.AlterConfig{Name: "segment.ms", Value: new("7200000")})
	s.promoteFenced("orders", "own", "inherits")
	alter(s.west, "orders", kadm.AlterConfig{Name: "max.message.bytes", Value: new("3000000")},
		kadm.AlterConfig{Name: "message.timestamp.type", Value: new("LogAppendTime")}, kadm.AlterConfig{Name: "segment.ms", Op: kadm.DeleteConfig})
	plan, _, err := s.copyBack(reverse.Options{})
	require.NoError(t, err)
	var got []string
	for _, e := range plan.Account {
		if e.Kind == loss.KindSetting && e.Notice {
			got = append(got, e.Name)
		}
	}
	if !slices.Equal(got, []string{"orders: max.message.bytes", "orders: message.timestamp.type", "orders: segment.ms"}) {
		t.Errorf("the account is %v", plan.Account)
	}
}

func TestASettingThatUsersHaveUnsetIsNamedIfThatWeakensIt(t *testing.T) {
	s := mirroredWith(t, []string{"unclean.leader.election.enable=true"}, nil)
	s.alter(s.east, "unclean.leader.election.enable", "false")
	s.alter(s.east, "flush.messages", "1")
	s.promote(s.west, false)
	_, err := s.west.Client().Admin.AlterTopicConfigs(s.ctx, []kadm.AlterConfig{
		{Op: kadm.DeleteConfig, Name: "unclean.leader.election.enable"}, {Op: kadm.DeleteConfig, Name: "flush.messages"},
	}, "orders")
	require.NoError(t, err)
	plan, _, err := s.reverse(s.west, reverse.Options{})
	require.NoError(t, err)
	if len(plan.Account) != 1 || plan.Account[0].Name != "orders: unclean.leader.election.enable" {
		t.Errorf("account: %+v", plan.Account)
	}
}
