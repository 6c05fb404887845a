package nodetest_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestPrincipalGroupsNeedTheRightsOfACLs(t *testing.T) {
	t.Parallel()
	b, ctx := startACLBroker(t), brokertest.Context(t)
	groups := client.ConfigResources{Node: b.Client(), Type: extension.PrincipalGroupResource}
	members := map[string]string{"User:alice": extension.MemberValue}
	b.grantOnly("", grant{acl.AlterConfigs, acl.Cluster}, grant{acl.DescribeConfigs, acl.Cluster})
	_, listing := groups.Names(ctx)
	_, reading := groups.Read(ctx, []string{"g"})
	for i, err := range []error{listing, reading, groups.Replace(ctx, "g", members), groups.Alter(ctx, "g", map[string]*string{"User:a": nil})} {
		if !errors.Is(err, kerr.ClusterAuthorizationFailed) {
			t.Errorf("request %d: %v", i, err)
		}
	}
	b.grantOnly("", grant{acl.Alter, acl.Cluster})
	require.NoError(t, groups.Replace(ctx, "g", members))
	all, err := groups.All(ctx)
	require.NoError(t, err)
	require.Equal(t, all["g"]["User:alice"], extension.MemberValue)

	listed, err := new(kmsg.ListConfigResourcesRequest).RequestWith(ctx, b.root)
	require.NoError(t, err)
	if slices.ContainsFunc(listed.ConfigResources, func(r kmsg.ListConfigResourcesResponseConfigResource) bool { return r.Name == "g" }) {
		t.Error("Kafka's tools see the group")
	}
}

func TestAutoCreationKeepsToPoliciesWithTheNodesDefaults(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t, t.TempDir(), "auto.create.topics.enable=true", "log.retention.hours=24", "admin.addr=127.0.0.1:0"),
		brokertest.Context(t)
	require.NoError(t, policies.Resources(b.Client()).Replace(ctx, "a", map[string]string{"retention.ms.max": "1d", "partitions.total.max": "7"}))
	require.NoError(t, policies.Resources(b.Client()).Replace(ctx, "b", map[string]string{"retention.ms.max": "1h"}))
	ask := kmsg.MetadataRequest{Version: 9, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("a")}, {Topic: new("b")}}}
	topics := b.Raw(t).Ask(&ask).(*kmsg.MetadataResponse).Topics
	require.Equal(t, topics[1].ErrorCode, kerr.UnknownTopicOrPartition.Code) // Kafka names no other cause
	if b.Image().Topics.ByName("a") == nil || b.Image().Topics.ByName("b") != nil {
		t.Errorf("%+v", topics)
	}
	metrics := brokertest.Page(t, strings.TrimSuffix(b.ConsoleURL(), "/")+"/metrics")
	for _, want := range []string{`chronik_topic_policy_partitions{prefix="a"} 1`, `chronik_topic_policy_partitions_max{prefix="a"} 7`} {
		if !strings.Contains(metrics, want+"\n") {
			t.Errorf("no %s", want)
		}
	}
}
