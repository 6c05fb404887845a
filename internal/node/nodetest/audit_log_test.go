package nodetest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// auditSecret is in every password of these tests.
const auditSecret = "hunter2"

func auditSettings(destination string) []string {
	return []string{
		"audit.log.destination=" + destination, "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN",
		brokertest.PlainUsers + fmt.Sprintf(" user_admin=%q user_guest=%[1]q;", auditSecret),
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
		"connection.failed.authentication.delay.ms=0",
	}
}

func auditedAs(user string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: user, Pass: auditSecret}.AsMechanism())
}

// auditEvent is the part of a line that tests expect.
type auditEvent struct {
	Node                              int
	ClientID                          string `json:"client_id"`
	Kind, Result, Principal, Resource string
}

// causeAuditEvents does something of every kind at one node, and returns the events that follow.
func causeAuditEvents(t *testing.T, b *brokertest.Broker, node int, phase string) []auditEvent {
	t.Helper()
	name := fmt.Sprint(phase, node)
	id := name + "\"}\n\x1b[2J"
	ask := func(user string, r kmsg.Request) error {
		c := b.Client(auditedAs(user), kgo.ClientID(id))
		defer c.Close()
		_, err := c.SeedBrokers()[0].Request(brokertest.Context(t), r)
		return err
	}
	create := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}}
	user := &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
		{Name: name, Mechanism: 1, Iterations: 4096, Salt: []byte(auditSecret), SaltedPassword: fmt.Appendf(nil, "%32s", auditSecret)},
	}}
	if err := ask("stranger", create); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Fatal(err)
	}
	require.NoError(t, errors.Join(ask("guest", create), ask("admin", create), ask("admin", user)))
	return []auditEvent{
		{node, id, "authentication", "failure", "User:stranger", ""},
		{node, id, "authentication", "success", "User:guest", ""},
		{node, id, "denial", "denied", "User:guest", "TOPIC:" + name},
		{node, id, "administration", "success", "User:admin", "TOPIC:" + name},
		{node, id, "administration", "success", "User:admin", "USER:" + name},
	}
}

// withoutAuditLine checks a line, and takes its event out of those that are missing.
func withoutAuditLine(t *testing.T, missing []auditEvent, line string) []auditEvent {
	t.Helper()
	var got auditEvent
	if err := json.Unmarshal([]byte(line), &got); err != nil || strings.Contains(line, auditSecret) ||
		!strings.Contains(line, `"address":"127.0.0.1:`) {
		t.Errorf("%s: %v", line, err)
	}
	return slices.DeleteFunc(missing, func(e auditEvent) bool { return e == got })
}

// awaitAuditEvents reads the topic from its start until it has seen the events.
func awaitAuditEvents(t *testing.T, b *brokertest.Broker, want []auditEvent) {
	t.Helper()
	c, missing := b.Client(auditedAs("admin"), kgo.ConsumeTopics(audit.TopicName)), slices.Clone(want)
	defer c.Close()
	defer func() {
		if len(missing) > 0 {
			t.Logf("missing: %#v", missing)
		}
	}()
	c.ReadUntil(func() bool { return len(missing) == 0 }, func(r *kgo.Record) { missing = withoutAuditLine(t, missing, string(r.Value)) })
}

func TestEachNodeAuditsToItsFile(t *testing.T) {
	t.Parallel()
	c := brokertest.StartThreeNodes(t, auditSettings("file")...)
	var missing [brokertest.ClusterSize][]auditEvent
	for i, b := range c.Nodes {
		missing[i] = causeAuditEvents(t, b, i+1, "first")
	}
	c.Stop(1, 2, 3)
	c.Start(1, 2, 3)
	missing[0] = append(missing[0], causeAuditEvents(t, c.Nodes[0], 1, "again")...)
	c.Stop(1, 2, 3)
	for i, b := range c.Nodes {
		text, err := os.ReadFile(filepath.Join(b.Dir, "audit.log"))
		for line := range strings.Lines(string(text)) {
			missing[i] = withoutAuditLine(t, missing[i], line)
		}
		if len(missing[i]) > 0 {
			t.Errorf("missing: %#v, %v", missing[i], err)
		}
	}
}

// The leader stops right after its last events, which it has to hand to the next one.
func TestAllNodesAuditToTheTopicAcrossItsLeadersStop(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3}, auditSettings("topic")...)
	var want []auditEvent
	for i, b := range c.Nodes {
		want = append(want, causeAuditEvents(t, b, i+1, "before")...)
	}
	awaitAuditEvents(t, c.Nodes[0], want)
	admin := c.Client(auditedAs("admin")).Admin
	topics, err := admin.ListTopics(brokertest.Context(t), audit.TopicName)
	admin.Close()
	p := topics[audit.TopicName].Partitions[0]
	if err != nil || len(p.Replicas) != brokertest.ClusterSize {
		t.Fatal(topics, err)
	}
	leader := int(p.Leader)
	want = append(want, causeAuditEvents(t, c.Nodes[leader-1], leader, "last")...)
	c.Stop(leader)
	for i, b := range c.Nodes {
		if i+1 != leader {
			want = append(want, causeAuditEvents(t, b, i+1, "after")...)
		}
	}
	awaitAuditEvents(t, c.Nodes[leader%brokertest.ClusterSize], want)
}

func TestNoClientChangesTheAuditTopic(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), append(auditSettings("topic"), "node.id=1")...)
	want := causeAuditEvents(t, b, 1, "alone")
	awaitAuditEvents(t, b, want)
	ctx, c := brokertest.Context(t), b.Client(auditedAs("admin"))
	if err := c.ProduceSync(ctx, &kgo.Record{Topic: audit.TopicName}).FirstErr(); !errors.Is(err, kerr.InvalidTopicException) {
		t.Errorf("produce: %v", err)
	}
	var all kadm.Offsets
	all.AddOffset(audit.TopicName, 0, -1, -1)
	if deleted, err := c.Admin.DeleteRecords(ctx, all); err != nil || deleted.Error() == nil {
		t.Fatalf("delete records: %v, %v", deleted, err)
	}
	if _, err := c.Admin.DeleteTopic(ctx, audit.TopicName); err == nil {
		t.Fatal("the topic was deleted")
	}
	awaitAuditEvents(t, b, want)
}
