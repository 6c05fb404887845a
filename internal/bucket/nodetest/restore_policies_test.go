package nodetest_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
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
		old.kafka.CreateTopic("orders", 2, -1)
		put(old, extension.TopicPolicyResource, "o", "partitions.total.max", "1") // the topic is older
		put(old, extension.PrincipalGroupResource, "a", "User:alice", "true")
		put(old, extension.PrincipalGroupResource, "b", "User:alice", "true")
		put(old, kmsg.ConfigResourceTypeGroupConfig, "jobs", "share.auto.offset.reset", "earliest")
		old.kafka.WriteKeyed("orders", "a")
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

func TestAnEarlierPointNamesTheRightsThatComeBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const secret = "remote.restore.secret.key=the old cluster's secret"
		secured := []string{secret, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
		store := memstore.New()
		old := startNode(t, store, secured...)
		set := func(password string, deleted []kadm.DeleteSCRAM, users ...string) {
			members, upserts := map[string]string{"User:same": "true"}, []kadm.UpsertSCRAM{}
			for _, user := range users {
				members["User:"+user] = "true"
				upserts = append(upserts, kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password})
			}
			altered, err := old.admin.AlterUserSCRAMs(old.ctx(), deleted, upserts)
			require.NoError(t, errors.Join(err, altered.Error()))
			require.NoError(t, client.ConfigResources{Node: old.kafka, Type: extension.PrincipalGroupResource}.Replace(old.ctx(), "pay", members))
		}
		old.kafka.CreateTopic("t", 1, -1)
		set("first", nil, "same", "dan", "eve")
		_, err := old.admin.CreateACLs(old.ctx(), kadm.NewACLs().Allow("Group:pay").AllowHosts().Topics("t").
			ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
		require.NoError(t, err)
		earlier := bucketjob.Restore{At: old.awaitPoint(), DryRun: true}
		set("second", []kadm.DeleteSCRAM{{User: "eve", Mechanism: kadm.ScramSha256}}, "dan")
		old.awaitPoint()
		old.Stop()

		r := startNode(t, store, secured...).restore(earlier)
		wantEntries(t, r.Account, "user:dan?", "user:eve?", "member:User:eve in Group:pay?",
			"cluster-setting:log.cleaner.delete.retention.ms?") // awaitPoint changes it
		if len(r.Account) != 6 { // with the tail and the later point
			t.Errorf("the account is %+v, and the notes are %q", r.Account, r.Notes)
		}
		_, err = startNode(t, store, secret).tryRestore(earlier)
		wantError(t, err, "restart the nodes with authorizer.class.name")
	})
}
