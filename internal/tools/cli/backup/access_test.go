package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// secured is a node with ACLs and the super user root.
type secured struct {
	*brokertest.Broker
	t       *testing.T
	root    *testclient.Client
	command []string // the flags with which a command logs in as root
}

func startSecured(t *testing.T, settings ...string) secured {
	const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required `
	b := brokertest.Start(t, t.TempDir(), append([]string{"listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", "connection.failed.authentication.delay.ms=0",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + jaas + `user_root="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root"}, settings...)...)
	file := filepath.Join(t.TempDir(), "root.properties")
	require.NoError(t, os.WriteFile(file, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		"sasl.jaas.config="+jaas+`username="root" password="secret";`), 0o600))
	return secured{b, t, b.Client(kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism())), []string{"--command-config", file}}
}

func (s secured) run(code int, want string, args ...string) {
	s.t.Helper()
	runCommand(s.t, s.Addr, code, want, append(args, s.command...)...)
}

func (s secured) setPassword(user, password string, m kadm.ScramMechanism) {
	s.t.Helper()
	done, err := s.root.Admin.AlterUserSCRAMs(s.t.Context(), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: m, Iterations: 4096, Password: password}})
	require.NoError(s.t, errors.Join(err, done.Error()))
}

func (s secured) logsIn(login sasl.Mechanism) bool {
	return s.Client(kgo.SASL(login), kgo.RequestRetries(0)).Ping(brokertest.Context(s.t)) == nil
}

func TestUsersACLsAndQuotasComeBack(t *testing.T) {
	t.Parallel()
	from, to, ctx, dir := startSecured(t), startSecured(t), brokertest.Context(t), t.TempDir()
	from.setPassword("alice", "a", kadm.ScramSha256)
	from.setPassword("alice", "a", kadm.ScramSha512)
	from.setPassword("bob", "old", kadm.ScramSha256)
	to.setPassword("bob", "new", kadm.ScramSha512)
	acls := []access.Binding{
		{Principal: "User:alice", Host: "*", Permission: kmsg.ACLPermissionTypeAllow, Operation: kmsg.ACLOperationDescribe,
			Type: kmsg.ACLResourceTypeCluster, Name: "kafka-cluster", Pattern: kmsg.ACLResourcePatternTypeLiteral},
		{Principal: "User:bob", Host: "*", Permission: kmsg.ACLPermissionTypeDeny, Operation: kmsg.ACLOperationDescribeConfigs,
			Type: kmsg.ACLResourceTypeTopic, Name: "ord", Pattern: kmsg.ACLResourcePatternTypePrefixed},
		{Principal: "User:bob", Host: "*", Permission: kmsg.ACLPermissionTypeAllow, Operation: kmsg.ACLOperationAll,
			Type: kmsg.ACLResourceTypeTransactionalId, Name: "job", Pattern: kmsg.ACLResourcePatternTypeLiteral},
	}
	_, err := access.CreateACLs(ctx, from.root, acls)
	require.NoError(t, err)
	entity := access.Entity{{Type: "user", Name: "bob"}, {Type: "client-id", Default: true}}
	quotas := []access.Quota{{Entity: entity, Name: "consumer_byte_rate", Value: 1}, {Entity: entity, Name: "producer_byte_rate", Value: 2}}
	require.NoError(t, access.QuotaChange{Quotas: quotas}.Send(ctx, from.root))
	quotas[1].Value = 3
	require.NoError(t, access.QuotaChange{Quotas: quotas[1:]}.Send(ctx, to.root))

	from.run(0, "Keep it secret", "backup", dir, "--users", "--acls", "--quotas")
	if info, err := os.Stat(filepath.Join(dir, archive.AccessName)); err != nil || info.Mode() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the file with the keys: %v, %v", info, err)
	}
	alice := scram.Auth{User: "alice", Pass: "a"}
	if _, err := access.ExportUsers(ctx, from.Client(kgo.SASL(alice.AsSha256Mechanism()))); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("with DESCRIBE alone, the export of keys ends with %v", err)
	}

	to.run(1, "choose among", "restore", dir)
	to.run(0, "Lost:\n  user alice: it is not in force now, and will be afterwards\nThe backup", "restore", dir, "--users", "--dry-run")
	to.run(0, "acl DENY User:bob from * to DESCRIBE_CONFIGS TOPIC:PREFIXED:ord: it is not", "restore", dir, "--acls", "--dry-run")
	if to.logsIn(alice.AsSha256Mechanism()) {
		t.Error("a dry run has created a user")
	}
	to.run(0, "keep their passwords: bob.", "restore", dir, "--users", "--acls", "--quotas")
	to.run(0, `producer_byte_rate: it is "2", and will be "3"`, "restore", dir, "--users", "--acls", "--quotas")
	gotACLs, err := allACLs(ctx, to.root)
	require.NoError(t, err)
	gotQuotas, err := access.FindQuotas(ctx, to.root, nil)
	if err != nil || !reflect.DeepEqual(gotACLs, acls) || !reflect.DeepEqual(gotQuotas, quotas) {
		t.Errorf("restored %v and %v, %v", gotACLs, gotQuotas, err)
	}
	if !to.logsIn(alice.AsSha256Mechanism()) || !to.logsIn(alice.AsSha512Mechanism()) {
		t.Error("alice's password is not restored")
	}
	if to.logsIn(scram.Auth{User: "bob", Pass: "old"}.AsSha256Mechanism()) {
		t.Error("bob's old password is back")
	}

	require.NoError(t, os.WriteFile(filepath.Join(dir, archive.AccessName), []byte("{}"), 0o600))
	to.run(1, "damaged", "restore", dir, "--verify")
}

// withoutKeys is a node that ignores the tagged field for keys, as Apache Kafka does.
type withoutKeys struct{ kmsg.Requestor }

func (w withoutKeys) Request(ctx context.Context, request kmsg.Request) (kmsg.Response, error) {
	switch r := request.(type) {
	case *kmsg.DescribeUserSCRAMCredentialsRequest:
		r.UnknownTags = kmsg.Tags{}
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		r.Upsertions[0].UnknownTags = kmsg.Tags{}
	}
	return w.Requestor.Request(ctx, request)
}

func TestKeysAreNeitherGivenNorTakenWithoutSupport(t *testing.T) {
	t.Parallel()
	s, ctx, dir := startSecured(t), brokertest.Context(t), archive.Dir(t.TempDir())
	s.setPassword("alice", "a", kadm.ScramSha256)
	if users, err := access.ExportUsers(ctx, withoutKeys{s.root}); err != nil || len(users.Names) != 1 || users.Keys != nil {
		t.Errorf("%+v, %v", users, err)
	}
	users, err := access.ExportUsers(ctx, s.root)
	require.NoError(t, err)
	if err := access.ImportKeys(ctx, withoutKeys{s.root}, users.Keys); !errors.Is(err, kerr.UnacceptableCredential) {
		t.Errorf("an upsertion without its keys: %v", err)
	}
	users.Keys[0].ServerKey = []byte("short")
	if err := access.ImportKeys(ctx, s.root, users.Keys); !errors.Is(err, kerr.UnacceptableCredential) {
		t.Errorf("a key of the wrong size: %v", err)
	}

	require.NoError(t, dir.Begin())
	file, err := dir.WriteAccess(archive.Access{Users: []string{"alice", "carol"}})
	require.NoError(t, errors.Join(err, dir.Finish(archive.Manifest{Access: file})))
	s.run(0, "user carol: it is not carried over; chronik user create", "restore", string(dir), "--users")
	s.run(1, "made without --acls", "restore", string(dir), "--acls")
}

func TestAnExportOfKeysIsAudited(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "audit.log")
	s := startSecured(t, "audit.log.destination=file", "audit.log.file="+log)
	s.setPassword("alice", "a", kadm.ScramSha256)
	s.run(0, "Keep it secret", "backup", t.TempDir(), "--no-topics", "--users")
	s.Stop()
	if text, err := os.ReadFile(log); err != nil || !strings.Contains(string(text), "Credentials exported") {
		t.Errorf("the audit log has %s, %v", text, err)
	}
}

func TestOnlyASuperUserWhoHasLoggedInSavesKeys(t *testing.T) {
	t.Parallel()
	const refusal, authorizer = "Only a super user who has logged in", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	for _, settings := range [][]string{nil, {authorizer, "super.users=User:ANONYMOUS"}} {
		b := brokertest.Start(t, t.TempDir(), settings...)
		runCommand(t, b.Addr, 0, "", "backup", t.TempDir(), "--no-topics", "--users") // there are no keys yet
		secured{t: t, root: b.Client()}.setPassword("alice", "a", kadm.ScramSha256)
		runCommand(t, b.Addr, 1, refusal, "backup", t.TempDir(), "--no-topics", "--users")
		if settings == nil {
			runCommand(t, b.Addr, 0, "checks no ACLs", "backup", t.TempDir(), "--no-topics", "--acls")
		}
	}
	s := startSecured(t, "allow.everyone.if.no.acl.found=true")
	s.setPassword("alice", "a", kadm.ScramSha256)
	alice := s.Client(kgo.SASL(scram.Auth{User: "alice", Pass: "a"}.AsSha256Mechanism()))
	if users, err := access.ExportUsers(t.Context(), alice); err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("with every right, alice gets %+v, %v", users, err)
	}
	if users, err := access.ExportUsers(t.Context(), alice, ""); err != nil || users.Keys == nil {
		t.Errorf("alice does not learn that she can import keys: %v", err)
	}
}
