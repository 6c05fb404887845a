package nodetest_test

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (s *side) alter(topic, name, value string) {
	s.t.Helper()
	altered, err := s.AlterTopicConfigs(s.ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	require.NoError(s.t, err)
	require.NoError(s.t, altered[0].Err)
}

// A copy compacts up to the checkpoint. The mirror's regular comparison of settings comes only every ten intervals.
func TestACheckpointPassesNoRecordThatOnlyTheCopyWouldCompact(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		s.source.kafka.CreateTopic("t", 1, 1)
		s.source.alter("t", "cleanup.policy", "compact")
		s.source.kafka.WriteKeyed("t", "v")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.IntervalMs = 1000 })
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		s.source.alter("t", "cleanup.policy", "delete")
		s.source.kafka.WriteKeyed("t", "v")
		s.target.awaitCheckpoint(s.targetNode, "t", 2)
		if got := s.targetNode.Image().Configs.Of(meta.Resource{Type: meta.TopicResource, Name: "t"}); got["cleanup.policy"] != "delete" {
			t.Errorf("the copy's settings are %v", got)
		}
	})
}

func TestAFailoverComparesRetentionWithASourceThatAnswers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		for _, name := range []string{"raised", "same"} {
			_, err := s.source.CreateTopic(s.source.ctx, 1, 1, map[string]*string{"retention.ms": new("1")}, name)
			require.NoError(t, err)
			s.source.kafka.Write(name, "a")
		}
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, noSchemas)
		s.target.awaitCheckpoint(s.targetNode, "raised", 1)
		s.target.awaitCheckpoint(s.targetNode, "same", 1)
		require.NoError(t, mirrors.Client{Cluster: s.target.Cluster}.Pause(s.target.ctx, mirrorName))
		s.source.alter("raised", "retention.ms", "-1")
		s.needsConsent(mirrorjob.Failover{}, "retention:raised")
	})
}

func TestAPromotionSaysThatOnlyTheCopyIsCompacted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		for _, name := range []string{"log", "table"} {
			s.source.kafka.CreateTopic(name, 1, 1)
			s.source.kafka.WriteKeyed(name, "v")
		}
		s.source.alter("table", "cleanup.policy", "compact")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) {
			spec.Settings = map[string]string{"cleanup.policy": "compact"}
		})
		r, err := mirrors.Client{Cluster: s.target.Cluster}.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{IdleMs: 20})
		require.NoError(t, err)
		isCompaction := func(e loss.Entry) bool { return e.Name == "log" && e.Expected && strings.Contains(e.Reason, "compact") }
		if len(r.Account) != 1 || !slices.ContainsFunc(r.Account, isCompaction) {
			t.Errorf("the account is %+v", r.Account)
		}
	})
}

func TestACopyKeepsWhatAnyBrokerOfTheSourceKeeps(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		cluster := virtual.StartCluster(t, slog.New(slog.DiscardHandler), nil, small()...)
		first := cluster.Nodes[0]
		s := &sites{sourceNode: first, source: sideOf(t, first.Options()), dialSource: first.Dial}
		// No node keeps the most by all three settings.
		for node, setting := range []string{"log.retention.ms=-1", "log.cleaner.delete.retention.ms=90000000", "log.cleanup.policy=compact"} {
			name, value, _ := strings.Cut(setting, "=")
			altered, err := s.source.AlterBrokerConfigs(s.source.ctx, []kadm.AlterConfig{{Name: name, Value: &value}}, int32(node+1))
			require.NoError(t, errors.Join(err, altered[0].Err))
		}
		for _, name := range []string{"inherits", "own"} {
			s.source.kafka.CreateTopic(name, 3, 1)
		}
		s.source.alter("own", "retention.ms", "5000")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(first.Addr, noSchemas)
		for name, want := range map[string]string{"inherits": "-1 90000000 delete", "own": "5000 90000000 delete"} {
			s.target.awaitCheckpoint(s.targetNode, name, 0)
			got := s.targetNode.Image().Configs.Of(meta.Resource{Type: meta.TopicResource, Name: name})
			if got["retention.ms"]+" "+got["delete.retention.ms"]+" "+got["cleanup.policy"] != want {
				t.Errorf("%s has the settings %v", name, got)
			}
		}
		least, err := holdings.Settings(s.source.ctx, s.source.Cluster, loss.Lower, "inherits")
		if got := least["inherits"]; err != nil || got["retention.ms"] != "604800000" || got["cleanup.policy"] != "compact,delete" {
			t.Errorf("the source is sure to keep only %v: %v", got, err)
		}
	})
}
