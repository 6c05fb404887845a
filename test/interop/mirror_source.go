package interop

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// sourceRelease is a release of Apache Kafka that is mirrored.
type sourceRelease struct {
	version   string // empty for the newest
	zooKeeper string // its release; empty for KRaft
	settings  []string
	// hasUsers says that SCRAM users and quotas can be managed by the protocol.
	hasUsers bool
}

func newestSource() sourceRelease {
	// Until the authorizer has read the metadata, it admits only super users. So the nodes log in to the controllers.
	return sourceRelease{hasUsers: true, settings: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:node",
		"process.roles=broker,controller", "controller.listener.names=CONTROLLER", "sasl.mechanism.controller.protocol=PLAIN",
		"listener.name.controller.sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`username="node" password="node" user_node="node";`}}
}

// source39 has the protocol between brokers of 2.8, the last with which topics may have the formats v0 and v1.
func source39() sourceRelease {
	return sourceRelease{version: kafka39, zooKeeper: "3.8.4", hasUsers: true,
		settings: []string{"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "inter.broker.protocol.version=2.8"}}
}

// source21 has a newer ZooKeeper than its own, which does not run on Java 17.
func source21() sourceRelease {
	return sourceRelease{version: "2.1.1", zooKeeper: "3.5.9", settings: []string{"authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer"}}
}

func (r sourceRelease) install(ctx context.Context, t *tools) (err error) {
	if err := installMovers(ctx, t); err != nil {
		return err
	}
	if t.zooKeeper == nil {
		t.zooKeeper = map[string]*kafka.Tools{}
	}
	t.zooKeeper[r.version], err = kafka.InstallWithZooKeeper(ctx, t.Place, r.version, r.zooKeeper)
	return err
}

// java returns the command line of one of the release's servers. Without options for it, a JVM opens no port for JMX.
func (r sourceRelease) java(t *tools, class, properties string) []string {
	jars := t.kafka
	if r.zooKeeper != "" {
		jars = t.zooKeeper[r.version]
	}
	return append(jars.Java("512m"), "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dzookeeper.jmx.log4j.disable=true", class, properties)
}

// kafkaSource is Apache Kafka with an authorizer that allows what no ACL mentions. A node takes anonymous clients at Addr,
// and SCRAM at SecureAddr, without TLS.
type kafkaSource struct {
	*site
	sourceRelease
	// entrance is the advertised address of a third listener, which only a single node has.
	entrance *forwarder
}

// startSource starts so many nodes of a release.
func (m *sitePair) startSource(c *check, r sourceRelease, size int) {
	nodes, err := cluster.Bare()
	c.NoError(err)
	m.closeLater(nodes)
	k := &kafkaSource{site: &site{Cluster: nodes}, sourceRelease: r}
	shared := slices.Concat(r.settings, []string{noDelay, "allow.everyone.if.no.acl.found=true", "auto.create.topics.enable=false",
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
		n := nodes.AddProgram(c.freeAddress(loopback), nil, r.java(c.tools, "kafka.Kafka", nodeName(id)+".properties")...)
		n.SecureAddr, n.ClusterAddr = c.freeAddress(loopback), c.freeAddress(loopback)
		voters = append(voters, fmt.Sprint(id, "@", n.ClusterAddr))
	}
	if r.zooKeeper == "" {
		shared = append(shared, "controller.quorum.voters="+strings.Join(voters, ","))
	} else {
		shared = append(shared, "zookeeper.connect="+m.startZooKeeper(c, r),
			"zookeeper.session.timeout.ms=40000", "zookeeper.connection.timeout.ms=40000")
	}
	k.entrance, err = newForwarder(c.freeAddress(loopback), c.freeAddress(loopback))
	c.NoError(err)
	m.addCleanUp(k.entrance.close)
	for _, n := range nodes.Nodes {
		k.configure(c, n, shared)
	}
	startServers(c, nodes.Nodes...)
	m.connect(c, k.site)
	m.kafka = k
}

// startServers starts programs, and waits until they listen, for longer than Cluster.Start does.
func startServers(c *check, servers ...*cluster.Node) {
	for _, n := range servers {
		c.NoError(n.Start())
	}
	for _, n := range servers {
		c.await(func() error {
			c.NoError(n.UnexpectedExit())
			return errorUnless(listens(n.Addr), "nobody listens at %s", n.Addr)
		})
	}
}

// configure writes a node's settings, and formats its directory.
func (k *kafkaSource) configure(c *check, n *cluster.Node, shared []string) {
	listeners := fmt.Sprintf("PLAINTEXT://%s,LOGIN://%s", n.Addr, n.SecureAddr)
	advertised := listeners
	if len(k.Nodes) == 1 {
		listeners += ",FORWARDED://" + k.entrance.target
		advertised += ",FORWARDED://" + k.entrance.addr()
	}
	id := fmt.Sprint("broker.id=", n.ID)
	if k.zooKeeper == "" {
		listeners, id = listeners+",CONTROLLER://"+n.ClusterAddr, fmt.Sprint("node.id=", n.ID)
	}
	path := c.writeSettings(filepath.Join(k.Dir, nodeName(n.ID)+".properties"), append(slices.Clone(shared), id,
		"log.dirs="+filepath.Join(k.Dir, nodeName(n.ID)), "listeners="+listeners, "advertised.listeners="+advertised))
	if k.zooKeeper == "" {
		format := c.tools.kafka.Format("c291cmNlLW9mLW1pcnJvcg", path)
		format.Limit = settleMax
		c.Exec(format)
	}
}

// startZooKeeper starts one server, without its admin server, and returns its address.
func (m *sitePair) startZooKeeper(c *check, r sourceRelease) string {
	addr := c.freeAddress(loopback)
	_, port, err := net.SplitHostPort(addr)
	c.NoError(err)
	path := c.writeSettings(filepath.Join(m.programs.Dir, "zookeeper.properties"), []string{"clientPortAddress=" + loopback,
		"clientPort=" + port, "admin.enableServer=false", "tickTime=2000", "dataDir=" + filepath.Join(m.programs.Dir, "zookeeper")})
	startServers(c, m.programs.AddProgram(addr, nil, r.java(c.tools, "org.apache.zookeeper.server.ZooKeeperServerMain", path)...))
	return addr
}
