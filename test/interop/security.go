package interop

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
)

func installSecurity(ctx context.Context, t *tools) error {
	var err error
	t.built.securedGolang, err = t.buildGo(ctx, "secured")
	return errors.Join(installToolbox(ctx, t), installKcat(ctx, t), installKafkaJS(ctx, t), err)
}

// securedCluster is a cluster that authenticates clients and enforces ACLs. Its listeners are:
//
//	SASL_SSL        with all mechanisms
//	SASL_PLAINTEXT  with sessions of two seconds
//	SSL             for clients with a certificate
//	PLAINTEXT       for the suite's own view of the nodes, and for Kafka's among themselves
type securedCluster struct {
	*ownCluster
	listeners map[string][]string // the addresses of all nodes, by the listener's name
	// issuer signs the tokens that the nodes take; stranger signs others.
	issuer, stranger *oauthtest.Server
	java             *toolbox
	markerTopics     int // how often settle was called
}

const tokenSecret = "token-sesame"

// runSecurity has all clients and Kafka's tools log in, and be refused.
func runSecurity(s *suiteRun) {
	g := &securedCluster{ownCluster: &ownCluster{suiteRun: s}, listeners: map[string][]string{}}
	defer g.close()
	if !s.check("nodes start with Kafka's settings and keytool's stores", g.start) {
		return
	}
	g.clientChecks()
	g.javaChecks()
	g.toolChecks()
	if s.options.kafka == 0 {
		g.check("configs: a keystore and a password change at run time", g.changesAtRunTime)
		g.stopsCleanly(g.Cluster)
		g.check("no log has a secret", func(c *check) {
			for _, n := range g.Nodes {
				lacksSecrets(c, c.log(n))
			}
		})
	}
}

func lacksSecrets(c *check, text string) {
	const webToken = `eyJ[\w-]+\.eyJ`
	c.Lacks(text, storePassword, keyPassword, tokenSecret, `\w+`+regexp.QuoteMeta(passwordOf("")), webToken)
}

func (g *securedCluster) start(c *check) {
	var err error
	g.Cluster, err = cluster.Bare()
	c.NoError(err)
	g.issuer, err = oauthtest.Start()
	c.NoError(err)
	g.stranger, err = oauthtest.Start()
	c.NoError(err)
	allowedURLs := "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" +
		strings.Join([]string{g.issuer.JWKSURL, g.issuer.TokenURL, g.stranger.TokenURL}, ",")
	g.java = startToolbox(c, g.Dir, allowedURLs)
	makeStores(c, g.Dir)

	o := c.options
	size := cmp.Or(o.kafka, cluster.Size)
	for _, name := range securedListeners() {
		for range size {
			g.listeners[name] = append(g.listeners[name], c.freeAddress("localhost"))
		}
	}
	for i, addr := range g.listeners["PLAINTEXT"] {
		file := c.writeSettings(filepath.Join(g.Dir, nodeName(i+1)+".properties"), append(g.nodeSettings(i+1), g.securitySettings(i+1)...))
		args := []string{c.serverPath(), "--config", file}
		if o.kafka > 0 {
			c.Exec(c.tools.kafka.Format("c2VjdXJpdHktaW50ZXJvcA", file))
			args = append(c.tools.kafka.Java("512m"), allowedURLs, "kafka.Kafka", file)
		}
		g.AddProgram(addr, nil, args...)
	}
	c.NoError(g.Start(c.Ctx, g.IDs()...))
	c.NoError(awaitBrokers(c.Ctx, g.Cluster))
	g.suiteRun = g.on(g.Cluster)
	g.broker.brokers = size
	g.view, err = cluster.NewView(g.Cluster)
	c.NoError(err)
}

func (g *securedCluster) close() {
	if g.view != nil {
		g.view.Close()
	}
	if g.java != nil {
		g.java.kill()
	}
	if g.Cluster != nil {
		g.Cluster.Close(g.options.keep)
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
		"log.dirs=" + filepath.Join(g.Dir, nodeName(id)),
		"listeners=" + strings.Join(listeners, ","),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
		"controller.listener.names=CONTROLLER",
		"controller.quorum.voters=" + strings.Join(voters, ","),
		"offsets.topic.num.partitions=1",
		fmt.Sprint("offsets.topic.replication.factor=", len(voters)),
		fmt.Sprint("transaction.state.log.replication.factor=", len(voters)),
		fmt.Sprint("transaction.state.log.min.isr=", len(voters)/2+1),
		noDelay,
	}
}

// securitySettings returns a node's security settings, written as for Kafka.
func (g *securedCluster) securitySettings(id int) []string {
	const secure, brief = "listener.name.sasl_ssl.", "listener.name.sasl_plaintext."
	return append(storeSettings(g.Dir, id == 1),
		"authorizer.class.name="+standardAuthorizer,
		"super.users=User:admin;User:ANONYMOUS",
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
		brief+"sasl.enabled.mechanisms=SCRAM-SHA-512",
		brief+"scram-sha-512.sasl.jaas.config="+scramModule+" required;",
		brief+"scram-sha-512.connections.max.reauth.ms=2000",
	)
}

// awaitMetadata returns when all nodes know what was changed so far. A node learns changes in order, so
// it is enough that each knows a new topic.
func (g *securedCluster) awaitMetadata(c *check) {
	g.markerTopics++
	g.createTopics(c, 1, fmt.Sprint("settled-", g.markerTopics))
}

// as runs one of Kafka's tools with a login.
func (g *securedCluster) as(c *check, who login, commandLine string) toolResult {
	return g.java.tool(c, commandLine, "--bootstrap-server", g.bootstrap(who), "--command-config", g.clientFile(c, who))
}

// admin runs one of Kafka's tools as a super user.
func (g *securedCluster) admin(c *check, commandLine string) toolResult {
	return g.as(c, loginOf("admin", byPlain), commandLine)
}

// change runs tools as a super user, and returns when all nodes know what they have changed.
func (g *securedCluster) change(c *check, commandLines ...string) {
	for _, commandLine := range commandLines {
		g.admin(c, commandLine).succeeds()
	}
	g.awaitMetadata(c)
}

// createUser creates a user and a topic with the user's name. The user may only write and read that topic, in a group of
// the same name.
func (g *securedCluster) createUser(c *check, who login, partitions int) {
	if strings.HasPrefix(who.Mechanism, "SCRAM") {
		g.admin(c, who.createCommand()).succeeds()
	}
	g.admin(c, who.grantCommand("Write", "--topic "+who.User)).succeeds()
	g.admin(c, who.grantCommand("Read", "--topic "+who.User+" --group "+who.User)).succeeds()
	g.createTopics(c, partitions, who.User)
}
