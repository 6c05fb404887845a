package adoption

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// The topics and the group that last through all runs of the suite adopt.
const (
	keyedTopic = "keyed" // compacted
	cutTopic   = "cut"   // its first records are deleted
	emptyGroup = "empty" // has no members
)

// stranger is a user who may read cutTopic, and is denied keyedTopic.
const stranger = "stranger"

// populate gives Kafka some of everything that an adoption has to keep.
func (a *adoption) populate(c *harness.Check) {
	s := a.Chronik
	s.CreateTopic(c, keyedTopic, 1, "cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01")
	s.CreateTopic(c, cutTopic, 1, "retention.ms=-1", "max.message.bytes=500000", "compression.type=zstd")
	sites.WriteNumbers(c, s.Client, workload.Write{Topic: cutTopic, Partition: 0, First: 1, Last: 50}, time.Time{})
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: cutTopic, At: 12, LeaderEpoch: 0, Metadata: "a note"})
	deleted, err := s.Admin.DeleteRecords(c.Ctx, offsets)
	c.NoError(errors.Join(err, deleted.Error()))
	offsets.Add(kadm.Offset{Topic: keyedTopic, At: 0, LeaderEpoch: -1})
	c.Await(func() error { return s.Admin.CommitAllOffsets(c.Ctx, emptyGroup, offsets) })
	a.addUsers(c)
	for _, brokers := range [][]int32{nil, {1}} {
		altered, err := s.Admin.AlterBrokerConfigs(c.Ctx, []kadm.AlterConfig{
			{Name: "log.retention.ms", Value: new(fmt.Sprint(864_000_000 + len(brokers)))},
			{Name: "max.connections.per.ip", Value: new("5000")}}, brokers...)
		c.NoError(err)
		c.NoError(altered[0].Err)
	}
	a.compacts(c)
}

// compacts writes ten keys again and again, until the cleaner has removed what keyedTopic had before.
func (a *adoption) compacts(c *harness.Check) {
	ends, err := a.Chronik.EndOffsets(c.Ctx, keyedTopic)
	c.NoError(err)
	c.Within(harness.SettleTimeout, 200*time.Millisecond, func() error {
		sites.WriteNumbers(c, a.Chronik.Client, workload.Write{Topic: keyedTopic, Partition: 0, First: 1, Last: 10}, time.Time{})
		logs, err := a.Chronik.Logs(c.Ctx, keyedTopic)
		if err != nil {
			return err
		}
		first := int64(c.Number(strings.Fields(logs[0].Records[0])[0]))
		return harness.ErrorUnless(first > ends[0], "%s still has the record at offset %d", keyedTopic, first)
	})
}

// addUsers creates the users, with their ACLs and quotas.
func (a *adoption) addUsers(c *harness.Check) {
	admin := a.Chronik.Admin
	users := []kadm.UpsertSCRAM{{User: stranger, Mechanism: kadm.ScramSha256, Iterations: 8192, Password: stranger + "-secret"}}
	acls := []*kadm.ACLBuilder{
		kadm.NewACLs().Allow("User:"+stranger).Topics(cutTopic, keyedTopic).Operations(kadm.OpDescribe),
		kadm.NewACLs().Deny("User:" + stranger).DenyHosts(harness.Loopback).Topics(keyedTopic).Operations(kadm.OpAll)}
	for _, acl := range acls {
		acl.ResourcePatternType(kadm.ACLPatternLiteral)
	}
	entities := []kadm.ClientQuotaEntity{{{Type: "user", Name: new(stranger)}, {Type: "client-id"}}}
	for _, user := range runnerLibraries() {
		users = append(users, kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: user + "-secret"})
		acls = append(acls, kadm.NewACLs().Allow("User:"+user).Topics(user).Groups(user).TransactionalIDs(user).
			ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead, kadm.OpWrite))
		entities = append(entities, kadm.ClientQuotaEntity{{Type: "user", Name: &user}})
	}
	altered, err := admin.AlterUserSCRAMs(c.Ctx, nil, users)
	c.NoError(errors.Join(err, altered.Error()))
	for _, acl := range acls {
		results, err := admin.CreateACLs(c.Ctx, acl)
		c.NoError(err)
		for _, result := range results {
			c.NoError(result.Err)
		}
	}
	for i, entity := range entities {
		results, err := admin.AlterClientQuotas(c.Ctx, []kadm.AlterClientQuotaEntry{{Entity: entity,
			Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: float64(10_000_000 + i)}}}})
		c.NoError(err)
		c.NoError(results[0].Err)
	}
}

// clusterState is what a cluster says of itself.
type clusterState struct {
	facts  []string         // sorted; no adoption may change one
	epochs map[string]int32 // leader epochs, by partition
}

func (s *clusterState) addf(format string, args ...any) {
	s.facts = append(s.facts, fmt.Sprintf(format, args...))
}

// state asks Kafka or chronik, whichever runs.
func (a *adoption) state(ctx context.Context) (clusterState, error) {
	s := clusterState{epochs: map[string]int32{}}
	err := errors.Join(s.addMetadata(ctx, a.Chronik.Admin), s.addSecurity(ctx, a.Chronik.Admin), s.addRecords(ctx, a.Chronik))
	slices.Sort(s.facts)
	return s, err
}

func (s *clusterState) addMetadata(ctx context.Context, admin *kadm.Client) error {
	metadata, err := admin.Metadata(ctx)
	if err != nil {
		return err
	}
	s.addf("cluster %s", metadata.Cluster)
	for _, b := range metadata.Brokers {
		s.addf("broker %d at %s:%d in %s", b.NodeID, b.Host, b.Port, *b.Rack)
	}
	for name, topic := range metadata.Topics {
		for _, p := range topic.Partitions {
			s.addf("partition %s-%d of topic %s on %v", name, p.Partition, topic.ID, p.Replicas)
			s.epochs[fmt.Sprint(name, "-", p.Partition)] = p.LeaderEpoch
		}
	}
	topics, err := admin.DescribeTopicConfigs(ctx, metadata.Topics.Names()...)
	first, other := admin.DescribeBrokerConfigs(ctx, 1)
	all, third := admin.DescribeBrokerConfigs(ctx)
	err = errors.Join(err, other, third)
	for _, resource := range slices.Concat(topics, first, all) {
		err = errors.Join(err, resource.Err)
		for _, setting := range resource.Configs {
			if strings.HasPrefix(setting.Source.String(), "DYNAMIC_") {
				s.addf("setting of %q: %s=%s, %s", resource.Name, setting.Key, setting.MaybeValue(), setting.Source)
			}
		}
	}
	return err
}

func (s *clusterState) addSecurity(ctx context.Context, admin *kadm.Client) error {
	acls, err := admin.DescribeACLs(ctx, kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().
		Allow().AllowHosts().Deny().DenyHosts())
	for _, filter := range acls {
		err = errors.Join(err, filter.Err)
		for _, acl := range filter.Described {
			s.addf("ACL %v", acl)
		}
	}
	quotas, other := admin.DescribeClientQuotas(ctx, false, nil)
	for _, quota := range quotas {
		slices.SortFunc(quota.Entity, func(a, b kadm.ClientQuotaEntityComponent) int { return strings.Compare(a.Type, b.Type) })
		s.addf("quota of %s: %v", quota.Entity, quota.Values)
	}
	users, third := admin.DescribeUserSCRAMs(ctx)
	for name, user := range users {
		s.addf("user %s: %v", name, user.CredInfos)
	}
	return errors.Join(err, other, third, harness.ErrorUnless(len(users) > 0 && len(quotas) > 0, "no users or no quotas"))
}

// addRecords adds the topics and the group that nobody uses. Of the compacted topic it takes each key's last record.
func (s *clusterState) addRecords(ctx context.Context, at *sites.Site) error {
	offsets, err := at.Admin.FetchOffsets(ctx, emptyGroup)
	offsets.Each(func(o kadm.OffsetResponse) { s.addf("offset %+v", o) })
	for _, topic := range []string{keyedTopic, cutTopic} {
		logs, other := at.Logs(ctx, topic)
		err = errors.Join(err, other)
		for _, log := range logs {
			s.addf("log %s from %d to %d", topic, log.Start, log.End)
			if topic == keyedTopic {
				log.Records = log.Records[max(0, len(log.Records)-10):]
			}
			for _, record := range log.Records {
				s.addf("record of %s: %s", topic, record)
			}
		}
	}
	return err
}

// awaitState waits until the cluster has the facts that Kafka had before it stopped.
func (a *adoption) awaitState(c *harness.Check, before clusterState) (now clusterState) {
	c.Await(func() (err error) {
		if now, err = a.state(c.Ctx); err != nil {
			return err
		}
		without := func(all, others []string) []string {
			return slices.DeleteFunc(slices.Clone(all), func(fact string) bool { return slices.Contains(others, fact) })
		}
		return harness.ErrorUnless(slices.Equal(now.facts, before.facts), "lost:\n%snew:\n%s",
			checks.Text(without(before.facts, now.facts)), checks.Text(without(now.facts, before.facts)))
	})
	return now
}

// keepsState checks the facts, that epochs have risen, and that passwords and ACLs are enforced.
func (a *adoption) keepsState(c *harness.Check) {
	now := a.awaitState(c, a.run.before)
	for _, partition := range slices.Sorted(maps.Keys(now.epochs)) {
		before, after := a.run.before.epochs[partition], now.epochs[partition]
		c.NoError(harness.ErrorUnless(after > before, "%s had the leader epoch %d, and has %d", partition, before, after))
	}
	id := a.newProducerID(c)
	c.NoError(harness.ErrorUnless(id > a.run.producerID, "a new producer has the id %d, and Kafka has given out %d", id,
		a.run.producerID))
	describe := func(password string) (kadm.TopicDetails, error) {
		client := a.NewClient(c, a.Chronik, kgo.SeedBrokers(a.Chronik.SecureAddrs()...),
			kgo.SASL(scram.Auth{User: stranger, Pass: password}.AsSha256Mechanism()))
		defer client.Close()
		return kadm.NewClient(client).ListTopics(c.Ctx)
	}
	topics, err := describe(stranger + "-secret")
	c.NoError(err)
	c.Equal("the topics that a user sees", topics.Names(), []string{cutTopic})
	_, err = describe("wrong")
	c.NoError(harness.ErrorUnless(errors.Is(err, kerr.SaslAuthenticationFailed), "with a wrong password: %v", err))
}

// newProducerID returns the highest id that one of the nodes gives to a new producer.
func (a *adoption) newProducerID(c *harness.Check) (highest int64) {
	for _, id := range a.Chronik.IDs() {
		c.Await(func() error {
			response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(c.Ctx, a.Chronik.Client.Broker(id))
			if err != nil {
				return err
			}
			highest = max(highest, response.ProducerID)
			return kerr.ErrorForCode(response.ErrorCode)
		})
	}
	return highest
}

// replicasAgree checks that each replica of a topic serves the leader's batches, and the same committed records.
func (a *adoption) replicasAgree(ctx context.Context, topic string) error {
	logs, err := a.Chronik.Logs(ctx, topic)
	for p, want := range logs {
		for _, id := range a.Chronik.IDs() {
			got := sites.FetchedLog{Start: want.Start, End: want.End}
			for _, committed := range []bool{false, true} {
				err = errors.Join(err, got.Read(ctx, a.Chronik.Client.Broker(id), topic, int32(p), committed))
			}
			where := fmt.Sprintf(" of %s-%d on node %d:", topic, p, id)
			err = errors.Join(err, sites.FirstDifference("batch"+where, got.Batches, want.Batches),
				sites.FirstDifference("committed record"+where, got.Committed, want.Committed))
		}
	}
	return err
}
