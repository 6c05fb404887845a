package brokertest

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestPrincipalGroupsNeedTheRightsOfACLs(t *testing.T) {
	t.Parallel()
	b, ctx := startACLBroker(t), Context(t)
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
	mustBe(t, all["g"]["User:alice"], extension.MemberValue)

	listed, err := new(kmsg.ListConfigResourcesRequest).RequestWith(ctx, b.root)
	require.NoError(t, err)
	if slices.ContainsFunc(listed.ConfigResources, func(r kmsg.ListConfigResourcesResponseConfigResource) bool { return r.Name == "g" }) {
		t.Error("Kafka's tools see the group")
	}
}

func TestAutoCreationKeepsToPoliciesWithTheNodesDefaults(t *testing.T) {
	t.Parallel()
	b, ctx := Start(t, t.TempDir(), "auto.create.topics.enable=true", "log.retention.hours=24", "admin.addr=127.0.0.1:0"), Context(t)
	require.NoError(t, policies.Resources(b.Client()).Replace(ctx, "a", map[string]string{"retention.ms.max": "1d", "partitions.total.max": "7"}))
	require.NoError(t, policies.Resources(b.Client()).Replace(ctx, "b", map[string]string{"retention.ms.max": "1h"}))
	ask := kmsg.MetadataRequest{Version: 9, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("a")}, {Topic: new("b")}}}
	topics := b.Raw(t).Ask(&ask).(*kmsg.MetadataResponse).Topics
	mustBe(t, topics[1].ErrorCode, kerr.UnknownTopicOrPartition.Code) // Kafka names no other cause
	if b.Image().Topics.ByName("a") == nil || b.Image().Topics.ByName("b") != nil {
		t.Errorf("%+v", topics)
	}
	metrics := page(t, strings.TrimSuffix(b.ConsoleURL(), "/")+"/metrics")
	for _, want := range []string{`chronik_topic_policy_partitions{prefix="a"} 1`, `chronik_topic_policy_partitions_max{prefix="a"} 7`} {
		if !strings.Contains(metrics, want+"\n") {
			t.Errorf("no %s", want)
		}
	}
}

func TestAMirrorReportsPoliciesAndDeletesNothingForThem(t *testing.T) {
	t.Parallel()
	f := newFollowed(t)
	f.from.CreateTopic("forever", 1, 1, "retention.ms=-1")
	require.NoError(t, policies.Resources(f.target.Client()).Replace(f.ctx, "*", map[string]string{
		"retention.ms.max": "2d", "partitions.max": "2", "segment.ms.min": "1h",
	}))
	f.mirror(model.MirrorSpec{})
	says := func(name, words string) bool {
		return slices.ContainsFunc(f.status().LeftOut, func(l loss.Entry) bool { return l.Name == name && strings.Contains(l.Reason, words) })
	}
	require.Until(t, "the topic is left out", func() bool { return says("forever", "retention.ms.max=") })

	_, err := f.from.Admin.UpdatePartitions(f.ctx, 3, "orders")
	require.NoError(t, err)
	_, err = f.from.Admin.AlterTopicConfigs(f.ctx, []kadm.AlterConfig{
		{Name: "retention.ms", Value: new("-1")}, {Name: "segment.ms", Value: new("5")}, {Name: "segment.jitter.ms", Value: new("1")},
	}, "orders")
	require.NoError(t, err)
	require.Until(t, "the retention follows, and the rest is reported", func() bool {
		return settingOfTopic(f.target, "orders", "retention.ms") == "-1" && says("orders: retention.ms", "no record is lost") &&
			says("orders: segment.ms", "segment.ms.min=") && says("orders", "partitions.max=2")
	})
	mustBe(t, settingOfTopic(f.target, "orders", "segment.ms"), "")
	mustBe(t, settingOfTopic(f.target, "orders", "segment.jitter.ms"), "1")
	mustBe(t, len(f.topic("orders").Partitions), 2)

	require.NoError(t, policies.Resources(f.target.Client()).Replace(f.ctx, "*", nil))
	require.Until(t, "all is copied", func() bool { return f.topic("forever") != nil && len(f.topic("orders").Partitions) == 3 })
}
