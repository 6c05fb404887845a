package nodetest_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
	"github.com/chronik/chronik/internal/tools/setup"
)

// accepts reports whether a port takes a certificate. With TLS 1.3 a client learns that only when
// it reads: it says goodbye, and gets either an alert or the end of the connection.
func (c *initCluster) accepts(id int, port setup.Port, own tls.Certificate) bool {
	c.t.Helper()
	conn, err := tls.Dial("tcp", c.address(id, port), c.showing(own))
	require.NoError(c.t, err)
	defer conn.Close()
	conn.CloseWrite()
	_, err = conn.Read(make([]byte, 1))
	return errors.Is(err, io.EOF)
}

// Goal: a node of init serves its administrator, others as far as ACLs let them, and no stranger.
func TestInitSecuresANode(t *testing.T) {
	t.Parallel()
	c := newInitCluster(t)
	c.start(1)
	if log := c.nodes[1].Log(); strings.Contains(log, "look at the configuration") || strings.Contains(log, "settings that do nothing") {
		t.Errorf("the node finds fault with its file:\n%s", log)
	}
	admin := c.user("admin").Admin
	_, err := admin.CreateTopic(c.ctx, 1, 1, nil, "t")
	require.NoError(c.t, err)
	produce := func(cl *testclient.Client) error { return cl.ProduceSync(c.ctx, &kgo.Record{Topic: "t"}).FirstErr() }
	require.NoError(c.t, produce(c.user("admin")))

	c.run("user", "bob")
	if err := produce(c.user("bob")); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("a user without ACLs: %v", err)
	}
	_, err = admin.AlterUserSCRAMs(c.ctx, nil,
		[]kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "sesame"}})
	require.NoError(c.t, err)
	_, err = admin.CreateACLs(c.ctx,
		kadm.NewACLs().Allow("User:alice", "User:bob").Topics("t").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpWrite))
	require.NoError(c.t, err)
	alice := func(password string) *testclient.Client {
		text := setup.Holder{Dir: c.file("users/admin", "")}.PasswordProperties("alice", password)
		return c.client(certtest.Write(t, c.dir, "alice.properties", text), setup.SASLPort)
	}
	c.await("both users may write", func() bool { return produce(c.user("bob")) == nil && produce(alice("sesame")) == nil })
	if err := alice("wrong").Ping(c.ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a wrong password: %v", err)
	}

	for name, own := range map[string]tls.Certificate{
		"nobody": {}, "another cluster's admin": newInitCluster(t).identity("users/admin"), "admin": c.identity("users/admin"),
		"node": c.identity("node1"),
	} {
		if asUser, asNode := c.accepts(1, setup.SSLPort, own), c.accepts(1, setup.ClusterPort, own); asUser != (name == "admin") ||
			asNode != (name == "node") {
			t.Errorf("%s is taken for a user: %t, for a node: %t", name, asUser, asNode)
		}
	}
	token, err := os.ReadFile(c.file("node1", setup.TokenFile))
	require.NoError(c.t, err)
	if with, without := c.page(1, "/metrics", strings.TrimSpace(string(token))), c.page(1, "/metrics", ""); with != http.StatusOK ||
		without != http.StatusUnauthorized {
		t.Errorf("metrics are %d with the token and %d without", with, without)
	}

	c.run("node", "localhost")
	c.start(2)
	c.await("the second node has joined", func() bool {
		brokers, err := admin.ListBrokers(c.ctx)
		return err == nil && len(brokers) == 2
	})
}

// awaitFiles waits until all ports present the certificate in the node's directory, and accept the given number of
// CAs.
func (c *initCluster) awaitFiles(authorities int) {
	c.t.Helper()
	for id := range c.nodes {
		own := c.identity(fmt.Sprint("node", id))
		for port, want := range map[setup.Port]int{setup.SSLPort: authorities, setup.ClusterPort: authorities, setup.SASLPort: 0,
			setup.AdminPort: 0} {
			c.await("the changed files are used", func() bool {
				config, asked := c.showing(tls.Certificate{}), 0
				config.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
					asked = len(request.AcceptableCAs)
					return &tls.Certificate{}, nil
				}
				conn, err := tls.Dial("tcp", c.address(id, port), config)
				require.NoError(c.t, err)
				defer conn.Close()
				return asked == want && conn.ConnectionState().PeerCertificates[0].Equal(own.Leaf)
			})
		}
	}
}

// underLoad does something while a new client writes numbers, each once the one before is
// acknowledged. Records are written before, during and after it.
func (c *initCluster) underLoad(acknowledged *atomic.Int64, do func()) {
	c.t.Helper()
	producer := c.user("admin", kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1))
	var done atomic.Bool
	var writing sync.WaitGroup
	defer writing.Wait()
	defer done.Store(true)
	writing.Go(func() {
		defer done.Store(true)
		for !done.Load() {
			number := strconv.AppendInt(nil, acknowledged.Load(), 10)
			if err := producer.ProduceSync(c.ctx, &kgo.Record{Topic: "t", Key: number}).FirstErr(); err != nil {
				c.t.Errorf("record %s: %v", number, err)
				return
			}
			acknowledged.Add(1)
		}
	})
	goesOn := func() {
		before := acknowledged.Load()
		c.await("records are acknowledged", func() bool { return done.Load() || acknowledged.Load() > before+20 })
	}
	goesOn()
	do()
	goesOn()
}

// Goal: the steps of docs/secure/tls.md change the authorities of three nodes, and no write fails or is
// lost. Method: the commands are taken from the page, and the client is restarted after each.
func TestAuthoritiesChangeUnderLoad(t *testing.T) {
	require.Slow(t)
	t.Parallel()
	c := newInitCluster(t, "--nodes", "3")
	page, err := os.ReadFile("../../../docs/secure/tls.md")
	require.NoError(c.t, err)
	_, section, _ := strings.Cut(string(page), "\n## Change the CAs")
	steps := regexp.MustCompile(`(?m)^chronik-server init (\S+)`).FindAllStringSubmatch(section, -1)
	trusted := []int{2, 2, 1} // authorities, after each step
	if len(steps) != len(trusted) {
		t.Fatalf("the page has the steps %q", steps)
	}
	c.start(1, 2, 3)
	c.user("admin").CreateTopic("t", 3, 3)
	oldUser, oldNode := c.identity("users/admin"), c.identity("node1")
	var acknowledged atomic.Int64
	for i, step := range steps {
		c.underLoad(&acknowledged, func() {
			c.run(step[1])
			c.awaitFiles(trusted[i])
		})
		for id := range c.nodes {
			if want := trusted[i] == 2; c.accepts(id, setup.SSLPort, oldUser) != want || c.accepts(id, setup.ClusterPort, oldNode) != want {
				t.Errorf("after %s, that node %d accepts old certificates should be %t", step[1], id, want)
			}
		}
	}
	c.underLoad(&acknowledged, func() {
		for id := 1; id <= 3; id++ {
			require.NoError(c.t, c.nodes[id].Interrupt(c.ctx))
			c.start(id)
		}
	})

	consumer, read := c.user("admin", kgo.ConsumeTopics("t")), make(map[string]bool)
	for int64(len(read)) < acknowledged.Load() {
		fetches := consumer.PollFetches(c.ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d of %d records were read: %v", len(read), acknowledged.Load(), err)
		}
		for r := range fetches.RecordsAll() {
			if read[string(r.Key)] {
				t.Errorf("record %s is there twice", r.Key)
			}
			read[string(r.Key)] = true
		}
	}
	t.Logf("%d records were acknowledged and read", len(read))
}
