package security

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/certs"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// Install installs Kafka's tools, and the clients that log in.
func Install(ctx context.Context, t *toolchain.Tools) error {
	var err error
	t.Built.SecuredGolang, err = t.BuildGo(ctx, "secured")
	return errors.Join(toolchain.InstallToolbox(ctx, t), toolchain.InstallKcat(ctx, t), toolchain.InstallKafkaJS(ctx, t), err)
}

// securedCluster is a cluster that authenticates clients and enforces ACLs. Its listeners are:
//
//	SASL_SSL        with all mechanisms
//	SASL_PLAINTEXT  with sessions of two seconds
//	SSL             for clients with a certificate
//	PLAINTEXT       for the suite's own view of the nodes, and for Kafka's among themselves
type securedCluster struct {
	*harness.OwnCluster
	listeners map[string][]string // the addresses of all nodes, by the listener's name
	// issuer signs the tokens that the nodes take; stranger signs others.
	issuer, stranger *oauthtest.Server
	java             *harness.Toolbox
	markerTopics     int // how often settle was called
}

const tokenSecret = "token-sesame"

// Run has all clients and Kafka's tools log in, and be refused.
func Run(s *harness.Suite) {
	g := &securedCluster{OwnCluster: &harness.OwnCluster{Suite: s}, listeners: map[string][]string{}}
	defer g.close()
	if !s.Check("nodes start with Kafka's settings and keytool's stores", g.start) {
		return
	}
	g.clientChecks()
	g.javaChecks()
	g.toolChecks()
	if s.Options.Kafka == 0 {
		g.Check("acls: groups allow and deny, by a list and by a claim", g.obeysGroups)
		g.Check("configs: a keystore and a password change at run time", g.changesAtRunTime)
		g.StopsCleanly(g.Cluster)
		g.Check("no log has a secret", func(c *harness.Check) {
			for _, n := range g.Nodes {
				lacksSecrets(c, c.ReadLog(n))
			}
		})
	}
}

func lacksSecrets(c *harness.Check, text string) {
	const webToken = `eyJ[\w-]+\.eyJ`
	c.Lacks(text, certs.StorePassword, certs.KeyPassword, tokenSecret, `\w+`+regexp.QuoteMeta(passwordOf("")), webToken)
}

func (g *securedCluster) start(c *harness.Check) {
	var err error
	g.Cluster, err = cluster.Bare()
	c.NoError(err)
	g.issuer, err = oauthtest.Start()
	c.NoError(err)
	g.stranger, err = oauthtest.Start()
	c.NoError(err)
	allowedURLs := "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" +
		strings.Join([]string{g.issuer.JWKSURL, g.issuer.TokenURL, g.stranger.TokenURL}, ",")
	g.java = harness.StartToolbox(c, g.Dir, allowedURLs)
	certs.MakeStores(c, g.Dir)

	o := c.Options
	size := cmp.Or(o.Kafka, cluster.Size)
	for _, name := range securedListeners() {
		for range size {
			g.listeners[name] = append(g.listeners[name], c.FreeAddress("localhost"))
		}
	}
	for i, addr := range g.listeners["PLAINTEXT"] {
		file := c.WriteSettings(filepath.Join(g.Dir, harness.NodeName(i+1)+".properties"),
			append(g.nodeSettings(i+1), g.securitySettings(i+1)...))
		args := []string{c.ServerPath(), "--config", file}
		if o.Kafka > 0 {
			c.Exec(c.Tools.Kafka.Format("c2VjdXJpdHktaW50ZXJvcA", file))
			args = append(c.Tools.Kafka.Java("512m"), allowedURLs, "kafka.Kafka", file)
		}
		g.AddProgram(addr, nil, args...)
	}
	c.NoError(g.Start(c.Ctx, g.IDs()...))
	c.NoError(harness.AwaitBrokers(c.Ctx, g.Cluster))
	g.Suite = g.OnCluster(g.Cluster)
	g.Broker.Brokers = size
	g.View, err = cluster.NewView(g.Cluster)
	c.NoError(err)
}

func (g *securedCluster) close() {
	if g.View != nil {
		g.View.Close()
	}
	if g.java != nil {
		g.java.Kill()
	}
	if g.Cluster != nil {
		g.Cluster.Close(g.Options.Keep)
	}
	for _, server := range []*oauthtest.Server{g.issuer, g.stranger} {
		if server != nil {
			server.Close()
		}
	}
}

func securedListeners() []string {
	return []string{"PLAINTEXT", "SASL_SSL", "SASL_PLAINTEXT", "SSL", "CONTROLLER"}
}

// nodeSettings returns a node's identity, listeners and quorum settings.
func (g *securedCluster) nodeSettings(id int) []string {
	var listeners, voters []string
	for _, name := range securedListeners() {
		listeners = append(listeners, name+"://"+g.listeners[name][id-1])
	}
	for i, addr := range g.listeners["CONTROLLER"] {
		voters = append(voters, fmt.Sprint(i+1, "@", addr))
	}
	return []string{
		"process.roles=broker,controller",
		fmt.Sprint("node.id=", id),
		"log.dirs=" + filepath.Join(g.Dir, harness.NodeName(id)),
		"listeners=" + strings.Join(listeners, ","),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
		"controller.listener.names=CONTROLLER",
		"controller.quorum.voters=" + strings.Join(voters, ","),
		"offsets.topic.num.partitions=1",
		fmt.Sprint("offsets.topic.replication.factor=", len(voters)),
		fmt.Sprint("transaction.state.log.replication.factor=", len(voters)),
		fmt.Sprint("transaction.state.log.min.isr=", len(voters)/2+1),
		harness.NoRebalanceDelay,
	}
}

// securitySettings returns a node's security settings, written as for Kafka.
func (g *securedCluster) securitySettings(id int) []string {
	const secure, brief = "listener.name.sasl_ssl.", "listener.name.sasl_plaintext."
	return append(certs.StoreSettings(g.Dir, id == 1),
		"authorizer.class.name="+harness.StandardAuthorizer,
		"super.users=User:admin;User:ANONYMOUS",
		harness.ClusterSecret, // Kafka ignores it
		"delegation.token.secret.key="+tokenSecret,
		"quota.window.num=2",
		"listener.name.ssl.ssl.client.auth=required",
		"ssl.principal.mapping.rules=RULE:^CN=.*,OU=(.*),O=Interop$/$1/L,DEFAULT",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		fmt.Sprintf("%splain.sasl.jaas.config=%s required \\\n  user_admin=%q \\\n  user_plain=%q;", secure, plainModule,
			passwordOf("admin"), passwordOf("plain")),
		secure+"scram-sha-256.sasl.jaas.config="+scramModule+" required;",
		secure+"scram-sha-512.sasl.jaas.config="+scramModule+" required;",
		secure+"oauthbearer.sasl.jaas.config="+oauthModule+" required;",
		secure+"oauthbearer.sasl.server.callback.handler.class="+
			"org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
		"sasl.oauthbearer.jwks.endpoint.url="+g.issuer.JWKSURL,
		"sasl.oauthbearer.expected.issuer="+g.issuer.Issuer,
		"sasl.oauthbearer.expected.audience="+g.issuer.Audience,
		"sasl.oauthbearer.groups.claim.name=scope", "sasl.oauthbearer.groups.claim.delimiter=space", // Kafka ignores both
		brief+"sasl.enabled.mechanisms=SCRAM-SHA-512",
		brief+"scram-sha-512.sasl.jaas.config="+scramModule+" required;",
		brief+"scram-sha-512.connections.max.reauth.ms=2000",
	)
}

// awaitMetadata returns when all nodes know what was changed so far. A node learns changes in order, so
// it is enough that each knows a new topic.
func (g *securedCluster) awaitMetadata(c *harness.Check) {
	g.markerTopics++
	g.CreateTopics(c, 1, fmt.Sprint("settled-", g.markerTopics))
}

// as runs one of Kafka's tools with a login.
func (g *securedCluster) as(c *harness.Check, who login, commandLine string) harness.ToolResult {
	return g.java.Tool(c, commandLine, "--bootstrap-server", g.bootstrap(who), "--command-config", g.clientFile(c, who))
}

// admin runs one of Kafka's tools as a super user.
func (g *securedCluster) admin(c *harness.Check, commandLine string) harness.ToolResult {
	return g.as(c, loginOf("admin", byPlain), commandLine)
}

// change runs tools as a super user, and returns when all nodes know what they have changed.
func (g *securedCluster) change(c *harness.Check, commandLines ...string) {
	for _, commandLine := range commandLines {
		g.admin(c, commandLine).Succeeds()
	}
	g.awaitMetadata(c)
}

// createUser creates a user and a topic with the user's name. The user may only write and read that topic, in a group of
// the same name.
func (g *securedCluster) createUser(c *harness.Check, who login, partitions int) {
	if strings.HasPrefix(who.Mechanism, "SCRAM") {
		g.admin(c, who.createCommand()).Succeeds()
	}
	g.admin(c, who.grantCommand("Write", "--topic "+who.User)).Succeeds()
	g.admin(c, who.grantCommand("Read", "--topic "+who.User+" --group "+who.User)).Succeeds()
	g.CreateTopics(c, partitions, who.User)
}
