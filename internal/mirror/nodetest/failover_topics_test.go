package nodetest_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/reverse"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// startPair starts a source without ACLs and its mirror. Each topic has one record, which a checkpoint covers, and the
// group g has read it.
func startPair(t *testing.T, log slog.Handler, topics ...string) *sites {
	s := newSites(t)
	for _, name := range topics {
		s.source.kafka.CreateTopic(name, 1, 1)
		s.source.kafka.Write(name, "a")
		s.source.commit("g", name, 1)
	}
	s.startTarget(t, log)
	s.target.mirror(s.sourceNode.Addr)
	for _, name := range topics {
		s.target.awaitCheckpoint(s.targetNode, name, 1)
	}
	return s
}

func (s *sites) phase(topic string) model.MirrorPhase {
	return s.targetNode.Image().Topics.ByName(topic).Mirror.Phase
}

func (s *sites) awaitOffset(group, topic string, offset int64) {
	s.target.t.Helper()
	require.Eventually(s.target.t, func() error {
		return unless(s.target.committed(group, topic, 0).At == offset, "the offset is not copied")
	})
}

// awaitUncovered waits until a checkpoint lacks a topic.
func (s *side) awaitUncovered(node imager, topic string) {
	s.t.Helper()
	require.Eventually(s.t, func() error {
		image := node.Image()
		_, _, ok := image.Mirrors.ByName(mirrorName).Checkpoint.Bounds(image.Topics.ByName(topic).ID, 0)
		return unless(!ok, "the checkpoint still covers "+topic)
	})
}

func namesOf(exceptions []loss.Entry) (names []string) {
	for _, e := range exceptions {
		names = append(names, e.Kind+":"+e.Name)
	}
	return names
}

// needsConsent checks that the plan has exactly these exceptions, and that the failover changes nothing unless all are
// accepted. It then fails over.
func (s *sites) needsConsent(f mirrorjob.Failover, exceptions ...string) *mirrorjob.FailoverResult {
	t := s.target.t
	t.Helper()
	f.DryRun = true
	plan := s.target.mustFailover(f)
	if !slices.Equal(namesOf(plan.Exceptions), exceptions) {
		t.Fatalf("the exceptions are %+v", plan.Exceptions)
	}
	f.DryRun, f.Accept = false, exceptions[1:]
	_, err := s.target.failover(s.target.ctx, f)
	if err == nil || !strings.Contains(err.Error(), "--accept") || s.phase(plan.Partitions[0].Topic) != model.MirrorFollowing {
		t.Fatalf("without consent: %v", err)
	}
	f.Accept = exceptions
	r := s.target.mustFailover(f)
	if !slices.Equal(namesOf(r.Exceptions), exceptions) {
		t.Fatalf("the result's exceptions are %+v", r.Exceptions)
	}
	return r
}

// interrupt stops the target while a failover is at the step of stalled, and starts it again.
func (s *sites) interrupt(t *testing.T, stalled stall, f mirrorjob.Failover) {
	ctx, cancel := context.WithCancel(s.target.ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := s.target.failover(ctx, f)
		ended <- err
	}()
	select {
	case <-stalled.reached:
	case err := <-ended:
		t.Fatalf("the failover has not reached the step: %v", err)
	}
	s.targetNode.Stop()
	cancel()
	<-ended
	s.startTarget(t, slog.DiscardHandler)
}

// One topic's failover is interrupted. The others get new checkpoints, a second topic fails over, and the first still
// returns to its own checkpoint.
func TestTopicsFailOverOneByOne(t *testing.T) {
	for _, step := range []string{"checking the held logs", "ending transactions"} {
		virtual.Run(t, step, func(t *testing.T) {
			stalled := stall{slog.DiscardHandler, step, make(chan struct{})}
			s := startPair(t, stalled, "first", "second", "third")
			first := mirrorjob.Failover{Topics: []string{"first"}}
			s.interrupt(t, stalled, first)
			for _, name := range []string{"first", "second", "third"} {
				s.source.kafka.Write(name, "b")
				s.source.commit("g", name, 2)
			}
			s.source.kafka.Write("second", "c")
			s.target.awaitCheckpoint(s.targetNode, "second", 3)
			s.source.kafka.Write("second", "d") // the search that finds it begins after the commits
			s.target.awaitCheckpoint(s.targetNode, "second", 4)

			second := mirrorjob.Failover{Topics: []string{"second"}}
			if r := s.target.mustFailover(second); r.Topics != 1 || r.Following != 1 || s.phase("first") != model.MirrorHeld {
				t.Fatalf("%+v", r)
			}
			if plan := s.target.mustFailover(mirrorjob.Failover{DryRun: true}); !slices.Equal(namesOf(plan.Exceptions), []string{"topic:first"}) {
				t.Errorf("a failover of the rest would mix two checkpoints: %+v", plan)
			}
			if r := s.target.mustFailover(first); !slices.Equal(r.Partitions, []mirrorjob.FailoverPartition{{Topic: "first", End: 1}}) {
				t.Errorf("%+v", r)
			}
			if again := s.target.mustFailover(second); !again.Finished || again.Partitions[0].End != 4 {
				t.Errorf("a repetition returns %+v", again)
			}
			s.target.kafka.Write("first", "here")
			s.source.kafka.Write("third", "c")
			s.source.commit("g", "third", 3)
			s.target.awaitCheckpoint(s.targetNode, "third", 3)
			s.awaitOffset("g", "third", 3)
			s.awaitOffset("g", "first", 1)
			s.awaitOffset("g", "second", 2)
		})
	}
}

func TestTopicsThatTheSourceHasDeletedKeepTheirRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "deleted", "other", "rescued")
		s.awaitOffset("g", "deleted", 1)
		_, err := s.source.DeleteTopics(s.source.ctx, "deleted", "rescued")
		require.NoError(t, err)
		for _, name := range []string{"deleted", "rescued"} {
			s.target.awaitUncovered(s.targetNode, name)
		}
		s.target.mustFailover(mirrorjob.Failover{Topics: []string{"rescued"}})
		s.source.kafka.Write("other", "b")
		s.target.awaitCheckpoint(s.targetNode, "other", 2)
		s.sourceNode.Stop()
		_, err = mirrors.Client{Cluster: s.target.Cluster}.Run(s.target.ctx, mirrorjob.Request{Mirror: mirrorName, Resume: &mirrorjob.Resume{}})
		require.NoError(t, err)
		s.target.mustFailover(mirrorjob.Failover{})
		for _, name := range []string{"deleted", "rescued"} {
			s.target.kafka.Write(name, "here")
			if got := valuesOf(s.target.read(name)[0]); !slices.Equal(got, []string{"a", "here"}) {
				t.Errorf("%s has %q", name, got)
			}
		}
		s.awaitOffset("g", "deleted", 1)
	})
}

func TestAHiddenTopicIsKeptAndNeedsConsent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSites(t, slog.DiscardHandler)
		s.source.kafka.Write("t", "a")
		s.target.mirror(s.sourceNode.Addr, noSchemas)
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		_, err := s.source.CreateACLs(s.source.ctx, kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).
			Deny("User:ANONYMOUS").Operations(kadm.OpAll))
		require.NoError(t, err)
		s.target.awaitUncovered(s.targetNode, "t")
		if r := s.needsConsent(mirrorjob.Failover{}, "partition:t-0"); r.Partitions[0].End != 1 {
			t.Errorf("%+v", r)
		}
	})
}

// An open transaction keeps the checkpoint from before the two topics were mirrored. One of them has older records. The
// other is compacted here, which must not keep it from being emptied.
func TestOnlyATopicWithNewerRecordsIsEmptied(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSites(t, slog.DiscardHandler)
		s.source.kafka.CreateTopic("old", 1, 1)
		s.source.kafka.Write("old", "a")
		s.target.mirror(s.sourceNode.Addr, noSchemas)
		s.source.kafka.Write("t", "a")
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		s.openTransaction(t)
		_, err := s.source.CreateACLs(s.source.ctx, kadm.NewACLs().Topics("old").ResourcePatternType(kadm.ACLPatternLiteral).
			Allow("User:ANONYMOUS").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
		require.NoError(t, err)
		_, err = s.source.CreateTopic(s.source.ctx, 1, 1, map[string]*string{
			"cleanup.policy": new("compact"), "segment.ms": new("1"), "min.cleanable.dirty.ratio": new("0"),
		}, "late")
		require.NoError(t, err)
		s.target.awaitEnd("old", 0, 1)
		var written int64
		require.Eventually(t, func() error {
			s.source.kafka.Send(&kgo.Record{Topic: "late", Key: []byte("k"), Value: []byte("v")})
			written++
			s.target.awaitEnd("late", 0, written)
			return unless(int64(len(s.target.read("late")[0])) < written, "the copy is not compacted")
		})
		s.sourceNode.Stop()
		s.needsConsent(mirrorjob.Failover{}, "partition:old-0")
		if late, old := s.target.read("late"), s.target.read("old"); len(late) != 0 || len(old[0]) != 1 {
			t.Errorf("late has %v, and old %v", late, old)
		}
	})
}

func TestTransactionsAndUncopiedTopicsNeedConsent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "t", "other")
		transactor := sideOf(t, s.sourceNode.Options(), kgo.TransactionalID("x"))
		require.NoError(t, transactor.kafka.BeginTransaction())
		transactor.kafka.Write("t", "b")
		require.NoError(t, transactor.kafka.EndTransaction(transactor.ctx, kgo.TryCommit))
		s.target.awaitCheckpoint(s.targetNode, "t", 3)
		s.needsConsent(mirrorjob.Failover{Topics: []string{"t"}}, "transaction:t")

		s.target.kafka.CreateTopic("taken", 1, 1)
		s.source.kafka.CreateTopic("taken", 1, 1)
		require.Until(t, "the topic is noticed", func() bool { return len(note.Uncopied.Of(s.targetNode.Image().Mirrors.ByName(mirrorName))) > 0 })
		s.sourceNode.Stop()
		s.needsConsent(mirrorjob.Failover{KeepAll: true}, "topic:taken")
	})
}

// hook is a log handler that calls a function before a step of a failover.
type hook struct {
	stall
	call func()
}

func (h *hook) WithAttrs([]slog.Attr) slog.Handler { return h }

func (h *hook) Handle(_ context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if a.Key == "step" && a.Value.String() == h.step {
			h.call()
		}
	}
	return nil
}

func TestConsentIsCheckedAgainAfterTheHold(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		h := &hook{Handler: slog.DiscardHandler, step: "holding the topics"}
		s := startPair(t, h, "t")
		h.call = func() {
			_ = s.target.CommitAllOffsets(s.target.ctx, "g", kadm.Offsets{"t": {0: {Topic: "t", At: 0, LeaderEpoch: -1}}})
		}
		s.awaitOffset("g", "t", 1)
		_, err := s.target.failover(s.target.ctx, mirrorjob.Failover{})
		if err == nil || !strings.Contains(err.Error(), `group "g"`) || s.phase("t") != model.MirrorFollowing {
			t.Fatal(errors.Join(err, errors.New("the failover has to be refused, and the topic to follow again")))
		}
		s.needsConsent(mirrorjob.Failover{}, "group:g")
	})
}

func TestOffsetsThatTheSourceHasLostStay(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "t")
		s.awaitOffset("g", "t", 1)
		_, err := s.source.DeleteGroup(s.source.ctx, "g")
		require.NoError(t, err)
		for end := range model.Offset(2) { // the second search begins after the deletion
			s.source.kafka.Write("t", "b")
			s.target.awaitCheckpoint(s.targetNode, "t", end+2)
		}
		s.target.mustFailover(mirrorjob.Failover{})
		if got := s.target.committed("g", "t", 0).At; got != 1 {
			t.Errorf("the group is at %d", got)
		}
	})
}

// The copy has not followed the source's start yet when the source is lost.
func TestAFailoverRestoresTheCheckpointsStart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "t")
		update := func(u mirrorjob.Update) {
			require.NoError(t, mirrors.Client{Cluster: s.target.Cluster}.Update(s.target.ctx, mirrorName, u, nil))
		}
		update(mirrorjob.Update{Set: map[string]string{"retention.ms": "-1"}})
		_, err := s.source.DeleteRecords(s.source.ctx, kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
		require.NoError(t, err)
		for end := range model.Offset(2) { // the second search begins after the deletion
			s.source.kafka.Write("t", "b")
			s.target.awaitCheckpoint(s.targetNode, "t", end+2)
		}
		s.sourceNode.Stop()
		update(mirrorjob.Update{Unset: []string{"retention.ms"}, Paused: new(true)})
		s.target.mustFailover(mirrorjob.Failover{})
		if got := valuesOf(s.target.read("t")[0]); !slices.Equal(got, []string{"b", "b"}) {
			t.Errorf("the topic has %q", got)
		}
	})
}

func TestTheFirstCheckpointDoesNotWaitForALongInterval(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		s.source.kafka.CreateTopic("t", 1, 1)
		s.source.kafka.Write("t", "a")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, func(spec *model.MirrorSpec) { spec.IntervalMs = 600_000 })
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
	})
}

func TestResumeRefusesAFlagThatDoesNotHelpTheNamedTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "t")
		_, err := s.source.DeleteTopics(s.source.ctx, "t")
		require.NoError(t, err)
		require.Until(t, "the copy halts", func() bool { return s.targetNode.Image().Topics.ByName("t").MirroredOf(0).Halt != "" })
		truncate := mirrorjob.Request{Mirror: mirrorName, Resume: &mirrorjob.Resume{Topics: []string{"t"}, Truncate: true}}
		_, err = mirrors.Client{Cluster: s.target.Cluster}.Run(s.target.ctx, truncate)
		if err == nil || !strings.Contains(err.Error(), "chronik mirror failover") {
			t.Errorf("resume returns %v", err)
		}
	})
}

func TestAFailoverOfAllTopicsNamesTheClosedOnes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startPair(t, slog.DiscardHandler, "back", "other")
		admin := mirrors.Client{Cluster: s.target.Cluster}
		_, err := admin.Promote(s.target.ctx, mirrorName, mirrorjob.Promote{Topics: []string{"back"}, IdleMs: 20})
		require.NoError(t, err)
		r, err := reverse.Prepare(s.target.ctx, reverse.Options{
			Mirror: mirrorName, Topics: []string{"back"}, Copy: true,
			Promoted: s.targetNode.Options(), Old: s.sourceNode.Options(),
		})
		require.NoError(t, err)
		defer r.Close()
		_, err = r.Run(s.target.ctx)
		require.NoError(t, err)
		s.needsConsent(mirrorjob.Failover{}, "topic:back")
		if _, err := s.target.failover(s.target.ctx, mirrorjob.Failover{}); err == nil {
			t.Error("a repetition needs no consent")
		}
	})
}
