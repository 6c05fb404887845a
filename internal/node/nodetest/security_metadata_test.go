package nodetest_test

import (
	"bytes"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/chronik/chronik/internal/node/broker"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// securitySettings returns the settings of a SASL listener for the super user root, SCRAM users and delegation tokens.
func securitySettings() []string {
	return []string{
		"listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
		"connection.failed.authentication.delay.ms=0",
		brokertest.PlainUsers + ` user_root="secret";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:root",
		"delegation.token.secret.key=key-of-the-tokens", "delegation.token.expiry.check.interval.ms=50",
	}
}

// answerAt logs in at one node, and has a request answered there.
func answerAt[A kmsg.Response](b *brokertest.Broker, login kgo.Opt, r kmsg.Request) A {
	b.T.Helper()
	client := b.Client(login)
	defer client.Close()
	answer, err := client.SeedBrokers()[0].Request(brokertest.Context(b.T), r)
	if err != nil {
		b.T.Fatalf("%T: %v", r, err)
	}
	return answer.(A)
}

func rootLogin() kgo.Opt { return kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism()) }

func tokenLogin(token *kmsg.CreateDelegationTokenResponse) kgo.Opt {
	return kgo.SASL(scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}.AsSha256Mechanism())
}

func allACLs() *kmsg.DescribeACLsRequest {
	return &kmsg.DescribeACLsRequest{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
}

// awaitSecurityCounts waits until every node has the given numbers of ACLs, users, quotas and tokens.
func awaitSecurityCounts(t *testing.T, c *brokertest.Cluster, want [4]int) {
	t.Helper()
	ctx := brokertest.Context(t)
	for i, b := range c.Nodes {
		for {
			got := [4]int{
				len(answerAt[*kmsg.DescribeACLsResponse](b, rootLogin(), allACLs()).Resources),
				len(answerAt[*kmsg.DescribeUserSCRAMCredentialsResponse](b, rootLogin(),
					new(kmsg.DescribeUserSCRAMCredentialsRequest)).Results),
				len(answerAt[*kmsg.DescribeClientQuotasResponse](b, rootLogin(), new(kmsg.DescribeClientQuotasRequest)).Entries),
				len(answerAt[*kmsg.DescribeDelegationTokenResponse](b, rootLogin(), new(kmsg.DescribeDelegationTokenRequest)).TokenDetails),
			}
			if got == want {
				break
			}
			if ctx.Err() != nil {
				t.Fatalf("node %d has %v ACLs, users, quotas and tokens; want %v", i+1, got, want)
			}
		}
	}
}

// Goal: ACLs, users, quotas and tokens are the whole cluster's, and outlast its processes. Method:
// each is made at another node, and used after all nodes have started again. Then one token is
// ended, and the other left to expire.
func TestSecurityOutlastsTheNodes(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3}, securitySettings()...)
	const password = "password-of-alice"
	salt := []byte("salt-of-alice")
	salted, err := pbkdf2.Key(sha256.New, password, salt, 4096, sha256.Size)
	require.NoError(t, err)
	answerAt[kmsg.Response](c.Nodes[0], rootLogin(),
		&kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{{
			Name: "alice", Mechanism: 1, Iterations: 4096, Salt: salt, SaltedPassword: salted,
		}}})
	answerAt[kmsg.Response](c.Nodes[1], rootLogin(), &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: acl.ClusterName, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationDescribe, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}})
	answerAt[kmsg.Response](c.Nodes[2], rootLogin(), &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}},
	}}})
	awaitSecurityCounts(t, c, [4]int{1, 1, 1, 0})
	alice := kgo.SASL(scram.Auth{User: "alice", Pass: password}.AsSha256Mechanism())
	own := answerAt[*kmsg.CreateDelegationTokenResponse](c.Nodes[1], alice, new(kmsg.CreateDelegationTokenRequest))
	given := answerAt[*kmsg.CreateDelegationTokenResponse](c.Nodes[2], rootLogin(),
		&kmsg.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: new("alice")})
	awaitSecurityCounts(t, c, [4]int{1, 1, 1, 2})

	c.Stop(1, 2, 3)
	stored := metadataBytes(t, c.Nodes[0].Dir)
	if !bytes.Contains(stored, salt) || bytes.Contains(stored, salted) || bytes.Contains(stored, own.HMAC) {
		t.Error("the metadata's files lack the salt, or have a secret")
	}
	c.Start(3, 2, 1)
	awaitSecurityCounts(t, c, [4]int{1, 1, 1, 2})

	expect := func(code int16, want error) {
		t.Helper()
		if got := kerr.ErrorForCode(code); got != want {
			t.Fatalf("%v, want %v", got, want)
		}
	}
	renew := &kmsg.RenewDelegationTokenRequest{HMAC: given.HMAC}
	for _, b := range c.Nodes { // a token has the rights of its owner, and not those of its requester
		expect(answerAt[*kmsg.DescribeACLsResponse](b, tokenLogin(given), allACLs()).ErrorCode, nil)
		expect(answerAt[*kmsg.DescribeClientQuotasResponse](b, tokenLogin(given), new(kmsg.DescribeClientQuotasRequest)).ErrorCode,
			kerr.ClusterAuthorizationFailed)
		expect(answerAt[*kmsg.RenewDelegationTokenResponse](b, tokenLogin(given), renew).ErrorCode, kerr.DelegationTokenRequestNotAllowed)
		expect(answerAt[*kmsg.RenewDelegationTokenResponse](b, rootLogin(), renew).ErrorCode, kerr.DelegationTokenOwnerMismatch)
		expect(answerAt[*kmsg.RenewDelegationTokenResponse](b, alice, renew).ErrorCode, nil)
	}
	expect(answerAt[*kmsg.ExpireDelegationTokenResponse](c.Nodes[0], alice,
		&kmsg.ExpireDelegationTokenRequest{HMAC: given.HMAC, ExpiryPeriodMillis: -1}).ErrorCode, nil)
	expect(answerAt[*kmsg.ExpireDelegationTokenResponse](c.Nodes[1], alice,
		&kmsg.ExpireDelegationTokenRequest{HMAC: own.HMAC, ExpiryPeriodMillis: 1}).ErrorCode, nil)
	awaitSecurityCounts(t, c, [4]int{1, 1, 1, 0})
	for _, token := range []*kmsg.CreateDelegationTokenResponse{own, given} {
		if _, err := c.Nodes[2].Client(tokenLogin(token)).SeedBrokers()[0].Request(brokertest.Context(t), allACLs()); !errors.Is(err,
			kerr.SaslAuthenticationFailed) {
			t.Errorf("a login with a token that is gone: %v", err)
		}
	}
}

func TestANodeWithoutAnAuthorizerRefusesStoredACLs(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	brokertest.Start(t, dir, securitySettings()...).Stop()
	brokertest.Start(t, dir).Stop() // there is no ACL yet
	b := brokertest.Start(t, dir, securitySettings()...)
	answerAt[kmsg.Response](b, rootLogin(), &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "t", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:alice", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}})
	b.Stop()
	err := brokertest.LaunchWith(t, dir, broker.Options{Logger: brokertest.Logger(t)}).Ended()
	if err == nil || !strings.Contains(err.Error(), "set authorizer.class.name") {
		t.Errorf("the node has ended with %v", err)
	}
}

const metadataDirectory = "__cluster_metadata-0"

// metadataBytes are those of all files of a node's metadata.
func metadataBytes(t *testing.T, dataDir string) (all []byte) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dataDir, metadataDirectory, "*"))
	for _, file := range files {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		all = append(all, b...)
	}
	return all
}

func TestOthersCannotReadTheMetadata(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no modes")
	}
	t.Parallel()
	dataDir := t.TempDir()
	dir := filepath.Join(dataDir, metadataDirectory)
	for _, which := range []string{"a new directory", "one that was open to all"} {
		brokertest.Start(t, dataDir).Stop()
		info, err := os.Stat(dir)
		if err = errors.Join(err, os.Chmod(dir, 0o755)); err != nil {
			t.Fatal(err)
		}
		if info.Mode().Perm() != 0o700 {
			t.Errorf("%s has the mode %v", which, info.Mode())
		}
	}
}
