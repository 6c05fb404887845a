package nodetest_test

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	saslplain "github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const subjects = "GET /subjects"

func securedHTTP(more ...string) []string {
	return append([]string{
		listening, "admin.addr=none", "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256",
		"authorizer.class.name=" + settings.StandardAuthorizer, "super.users=User:root", "num.partitions=3",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_root="secret" user_ann="secret";`,
	}, more...)
}

func asRoot() kgo.Opt { return kgo.SASL(saslplain.Auth{User: "root", Pass: "secret"}.AsMechanism()) }

func TestTheRegistryAndItsMetrics(t *testing.T) {
	t.Parallel()
	c, b := startHTTP(t)
	c.as("any", "body").expect("POST /subjects/a%2Fb/versions", `{"schema":"\"int\""}`, 200, `"id":1`)
	c.expect(subjects, "", 200, `["a/b"]`)
	c.expect("GET /no/such/route", "", 404, `{"error_code":404`)
	c.expect("GET /subjects/"+strings.Repeat("x", 9000), "", 414)
	c.expect("POST /subjects/a/versions", strings.Repeat(" ", 8<<20+1), 413, "8 MiB")
	c.url = b.ConsoleURL()
	c.expect("GET metrics", "", 200, `chronik_http_requests_total{service="registry",status="200"} 2`)
}

func TestClientsThatKnowGUIDsGetThem(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t)
	c.expect("POST /subjects/s/versions", `{"schema":"\"int\""}`, 200, `{"id":1}`)
	for name, value := range map[string]string{
		"Confluent-Accept-Unknown-Properties": "true", "Confluent-Client-Version": "python/2.16.2", "User-Agent": "franz-go",
	} {
		c.with(name, value).expect("GET /subjects/s/versions/latest", "", 200, `"guid"`)
	}
}

func TestWebPagesAreRefused(t *testing.T) {
	t.Parallel()
	c, _ := startHTTP(t)
	c.with("Origin", "https://other.example").expect(v3, plainRecordJSON, 403, "web pages")
	c.with("Origin", "http://rebound.example").with("Host", "rebound.example").expect("PUT /config", "{}", 403)
	c.with("Sec-Fetch-Site", "cross-site").with("Sec-Fetch-Dest", "script").expect(subjects, "", 403)
	c.with("Host", "rebound.example:8081").expect(readRoute, "", 403, "localhost")
	c.with("Sec-Fetch-Site", "cross-site").with("Sec-Fetch-Dest", "document").expect(subjects, "", 200)
	for _, host := range []string{"localhost:8081", "[::1]:8081", "host.docker.internal"} {
		c.with("Host", host).with("Sec-Fetch-Mode", "cors").expect(subjects, "", 200) // as Node's fetch
	}
}

func TestPasswords(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "audit")
	b := brokertest.Start(t, t.TempDir(), securedHTTP("audit.log.destination=file", "audit.log.file="+log, "super.users=User:root;User:bo")...)
	c, admin := httpCallerOf(t, b), b.Client(asRoot()).Admin
	alter := func(remove []kadm.DeleteSCRAM, set ...kadm.UpsertSCRAM) {
		altered, err := admin.AlterUserSCRAMs(c.ctx, remove, set)
		require.NoError(t, err)
		require.NoError(t, altered.Error())
	}
	password := func(p string) kadm.UpsertSCRAM {
		return kadm.UpsertSCRAM{User: "bo", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: p}
	}
	if status, _, header := c.ask(subjects, ""); status != 401 || !strings.HasPrefix(header.Get("WWW-Authenticate"), "Basic") {
		t.Error(status, header)
	}
	for range 20 { // the same mistake counts once
		c.as("bo", "one").expect(subjects, "", 401, "40101")
	}
	alter(nil, password("one"))
	c.as("bo", "one").await(subjects, "", 200)
	s := c.as("bo", "one").openStream("t", plainRecordJSON)
	s.expect(`"offset":0`)

	alter(nil, password("two"))
	c.as("bo", "one").await(subjects, "", 401)
	s.send(plainRecordJSON)
	s.expect("40101")
	var together sync.WaitGroup
	for range 30 {
		together.Go(func() { c.as("bo", "two").expect(subjects, "", 200) })
	}
	together.Wait()
	alter([]kadm.DeleteSCRAM{{User: "bo", Mechanism: kadm.ScramSha256}})
	c.as("bo", "two").await(subjects, "", 401)

	c.as("root", "secret").expect(subjects, "", 200)
	for i, status := 0, 0; status != 429; i++ {
		status, _, _ = c.as("root", fmt.Sprint(i)).ask(subjects, "")
		if i > 30 {
			t.Fatal("guesses are not limited")
		}
	}
	c.as("root", "secret").expect(subjects, "", 200)
	b.Stop()
	text, err := os.ReadFile(log)
	require.NoError(t, err)
	for _, want := range []string{
		`"result":"failure","principal":"User:bo"`, `"listener":"HTTP","operation":"Basic","reason":"unknown user"`,
		`"result":"success","principal":"User:bo"`, "wrong password",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %s in %s", want, text)
		}
	}
}

func TestTokens(t *testing.T) {
	t.Parallel()
	provider, err := oauthtest.Start()
	require.NoError(t, err)
	defer provider.Close()
	c := httpCallerOf(t, brokertest.Start(t, t.TempDir(), listening, "admin.addr=none", "listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url="+provider.JWKSURL, "sasl.oauthbearer.clock.skew.seconds=0",
		"sasl.oauthbearer.expected.issuer="+provider.Issuer, "sasl.oauthbearer.expected.audience="+provider.Audience))
	bearer := func(token string) httpCaller { return c.with("Authorization", "Bearer "+token) }
	bearer(provider.Token("ann", time.Hour)).expect(v3, plainRecordJSON, 200)
	bearer(provider.Token("ann", -time.Hour)).expect(subjects, "", 401)
	bearer("nonsense").expect(subjects, "", 401)
	c.as("ann", "secret").expect(subjects, "", 401)
	bearer(provider.Token("ann", 2*time.Second)).await(subjects, "", 401)
}

func TestACLsApplyOnEveryNode(t *testing.T) {
	t.Parallel()
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3},
		securedHTTP("http.anonymous.enable=true", "default.replication.factor=1")...)
	c := httpCallerOf(t, cluster.Nodes[0])
	root, ann := c.as("root", "secret").v2("json"), c.as("ann", "secret").v2("json")
	all := `{"records":[{"partition":0},{"partition":1},{"partition":2}]}`
	root.await("POST /topics/t", all, 200)
	ann.expect("POST /topics/t", all, 403, "Write")
	c.as("ann", "secret").expect(v3, plainRecordJSON+plainRecordJSON, 403, "Write")
	_, err := cluster.Client(asRoot()).Admin.CreateACLs(c.ctx, kadm.NewACLs().Topics("t").
		ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ann").AllowHosts("127.0.0.1").Operations(kadm.OpWrite))
	require.NoError(t, err)
	ann.await("POST /topics/t", all, 200)
	for p := range 3 {
		line := fmt.Sprintf("GET /topics/t/partitions/%d/records", p)
		root.await(line, "", 200)
		ann.expect(line, "", 403, "Read")
		c.expect(line, "", 403)
	}
	c.v2("json").expect("POST /topics/t", all, 403)
	ann.expect("POST /subjects/other-value/versions", `{"schema":"\"int\""}`, 403)
}

// The only Kafka listener requires a certificate, and the node's own has no rights.
func TestCertificates(t *testing.T) {
	t.Parallel()
	ca, dir := certtest.NewAuthority(t, "ca"), t.TempDir()
	issue := func(name string) string {
		own := ca.Issue(t, pkix.Name{CommonName: name})
		return certtest.Write(t, dir, "node.pem", own.Key, own.Certificate)
	}
	keystore, truststore := issue("node"), certtest.Write(t, dir, "ca.pem", ca.PEM)
	b := brokertest.Start(t, t.TempDir(), listening, "admin.addr=none", "listeners=SSL://127.0.0.1:0", "ssl.client.auth=required",
		"ssl.keystore.location="+keystore, "ssl.truststore.location="+truststore, "ssl.principal.mapping.rules=RULE:^CN=([a-z]+)$/$1/",
		"http.ssl.keystore.location="+keystore, "http.ssl.truststore.location="+truststore,
		"authorizer.class.name="+settings.StandardAuthorizer, "super.users=User:root")
	showing := func(by *certtest.Authority, name string) httpCaller {
		c, config := httpCallerOf(t, b), &tls.Config{RootCAs: ca.Pool()}
		if by != nil {
			pair := by.Issue(t, pkix.Name{CommonName: name})
			shown, err := tls.X509KeyPair([]byte(pair.Certificate), []byte(pair.Key))
			require.NoError(t, err)
			config.Certificates = []tls.Certificate{shown}
		}
		c.client.Transport.(*http.Transport).TLSClientConfig = config
		return c
	}
	showing(ca, "root").expect(v3, plainRecordJSON, 200)
	showing(ca, "root").expect("POST /subjects/s/versions", `{"schema":"\"int\""}`, 200)
	showing(ca, "ann").expect(v3, plainRecordJSON, 403)
	showing(ca, "4711").expect(subjects, "", 401, "names no user")
	showing(nil, "").as("root", "x").expect(subjects, "", 401, "certificate")
	showing(certtest.NewAuthority(t, "other"), "root").expect(subjects, "", 401)

	issue("renewed")
	require.Until(t, "the renewed certificate", func() bool {
		response, err := showing(nil, "").send(subjects, nil)
		require.NoError(t, err)
		response.Body.Close()
		return response.TLS.PeerCertificates[0].Subject.CommonName == "renewed"
	})
}
