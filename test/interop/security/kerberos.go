package security

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness"
)

const brokerPrincipal = "kafka/localhost@" + brokersRealm

// kerberosSite is a KDC, and a node that maps principals to users and enforces ACLs. Its listener at SecureAddr has GSSAPI, and
// that at Addr is for an anonymous super user.
type kerberosSite struct {
	*harness.Suite
	kdc     kdc
	nodes   *cluster.Cluster
	node    *cluster.Node
	java    *harness.Toolbox
	keytabs map[string]string // by principal
}

// The clients. The rules map all but the last to users that have a topic of their name.
const (
	javaPrincipal   = "java/client.test@" + brokersRealm
	kcatPrincipal   = "kcat@" + brokersRealm
	ownPrincipal    = "own@" + brokersRealm
	farPrincipal    = "Visitor@" + farRealm
	unruledStranger = "own@" + nearRealm
)

// RunKerberos has clients log in with the tickets of MIT's KDC, and be refused.
func RunKerberos(s *harness.Suite) {
	g := &kerberosSite{Suite: s, keytabs: map[string]string{}}
	defer g.close()
	if !s.Check("a KDC starts, and a node with Kafka's settings and JAAS file", g.start) {
		return
	}
	s.Check("Java by a keytab, within the ACLs of its mapped name", g.byJava)
	s.Check("librdkafka by kinit's tickets", g.byKcat)
	s.Check("chronik by a keytab, by kinit's tickets, by a profile and from other realms", g.byChronik)
	s.Check("chronik finds the brokers' realm by default_realm", g.findsRealm)
	s.Check("a client follows the KDCs' referrals", g.isReferred)
	s.Check("chronik takes kinit's ticket before the keytab", g.prefersCache)
	s.Check("chronik tries each key of one version", g.triesKeys)
	s.Check("wrong, expired and replayed tickets are refused, and the log says why", g.refuses)
	s.Check("new keys of each type count without a restart", g.rotates)
	s.Check("with fips140=only, keys with SHA-2 work and the others are refused", g.staysApproved)
	if !s.Options.CI {
		s.Check("chronik renews kinit's ticket", g.renews)
		s.Check("a mirror logs in to Apache Kafka", g.mirrors)
	}
	s.Check("doctor and check find a keytab that is gone", g.diagnoses)
	s.StopsCleanly(g.nodes)
}

func (g *kerberosSite) close() {
	if g.java != nil {
		g.java.Kill()
	}
	for _, processes := range []*cluster.Cluster{g.nodes, g.kdc.Cluster} {
		if processes != nil {
			processes.Close(g.Options.Keep)
		}
	}
}

func (g *kerberosSite) start(c *harness.Check) {
	var err error
	g.kdc.Cluster, err = cluster.Bare()
	c.NoError(err)
	g.nodes, err = cluster.Bare()
	c.NoError(err)
	g.kdc.start(c)
	g.java = harness.StartToolbox(c, g.nodes.Dir, "-Djava.security.krb5.conf="+g.kdc.conf)
	for _, principal := range []string{brokerPrincipal, javaPrincipal, kcatPrincipal, ownPrincipal, farPrincipal, unruledStranger} {
		g.keytabs[principal] = g.kdc.add(c, principal)
	}
	open, secured := c.FreeAddress(harness.Loopback), c.FreeAddress("localhost")
	c.WriteSettings(filepath.Join(g.nodes.Dir, "server.properties"), []string{
		"log.dirs=data", "listeners=PLAINTEXT://" + open + ",SASL_PLAINTEXT://" + secured,
		"admin.addr=" + c.FreeAddress(harness.Loopback),
		"sasl.enabled.mechanisms=GSSAPI", "sasl.kerberos.service.name=kafka",
		`sasl.kerberos.principal.to.local.rules=RULE:[2:$1-$2](.*\\.test)s/\\./-/g,RULE:[1:$1@$0](.*@FAR.*)s/@.*//L,DEFAULT`,
		"authorizer.class.name=" + harness.StandardAuthorizer, "super.users=User:ANONYMOUS", "mirror.secret.key=" + tokenSecret,
		"audit.log.destination=file", "audit.log.file=audit.log", "connection.failed.authentication.delay.ms=0",
	})
	c.WriteFile(filepath.Join(g.nodes.Dir, "jaas.conf"), "KafkaServer {\n"+krb5Module(g.keytabs[brokerPrincipal], brokerPrincipal)+"\n};\n")
	g.node = g.nodes.AddProgram(open, g.nodeEnv(), c.ServerPath(), "--config", "server.properties")
	g.node.SecureAddr = secured
	c.NoError(g.nodes.Start(c.Ctx, 1))
	c.NoError(harness.AwaitBrokers(c.Ctx, g.nodes))
	for _, user := range []string{"java-client-test", "kcat", "own", "visitor"} {
		c.Exec(g.chronik(c, "-b", open, "topic", "create", user))
		c.Exec(g.chronik(c, "-b", open, "acl", "create", "--principal", user, "--operation", "read,write", "--topic", user))
	}
}

func (g *kerberosSite) nodeEnv() []string {
	return []string{"KAFKA_OPTS=-Djava.security.auth.login.config=jaas.conf -Djava.security.krb5.conf=" + g.kdc.conf}
}

func (g *kerberosSite) chronik(c *harness.Check, args ...string) command.Line {
	return command.Line{Args: append([]string{filepath.Join(filepath.Dir(c.ServerPath()), "chronik")}, args...),
		Env: append(g.kdc.env(), "CHRONIK_PROFILES_FILE="+g.kdc.path("profiles"))}
}

// clientFile writes a Java client's settings. It relies on Kafka's default mechanism.
func (g *kerberosSite) clientFile(c *harness.Check, module string) string {
	return c.WriteSettings(g.kdc.path("client.properties"),
		[]string{"security.protocol=SASL_PLAINTEXT", "sasl.kerberos.service.name=kafka", "sasl.jaas.config=" + module})
}

func (g *kerberosSite) fileOf(c *harness.Check, principal string) string {
	return g.clientFile(c, krb5Module(g.keytabs[principal], principal))
}

func (g *kerberosSite) listTopics(c *harness.Check, file string) command.Line {
	return g.chronik(c, "-b", g.node.SecureAddr, "--command-config", file, "topic", "list")
}

func (g *kerberosSite) kinit(c *harness.Check, principal string, options ...string) {
	c.Exec(g.kdc.program(c, "bin/kinit", append(options, "-k", "-t", g.keytabs[principal], principal)...))
}

func (g *kerberosSite) byJava(c *harness.Check) {
	as := []string{"--bootstrap-server", g.node.SecureAddr, "--command-config", g.fileOf(c, javaPrincipal)}
	c.Lacks(g.java.Tool(c, "topics --list", as...).Succeeds(`^java-client-test$`), "kcat")
	g.java.Tool(c, "topics --delete --topic java-client-test", as...).Fails(`TopicAuthorizationException`)
	g.java.Tool(c, "topics --list", "--bootstrap-server", g.node.SecureAddr, "--command-config",
		g.fileOf(c, unruledStranger)).Fails(`SaslAuthenticationException`)
	g.logs(c, "audit.log", `"User:java-client-test".*"kerberos_principal":"`+javaPrincipal)
	g.logs(c, g.node.LogPath, unruledStranger+`.*no rule of sasl.kerberos.principal.to.local.rules applies`)
}

// logs waits for a line in one of the node's logs.
func (g *kerberosSite) logs(c *harness.Check, file, pattern string) {
	if !filepath.IsAbs(file) {
		file = filepath.Join(g.nodes.Dir, file)
	}
	c.Eventually(func() error {
		text, _ := os.ReadFile(file)
		return harness.ErrorUnless(regexp.MustCompile(pattern).Match(text), "no line has %s:\n%s", pattern, text)
	})
}

func (g *kerberosSite) kcat(c *harness.Check, stdin string, args ...string) command.Line {
	return command.Line{Stdin: stdin, Env: g.kdc.env(), Args: slices.Concat([]string{c.Tools.Kcat, "-b", g.node.SecureAddr,
		"-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanisms=GSSAPI", "-X", "sasl.kerberos.min.time.before.relogin=0",
		"-X", "broker.address.family=v4"}, args)}
}

func (g *kerberosSite) byKcat(c *harness.Check) {
	g.kinit(c, kcatPrincipal)
	c.Exec(g.kcat(c, "one\n", "-P", "-t", "kcat"))
	c.SameLines(c.Exec(g.kcat(c, "", "-C", "-e", "-q", "-t", "kcat")), "one")
	c.Matches(c.Fails(g.kcat(c, "", "-C", "-e", "-t", "own")), `(?i)authorization failed`)
}

func (g *kerberosSite) byChronik(c *harness.Check) {
	lists := func(l command.Line, topic string) {
		printed := c.Exec(l)
		c.Matches(printed, `\b`+topic+`\b`)
		c.Lacks(printed, "java")
	}
	lists(g.listTopics(c, g.fileOf(c, ownPrincipal)), "own")
	lists(g.listTopics(c, g.fileOf(c, farPrincipal)), "visitor")
	c.Matches(c.Fails(g.listTopics(c, g.fileOf(c, unruledStranger))), `refuses the Kerberos ticket`)

	cached := g.clientFile(c, "com.sun.security.auth.module.Krb5LoginModule required useTicketCache=true;")
	g.kinit(c, ownPrincipal)
	lists(g.listTopics(c, cached), "own")
	c.Exec(g.kdc.program(c, "bin/kdestroy"))
	c.Matches(c.Fails(g.listTopics(c, cached)), `run kinit`)

	c.Exec(g.chronik(c, "profile", "create", "own", "-b", g.node.SecureAddr, "--set", "security.protocol=SASL_PLAINTEXT",
		"--user", "own", "--keytab", g.keytabs[ownPrincipal]))
	lists(g.chronik(c, "topic", "list"), "own")
	c.Exec(g.chronik(c, "profile", "alter", "own", "--set", "sasl.kerberos.service.name=none"))
	c.Matches(c.Fails(g.chronik(c, "topic", "list")), `ticket for none/localhost: .*check sasl.kerberos.service.name`)
	c.NoError(os.Remove(g.kdc.path("profiles")))
}

func (g *kerberosSite) rotates(c *harness.Check) {
	for _, keyType := range []string{"aes128-cts-hmac-sha1-96", "aes128-cts-hmac-sha256-128", "aes256-cts-hmac-sha384-192"} {
		for _, principal := range []string{brokerPrincipal, ownPrincipal} {
			g.kdc.admin(c, brokersRealm, fmt.Sprintf("ktadd -k %s -e %s %s", g.keytabs[principal], keyType, principal))
		}
		g.kdc.admin(c, brokersRealm, "setstr "+brokerPrincipal+" session_enctypes "+keyType)
		c.Exec(g.listTopics(c, g.fileOf(c, ownPrincipal)))
		g.kinit(c, kcatPrincipal)
		c.Exec(g.kcat(c, "", "-L", "-m", "30"))
		g.java.Tool(c, "topics --list", "--bootstrap-server", g.node.SecureAddr, "--command-config", g.fileOf(c, javaPrincipal)).Succeeds()
	}
}

func (g *kerberosSite) diagnoses(c *harness.Check) {
	checkConfig := command.Line{Args: []string{c.ServerPath(), "config", "check", "--config", "server.properties"},
		Dir: g.nodes.Dir, Env: g.nodeEnv()}
	c.Exec(checkConfig)
	c.NoError(os.Remove(g.keytabs[brokerPrincipal]))
	c.Matches(c.Fails(checkConfig), `GSSAPI: the keytab: open `)
	_, admin, _ := strings.Cut(c.ReadFile(filepath.Join(g.nodes.Dir, "server.properties")), "admin.addr=")
	c.Matches(c.AnyCode(g.chronik(c, "-b", g.node.Addr, "--admin", strings.Fields(admin)[0], "doctor")).All(), `SASL_PLAINTEXT: the keytab`)
}
