package api

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestDeadLetterSettingsNeedRightsOnTheirTopic(t *testing.T) {
	n := newLaggingNode(t)
	n.allow("ann", acl.All, acl.Group, "q")
	n.Image = func() *meta.Image { return n.newest }
	f := func(who, setting, missing string) {
		t.Helper()
		name, value, _ := strings.Cut(setting, "=")
		got := responseTo[*kmsg.IncrementalAlterConfigsResponse](n, loggedIn(who), &kmsg.IncrementalAlterConfigsRequest{
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceType(meta.GroupResource), ResourceName: "q",
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
			}},
		}).Resources[0]
		denied := got.ErrorCode == kerr.TopicAuthorizationFailed.Code && strings.Contains(*got.ErrorMessage, "allows "+missing+" on")
		if missing == "" && got.ErrorCode != 0 || missing != "" && !denied {
			t.Errorf("%s sets %s: %v", who, setting, kerr.ErrorForCode(got.ErrorCode))
		}
	}
	const topic = "errors.deadletterqueue.topic.name="
	f("ann", topic+"dlq.others", "WRITE")
	f("admin", topic+"dlq.others", "")
	f("ann", topic+"dlq.others", "") // no change
	f("ann", "share.auto.offset.reset=earliest", "")
	f("ann", "errors.deadletterqueue.copy.record.enable=true", "WRITE")
	f("ann", topic, "")

	n.Static = map[string]string{"errors.deadletterqueue.auto.create.topics.enable": "true"}
	n.allow("ann", acl.Write, acl.Topic, "dlq.new")
	f("ann", topic+"dlq.new", "CREATE")
	n.allow("ann", acl.Create, acl.Topic, "dlq.new")
	f("ann", topic+"dlq.new", "")
	f("ann", topic+"team.others", "WRITE") // and she is not told whether it exists
}

// The node that is asked has not seen the topic yet.
func TestADeadLetterTopicIsCheckedByTheNewestMetadata(t *testing.T) {
	n := newLaggingNode(t)
	var err error
	n.newest, err = n.newest.After([]meta.Record{&meta.TopicRecord{ID: model.TopicID{1}, Name: "team.failed"}, &meta.ConfigRecord{
		Resource: meta.Resource{Type: meta.TopicResource, Name: "team.failed"}, Name: "errors.deadletterqueue.group.enable", Value: "true",
	}}, 1)
	require.NoError(t, err)
	for topic, want := range map[string]int16{"team.failed": 0, "team.typo": kerr.InvalidConfig.Code} {
		got := responseTo[*kmsg.AlterConfigsResponse](n, loggedIn("admin"), &kmsg.AlterConfigsRequest{
			ValidateOnly: true, Resources: []kmsg.AlterConfigsRequestResource{{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "q",
				Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: settings.DeadLetterTopic, Value: &topic}},
			}},
		}).Resources[0]
		if got.ErrorCode != want {
			t.Errorf("%s: %v", topic, kerr.ErrorForCode(got.ErrorCode))
		}
	}
}

func TestDeadLetterProblemsNeedRightsOnGroupAndTopic(t *testing.T) {
	n := newLaggingNode(t)
	f := func(group string, want int) {
		t.Helper()
		c := call{h: n.Handler, image: n.newest, aclsEnforced: true, Request: &server.Request{Conn: loggedIn("ann")}}
		q := &nodeinfo.DeadLetterQuery{Group: group, Set: map[string]string{settings.DeadLetterTopic: "dlq." + group}}
		if got := c.deadLetterProblems(q); len(got) != want {
			t.Errorf("%s: %v", group, got)
		}
	}
	n.allow("ann", acl.Describe, acl.Group, "a")
	n.allow("ann", acl.Describe, acl.Topic, "dlq.b")
	f("a", 0)
	f("b", 0)
	n.allow("ann", acl.Describe, acl.Topic, "dlq.a")
	f("a", 1)
}
