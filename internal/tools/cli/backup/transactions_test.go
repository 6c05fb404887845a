package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// counter is an application whose n-th transaction writes "name n" to each partition of the topic "out", and commits the offset
// n + 1 of in-0 for the group of its name.
type counter struct {
	name      string
	client    *testclient.Client
	input     [16]byte
	old       bool // its protocol is from before KIP-890
	committed atomic.Int64
}

const outPartitions = 3

func (s *source) createCounterTopics() {
	s.create("in", 1)
	s.create("out", outPartitions)
}

func (s *source) newCounter(name string, old bool) *counter {
	opts := []kgo.Opt{kgo.TransactionalID(name)}
	if old {
		opts = append(opts, kgo.MaxVersions(kversion.V3_8_0()))
	}
	topics, err := s.admin.ExistingTopics(s.ctx, "in")
	s.must(nil, err)
	return &counter{name: name, old: old, input: topics["in"].ID, client: s.client(opts...)}
}

func (c *counter) begin(ctx context.Context) error {
	n := c.committed.Load()
	var records []*kgo.Record
	for p := range int32(outPartitions) {
		records = append(records, &kgo.Record{Topic: "out", Partition: p, Value: fmt.Appendf(nil, "%s %d", c.name, n)})
	}
	if err := cmp.Or(c.client.BeginTransaction(), c.client.ProduceSync(ctx, records...).FirstErr()); err != nil {
		return err
	}
	id, epoch, err := c.client.ProducerID(ctx)
	if c.old && err == nil {
		add := kmsg.AddOffsetsToTxnRequest{TransactionalID: c.name, ProducerID: id, ProducerEpoch: epoch, Group: c.name}
		_, err = add.RequestWith(ctx, c.client)
	}
	if err != nil {
		return err
	}
	commit := kmsg.TxnOffsetCommitRequest{TransactionalID: c.name, Group: c.name, ProducerID: id, ProducerEpoch: epoch, Generation: -1}
	commit.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: "in", TopicID: c.input, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: n + 1}},
	}}
	return withRetries(ctx, time.Minute, func(ctx context.Context) error {
		answer, err := commit.RequestWith(ctx, c.client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode)
	})
}

func (c *counter) transact(ctx context.Context, commit bool) error {
	if err := c.begin(ctx); err != nil {
		return err
	}
	err := c.client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
	if err == nil && commit {
		c.committed.Add(1)
	}
	return err
}

// check returns how many of the counter's transactions a backup has.
func (c *counter) check(t *testing.T, b saved) int64 {
	t.Helper()
	var want []string
	for n := range b.raw[c.name+" in-0"] {
		want = append(want, fmt.Sprintf("%s %d", c.name, n))
	}
	for p := range outPartitions {
		others := func(v string) bool { return !strings.HasPrefix(v, c.name+" ") }
		if got := slices.DeleteFunc(slices.Clone(b.values[fmt.Sprint("out-", p)]), others); !slices.Equal(got, want) {
			t.Errorf("the offset of %s is %d, and out-%d has %d of its records, at last %q",
				c.name, len(want), p, len(got), got[max(len(got)-3, 0):])
		}
	}
	return int64(len(want))
}

// load runs counters of both protocols without a pause, and an application that copies out-0 to copy-0 exactly once. It returns a
// function that makes a backup and checks it.
func (s *source) load(counters int) (saveAndCheck func()) {
	s.createCounterTopics()
	s.create("copy", 1)
	ctx, stop := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	run := func(step func(i int) error) {
		running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if err := step(i); err != nil && ctx.Err() == nil {
					s.t.Error(err)
					return
				}
			}
		})
	}
	var all []*counter
	for i := range counters {
		c := s.newCounter(fmt.Sprint("counter", i), i%2 == 0)
		s.must(nil, c.transact(ctx, true))
		all = append(all, c)
		run(func(i int) error { return c.transact(ctx, i%7 != 0) })
	}
	copier, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(s.addr), kgo.TransactionalID("copier"), kgo.ConsumerGroup("copier"),
		kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ProducerLinger(0))
	s.must(nil, err)
	run(func(int) error {
		records := copier.PollFetches(ctx).Records()
		records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Partition != 0 })
		for i, r := range records {
			records[i] = &kgo.Record{Topic: "copy", Value: r.Value}
		}
		if err := cmp.Or(copier.Begin(), copier.ProduceSync(ctx, records...).FirstErr()); err != nil {
			return err
		}
		_, err := copier.End(ctx, kgo.TryCommit)
		return err
	})
	s.t.Cleanup(func() {
		stop()
		running.Wait()
		copier.Close()
	})
	return func() {
		s.t.Helper()
		var before []int64
		for _, c := range all {
			before = append(before, c.committed.Load())
		}
		b := s.mustSave()
		for i, c := range all {
			if n := c.check(s.t, b); n < before[i] {
				s.t.Errorf("%s had committed %d transactions, and the backup has %d", c.name, before[i], n)
			}
		}
		if read := b.values["out-0"][:b.offsets["copier out-0"]]; !slices.Equal(b.values["copy-0"], read) {
			s.t.Errorf("the copier has read %d records, and written %d", len(read), len(b.values["copy-0"]))
		}
	}
}

func TestBackupsBesideTransactions(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, smallCoordinators...)
	saveAndCheck := newSource(t, c.Nodes[0].Addr).load(4)
	backups := 4
	if require.Long() {
		backups = 24
	}
	for range backups {
		saveAndCheck()
	}
}

func TestABackupFollowsNewLeaders(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, smallCoordinators...)
	s := newSource(t, c.Nodes[0].Addr)
	s.createCounterTopics()
	app := s.newCounter("app", true)
	s.must(nil, app.transact(s.ctx, true))
	s.beforeRequest(1, kmsg.ListTransactions, func() { c.Stop(3) })
	if n := app.check(t, s.mustSave()); n != 1 {
		t.Errorf("the backup has %d transactions", n)
	}
}

func TestACommittedTransactionBehindAnOpenOneIsSaved(t *testing.T) {
	s := startSource(t)
	s.createCounterTopics()
	open, done := s.newCounter("open", true), s.newCounter("done", false)
	s.must(nil, errors.Join(open.transact(s.ctx, true), open.begin(s.ctx), done.transact(s.ctx, false), done.transact(s.ctx, true)))
	b := s.mustSave("in", "out")
	if open.check(t, b) != 1 || done.check(t, b) != 1 || !strings.Contains(b.notes, "hold back 3 offsets") {
		t.Errorf("%+v", b)
	}
}

func TestATransactionInANewPartitionIsWhole(t *testing.T) {
	s := startSource(t)
	s.create("in", 1)
	s.create("out", 1)
	app := s.newCounter("app", false)
	s.beforeRequest(1, kmsg.ListGroups, func() {
		s.must(s.admin.UpdatePartitions(s.ctx, outPartitions, "out"))
		s.must(nil, app.transact(s.ctx, true))
	})
	if n := app.check(t, s.mustSave()); n != 1 {
		t.Errorf("the backup has %d transactions", n)
	}
}

// The backup's user is ANONYMOUS, and may at first neither read __consumer_offsets nor describe transactional ids.
func TestAUserWithFewRights(t *testing.T) {
	t.Parallel()
	inner := "127.0.0.1:" + brokertest.FreePort(t)
	broker := brokertest.Start(t, t.TempDir(), append(slices.Clone(smallCoordinators),
		"listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://"+inner, "sasl.enabled.mechanisms=PLAIN", "super.users=User:root",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule `+
			`required user_root="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")...)
	s, login := newSource(t, broker.Addr), plain.Auth{User: "root", Pass: "secret"}.AsMechanism()
	root, err := client.Open(s.ctx, client.Options{Servers: []string{inner}, SASL: login})
	s.must(nil, err)
	defer root.Close()
	s.admin = root
	grant := func(b *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
		s.must(root.CreateACLs(s.ctx, b.ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS").Operations(operations...)))
	}
	refused := func(want string) {
		t.Helper()
		if _, err := s.save(Options{Wait: 100 * time.Millisecond}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
	grant(kadm.NewACLs().Topics("in", "out"), kadm.OpRead, kadm.OpDescribeConfigs)
	grant(kadm.NewACLs().Groups("app"), kadm.OpDescribe)
	asRoot := &source{t: t, ctx: s.ctx, addr: inner, admin: root, login: []kgo.Opt{kgo.SASL(login)}}
	asRoot.createCounterTopics()
	app, hidden := asRoot.newCounter("app", false), asRoot.newCounter("hidden", false)

	s.must(nil, app.begin(s.ctx))
	refused("give this user Describe on transactional ids")
	grant(kadm.NewACLs().TransactionalIDs("app"), kadm.OpDescribe)
	refused("give this user Read on that topic") // the group's first offset is pending
	s.must(s.save(Options{NoGroups: true}))
	s.must(nil, app.client.EndTransaction(s.ctx, kgo.TryAbort))
	s.beforeRequest(1, kmsg.ListTransactions, func() { s.must(nil, app.transact(s.ctx, true)) })
	app.check(t, s.mustSave())

	// A transaction commits between the first sample and the offsets before it.
	fetched := false
	s.before = func(key kmsg.Key) {
		if key == kmsg.ListOffsets && fetched {
			s.must(nil, errors.Join(app.transact(s.ctx, true), hidden.transact(s.ctx, true)))
		}
		fetched = key == kmsg.OffsetFetch
	}
	refused("give this user Read on that topic")
	grant(kadm.NewACLs().Topics("__consumer_offsets"), kadm.OpDescribe)
	refused("give this user Read on that topic")
	grant(kadm.NewACLs().Topics("__consumer_offsets"), kadm.OpRead)
	if b := s.mustSave(); app.check(t, b) != app.committed.Load() || len(b.raw) != 1 {
		t.Errorf("offsets %v after %d transactions", b.raw, app.committed.Load())
	}
}
