package nodetest_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// sites is a source and its mirror. The mirror's user may neither list transactions nor read __consumer_offsets, so no
// checkpoint is taken while a transaction is open.
type sites struct {
	source, transactor, target *side
	sourceNode, targetNode     *virtual.Node
	connect                    func(...kgo.Opt) *side                          // to the source
	dialSource                 func(context.Context, string) (net.Conn, error) // for the target
}

// newSites starts only the source.
func newSites(t *testing.T, settings ...string) *sites {
	s := &sites{}
	dialTarget := func(ctx context.Context, address string) (net.Conn, error) { return s.targetNode.Dial(ctx, address) } // after a reversal
	s.sourceNode = virtual.Start(t, broker.Options{DialSource: dialTarget}, small(settings...)...)
	s.source, s.dialSource = sideOf(t, s.sourceNode.Options()), s.sourceNode.Dial
	return s
}

func startSites(t *testing.T, log slog.Handler) *sites {
	inner, login := inprocess.ClientAddress(2), kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism())
	s := newSites(t,
		"listeners=PLAINTEXT://"+inprocess.ClientAddress(1)+",SASL_PLAINTEXT://"+inner, "sasl.enabled.mechanisms=PLAIN", "super.users=User:root",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule `+
			`required user_root="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
	asRoot := s.sourceNode.Options()
	asRoot.Servers = []string{inner}
	s.connect = func(opts ...kgo.Opt) *side { return sideOf(t, asRoot, append(opts, login)...) }
	s.source, s.transactor = s.connect(), s.connect(kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))
	_, err := s.source.CreateACLs(s.source.ctx, kadm.NewACLs().Topics("t", "late").Groups("g", "late").
		ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	require.NoError(t, err)
	s.source.kafka.CreateTopic("t", 1, 1)
	s.startTarget(t, log)
	return s
}

// startTarget starts the target, on its disk if it has run before.
func (s *sites) startTarget(t *testing.T, log slog.Handler) {
	o := broker.Options{Logger: slog.New(log), DialSource: s.dialSource}
	if s.targetNode != nil {
		o.FS = s.targetNode.Disk
	}
	s.targetNode = virtual.Start(t, o, small("log.cleaner.backoff.ms=20", "log.retention.check.interval.ms=1000",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")...)
	s.target = sideOf(t, s.targetNode.Options())
}

func (s *sites) openTransaction(t *testing.T) {
	require.NoError(t, s.transactor.kafka.BeginTransaction())
	s.transactor.kafka.Write("t", "open")
}

// diverge takes a checkpoint with two records and one offset, lets the mirror copy more of everything, and stops the source.
func (s *sites) diverge(t *testing.T) {
	source, target := s.source, s.target
	target.mirror(s.sourceNode.Addr, noSchemas)
	source.commit("g", "t", 0)
	for i, value := range []string{"a", "b"} { // the second search begins after the commit
		source.kafka.Write("t", value)
		target.awaitCheckpoint(s.targetNode, "t", model.Offset(i+1))
	}
	s.openTransaction(t)
	source.kafka.Write("t", "c")
	source.kafka.CreateTopic("late", 1, 1)
	_, err := source.UpdatePartitions(source.ctx, 2, "t")
	require.NoError(t, err)
	s.connect().kafka.WriteTo("t", 1, "d") // a new client knows the new partition
	source.kafka.Write("late", "e")
	source.commit("g", "t", 2)
	source.commit("late", "t", 1)
	target.awaitEnd("t", 0, 4)
	target.awaitEnd("t", 1, 1)
	target.awaitEnd("late", 0, 1)
	require.Eventually(target.t, func() error {
		return unless(target.committed("g", "t", 0).At == 2 && target.committed("late", "t", 0).At == 1, "the offsets are not copied")
	})
	if r := target.mustFailover(mirrorjob.Failover{DryRun: true}); len(r.Partitions) != 3 || r.Partitions[1].Truncated != 2 ||
		s.targetNode.Image().Topics.ByName("t").Mirror.Phase != model.MirrorFollowing {
		t.Errorf("a dry run returns %+v", r)
	}
	s.sourceNode.Stop()
}

// stall is a log handler that makes a failover wait before a step, until its job is cancelled.
type stall struct {
	slog.Handler
	step    string
	reached chan struct{}
}

func (s stall) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelInfo }
func (s stall) WithAttrs([]slog.Attr) slog.Handler               { return s }

func (s stall) Handle(ctx context.Context, r slog.Record) error {
	for a := range r.Attrs {
		if a.Key == "step" && a.Value.String() == s.step {
			close(s.reached)
			<-ctx.Done()
		}
	}
	return nil
}

var steps = []string{
	"holding the topics", "checking the held logs", "truncating the logs", "ending transactions", "committing the groups' offsets",
	"promoting the topics",
}

func TestAFailoverContinuesAfterARestartAtEachStep(t *testing.T) {
	for _, step := range steps {
		virtual.Run(t, step, func(t *testing.T) {
			stalled := stall{slog.DiscardHandler, step, make(chan struct{})}
			s := startSites(t, stalled)
			s.diverge(t)
			s.interrupt(t, stalled, mirrorjob.Failover{})
			s.checkRewound(t, s.target.mustFailover(mirrorjob.Failover{}))
		})
	}
}

func TestAFailoverCutsNothingThatItCannotSave(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSites(t, slog.DiscardHandler)
		s.diverge(t)
		disk := s.targetNode.Disk
		obstacle := filepath.Join(virtual.Dir, fetch.SavedDir, s.targetNode.Image().Topics.ByName("t").ID.String())
		require.NoError(t, errors.Join(disk.MkdirAll(filepath.Dir(obstacle)), vfs.WriteFile(disk, obstacle, nil)))
		if _, err := s.target.failover(s.target.ctx, mirrorjob.Failover{}); err == nil || !strings.Contains(err.Error(), "repeat the command") {
			t.Fatal(err)
		}
		s.target.awaitEnd("t", 0, 4)
		require.NoError(t, disk.Remove(obstacle))
		s.checkRewound(t, s.target.mustFailover(mirrorjob.Failover{}))
	})
}

func TestAFailoverNamesAndSavesACommittedTransactionThatItAborts(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		s.transactor = sideOf(t, s.sourceNode.Options(), kgo.TransactionalID("open"), kgo.TransactionTimeout(10*time.Minute))
		s.source.kafka.CreateTopic("t", 1, 1)
		s.openTransaction(t)
		s.source.kafka.Write("t", "stays")
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr, noSchemas)
		s.target.awaitCheckpoint(s.targetNode, "t", 2)
		require.NoError(t, s.transactor.kafka.EndTransaction(t.Context(), kgo.TryCommit))
		s.target.awaitEnd("t", 0, 3)
		s.sourceNode.Stop()
		r := s.target.mustFailover(mirrorjob.Failover{})
		if !slices.ContainsFunc(r.Account, func(e loss.Entry) bool { return e.Kind == "transaction" && e.Committed != nil && *e.Committed == 1 }) {
			t.Errorf("account: %+v", r.Account)
		}
		saved := r.Partitions[0].Saved
		file, err := vfs.ReadFile(s.targetNode.Disk, saved[strings.LastIndex(saved, " ")+1:], 1<<20)
		if err != nil || !strings.Contains(string(file), "open") || strings.Contains(string(file), "stays") {
			t.Errorf("%s: %q, %v", saved, file, err)
		}
	})
}

func (s *sites) checkRewound(t *testing.T, r *mirrorjob.FailoverResult) {
	for i, p := range r.Partitions {
		file, err := s.targetNode.Disk.Stat(p.Saved[strings.LastIndex(p.Saved, " ")+1:])
		if err != nil || file.Size == 0 {
			t.Errorf("%+v: %v", p, err)
		}
		r.Partitions[i].Saved = ""
	}
	want := []mirrorjob.FailoverPartition{{Topic: "late", Truncated: 1}, {Topic: "t", End: 2, Truncated: 2}, {Topic: "t", Partition: 1, Truncated: 1}}
	if !slices.Equal(r.Partitions, want) || r.Checkpoint.IsZero() || r.Groups != 1 || len(r.LeftOutGroups) > 0 {
		t.Errorf("the result is %+v", r)
	}
	if g, late := s.target.committed("g", "t", 0), s.target.committed("late", "t", 0); g.At != 0 || g.Metadata != "\xffg" || late.At != -1 {
		t.Errorf("the groups are at %+v and %+v", g, late)
	}
	s.target.kafka.Write("t", "here")
	if got := s.target.read("t"); !slices.Equal(valuesOf(got[0]), []string{"a", "b", "here"}) || len(got) != 1 || len(s.target.read("late")) > 0 {
		t.Errorf("t has %v", got)
	}
	if again := s.target.mustFailover(mirrorjob.Failover{}); !again.Finished || len(again.Account) == 0 || len(s.target.read("t")[0]) != 3 {
		t.Errorf("a repetition returns %+v", again)
	}
	require.Eventually(s.target.t, func() error {
		return unless(s.targetNode.Image().Mirrors.ByName(mirrorName).Checkpoint == nil, "the checkpoint stays")
	})
}

func TestWithoutACheckpointAFailoverHasToKeepAll(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSites(t, slog.DiscardHandler)
		s.openTransaction(t)
		s.source.kafka.Write("t", "a")
		s.target.mirror(s.sourceNode.Addr, noSchemas)
		s.target.awaitEnd("t", 0, 2)
		s.sourceNode.Stop()
		_, err := s.target.failover(s.target.ctx, mirrorjob.Failover{})
		if err == nil || !strings.Contains(err.Error(), "--keep-all") || s.targetNode.Image().Topics.ByName("t").Mirror.Phase != model.MirrorFollowing {
			t.Fatal(errors.Join(err, errors.New("a failover without a checkpoint has to be refused, and to change nothing")))
		}
		r := s.target.mustFailover(mirrorjob.Failover{KeepAll: true})
		got, end := valuesOf(s.target.read("t")[0]), s.targetNode.Image().Topics.ByName("t").MirroredOf(0).End
		if !slices.Equal(got, []string{"a"}) || end != 2 || !slices.Equal(r.Partitions, []mirrorjob.FailoverPartition{{Topic: "t", End: 2}}) {
			t.Errorf("t has %q, the source's records end at %d, and the result is %+v", got, end, r)
		}
	})
}
