package console_test

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/gateway/forward"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestOnlyTrustedProxiesNameTheBrowser(t *testing.T) {
	config := at("https://kafka.example/", withPasswords())
	config.Proxies = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	b := open(t, config, noBroker)
	f := func(want string, changes ...change) {
		t.Helper()
		b.ask("GET session", "", append(changes, func(r *http.Request) {
			if got := fmt.Sprint(b.console.BrowserOf(r)); got != want {
				t.Errorf("%v: %s, want %s", r.Header, got, want)
			}
		})...)
	}
	hops := func(text string) change { return header("X-Forwarded-For", text) }
	f("127.0.0.1 true")
	f("127.0.0.1 false", hops("198.51.100.1")) // console.url is not enough
	f("192.0.2.7 true", remote)
	f("198.51.100.1 true", remote, hops("203.0.113.9, 198.51.100.1"))
	f("198.51.100.1 true", remote, hops("203.0.113.9, ::ffff:198.51.100.1,192.0.2.8"))
	f("2001:db8::1 true", remote, hops("[2001:db8::1]:5000"))
	f("192.0.2.7 false", remote, hops("203.0.113.9, unknown"))
	f("192.0.2.7 false", remote, header("X-Real-Ip", "203.0.113.9"))
}

// This console is not the broker's own, so the broker ignores its tickets as a node does that cannot reach the issuer.
func TestAnUnknownAddressStopsOnlyUsersWithHostACLs(t *testing.T) {
	address, setPassword := securedBroker(t)
	setPassword("office", "secret", kadm.ScramSha512)
	b := open(t, at("https://kafka.example/", withPasswords()), address)
	proxied := header("X-Forwarded-For", "192.0.2.7")
	b.expect(b.logIn("root", "secret"), 200, "")
	b.expect(b.ask("GET topics", ""), 200, "")
	b.expect(b.ask("GET topics", "", proxied), 200, "")
	b.expect(b.logIn("office", "secret"), 200, "")
	b.expect(b.ask("GET topics", ""), 503, "cluster port")
	b.expect(b.ask("GET topics", "", proxied), 403, "console.trusted.proxies")
}

func TestANewHostACLStopsOpenConnectionsToAnUnawareNode(t *testing.T) {
	address, _ := securedBroker(t)
	b := open(t, withPasswords(), address)
	var created atomic.Bool
	b.console.SetHasHostACLs(func(string) bool { return created.Load() })
	b.console.SetRoutes(endpoint.Get("twice", func(ctx context.Context, c endpoint.Call) (any, error) {
		conn, err := c.Options.Dial(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		if _, err = client.Ask[*kmsg.ApiVersionsResponse](conn, kmsg.NewPtrApiVersionsRequest()); err != nil {
			t.Errorf("before the ACL: %v", err)
		}
		created.Store(true)
		return client.Ask[*kmsg.ApiVersionsResponse](conn, kmsg.NewPtrApiVersionsRequest())
	}))
	b.expect(b.logIn("root", "secret"), 200, "")
	b.expect(b.ask("GET twice", ""), 503, "cluster port")
}

func TestHostACLsSeeTheBrowserOnEveryNode(t *testing.T) {
	const office, home, banned = "192.0.2.7", "192.0.2.8", "192.0.2.9"
	cluster := brokertest.StartCluster(t, slog.New(slog.DiscardHandler), []int{1, 2, 3}, "listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=PLAIN", "authorizer.class.name="+settings.StandardAuthorizer, "super.users=User:root",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_root="secret" user_ann="secret";`,
		"admin.addr=127.0.0.1:0", "admin.ssl.keystore.location="+keystore(t), "console.trusted.proxies=127.0.0.1",
		"max.connections.per.ip.overrides="+banned+":0")
	ctx := brokertest.Context(t)
	root := cluster.Client(kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism()))
	onEachNode := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: -1, ReplicationFactor: -1}
	for p := range int32(3) {
		onEachNode.ReplicaAssignment = append(onEachNode.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{p + 1}})
	}
	require.Until(t, "the topic", func() bool { // the controller may not know all nodes yet
		request := kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{onEachNode}}
		response, err := request.RequestWith(ctx, root)
		require.NoError(t, err)
		return response.Topics[0].ErrorCode == 0 || response.Topics[0].ErrorCode == kerr.TopicAlreadyExists.Code
	})
	for host, op := range map[string]kadm.ACLOperation{"*": kadm.OpDescribe, office: kadm.OpWrite} {
		_, err := root.Admin.CreateACLs(ctx, kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).
			Allow("User:ann").AllowHosts(host).Operations(op))
		require.NoError(t, err)
	}

	jar, _ := cookiejar.New(nil)
	proxy := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer proxy.CloseIdleConnections()
	await := func(want int, from, path, body string) {
		t.Helper()
		last := ""
		require.Until(t, fmt.Sprint("status ", want), func() bool {
			r, _ := http.NewRequestWithContext(ctx, http.MethodPost, cluster.Nodes[0].ConsoleURL()+"console/api/"+path, strings.NewReader(body))
			r.Header = http.Header{"X-Chronik-Console": {"1"}, "X-Forwarded-For": {office + ", " + from}}
			response, err := proxy.Do(r)
			if err != nil {
				t.Fatalf("%s from %s: %v, after %s", body, from, err, last)
			}
			text, _ := io.ReadAll(response.Body)
			response.Body.Close()
			last = string(text)
			return response.StatusCode == want
		})
	}
	await(200, office, "login", `{"user":"ann","password":"secret"}`)
	await(503, banned, "login", `{"user":"ann","password":"secret"}`)
	for p, node := range cluster.Nodes {
		record := fmt.Sprintf(`{"topic":"t","partition":%d}`, p)
		await(200, office, "records/produce", record)
		await(403, home, "records/produce", record)

		for _, issuer := range []model.NodeID{1, 99} {
			conn, err := net.Dial("tcp", node.Addr)
			require.NoError(t, err)
			if accepted, _ := new(forward.Tickets).Present(ctx, conn, issuer, forward.User{Address: netip.MustParseAddr(office)}); accepted {
				t.Errorf("node %d believes a client's own ticket", p+1)
			}
			conn.Close()
		}
	}
}

// keystore returns a PEM file with a key and its certificate.
func keystore(t *testing.T) string {
	pair, file := certtest.NewAuthority(t, "ca").Issue(t, pkix.Name{CommonName: "node"}), filepath.Join(t.TempDir(), "node.pem")
	require.NoError(t, os.WriteFile(file, []byte(pair.Key+pair.Certificate), 0o600))
	return file
}
