package mirroring

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

const (
	mirrorName = "kafka"
	// leftOutTopic is excluded from the mirror.
	leftOutTopic = "left-out"
	// idleGroup has offsets and no members.
	idleGroup = "idle"
)

// mirrored is the state of the suites that mirror one release of Kafka.
type mirrored struct {
	twoSites
	flags      []string // of mirror check and mirror create
	topics     []string // all that are mirrored
	transactor *kgo.Client
	// restarted get chronik's address with a restart; running keep an address that changes sides.
	restarted, running movers
}

// RunMirror mirrors one node of a release to three of chronik, and moves its clients.
func RunMirror(r sites.Release) func(*harness.Suite) {
	return func(s *harness.Suite) {
		m := &mirrored{twoSites: twoSites{sites.Pair{Suite: s}}}
		m.RunSteps([]sites.Step{
			{Name: "Kafka and three nodes start", Run: func(c *harness.Check) { m.start(c, r, 1) }},
			{Name: "Kafka has compacted, transactional, trimmed and empty topics", Run: m.fillsTopics},
			{Name: "Kafka has offsets, ACLs, quotas and a login", Run: m.fillsRest},
			{Name: "Java, librdkafka and franz-go use Kafka", Run: m.startsClients},
			{Name: "mirror check changes nothing", Run: m.checks},
			{Name: "mirror create copies batches, topic ids and settings", Run: m.creates},
			{Name: "offsets, ACLs and quotas follow", Run: m.restFollows},
			{Name: "writes are refused", Run: m.refusesWrites},
			{Name: "records, topics, partitions, settings and deletions follow", Run: m.changesFollow},
			{Name: "mirror verify agrees", Run: func(c *harness.Check) { m.mirror(c, "verify "+mirrorName) }},
			{Name: "clients move without a restart", Run: m.movesRunningClients},
			{Name: "mirror promote --fence takes the last records, and stops Kafka's writers", Run: m.promotes},
			{Name: "restarted clients go on without gap or duplicate", Run: m.restartsClients},
			{Name: "the password is in no file and no answer", Run: m.keepsPassword},
		})
	}
}

func (m *mirrored) fillsRest(c *harness.Check) {
	k := m.Kafka
	var offsets kadm.Offsets
	offsets.AddOffset("plain", 0, 0, -1)
	offsets.Add(kadm.Offset{Topic: "plain", Partition: 1, At: 7, LeaderEpoch: 0, Metadata: "a note"})
	offsets.AddOffset("empty", 0, 0, -1)
	offsets.AddOffset("trimmed", 1, 40, -1)
	c.Await(func() error { return k.Admin.CommitAllOffsets(c.Ctx, idleGroup, offsets) })
	for _, acls := range []*kadm.ACLBuilder{
		kadm.NewACLs().Topics("plain").Allow("User:*").AllowHosts("*").Operations(kadm.OpAll).ResourcePatternType(kadm.ACLPatternLiteral),
		kadm.NewACLs().Topics("plain").Deny("User:eve").DenyHosts("*").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral),
		kadm.NewACLs().Groups("shop-").Allow("User:shop").AllowHosts("*").Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternPrefixed),
	} {
		created, err := k.Admin.CreateACLs(c.Ctx, acls)
		c.NoError(err)
		c.NoError(created[0].Err)
	}
	m.flags = []string{"--exclude-topics", leftOutTopic, "--source", k.Bootstrap()}
	if !k.HasUsers {
		return
	}
	altered, err := k.Admin.AlterClientQuotas(c.Ctx,
		[]kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("shop")}},
			Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}}}})
	c.NoError(err)
	c.NoError(altered[0].Err)
	m.flags = []string{"--exclude-topics", leftOutTopic, "--source", k.Nodes[0].SecureAddr, "--source-config", addMirrorUser(k, c, m.Programs.Dir)}
}

func (m *mirrored) checks(c *harness.Check) {
	report := m.mirror(c, "check", m.flags...)
	if m.Kafka.ZooKeeper != "" {
		c.Matches(report, `format-0`, `format-1`)
	}
	topics, err := m.Chronik.Admin.ListTopics(c.Ctx)
	c.NoError(err)
	c.Equal("topics", topics.Names(), []string{})
}

func (m *mirrored) creates(c *harness.Check) {
	m.mirror(c, "create "+mirrorName+" --replication-factor 3 --rights all", m.flags...)
	m.awaitCopies(c, m.topics...)
	wanted, err := m.Kafka.Admin.ListTopics(c.Ctx)
	c.NoError(err)
	copied, err := m.Chronik.Admin.ListTopics(c.Ctx)
	c.NoError(err)
	c.Equal(leftOutTopic+" is mirrored", copied.Has(leftOutTopic), false)
	for topic, t := range copied {
		if id := wanted[topic].ID; id != (kadm.TopicID{}) {
			c.Equal("id of "+topic, t.ID, id)
		}
	}
	m.awaitSetting(c, "plain", "retention.ms", "123456789")
	m.awaitSetting(c, "compacted", "cleanup.policy", "compact")
	m.awaitSetting(c, "stamped", "message.timestamp.type", "LogAppendTime")
}

// awaitCopies waits until the topics are the same at both sites.
func (m *twoSites) awaitCopies(c *harness.Check, topics ...string) {
	for _, topic := range topics {
		c.Await(func() error { return m.sameLogs(c.Ctx, topic) })
	}
}

func (m *mirrored) awaitSetting(c *harness.Check, topic, name, value string) {
	c.Await(func() error {
		described, err := m.Chronik.Admin.DescribeTopicConfigs(c.Ctx, topic)
		if err != nil {
			return err
		}
		has := slices.ContainsFunc(described[0].Configs, func(s kadm.Config) bool { return s.Key == name && s.MaybeValue() == value })
		return harness.ErrorUnless(has, "%s lacks %s=%s", topic, name, value)
	})
}

func (m *mirrored) restFollows(c *harness.Check) {
	for _, describe := range []func(context.Context, *sites.Site) ([]string, error){idleOffsets, allACLs, m.allQuotas} {
		c.Await(func() error {
			want, err := describe(c.Ctx, m.Kafka.Site)
			got, other := describe(c.Ctx, m.Chronik)
			slices.Sort(want)
			slices.Sort(got)
			return errors.Join(err, other, harness.ErrorUnless(slices.Equal(got, want), "got %q, want %q", got, want))
		})
	}
}

func idleOffsets(ctx context.Context, s *sites.Site) (lines []string, err error) {
	offsets, err := s.Admin.FetchOffsets(ctx, idleGroup)
	offsets.Each(func(o kadm.OffsetResponse) {
		lines = append(lines, fmt.Sprintln(o.Topic, o.Partition, o.At, o.Metadata))
	})
	return lines, errors.Join(err, offsets.Error())
}

func allACLs(ctx context.Context, s *sites.Site) (lines []string, err error) {
	results, err := s.Admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).
		Allow().AllowHosts().Deny().DenyHosts().Operations())
	for _, result := range results {
		err = errors.Join(err, result.Err)
		for _, acl := range result.Described {
			lines = append(lines, fmt.Sprint(acl))
		}
	}
	return lines, err
}

func (m *mirrored) allQuotas(ctx context.Context, s *sites.Site) (lines []string, err error) {
	if !m.Kafka.HasUsers {
		return nil, nil
	}
	quotas, err := s.Admin.DescribeClientQuotas(ctx, false, nil)
	for _, q := range quotas {
		lines = append(lines, fmt.Sprint(q.Entity, q.Values))
	}
	return lines, err
}

// tryWrite returns the answer to a new producer's record. A fence without an ACL would let a smaller one pass.
func (m *twoSites) tryWrite(c *harness.Check, s *sites.Site, topic string) error {
	ctx, cancel := context.WithTimeout(c.Ctx, harness.SettleTimeout)
	defer cancel()
	return m.NewClient(c, s).ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("stray"), Value: []byte("a stray record")}).FirstErr()
}

// isRefusal returns an error unless err is a broker's answer that ends retries.
func isRefusal(err error) error {
	answer, ok := errors.AsType[*kerr.Error](err)
	return harness.ErrorUnless(ok && !answer.Retriable, "got %v, want a final refusal", err)
}

func (m *mirrored) refusesWrites(c *harness.Check) {
	c.NoError(isRefusal(m.tryWrite(c, m.Chronik, "plain")))
}

func (m *mirrored) changesFollow(c *harness.Check) {
	k := m.Kafka
	c.NoError(m.transactor.EndTransaction(c.Ctx, kgo.TryCommit))
	m.create(c, "later", 1)
	added, err := k.Admin.CreatePartitions(c.Ctx, 1, "plain")
	c.NoError(errors.Join(err, added.Error()))
	c.Await(func() error {
		ends, err := k.EndOffsets(c.Ctx, "plain")
		return errors.Join(err, harness.ErrorUnless(len(ends) == 4, "%d partitions", len(ends)))
	})
	writer := m.NewClient(c, k.Site)
	for _, to := range []workload.Write{{Topic: "later", Partition: 0, First: 1, Last: 10}, {Topic: "plain", Partition: 3, First: 1, Last: 10}, {Topic: "plain", Partition: 0, First: 21, Last: 30}, {Topic: "trimmed", Partition: 1, First: 41, Last: 50}} {
		sites.WriteNumbers(c, writer, to, time.Time{})
	}
	m.trim(c, "trimmed", 0, 22)
	setTopic(k, c, "plain", "retention.ms", "987654321")
	// Kafka writes markers after it has acknowledged the commit.
	c.Await(func() error {
		logs, err := k.Logs(c.Ctx, "transactions")
		return errors.Join(err, harness.ErrorUnless(err != nil || len(logs[0].Committed)+len(logs[1].Committed) == 60,
			"the commit is not complete"))
	})
	m.awaitCopies(c, m.topics...)
	m.awaitSetting(c, "plain", "retention.ms", "987654321")
}

// promotes does not wait for the mirror between the clients' last commits and records, and the promotion.
func (m *mirrored) promotes(c *harness.Check) {
	m.restarted.read(c, 101, 200)
	m.restarted.run(c, "leave", "send 201 300", "flush")
	c.Lacks(m.mirror(c, "promote "+mirrorName+" --fence"), `Not fenced`)
	m.awaitCopies(c, slices.DeleteFunc(slices.Clone(m.topics), func(t string) bool { return slices.Contains(m.running.topics(), t) })...)
	// With ACLs of its own, without, and promoted earlier. Kafka applies a fence after it has answered.
	for _, topic := range []string{"plain", "empty", m.running[0].topic} {
		c.Await(func() error { return isRefusal(m.tryWrite(c, m.Kafka.Site, topic)) })
	}
	for _, topic := range []string{"plain", "empty", "compacted", "transactions"} {
		c.NoError(m.tryWrite(c, m.Chronik, topic))
	}
}

func (m *mirrored) keepsPassword(c *harness.Check) {
	c.Lacks(m.mirror(c, "status "+mirrorName)+m.mirror(c, "list --format json"), mirrorPassword)
	c.NoError(filepath.WalkDir(m.Chronik.Dir, func(path string, entry fs.DirEntry, _ error) error {
		if entry == nil || !entry.Type().IsRegular() {
			return nil
		}
		data, _ := os.ReadFile(path) // a running node may have removed it
		return harness.ErrorUnless(!strings.Contains(string(data), mirrorPassword), "%s has the password", path)
	}))
}
