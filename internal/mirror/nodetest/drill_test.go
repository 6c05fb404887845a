package nodetest_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/mirror"
)

// drillSites are two clusters. West mirrors east's topics t and u. t has the records a and b, and group g is at 1.
type drillSites struct {
	*testing.T
	ctx        context.Context
	east, west *brokertest.Broker
}

func mirroredForDrill(t *testing.T, topicSettings ...string) *drillSites {
	t.Parallel()
	settings := []string{
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "group.initial.rebalance.delay.ms=0",
		"log.cleaner.backoff.ms=10", "log.retention.check.interval.ms=10",
	}
	s := &drillSites{t, brokertest.Context(t), brokertest.Start(t, t.TempDir(), settings...), brokertest.Start(t, t.TempDir(), settings...)}
	s.east.Client().CreateTopic("t", 1, 1, topicSettings...)
	s.east.Client().CreateTopic("u", 1, 1)
	s.register(s.east, "real")
	s.commit(s.east, "g", 1)
	s.east.Client().WriteKeyed("t", "a", "b")
	s.west.Mirror("dr", s.east, model.MirrorSpec{})
	s.awaitCheckpoint("t", 2)
	return s
}

func (s *drillSites) awaitCheckpoint(topic string, want model.Offset) {
	s.Helper()
	require.Until(s, fmt.Sprint("the checkpoint of ", topic, " ends at ", want), func() bool {
		image := s.west.Image()
		_, end, _ := image.Mirrors.ByName("dr").Checkpoint.Bounds(image.Topics.ByName(topic).ID, 0)
		return end == want
	})
}

func (s *drillSites) commit(b *brokertest.Broker, group string, offset int64) {
	s.Helper()
	offsets := kadm.Offsets{}
	offsets.AddOffset("t", 0, offset, -1)
	require.NoError(s, b.Client().Admin.CommitAllOffsets(s.ctx, group, offsets))
}

func (s *drillSites) set(b *brokertest.Broker, of kmsg.ConfigResourceType, name, setting, value string) {
	s.Helper()
	require.NoError(s, client.ConfigResources{Node: b.Client(), Type: of}.Alter(s.ctx, name, map[string]*string{setting: &value}))
}

func (s *drillSites) register(b *brokertest.Broker, subject string) {
	s.Helper()
	schema := rest.Schema{Text: fmt.Sprintf(`{"type":"fixed","size":1,"name":%q}`, subject)}
	_, err := rest.Call[rest.Schema](s.ctx, schemaclient.Over(b.Client()), "POST", "/subjects/"+subject+"/versions", schema)
	require.NoError(s, err)
}

// expect checks west's committed records of a topic.
func (s *drillSites) expect(topic, want string) {
	s.Helper()
	consumer := s.west.Client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	got := ""
	consumer.ReadUntil(func() bool { return len(got) >= len(want) }, func(r *kgo.Record) { got += string(r.Value) })
	if got != want {
		s.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

// offset returns a group's offset at west, or -1.
func (s *drillSites) offset(group string) int64 {
	offsets, _ := s.west.Client().Admin.FetchOffsets(s.ctx, group)
	if o, ok := offsets.Lookup("t", 0); ok {
		return o.At
	}
	return -1
}

func (s *drillSites) run(request mirrorjob.Request) (mirrorjob.Response, error) {
	request.Mirror = "dr"
	return brokertest.Mirrors(s.T, s.west.Addr).Run(s.ctx, request)
}

func (s *drillSites) drill(d mirrorjob.Drill) *mirrorjob.DrillResult {
	s.Helper()
	r, err := s.run(mirrorjob.Request{Drill: &d})
	require.NoError(s, err)
	return r.Drill
}

var drillCommand = regexp.MustCompile(`(?m)^chronik .*$`)

// follow runs the commands under a heading of the manual's page, and returns their output.
func (s *drillSites) follow(heading string) string {
	s.Helper()
	text, err := os.ReadFile("../../../docs/operate/disaster-recovery.md")
	require.NoError(s, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var out bytes.Buffer
	for _, line := range drillCommand.FindAllString(section, -1) {
		out.WriteString("$ " + line + "\n")
		env, root := &cli.Env{Out: &out, Err: &out}, &cobra.Command{Use: "chronik"}
		env.AddFlags(root)
		root.AddCommand(mirror.Command(env))
		if code := env.Run(s.ctx, root, strings.Fields(strings.ReplaceAll(line, "$WEST", s.west.Addr))[1:]); code != 0 {
			s.Fatalf("exit code %d:\n%s", code, &out)
		}
	}
	if out.Len() == 0 {
		s.Fatalf("the page has no commands under %q", heading)
	}
	s.Log(&out)
	return out.String()
}

func TestTheGuideOfDrills(t *testing.T) {
	s := mirroredForDrill(t)
	s.set(s.east, kmsg.ConfigResourceTypeClientMetrics, "telemetry", "metrics", "*")
	if out := s.follow("Start a drill"); !strings.Contains(out, "are in a drill") || !strings.Contains(out, "subscription telemetry") {
		t.Error("the status does not warn, or what west lacks is not named")
	}
	s.east.Client().WriteKeyed("t", "c")
	s.commit(s.east, "g", 3)
	s.west.Client().WriteKeyed("t", "x", "y")
	open := s.west.Client(kgo.TransactionalID("app"))
	require.NoError(t, open.BeginTransaction())
	open.WriteKeyed("t", "z")
	s.commit(s.west, "g", 4)
	s.commit(s.west, "trial", 4)
	s.register(s.west, "trial")
	s.west.Client().CreateTopic("scratch", 1, 1)
	s.set(s.west, kmsg.ConfigResourceTypeGroupConfig, "g", "share.auto.offset.reset", "earliest")

	if out := s.follow("End a drill"); !strings.Contains(out, "scratch") || !strings.Contains(out, "trial") || !strings.Contains(out, "reset of g") {
		t.Error("the new topic, the dropped schema or the group's setting is not named")
	}
	s.expect("t", "abc")
	require.Until(t, "the group follows again", func() bool { return s.offset("g") == 3 })
	require.Until(t, "the registry follows again", func() bool {
		subjects, _ := rest.Get[[]string](s.ctx, schemaclient.Over(s.west.Client()), "/subjects")
		return fmt.Sprint(subjects) == "[real]"
	})
	if at := s.offset("trial"); at != -1 {
		t.Errorf("the drill's group is at %d", at)
	}

	s.east.Client().WriteKeyed("t", "d")
	s.awaitCheckpoint("t", 4)
	s.follow("Start a drill")
	s.west.Client().WriteKeyed("t", "x")
	_, err := s.west.Client().Admin.DeleteGroup(s.ctx, "g")
	require.NoError(t, err)
	s.east.Stop()
	if _, err := s.run(mirrorjob.Request{Failover: &mirrorjob.Failover{}}); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a failover during the drill: %v", err)
	}
	s.follow("A disaster during a drill")
	s.west.Client().WriteKeyed("t", "e")
	s.expect("t", "abcde")
	if at := s.offset("g"); at != 3 {
		t.Errorf("the group is at %d", at)
	}
}

func TestOtherTopicsGoOnFollowing(t *testing.T) {
	s := mirroredForDrill(t)
	for range 2 {
		s.drill(mirrorjob.Drill{Topics: []string{"t"}})
	}
	s.west.Client().WriteKeyed("t", "x")
	s.east.Client().WriteKeyed("t", "c")
	s.east.Client().WriteKeyed("u", "n")
	s.awaitCheckpoint("u", 1)
	if _, err := s.run(mirrorjob.Request{Drill: &mirrorjob.Drill{}}); err == nil {
		t.Error("a second drill has started")
	}
	s.east.Stop()
	for range 2 {
		s.drill(mirrorjob.Drill{End: true})
	}
	_, err := s.run(mirrorjob.Request{Failover: &mirrorjob.Failover{Accept: loss.Consent{"topic:t"}}})
	require.NoError(t, err)
	s.west.Client().WriteKeyed("t", "e")
	s.expect("t", "abe")
	s.expect("u", "n")
}

// A topic outside the drill has the same settings and records, and shows when the cleaner and retention have run.
func TestApplicationsCannotHarmTheCopy(t *testing.T) {
	f := func(name string, settings ...string) {
		t.Run(name, func(t *testing.T) {
			settings = append(settings, "segment.ms=1")
			s := mirroredForDrill(t, settings...)
			s.west.Client().CreateTopic("witness", 1, 1, settings...)
			admin := s.west.Client().Admin
			s.drill(mirrorjob.Drill{})
			producer := s.west.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
			producer.WriteKeyed("witness", "a", "b")
			require.Until(t, "the witness has lost its first record", func() bool {
				for _, topic := range []string{"t", "witness"} {
					producer.Send(&kgo.Record{Topic: topic, Key: []byte("a"), Value: []byte("A")})
					producer.WriteUnique(topic, strings.Repeat("z", 500))
				}
				consumer := s.west.Client(kgo.ConsumeTopics("witness"))
				defer consumer.Close()
				records := consumer.PollRecords(s.ctx, 1).Records()
				return len(records) > 0 && records[0].Offset > 0
			})

			trim := kadm.Offsets{}
			trim.AddOffset("t", 0, 1, -1)
			trimmed, _ := admin.DeleteRecords(s.ctx, trim)
			_, deleted := admin.DeleteTopic(s.ctx, "t")
			grown, _ := admin.CreatePartitions(s.ctx, 1, "t")
			altered, _ := admin.AlterTopicConfigs(s.ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("1")}}, "t")
			for i, err := range []error{trimmed["t"][0].Err, deleted, grown["t"].Err, altered[0].Err} {
				if !errors.Is(err, kerr.PolicyViolation) {
					t.Errorf("request %d: %v", i, err)
				}
			}
			s.drill(mirrorjob.Drill{End: true})
			s.east.Client().WriteKeyed("t", "c")
			s.expect("t", "abc")
		})
	}
	f("compaction", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.001")
	f("retention", "retention.bytes=2000")
}

func TestAGroupThatRunsHereNeedsConsentAndStaysMoved(t *testing.T) {
	s := mirroredForDrill(t)
	s.commit(s.west, "g", 2)
	member := s.west.Client(kgo.ConsumerGroup("reader"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	member.PollRecords(s.ctx, 1)
	if _, err := s.run(mirrorjob.Request{Drill: &mirrorjob.Drill{}}); err == nil || s.west.Image().StateOf(s.west.Image().Topics.ByName("t")).InDrill() {
		t.Fatalf("without consent: %v", err)
	}
	s.drill(mirrorjob.Drill{Accept: loss.Consent{"group:reader"}})
	s.west.Client().WriteKeyed("t", "x")
	s.commit(s.west, "g", 3)
	if busy := s.drill(mirrorjob.Drill{End: true, DryRun: true}).BusyGroups; fmt.Sprint(busy) != "[reader]" {
		t.Errorf("busy: %v", busy)
	}
	member.Close()
	s.drill(mirrorjob.Drill{End: true})
	s.commit(s.east, "other", 1)
	require.Until(t, "offsets are copied", func() bool { return s.offset("other") == 1 })
	if at := s.offset("g"); at != 2 {
		t.Errorf("the group is at %d", at)
	}
}
