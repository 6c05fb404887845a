package nodetest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/extension/bucketjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

func TestGroupsAndPoliciesAreRestored(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		put := func(c *cluster, of kmsg.ConfigResourceType, resource, name, value string) {
			require.NoError(t, client.ConfigResources{Node: c.kafka, Type: of}.Replace(c.ctx(), resource, map[string]string{name: value}))
		}
		store := memstore.New()
		old := startNode(t, store)
		old.create("orders", 2)
		put(old, extension.TopicPolicyResource, "o", "partitions.total.max", "1") // the topic is older
		put(old, extension.PrincipalGroupResource, "a", "User:alice", "true")
		put(old, extension.PrincipalGroupResource, "b", "User:alice", "true")
		put(old, kmsg.ConfigResourceTypeGroupConfig, "jobs", "share.auto.offset.reset", "earliest")
		old.write("orders", "a")
		old.awaitPoint()
		old.Stop()

		c := startNode(t, store)
		put(c, extension.PrincipalGroupResource, "b", "User:bob", "true")
		put(c, extension.TopicPolicyResource, "*", "partitions.max", "1")
		_, err := c.tryRestore(bucketjob.Restore{})
		wantError(t, err, `topic orders violates the policy for "*"`)
		put(c, extension.TopicPolicyResource, "*", "partitions.max", "2")
		c.restore(bucketjob.Restore{})

		configs := c.Image().Configs
		groups, policy := configs.GroupsOf(model.Principal{Type: "User", Name: "alice"}), configs.TopicPolicies().ByPrefix("o")
		if !slices.Equal(groups, []string{"a"}) || policy.Partitions != 2 || policy.Rules()["partitions.total.max"] != "1" ||
			len(configs.Of(meta.Resource{Type: meta.GroupResource, Name: "jobs"})) != 1 {
			t.Errorf("alice is in %v, the policy is %+v, or the group's setting is missing", groups, policy)
		}
	})
}
