package nodetest_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func (s *sites) run(q mirrorjob.Request) {
	s.target.t.Helper()
	q.Mirror = mirrorName
	_, err := mirrors.Client{Cluster: s.target.Cluster}.Run(s.target.ctx, q)
	require.NoError(s.target.t, err)
}

func TestAFailoverNamesWhatTheSourceHasChangedDuringAPause(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "grown", "recreated")
		s.run(mirrorjob.Request{Update: &mirrorjob.Update{Paused: new(true)}})
		want := func(exceptions string, unknown bool) {
			t.Helper()
			r := s.target.mustFailover(mirrorjob.Failover{DryRun: true})
			if strings.Join(namesOf(r.Exceptions), " ") != exceptions || slices.Contains(namesOf(r.Account), "changes:all") != unknown {
				t.Errorf("the account is %+v", r.Account)
			}
		}
		want("", false)
		s.remove("recreated")
		s.source.kafka.CreateTopic("recreated", 1, 1)
		s.source.kafka.CreateTopic("new", 1, 1)
		_, err := s.source.UpdatePartitions(s.source.ctx, 2, "grown")
		require.NoError(t, err)
		want("partition:grown-1 topic:new topic:recreated", false)
		s.sourceNode.Stop()
		want("", true)
	})
}

func TestAFailoverNamesARightThatWasRevokedDuringAPause(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSites(t, slog.DiscardHandler)
		ann := kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ann").AllowHosts("*").Operations(kadm.OpRead)
		for _, acls := range []*kadm.ACLBuilder{
			ann, kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS").Operations(kadm.OpDescribe),
		} {
			_, err := s.source.CreateACLs(s.source.ctx, acls)
			require.NoError(t, err)
		}
		s.source.kafka.Write("t", "a")
		s.source.kafka.CreateTopic("late", 1, 1)
		s.target.mirror(s.sourceNode.Addr, noSchemas, func(spec *model.MirrorSpec) { spec.NoACLs = false })
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		require.Until(t, "the ACL is copied", func() bool {
			for b := range s.targetNode.Image().ACLs.All() {
				if b.Principal == "User:ann" {
					return true
				}
			}
			return false
		})
		s.run(mirrorjob.Request{Update: &mirrorjob.Update{Paused: new(true)}})
		before := s.target.mustFailover(mirrorjob.Failover{DryRun: true}).Exceptions
		_, err := s.source.DeleteACLs(s.source.ctx, ann)
		require.NoError(t, err)
		after := namesOf(s.target.mustFailover(mirrorjob.Failover{DryRun: true}).Exceptions)
		if len(before) > 0 || len(after) != 1 || !strings.Contains(after[0], "User:ann") {
			t.Errorf("the exceptions were %+v, and are %q", before, after)
		}
		for topic, want := range map[string]int{"t": 1, "late": 0} {
			if r := s.target.mustFailover(mirrorjob.Failover{DryRun: true, Topics: []string{topic}}); len(r.Exceptions) != want {
				t.Errorf("the exceptions of %s are %+v", topic, r.Exceptions)
			}
		}
	})
}

// isNoticeOfDeleted reports whether an entry tells that the source still keeps a deleted topic, and needs no consent.
func isNoticeOfDeleted(e loss.Entry, topic string) bool {
	return e.Kind == loss.KindDeletedTopic && e.Name == topic && e.Notice
}

func TestTheRescueOfADeletedTopicNamesWhatWasNeverCopied(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		l := startLinked(t, "slow", "whole", "other")
		l.source.kafka.Write("slow", slices.Repeat([]string{"b"}, 30)...)
		l.source.kafka.Write("other", "b")
		l.target.awaitCheckpoint(l.targetNode, "other", 2)
		l.remove("slow", "whole")
		require.Until(t, "the deletions are known", func() bool {
			topics := l.targetNode.Image().Topics
			return topics.ByName("slow").DeletedAtSource() && topics.ByName("whole").DeletedAtSource()
		})
		if r := l.target.mustFailover(mirrorjob.Failover{Topics: []string{"whole"}}); len(r.Account) != 2 ||
			!isNoticeOfDeleted(r.Account[0], "slow") || !isNoticeOfDeleted(r.Account[1], "whole") {
			t.Errorf("the account of a whole copy is %#v", r.Account)
		}
		if r := l.target.mustFailover(mirrorjob.Failover{Topics: []string{"slow"}}); len(r.Account) != 2 ||
			r.Account[0].Offsets.String() != "30" || !isNoticeOfDeleted(r.Account[1], "slow") {
			t.Errorf("the account is %+v", r.Account)
		}
	})
}

func TestARescueThatRetentionWouldUndoNeedsConsent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t, "log.retention.check.interval.ms=3600000")
		_, err := s.source.CreateTopic(s.source.ctx, 1, 1, map[string]*string{"retention.ms": new("1")}, "expired")
		require.NoError(t, err)
		s.source.kafka.CreateTopic("other", 1, 1)
		s.source.kafka.Write("expired", "a")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr)
		s.target.awaitCheckpoint(s.targetNode, "expired", 1)
		s.remove("expired")
		s.target.awaitUncovered(s.targetNode, "expired")
		require.Until(t, "the deletion is known", func() bool { return s.targetNode.Image().Topics.ByName("expired").DeletedAtSource() })
		if r := s.target.mustFailover(mirrorjob.Failover{DryRun: true}); len(r.Exceptions) > 0 {
			t.Errorf("the topic blocks a failover of all topics: %+v", r.Exceptions)
		}
		s.needsConsent(mirrorjob.Failover{Topics: []string{"expired"}}, "retention:expired")
	})
}
