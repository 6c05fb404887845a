package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func policyOf(prefix string) meta.Resource {
	return meta.Resource{Type: meta.TopicPolicyResource, Name: prefix}
}

func principalGroup(name string) meta.Resource {
	return meta.Resource{Type: meta.PrincipalGroupResource, Name: name}
}

// setPolicy replaces a policy by rules of the form name=value.
func (c *cluster) setPolicy(prefix string, rules ...string) {
	c.t.Helper()
	var ops []ConfigOp
	for _, rule := range rules {
		name, value, _ := strings.Cut(rule, "=")
		ops = append(ops, set(name, value))
	}
	succeeds(c.t, c.replace(policyOf(prefix), ops...))
}

func (c *cluster) growTo(topic string, count int32) *wire.Error {
	return must[CreatePartitionsResult](c, CreatePartitions{Topics: []GrowTopic{{Name: topic, Count: count}}}).Topics[0].Err
}

func TestPoliciesBoundNewTopics(t *testing.T) {
	c := newCluster(t, 3)
	c.setPolicy("*", "replication.factor.min=2")
	c.setPolicy("a", "partitions.total.max=5", "partitions.max=3")
	c.setPolicy("ab", "retention.ms.max=1d")
	violates := func(topic CreateTopic, words string) {
		t.Helper()
		fails(t, c.create(topic)[0].Err, kerr.PolicyViolation, words)
	}
	violates(topicOf("x", -1, -1), `topic x violates the policy for "*": replication.factor is 1, and the rule is replication.factor.min=2`)
	violates(CreateTopic{Name: "x", Partitions: -1, ReplicationFactor: -1, Assignments: map[model.Partition][]model.NodeID{0: {1}}}, "factor.min")
	violates(topicOf("a1", 4, 2), "partitions.max=3")
	violates(topicOf("ab", 1, 2), "retention.ms is 604800000")
	succeeds(t, c.create(topicOf("__consumer_offsets", 1, 1))[0].Err)
	violates(topicOf("__mine", 1, 1), "factor.min")

	for _, validateOnly := range []bool{true, false} {
		three := CreateTopics{Topics: []CreateTopic{topicOf("a1", 3, 2), topicOf("a2", 3, 2), topicOf("a3", 1, 2)}, ValidateOnly: validateOnly}
		created := must[CreateTopicsResult](c, three).Topics
		succeeds(t, created[0].Err)
		fails(t, created[1].Err, kerr.PolicyViolation, "partitions.total is 6, and the rule is partitions.total.max=5")
		succeeds(t, created[2].Err)
	}
	fails(t, c.growTo("a1", 4), kerr.PolicyViolation, "partitions.max=3")
	fails(t, c.growTo("a3", 3), kerr.PolicyViolation, "partitions.total.max=5")
	succeeds(t, c.growTo("a3", 2))

	env := c.env()
	env.Settings = ownFile("log.retention.hours=24")
	c.setPolicy("a")
	_, result, _ := CreateTopics{Topics: []CreateTopic{topicOf("ab", 1, 2)}}.Decide(c.image, env)
	succeeds(t, result.(CreateTopicsResult).Topics[0].Err)
}

func TestPoliciesBoundChanges(t *testing.T) {
	c := newCluster(t, 3)
	c.create(topicOf("old", 1, 1), topicOf("ok", 1, 2))
	ok, old, defaults := topicResource("ok"), topicResource("old"), meta.Resource{Type: meta.BrokerResource}
	succeeds(t, c.alter(ok, set("retention.ms", "5")))
	c.setPolicy("o", "retention.ms.max=1d", "replication.factor.allowed=2")

	fails(t, c.alter(ok, set("retention.ms", "-1")), kerr.PolicyViolation, "unlimited")
	fails(t, c.alter(ok, ConfigOp{Name: "retention.ms", Op: DeleteConfig}), kerr.PolicyViolation, "604800000")
	fails(t, c.replace(ok, set("segment.ms", "5")), kerr.PolicyViolation, "604800000")
	fails(t, c.reassign("ok", 0, 1, 2), kerr.PolicyViolation, "replication.factor is 3")
	fails(t, c.alter(defaults, set("log.retention.ms", "-1")), kerr.PolicyViolation, "topic old violates")
	fails(t, c.alter(meta.Resource{Type: meta.BrokerResource, Name: "1"}, set("log.retention.ms", "-1")), kerr.PolicyViolation, "topic old")

	succeeds(t, c.alter(defaults, set("log.retention.ms", "500000000")))
	succeeds(t, c.alter(old, set("segment.ms", "5"), set("retention.ms", "400000000")))
	succeeds(t, c.growTo("old", 2))
	succeeds(t, c.alter(defaults, set("log.retention.ms", "-1")))
	for _, to := range [][]model.NodeID{{2}, {1}, {1, 2}} {
		if err := c.reassign("old", to...); err != nil {
			t.Errorf("to %v: %v", to, err)
		}
	}
}

func TestDeletedTopicsCountWhenTheyComeBack(t *testing.T) {
	c := softDeletingCluster(t)
	c.setPolicy("a", "partitions.total.max=1")
	back := c.deleted("a1", nil)
	succeeds(t, c.create(topicOf("a2", 1, 1))[0].Err)
	c.wantRefused(back, kerr.PolicyViolation, "partitions.total is 2")
	c.setPolicy("a", "partitions.total.max=2")
	must[CreateTopicsResult](c, back)
	fails(t, c.growTo("a2", 2), kerr.PolicyViolation, "partitions.total is 3")
}

// After each command, cluster.do compares the policies' counts with the topics.
func TestCountsFollowTopicsAndSurviveSnapshots(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		c := softDeletingCluster(t)
		c.t = rt
		for range 20 {
			name := rapid.SampledFrom([]string{"a", "ab", "abc", "b"}).Draw(rt, "name")
			switch n := rapid.Int32Range(1, 4).Draw(rt, "n"); rapid.IntRange(0, 5).Draw(rt, "step") {
			case 0:
				c.create(topicOf(name, n, 1))
			case 1:
				_ = c.growTo(name, n) // it may be refused
			case 2:
				must[DeleteTopicsResult](c, DeleteTopics{Topics: []DeleteTopic{{Name: name}}})
			case 3:
				for _, deleted := range c.image.SoftDeleted.Sorted() {
					_, _ = c.do(UndeleteTopic{Topic: deleted.Name, ID: deleted.ID}) // likewise
				}
			case 4:
				c.setPolicy(strings.ReplaceAll(name, "abc", "*"), fmt.Sprint("partitions.total.max=", 2*n))
			default:
				c.setPolicy(name)
			}
		}
		decoded, err := meta.DecodeSnapshot(meta.EncodeSnapshot(c.image))
		if err != nil || decoded.Check() != nil || decoded.Configs.TopicPolicies().Len() != c.image.Configs.TopicPolicies().Len() {
			rt.Fatalf("the snapshot differs: %v", err)
		}
	})
}

func TestPrincipalGroupsAreIndexedAndBounded(t *testing.T) {
	c, alice := newCluster(t, 1), model.Principal{Type: "User", Name: "alice"}
	member := func(name string) ConfigOp { return set(name, extension.MemberValue) }
	for _, name := range []string{"", "*", "Group:a", "a\n", " a"} {
		fails(t, c.alter(principalGroup(name), member("User:a")), kerr.InvalidRequest, "name of")
	}
	for _, name := range []string{"alice", "Group:a", "User:*", "User:", "User: a"} {
		fails(t, c.alter(principalGroup("g"), member(name)), kerr.InvalidConfig, "cannot be a member")
	}
	fails(t, c.alter(principalGroup("g"), set("User:a", "false")), kerr.InvalidConfig, "must be true")

	var many AlterConfigs
	for i := range extension.GroupsPerMemberMax + 1 {
		many.Resources = append(many.Resources, AlterResource{Resource: principalGroup(fmt.Sprint(i)), Ops: []ConfigOp{member("User:alice")}})
	}
	fails(t, must[AlterConfigsResult](c, many).Resources[extension.GroupsPerMemberMax].Err, kerr.PolicyViolation, "User:alice is a member of 100")
	full := c.image.Configs
	succeeds(t, c.replace(principalGroup("0"), member("User:bob"), member("User:carl")))
	succeeds(t, c.replace(principalGroup("1")))
	groups, memberships := c.image.Configs.PrincipalGroups()
	if now := c.image.Configs.GroupsOf(alice); len(now) != 98 || !slices.IsSorted(now) || len(full.GroupsOf(alice)) != 100 ||
		groups != 99 || memberships != 100 {
		t.Errorf("%d groups, %d memberships, alice in %v", groups, memberships, now)
	}
	if n := testing.AllocsPerRun(10, func() { full.GroupsOf(alice) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
	var crowd []ConfigOp
	for i := range extension.GroupMembersMax + 1 {
		crowd = append(crowd, member(fmt.Sprint("User:", i)))
	}
	fails(t, c.alter(principalGroup("g"), crowd...), kerr.PolicyViolation, "10000 members")
}
