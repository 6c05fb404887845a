package nodetest_test

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// These are the tests of package client that need a node. There, Go would compile all packages between the two again.

// fakeServer serves connections one at a time on a free loopback port, and returns its address.
func fakeServer(t *testing.T, serve func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			serve(c)
			c.Close()
		}
	}()
	t.Cleanup(func() {
		l.Close()
		<-ended
	})
	return l.Addr().String()
}

// Open is pointed at real brokers, a web server and a closed port.
func TestOpenSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	authority, another := certtest.NewAuthority(t, "ca"), certtest.NewAuthority(t, "another")
	pair := authority.Issue(t, pkix.Name{CommonName: "node"})
	keys := "ssl.keystore.location=" + certtest.Write(t, t.TempDir(), "node.pem", pair.Certificate, pair.Key)
	plain := brokertest.Start(t, t.TempDir()).Addr
	secured := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0", keys).Addr
	strict := brokertest.Start(t, t.TempDir(), "listeners=SSL://127.0.0.1:0", keys, "ssl.client.auth=required",
		"ssl.truststore.location="+certtest.Write(t, t.TempDir(), "ca.pem", authority.PEM)).Addr
	web := fakeServer(t, func(c net.Conn) {
		c.Read(make([]byte, 100))
		c.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
	})
	refused := "127.0.0.1:" + brokertest.FreePort(t)

	trusting, distrusting := &tls.Config{RootCAs: authority.Pool()}, &tls.Config{RootCAs: another.Pool()}
	f := func(secure *tls.Config, want string, servers ...string) {
		t.Helper()
		c, err := client.Open(brokertest.Context(t), client.Options{Servers: servers, TLS: secure})
		if err == nil {
			c.Close()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", servers, err, want)
		}
	}
	f(nil, "", plain)
	f(nil, "", refused, plain)
	f(trusting, "", secured)
	f(nil, "--bootstrap-servers "+refused+": nobody answers as a Kafka broker: connection refused: nothing listens there", refused)
	f(nil, "nobody answers as a Kafka broker: it closes connections that do not use TLS", secured)
	f(trusting, "it does not speak TLS", plain)
	f(distrusting, "its certificate is not trusted", secured)
	f(&tls.Config{RootCAs: authority.Pool(), Time: func() time.Time { return time.Now().AddDate(500, 0, 0) }}, "needs renewal", secured)
	f(&tls.Config{RootCAs: authority.Pool(), ServerName: "elsewhere.example"}, "its certificate is for another host", secured)
	f(trusting, "it requires a different client certificate", strict)
	f(nil, "a web server answers there", web)
	f(trusting, "it does not speak TLS", web)
	f(trusting, web+": nobody answers as a Kafka broker: it does not speak TLS", plain, web) // said once for both
	f(nil, refused+": connection refused: nothing listens there; is the broker running, and is this its port?; "+web+
		": a web server answers", refused, web)
}

// A server that hangs is passed over. Waiting for it would outlast the test's context.
func TestOpenPassesOverAServerThatHangs(t *testing.T) {
	t.Parallel()
	silent := fakeServer(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	c, err := client.Open(ctx, client.Options{
		Servers: []string{silent, brokertest.Start(t, t.TempDir()).Addr, silent}, Timeout: time.Minute,
	})
	require.NoError(t, err)
	defer c.Close()
	for range 6 { // kgo takes nodes and seeds in turn
		if _, err := c.Request(ctx, kmsg.NewPtrMetadataRequest()); err != nil {
			t.Fatal(err)
		}
	}
}

// A node that has lost the quorum answers DescribeCluster, and may close the connection at Metadata.
func TestOpenNamesALostQuorum(t *testing.T) {
	t.Parallel()
	isolated := fakeServer(t, func(c net.Conn) {
		defer c.Close()
		for {
			var size int32
			if binary.Read(c, binary.BigEndian, &size) != nil {
				return
			}
			request := make([]byte, size)
			io.ReadFull(c, request)
			var answer kmsg.Response
			switch kmsg.Key(binary.BigEndian.Uint16(request)) {
			case kmsg.ApiVersions:
				answer = &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{
					{ApiKey: kmsg.Metadata.Int16(), MaxVersion: 9}, {ApiKey: kmsg.DescribeCluster.Int16()},
				}}
			case kmsg.DescribeCluster:
				described := new(kmsg.DescribeClusterResponse)
				nodeinfo.PutReport(described, &nodeinfo.Report{Node: 7, Led: true, Limited: true}) // no voter, so it names the last leader
				answer = described
			default:
				return
			}
			answer.SetVersion(int16(binary.BigEndian.Uint16(request[2:])))
			id := int32(binary.BigEndian.Uint32(request[4:]))
			body := answer.AppendTo(wire.AppendResponseHeader(nil, answer.Key(), answer.GetVersion(), id))
			c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...))
		}
	})
	_, err := client.Open(brokertest.Context(t), client.Options{Servers: []string{isolated}})
	if lost, ok := errors.AsType[*client.NoQuorumError](err); !ok || lost.Node != 7 ||
		health.Unreached(err).Status != health.Unavailable {
		t.Errorf("got %v", err)
	}
}

// Every SASL mechanism is tried against real brokers.
func TestOpenLogsInOrSaysWhyNot(t *testing.T) {
	t.Parallel()
	const tokenURL = "sasl.oauthbearer.token.endpoint.url"
	loginFile := func(mechanism, options string) string {
		return "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=" + mechanism + "\nsasl.jaas.config=some.LoginModule required " + options + ";\n"
	}
	issuer, err := oauthtest.Start()
	require.NoError(t, err)
	t.Cleanup(func() { issuer.Close() })
	open := brokertest.Start(t, t.TempDir()).Addr
	secured := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0",
		"sasl.enabled.mechanisms=OAUTHBEARER,PLAIN,SCRAM-SHA-512",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=`+
			`org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="right";`,
		"sasl.oauthbearer.jwks.endpoint.url="+issuer.JWKSURL, "sasl.oauthbearer.expected.issuer="+issuer.Issuer,
		"sasl.oauthbearer.expected.audience="+issuer.Audience,
		"delegation.token.secret.key=key", "connection.failed.authentication.delay.ms=0").Addr
	ctx := brokertest.Context(t)
	f := func(text, want string, servers ...string) *client.Cluster {
		t.Helper()
		o, err := client.ReadCommandConfig(certtest.Write(t, t.TempDir(), "client.properties", text))
		require.NoError(t, err)
		o.Servers = servers
		c, err := client.Open(ctx, o)
		if err == nil {
			t.Cleanup(c.Close)
		}
		if (err == nil) != (want == "") || err != nil &&
			(!strings.Contains(err.Error(), strings.Join(servers, ",")+": "+want) || strings.Contains(err.Error(), "hunter2")) {
			t.Fatalf("%v, want %q", err, want)
		}
		return c
	}
	admin := f(loginFile("PLAIN", `username="admin" password="right"`), "", secured)
	_, err = admin.AlterUserSCRAMs(ctx, nil,
		[]kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "right"}})
	require.NoError(t, err)
	token, err := f(loginFile("SCRAM-SHA-512", `username="alice" password="right"`), "", secured).CreateDelegationToken(ctx,
		kadm.CreateDelegationToken{})
	require.NoError(t, err)
	f(loginFile("SCRAM-SHA-512",
		fmt.Sprintf(`username=%q password=%q tokenauth="true"`, token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))), "", secured)
	endpoint := tokenURL + "=" + issuer.TokenURL
	f(loginFile("OAUTHBEARER", `clientId="app" clientSecret="app-secret"`)+endpoint, "", secured)

	const wrong = `username="alice" password="hunter2"`
	f("", "it wants a login: --command-config needs security.protocol=SASL_PLAINTEXT, sasl.mechanism=OAUTHBEARER or PLAIN "+
		"or SCRAM-SHA-512", secured)
	f(loginFile("PLAIN", wrong), "it takes no login at this port: write security.protocol=PLAINTEXT", open)
	f(loginFile("SCRAM-SHA-256", wrong), "it takes no login by SCRAM-SHA-256", secured)
	f(loginFile("PLAIN", wrong), "it refuses the login in sasl.jaas.config", secured)
	f(loginFile("SCRAM-SHA-512", wrong), "it refuses the login in sasl.jaas.config", secured, "127.0.0.1:"+brokertest.FreePort(t))
	f(loginFile("OAUTHBEARER", `clientId="app" clientSecret="hunter2"`)+endpoint, "no token from "+tokenURL, secured)
	f(loginFile("OAUTHBEARER", "")+tokenURL+"=file:"+certtest.Write(t, t.TempDir(), "token", "hunter2\n"),
		"it refuses the token", secured)
}

func TestMetadataDoesNotComeFromTheCache(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir())
	c, err := client.New(client.Options{Servers: []string{b.Addr}})
	require.NoError(t, err)
	defer c.Close()
	lists := func(topic string) {
		t.Helper()
		all, err := c.Metadata(t.Context())
		if err != nil || !all.Topics.Has(topic) {
			t.Fatalf("error %v, and %v lacks %s", err, all.Topics.Names(), topic)
		}
	}
	for i := range 5 {
		topic := fmt.Sprint("t", i)
		_, err := c.CreateTopic(t.Context(), 1, 1, nil, topic)
		require.NoError(t, err)
		lists(topic)
		_, err = c.ValidateCreatePartitions(t.Context(), 1, topic) // kgo evicts the topic
		require.NoError(t, err)
		lists(topic)
	}
	if brokers, err := c.ListBrokers(t.Context()); err != nil || len(brokers) != 1 {
		t.Errorf("error %v, brokers %v", err, brokers)
	}
}

func TestANodeIsReachedFromItsContainer(t *testing.T) {
	t.Parallel()
	ctx, bound, published := brokertest.Context(t), "127.0.0.1:"+brokertest.FreePort(t), fakeServer(t, func(c net.Conn) { c.Close() })
	brokertest.Start(t, t.TempDir(), "node.id=7", "listeners=PLAINTEXT://"+bound, "advertised.listeners=PLAINTEXT://"+published)
	o, changed := client.Options{Servers: []string{bound}, Timeout: time.Minute}.FromContainer(ctx)
	if !changed {
		t.Fatal("the options are unchanged")
	}
	c, err := client.Open(ctx, o)
	require.NoError(t, err)
	defer c.Close()
	_, err = kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.Broker(7))
	require.NoError(t, err)
}
