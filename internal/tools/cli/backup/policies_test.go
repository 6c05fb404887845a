package backup

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (s secured) put(of kmsg.ConfigResourceType, name string, values map[string]string) {
	s.t.Helper()
	require.NoError(s.t, client.ConfigResources{Node: s.root, Type: of}.Replace(s.t.Context(), name, values))
}

func (s secured) all(of kmsg.ConfigResourceType) map[string]map[string]string {
	s.t.Helper()
	found, err := client.ConfigResources{Node: s.root, Type: of}.All(s.t.Context())
	require.NoError(s.t, err)
	return found
}

func TestGroupsPoliciesAndGroupSettingsComeBack(t *testing.T) {
	t.Parallel()
	from, to, dir := startSecured(t), startSecured(t), t.TempDir()
	from.root.CreateTopic("older", 2, 1)
	from.put(extension.TopicPolicyResource, "*", map[string]string{"partitions.max": "1"})
	from.put(kmsg.ConfigResourceTypeGroupConfig, "jobs", map[string]string{"share.auto.offset.reset": "earliest"})
	from.put(extension.PrincipalGroupResource, "a", map[string]string{"User:alice": "true"})
	from.put(extension.PrincipalGroupResource, "b", map[string]string{"User:bob": "true", "User:gone": "true"})
	from.run(0, "Groups of principals: 2\nTopic policies: 1", "backup", dir, "--acls", "--quotas")

	for _, s := range []secured{from, to} {
		s.put(extension.PrincipalGroupResource, "b", map[string]string{"User:bob": "true"})
	}
	to.run(0, "Lost:\n  member User:alice of Group:a: it is not in force now, and will be afterwards\n", "restore", dir, "--acls", "--dry-run")
	to.run(0, "member User:gone in Group:b: it is not carried over", "restore", dir, "--acls", "--quotas")
	for _, of := range []kmsg.ConfigResourceType{extension.PrincipalGroupResource, extension.TopicPolicyResource, kmsg.ConfigResourceTypeGroupConfig} {
		if want, got := from.all(of), to.all(of); len(want) == 0 || !reflect.DeepEqual(got, want) {
			t.Errorf("type %d: %v, want %v", of, got, want)
		}
	}
}

func TestARestoreKeepsToPolicies(t *testing.T) {
	t.Parallel()
	from, to, dir := startSecured(t), startSecured(t), t.TempDir()
	for _, name := range []string{"a1", "a2"} {
		from.root.CreateTopic(name, 2, 1)
		from.root.Send(&kgo.Record{Topic: name})
	}
	from.run(0, "", "backup", dir)

	to.put(extension.TopicPolicyResource, "a", map[string]string{"partitions.total.max": "3"})
	to.run(1, "partitions.total.max=3", "restore", dir)
	to.put(extension.TopicPolicyResource, "a", map[string]string{"message.timestamp.type.allowed": "LogAppendTime"})
	to.run(1, "its records get new timestamps", "restore", dir, "-c", "message.timestamp.type=LogAppendTime")
	if n := to.Image().Topics.Len(); n > 0 {
		t.Fatalf("a refused restore has created %d topics", n)
	}
	// The topics keep to these, and the settings that they usually have during a restore do not.
	to.put(extension.TopicPolicyResource, "a", map[string]string{"retention.ms.max": "7d", "max.message.bytes.max": "2MiB"})
	to.run(0, "restored", "restore", dir)
}
