package nodetest_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/check"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// trial is a check of a source from a target that has no Submit, and so cannot be changed.
type trial struct {
	static map[string]string
	target *virtual.Node
	source client.Options
	spec   model.MirrorSpec
	free   int64
	step   func(name string)
}

func (r trial) run(t *testing.T) *mirrorjob.CheckResult {
	t.Helper()
	c := &site.Cluster{Image: r.target.Image, Governing: meta.NewClusterSettings(1, r.static), Logger: slog.New(slog.DiscardHandler)}
	m, err := c.OpenWith(&meta.Mirror{Spec: r.spec}, r.source)
	require.NoError(t, err)
	defer m.Close()
	disks := func(context.Context, model.NodeID) (int64, error) { return r.free, nil }
	result, err := check.Run(brokertest.Context(t), m, mirrorjob.Check{Spec: r.spec}, check.Node{Disks: disks}, func(p mirrorjob.Progress) {
		if r.step != nil {
			r.step(p.Step)
		}
	})
	require.NoError(t, err)
	return result
}

func expect(t *testing.T, r *mirrorjob.CheckResult, severity mirrorjob.Severity, text string, names ...string) {
	t.Helper()
	if !slices.ContainsFunc(r.Findings, func(f mirrorjob.Finding) bool {
		return f.Severity == severity && strings.Contains(f.Text, text) && slices.Equal(f.Names, names)
	}) {
		t.Errorf("no %s %q about %q in %q", severity, text, names, r.Findings)
	}
}

func TestSizesSettingsAndWriters(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		source := virtual.Start(t, broker.Options{}, "num.partitions=7", "unclean.leader.election.enable=true",
			"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
		target, writer := virtual.Start(t, broker.Options{}), source.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		for _, topic := range []string{"orders", "nightly", "both", "test-1"} {
			writer.CreateTopic(topic, 1, 1)
		}
		writer.CreateTopic("safe", 1, 1, "min.insync.replicas=2", "unclean.leader.election.enable=false")
		writer.CreateTopic("pending", 1, 1, "unclean.leader.election.enable=true")
		target.Client().CreateTopic("both", 1, 1)
		writer.SendCopies(20, kgo.Record{Topic: "orders", Value: make([]byte, 10_000)})
		writer.SendCopies(1, kgo.Record{Topic: "nightly", Value: make([]byte, 10_000)})
		open := source.Client(kgo.TransactionalID("billing"))
		require.NoError(t, open.BeginTransaction())
		open.SendCopies(1, kgo.Record{Topic: "pending", Value: make([]byte, 10_000)})
		before := source.Image().Topics.Len()

		r := trial{
			target: target, source: source.Options(), free: 100_000,
			spec: model.MirrorSpec{Topics: []string{".*", "order"}, ExcludedTopics: []string{"test-.*"}, Rate: 1},
			step: func(name string) {
				if name == "looking for producers" {
					writer.SendCopies(3, kgo.Record{Topic: "orders", Value: make([]byte, 10_000)})
				}
			},
		}.run(t)
		if orders := r.Topics[2]; orders.Offsets != 20 || orders.Written != 3 || orders.Bytes < 200_000 || orders.Estimated || r.ReadRate <= 0 {
			t.Errorf("orders is %+v, and the rate %d", orders, r.ReadRate)
		}
		expect(t, r, mirrorjob.Problem, "The replicas need")
		expect(t, r, mirrorjob.Problem, "larger than the free space", "orders-0")
		expect(t, r, mirrorjob.Problem, "exist here already", "both")
		expect(t, r, mirrorjob.Warning, "Patterns match no topic", "order")
		expect(t, r, mirrorjob.Problem, "faster than --rate")
		expect(t, r, mirrorjob.Warning, "Brokers' settings", "num.partitions (7 there, 1 here)")
		expect(t, r, mirrorjob.Warning, "unclean.leader.election.enable is true", "both", "nightly", "orders")
		expect(t, r, mirrorjob.Warning, "min.insync.replicas is not copied", "safe")
		expect(t, r, mirrorjob.Warning, "Transactions were open", "pending-0")
		expect(t, r, mirrorjob.Note, "being written to", "orders")
		expect(t, r, mirrorjob.Note, "quiet now", "nightly", "pending")
		expect(t, r, mirrorjob.Note, "transactional producers", "billing (Ongoing)")
		expect(t, r, mirrorjob.Note, "leave out topics", "test-1")
		if source.Image().Topics.Len() != before {
			t.Error("the source has other topics now")
		}
	})
}

func TestOnlyRecordsThatLeaveTheDisksDoNotCount(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		source, target := virtual.Start(t, broker.Options{}), virtual.Start(t, broker.Options{})
		writer := source.Client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		writer.CreateTopic("orders", 1, 1)
		for range 12 {
			writer.Send(&kgo.Record{Topic: "orders", Value: make([]byte, 900_000)})
		}
		run := func(flags string) *mirrorjob.CheckResult {
			r := trial{target: target, source: source.Options(), free: 6 << 20, static: map[string]string{"remote.storage.url": virtual.StoreURL}}
			r.spec.Settings = map[string]string{}
			for _, setting := range strings.Split(flags, "--set ")[1:] {
				name, value, _ := strings.Cut(strings.TrimSpace(setting), "=")
				r.spec.Settings[name] = value
			}
			return r.run(t)
		}
		whole := run("--set remote.storage.enable=true")
		expect(t, whole, mirrorjob.Problem, "The replicas need")
		advice := whole.Findings[0].Remedy
		if r := run(advice); r.NeededBytes != 4<<20 {
			t.Errorf("with %q the replicas need %d bytes", advice, r.NeededBytes)
		}
		for _, stays := range []string{"cleanup.policy=compact", "remote.log.copy.disable=true"} {
			if r := run(advice + " --set " + stays); r.NeededBytes != r.Bytes {
				t.Errorf("with %s the replicas need %d of %d bytes", stays, r.NeededBytes, r.Bytes)
			}
		}
	})
}

func TestSpellingsThatADiskCannotKeep(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		source, target := virtual.Start(t, broker.Options{}), virtual.Start(t, broker.Options{FS: vfs.NewWindowsMem()})
		for _, topic := range []string{"Both", "Pair", "pair", "other"} {
			source.Client().CreateTopic(topic, 1, 1)
		}
		target.Client().CreateTopic("both", 1, 1)
		r := trial{target: target, source: source.Options()}.run(t)
		expect(t, r, mirrorjob.Problem, "only in case", "Both", "pair")
	})
}

func TestMissingRights(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		source := virtual.Start(t, broker.Options{}, "listeners=SASL_PLAINTEXT://"+inprocess.ClientAddress(1), "sasl.enabled.mechanisms=PLAIN",
			`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required `+
				`user_admin="a" user_mirror="m";`,
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin")
		root, ctx := plain.Auth{User: "admin", Pass: "a"}.AsMechanism(), brokertest.Context(t)
		writer := source.Client(kgo.SASL(root), kgo.ProducerBatchCompression(kgo.NoCompression()))
		for _, topic := range []string{"readable", "visible", "hidden"} {
			writer.CreateTopic(topic, 1, 1)
		}
		writer.SendCopies(10, kgo.Record{Topic: "readable", Value: make([]byte, 10_000)})
		admin := writer.Admin
		for _, acl := range []*kadm.ACLBuilder{
			kadm.NewACLs().Allow("User:mirror").Topics("readable").Operations(kadm.OpRead, kadm.OpDescribeConfigs),
			kadm.NewACLs().Allow("User:mirror").Topics("visible").Operations(kadm.OpDescribe),
			kadm.NewACLs().Allow("User:shop").Topics("readable").Operations(kadm.OpWrite),
		} {
			_, err := admin.CreateACLs(ctx, acl.ResourcePatternType(kadm.ACLPatternLiteral))
			require.NoError(t, err)
		}
		_, err := admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "shop", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "s"}})
		require.NoError(t, err)
		as := trial{target: virtual.Start(t, broker.Options{}), free: 1 << 40}

		as.source = source.Options()
		as.source.SASL = plain.Auth{User: "mirror", Pass: "m"}.AsMechanism()
		r := as.run(t)
		expect(t, r, mirrorjob.Problem, "may not read records", "visible")
		expect(t, r, mirrorjob.Problem, "may not read topics' settings", "visible")
		expect(t, r, mirrorjob.Warning, "may not read ACLs")
		expect(t, r, mirrorjob.Warning, "may not read quotas")
		expect(t, r, mirrorjob.Warning, "are invisible")
		expect(t, r, mirrorjob.Note, "may not read sizes")
		if readable := r.Topics[0]; !readable.Estimated || readable.Bytes < 100_000 || readable.Bytes > 102_000 || r.Seconds < 0 {
			t.Errorf("readable is %+v, and takes %d s", readable, r.Seconds)
		}

		as.source.SASL = root
		r = as.run(t)
		expect(t, r, mirrorjob.Warning, "SCRAM users", "shop")
		expect(t, r, mirrorjob.Problem, "enforces none")
		expect(t, r, mirrorjob.Note, "these principals", "User:shop")
		if r.Findings[1].Severity == mirrorjob.Problem {
			t.Errorf("an administrator has another problem: %q", r.Findings)
		}
	})
}

// The client is kept from sending any request that a consumer without a group would not.
func TestEveryAdminAPIIsOptional(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		source, versions := virtual.Start(t, broker.Options{}), new(kversion.Versions)
		source.Client().CreateTopic("orders", 1, 1)
		source.Client().SendCopies(2, kgo.Record{Topic: "orders", Value: make([]byte, 10_000)})
		for key, version := range map[kmsg.Key]int16{kmsg.ApiVersions: 2, kmsg.Metadata: 7, kmsg.ListOffsets: 4, kmsg.Fetch: 10} {
			versions.SetMaxKeyVersion(key.Int16(), version)
		}
		as := trial{target: virtual.Start(t, broker.Options{}), free: 1 << 40, source: source.Options()}
		as.source.Tuning = []kgo.Opt{kgo.MaxVersions(versions)}
		r := as.run(t)
		expect(t, r, mirrorjob.Note, "no topic ids")
		if len(r.Topics) != 1 || r.Bytes == 0 || r.Findings[0].Severity == mirrorjob.Problem {
			t.Errorf("%+v", r)
		}
	})
}
