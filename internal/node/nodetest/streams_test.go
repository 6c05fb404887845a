package nodetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/policies"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestStreamsTopicsAreMadeWithTheClientsRightsAndPolicies(t *testing.T) {
	t.Parallel()
	b := startACLBroker(t)
	raw := b.Raw(t)
	join := func(id string, changelog kmsg.TopicInfo, want string) {
		t.Helper()
		none := []kmsg.TaskIDs{}
		resp := raw.Ask(&kmsg.StreamsGroupHeartbeatRequest{
			Version: 1, Group: id, MemberID: "m", ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
			Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SourceTopics: []string{"x"}, StateChangelogTopics: []kmsg.TopicInfo{changelog}},
			}},
		})
		if said := fmt.Sprintf("%q",
			append(fieldsOf[string](resp, "StatusDetail"), fieldsOf[string](resp, "ErrorMessage")...)); !strings.Contains(said, want) {
			t.Errorf("got %s, want %s", said, want)
		}
	}
	describe := func() kmsg.Response { return raw.Ask(&kmsg.StreamsGroupDescribeRequest{Groups: []string{"a"}}) }
	member, log := []grant{{acl.Read, acl.Group}, {acl.Describe, acl.Topic}}, kmsg.TopicInfo{Topic: "log"}
	b.grantOnly("*", member...)
	join("a", kmsg.TopicInfo{Topic: "__consumer_offsets"}, "prohibited")
	join("a", kmsg.TopicInfo{Topic: "a/b"}, "not valid")
	join("a", log, "Unauthorized to CREATE on topics log.")

	b.grantOnly("*", append(member, grant{acl.Create, acl.Cluster})...)
	join("b", kmsg.TopicInfo{Topic: "log", ReplicationFactor: 3}, "Creation failed: log (")
	b.grantOnly("*", append(member, grant{acl.Create, acl.Topic})...)
	require.NoError(t, policies.Resources(b.root).Replace(brokertest.Context(t), "log", map[string]string{"retention.ms.max": "30d"}))
	forever := kmsg.TopicInfo{Topic: "log", Configs: []kmsg.TopicInfoConfig{{Key: "retention.ms", Value: "-1"}}}
	join("c", forever, "retention.ms.max=")
	join("a", log, `"Internal topics are missing: log"`)
	s := describe().(*kmsg.StreamsGroupDescribeResponse).Groups[0].Topology.Subtopologies[0]
	if s.StateChangelogTopics[0].NumPartitions != 1 {
		t.Errorf("the changelog is not there: %+v", s)
	}

	b.grantOnly("*", member[0])
	if resp := describe(); deniedIn(resp) != acl.Topic || len(fieldsOf[string](resp, "MemberID")) > 0 {
		t.Errorf("without a right on the topics: %+v", resp)
	}
}
