package backup

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (s *source) groupSettings() client.ConfigResources {
	return client.ConfigResources{Node: s.admin, Type: kmsg.ConfigResourceTypeGroupConfig}
}

// queue describes the group "workers" by its start offsets in a topic, and all groups by their settings.
func (s *source) queue(topic string) string {
	starts, err := client.ShareStarts(s.ctx, s.admin, "workers")
	require.NoError(s.t, err)
	all, err := s.groupSettings().All(s.ctx)
	require.NoError(s.t, err)
	var offsets []int64
	for _, o := range (kadm.Offsets{topic: starts[topic]}).Sorted() {
		offsets = append(offsets, o.At)
	}
	return fmt.Sprint(offsets, all)
}

func TestAQueueGoesOnWithItsWaitingJobs(t *testing.T) {
	t.Parallel()
	start := func(more ...string) *source {
		more = append(more, "offsets.topic.num.partitions=1", "share.coordinator.state.topic.num.partitions=1")
		return newSource(t, brokertest.Start(t, t.TempDir(), more...).Addr)
	}
	from, to, dir := start(), start("group.share.max.delivery.count.limit=6"), t.TempDir()
	from.create("jobs", 2)
	from.create("dead", 1, "errors.deadletterqueue.group.enable=true")
	for _, job := range []string{"deleted", "finished", "waiting"} {
		from.client().Write("jobs", job)
	}
	from.must(from.admin.DeleteRecords(from.ctx, kadm.Offsets{"jobs": {0: {Topic: "jobs", At: 1}}}))
	require.Eventually(t, func() error {
		return client.SetShareStarts(from.ctx, from.admin, "workers", kadm.Offsets{"jobs": {0: {At: 2}}})
	})
	require.NoError(t, from.admin.CommitAllOffsets(from.ctx, "readers", kadm.Offsets{"jobs": {0: {Topic: "jobs", At: 2}}}))
	require.NoError(t, from.groupSettings().Replace(from.ctx, "workers",
		map[string]string{"share.delivery.count.limit": "9", "errors.deadletterqueue.topic.name": "dead"}))
	require.NoError(t, from.groupSettings().Replace(from.ctx, "idle", map[string]string{"share.auto.offset.reset": "earliest"}))
	runCommand(t, from.addr, 0, "Lost: nothing", "backup", dir)
	runCommand(t, from.addr, 0, "queue workers in jobs: --no-groups leaves it out", "backup", t.TempDir(), "--no-groups")

	runCommand(t, from.addr, 0, "Lost: nothing", "restore", dir, "jobs", "--rename", "jobs=beside", "--no-groups")
	runCommand(t, to.addr, 0, "queue workers in jobs: --no-groups", "restore", dir, "--no-groups", "--dry-run")
	const noLetters = "topic dead: it has a group's dead letters"
	onlyJobs := t.TempDir()
	runCommand(t, from.addr, 0, noLetters, "backup", onlyJobs, "jobs")
	runCommand(t, to.addr, 0, noLetters, "restore", onlyJobs, "--dry-run")
	runCommand(t, to.addr, 0, noLetters, "restore", dir, "jobs", "--dry-run")
	const refused = "Lost:\n  group-setting share.delivery.count.limit of workers: the cluster does not take \"9\""
	runCommand(t, to.addr, 0, refused, "restore", dir, "--dry-run")
	expect(t, to.queue("jobs"), "[] map[]")
	runCommand(t, to.addr, 0, refused, "restore", dir, "--rename", "dead=letters")
	expect(t, to.queue("jobs"), "[1 0] map[idle:map[share.auto.offset.reset:earliest] workers:map[errors.deadletterqueue.topic.name:letters]]")

	worker := to.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	expect(t, string(worker.PollRecords(to.ctx, 1).Records()[0].Value), "waiting")
	runCommand(t, to.addr, 0, "queue workers: it gets no start offsets, and may skip the waiting jobs: it has members",
		"restore", dir, "jobs", "--rename", "jobs=again")
}

func TestWhatABackupLacksIsNamed(t *testing.T) {
	t.Parallel()
	from, to, whole, named := startSecured(t), startSecured(t), t.TempDir(), t.TempDir()
	for _, topic := range []string{"orders", "other"} {
		from.root.CreateTopic(topic, 1, 1)
	}
	from.setPassword("alice", "a", kadm.ScramSha256)
	from.setPassword("bob", "b", kadm.ScramSha256)
	from.put(extension.PrincipalGroupResource, "team", map[string]string{"User:alice": "true"})
	_, err := access.CreateACLs(t.Context(), from.root, []access.Binding{{
		Principal: "Group:team", Host: "*", Permission: kmsg.ACLPermissionTypeAllow, Operation: kmsg.ACLOperationRead,
		Type: kmsg.ACLResourceTypeTopic, Name: "ord", Pattern: kmsg.ACLResourcePatternTypePrefixed,
	}})
	require.NoError(t, err)
	const ofOrders = `Lost:
  acl ALLOW Group:team from * to READ TOPIC:PREFIXED:ord: it is not in the backup; chronik backup --acls saves it
  member User:alice in Group:team: it is not in the backup; chronik backup --acls saves it
  user alice: it is not in the backup; chronik backup --users saves it
The`
	from.run(0, ofOrders, "backup", named, "orders")
	from.run(0, "Lost:\n  user alice; bob: it is not in the backup", "backup", whole, "--acls")
	to.run(0, ofOrders, "restore", named, "--dry-run")
	to.run(0, "PREFIXED:ord: it is in the backup, and --acls restores it", "restore", whole, "--dry-run")
	to.run(0, "Lost: nothing", "restore", whole, "other")
	from.run(0, "Lost: nothing", "restore", whole, "--rename", "orders=a,other=b")
}

func TestADenialThatMissesARenamedTopicIsNamed(t *testing.T) {
	t.Parallel()
	c, dir := startSecured(t), t.TempDir()
	c.root.CreateTopic("orders", 1, 1)
	c.run(0, "", "backup", dir)
	deny := func(prefix string) {
		_, err := access.CreateACLs(t.Context(), c.root, []access.Binding{{
			Principal: "User:carol", Host: "*", Permission: kmsg.ACLPermissionTypeDeny, Operation: kmsg.ACLOperationRead,
			Type: kmsg.ACLResourceTypeTopic, Name: prefix, Pattern: kmsg.ACLResourcePatternTypePrefixed,
		}})
		require.NoError(t, err)
	}
	deny("ord")
	c.run(0, "Lost: nothing", "restore", dir, "--rename", "orders=orders-monday")
	c.run(0, "acl DENY User:carol from * to READ TOPIC:PREFIXED:ord: it does not cover monday", "restore", dir, "--rename", "orders=monday")
	deny("tue")
	c.run(0, "Lost: nothing", "restore", dir, "--rename", "orders=tuesday")
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}
