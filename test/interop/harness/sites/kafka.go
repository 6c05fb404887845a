package sites

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// Release is a release of Apache Kafka, with the settings that it needs.
type Release struct {
	version   string // empty for the newest
	ZooKeeper string // its release; empty for KRaft
	settings  []string
	// HasUsers says that SCRAM users and quotas can be managed by the protocol.
	HasUsers bool
}

// NewestKafka returns the newest release, which uses KRaft.
func NewestKafka() Release {
	// Until the authorizer has read the metadata, it admits only super users. So the nodes log in to the controllers.
	return Release{HasUsers: true, settings: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node",
		"process.roles=broker,controller", "controller.listener.names=CONTROLLER", "sasl.mechanism.controller.protocol=PLAIN",
		"listener.name.controller.sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`username="node" password="node" user_node="node";`}}
}

// Kafka39 returns Kafka 3.9 with ZooKeeper. Its inter-broker protocol is 2.8, the last that allows the record formats v0
// and v1.
func Kafka39() Release {
	return Release{version: toolchain.Kafka39, ZooKeeper: "3.8.4", HasUsers: true,
		settings: []string{"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "inter.broker.protocol.version=2.8"}}
}

// Kafka21 returns Kafka 2.1 with a newer ZooKeeper than its own, which does not run on Java 17.
func Kafka21() Release {
	return Release{version: "2.1.1", ZooKeeper: "3.5.9", settings: []string{"authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer"}}
}

// Install installs a release that uses ZooKeeper, and the clients that are moved between clusters.
func (r Release) Install(ctx context.Context, t *toolchain.Tools) (err error) {
	if err := toolchain.InstallMovers(ctx, t); err != nil {
		return err
	}
	if t.ZooKeeper == nil {
		t.ZooKeeper = map[string]*kafka.Tools{}
	}
	t.ZooKeeper[r.version], err = kafka.InstallWithZooKeeper(ctx, t.Place, r.version, r.ZooKeeper)
	return err
}

// java returns the command line of one of the release's servers. Without options for it, a JVM opens no port for JMX.
func (r Release) java(t *toolchain.Tools, class, properties string) []string {
	jars := t.Kafka
	if r.ZooKeeper != "" {
		jars = t.ZooKeeper[r.version]
	}
	return append(jars.Java("512m"), "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dzookeeper.jmx.log4j.disable=true", class, properties)
}

// Kafka is Apache Kafka with an authorizer that allows what no ACL mentions. A node takes anonymous clients at Addr,
// and SCRAM at SecureAddr, without TLS.
type Kafka struct {
	*Site
	Release
	// Forwarder is the advertised address of a third listener, which only a single node has.
	Forwarder *Forwarder
}

// StartKafka starts size nodes of a release, and sets m.Kafka.
func (m *Pair) StartKafka(c *harness.Check, r Release, size int) {
	nodes, err := cluster.Bare()
	c.NoError(err)
	m.CloseLater(nodes)
	k := &Kafka{Site: &Site{Cluster: nodes}, Release: r}
	shared := slices.Concat(r.settings, []string{harness.NoRebalanceDelay, "allow.everyone.if.no.acl.found=true",
		"auto.create.topics.enable=false",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FORWARDED:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.login.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"log.cleaner.backoff.ms=200", "log.cleaner.dedupe.buffer.size=4194304",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "transaction.state.log.min.isr=1",
		fmt.Sprint("offsets.topic.replication.factor=", size), fmt.Sprint("transaction.state.log.replication.factor=", size),
		fmt.Sprint("default.replication.factor=", size), fmt.Sprint("min.insync.replicas=", size/2+1)})
	var voters []string
	for id := 1; id <= size; id++ {
		n := nodes.AddProgram(c.FreeAddress(harness.Loopback), nil,
			r.java(c.Tools, "kafka.Kafka", harness.NodeName(id)+".properties")...)
		n.SecureAddr = c.FreeAddress(harness.Loopback)
		n.ClusterAddr = c.FreeAddress(harness.Loopback)
		voters = append(voters, fmt.Sprint(id, "@", n.ClusterAddr))
	}
	if r.ZooKeeper == "" {
		shared = append(shared, "controller.quorum.voters="+strings.Join(voters, ","))
	} else {
		shared = append(shared, "zookeeper.connect="+m.startZooKeeper(c, r),
			"zookeeper.session.timeout.ms=40000", "zookeeper.connection.timeout.ms=40000")
	}
	k.Forwarder, err = newForwarder(c.FreeAddress(harness.Loopback), c.FreeAddress(harness.Loopback))
	c.NoError(err)
	m.AddCleanUp(k.Forwarder.close)
	for _, n := range nodes.Nodes {
		k.configure(c, n, shared)
	}
	StartServers(c, nodes.Nodes...)
	m.Connect(c, k.Site)
	m.Kafka = k
}

// StartServers starts programs, and waits until they listen, for longer than Cluster.Start does.
func StartServers(c *harness.Check, servers ...*cluster.Node) {
	for _, n := range servers {
		c.NoError(n.Start())
	}
	for _, n := range servers {
		c.Await(func() error {
			c.NoError(n.UnexpectedExit())
			return harness.ErrorUnless(harness.Listens(n.Addr), "nobody listens at %s", n.Addr)
		})
	}
}

// configure writes a node's settings, and formats its directory.
func (k *Kafka) configure(c *harness.Check, n *cluster.Node, shared []string) {
	listeners := fmt.Sprintf("PLAINTEXT://%s,LOGIN://%s", n.Addr, n.SecureAddr)
	advertised := listeners
	if len(k.Nodes) == 1 {
		listeners += ",FORWARDED://" + k.Forwarder.target
		advertised += ",FORWARDED://" + k.Forwarder.Addr()
	}
	id := fmt.Sprint("broker.id=", n.ID)
	if k.ZooKeeper == "" {
		listeners, id = listeners+",CONTROLLER://"+n.ClusterAddr, fmt.Sprint("node.id=", n.ID)
	}
	path := c.WriteSettings(filepath.Join(k.Dir, harness.NodeName(n.ID)+".properties"), append(slices.Clone(shared), id,
		"log.dirs="+filepath.Join(k.Dir, harness.NodeName(n.ID)), "listeners="+listeners, "advertised.listeners="+advertised))
	if k.ZooKeeper == "" {
		format := c.Tools.Kafka.Format("c291cmNlLW9mLW1pcnJvcg", path)
		format.Limit = harness.SettleTimeout
		c.Exec(format)
	}
}

// startZooKeeper starts one server, without its admin server, and returns its address.
func (m *Pair) startZooKeeper(c *harness.Check, r Release) string {
	addr := c.FreeAddress(harness.Loopback)
	_, port, err := net.SplitHostPort(addr)
	c.NoError(err)
	path := c.WriteSettings(filepath.Join(m.Programs.Dir, "zookeeper.properties"), []string{"clientPortAddress=" + harness.Loopback,
		"clientPort=" + port, "admin.enableServer=false", "tickTime=2000", "dataDir=" + filepath.Join(m.Programs.Dir, "zookeeper")})
	StartServers(c, m.Programs.AddProgram(addr, nil, r.java(c.Tools, "org.apache.zookeeper.server.ZooKeeperServerMain", path)...))
	return addr
}
