package config

import (
	"strings"
	"testing"
)

// refused checks that a file has one refusal for each text in want, which contains that text.
func refused(t *testing.T, file string, want ...string) {
	t.Helper()
	got := mustLoad(t, user{file: file}).Refusals
	if len(got) != len(want) {
		t.Fatalf("%d refusals, want %d: %q", len(got), len(want), got)
	}
	for i, text := range want {
		if !strings.Contains(got[i], text) {
			t.Errorf("%q does not name %q", got[i], text)
		}
	}
}

const (
	ofThree     = "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:1,2@127.0.0.1:2,3@127.0.0.1:3\n"
	controllers = "controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:1\n"
	certified   = "cluster.ssl.certificate.file=c\ncluster.ssl.key.file=k\ncluster.ssl.ca.file=a\n"
)

// Whatever asks for protection between nodes stops a new one that would have none.
func TestNodesThatWouldNotBeProtectedAreRefused(t *testing.T) {
	const instead = "set cluster.ssl.certificate.file, cluster.ssl.key.file, cluster.ssl.ca.file"
	for _, asks := range []string{
		controllers + "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\n",
		controllers + "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,controller:sasl_ssl\n",
		controllers + "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n",
		"controller.listener.names=SSL\nlisteners=PLAINTEXT://127.0.0.1:9092,SSL://127.0.0.1:1\n",
		controllers + "listener.name.controller.ssl.client.auth=required\n",
		controllers + "listener.name.controller.ssl.keystore.location=k.jks\n",
		controllers + "listener.name.controller.plain.sasl.jaas.config=x\n",
		controllers + "sasl.mechanism.controller.protocol=PLAIN\n",
		"security.inter.broker.protocol=SSL\n",
		"cluster.ssl.required=true\n",
		"security.inter.broker.protocol=SASL_PLAINTEXT\nsasl.mechanism.inter.broker.protocol=PLAIN\n",
		"inter.broker.listener.name=IN\nlisteners=PLAINTEXT://127.0.0.1:9092,IN://127.0.0.1:9093\nssl.keystore.location=k.pem\n" +
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,IN:SSL\n",
	} {
		refused(t, ofThree+asks, instead)
		refused(t, ofThree+asks+certified)
	}
	refused(t, ofThree+controllers+
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL\n"+
		"listener.name.controller.ssl.client.auth=none\n")
	secret := mustLoad(t, user{file: ofThree + controllers + "listener.name.controller.plain.sasl.jaas.config=canary\n"})
	if strings.Contains(secret.Refusals[0], "canary") {
		t.Errorf("a password is told: %s", secret.Refusals[0])
	}
}

// A node that may belong to a larger cluster but cannot find its peers must not start alone, which would split the
// cluster.
func TestNodesThatMayHaveOthersAreNotAlone(t *testing.T) {
	const zookeeper = "ZooKeeper is gone"
	refused(t, "broker.id=2\nzookeeper.connect=127.0.0.1:1,127.0.0.1:2,127.0.0.1:3/shop\n", zookeeper)
	refused(t, "broker.id=0\nzookeeper.connect=zk:2181\n", zookeeper)
	refused(t, "broker.id=1\nzookeeper.connect=localhost:2181\n", zookeeper)
	refused(t, "broker.id=0\nzookeeper.connect=localhost:2181\noffsets.topic.replication.factor=3\n", zookeeper)
	refused(t, "broker.id=0\nzookeeper.connect=localhost:2181\noffsets.topic.replication.factor=1\n")
	refused(t, "zookeeper.connect=[::1]:2181/kafka\n")
	refused(t, "zookeeper.connect=localhost\n")

	refused(t, "process.roles=broker\nnode.id=2\n", "process.roles=broker,controller")
	refused(t, "process.roles=controller\nnode.id=2\n", "process.roles=broker,controller")
	refused(t, "process.roles=broker,controller\nnode.id=2\n")

	const servers, own = "controller.quorum.bootstrap.servers names",
		"controller.listener.names=C\nlistener.security.protocol.map=C:PLAINTEXT,PLAINTEXT:PLAINTEXT\n"
	refused(t, "node.id=2\ncontroller.quorum.bootstrap.servers=a:9093,b:9093\n", servers)
	refused(t, "node.id=2\ncontroller.quorum.bootstrap.servers=localhost:9093\n", servers)
	refused(t, own+"listeners=PLAINTEXT://:9092,C://:9093\ncontroller.quorum.bootstrap.servers=localhost:9093\n")
	refused(t, own+"listeners=PLAINTEXT://:9092,C://broker:9093\ncontroller.quorum.bootstrap.servers=broker:9093\n")
	refused(t, own+"listeners=PLAINTEXT://:9092,C://:9093\nadvertised.listeners=PLAINTEXT://a.example:9092\n"+
		"controller.quorum.bootstrap.servers=a.example:9093\n")
	refused(t, own+"listeners=PLAINTEXT://:9092,C://:9093\ncontroller.quorum.bootstrap.servers=a.example:9093\n", servers)

	for _, known := range []string{"process.roles=broker\n", "zookeeper.connect=a:1,b:1\n", "controller.quorum.bootstrap.servers=a:1\n"} {
		refused(t, known+"node.id=4\npeers=2@localhost:2\n")
	}
}

// A node whose only voter is another node joins that one. With the data of a single node, it does not start.
func TestOneOtherVoterIsJoined(t *testing.T) {
	c := mustLoad(t,
		user{file: "node.id=2\ncontroller.quorum.voters=1@127.0.0.1:7\ncontroller.listener.names=CONTROLLER\n" +
			"listeners=PLAINTEXT://127.0.0.1:9000\n"})
	if c.Cluster == nil || len(c.Cluster.Peers) != 1 || c.Cluster.Peers[0].Node != 1 || c.Cluster.Bootstrap ||
		c.Cluster.Agreement || c.Cluster.Bind[0] != "127.0.0.1:9100" {
		t.Errorf("%+v", c.Cluster)
	}
	if c.IfAlone == nil || shownFactor(c) != 3 {
		t.Errorf("if alone: %v; %+v", c.IfAlone, c.Topics)
	}
	stops(t, user{file: "node.id=2\ncontroller.quorum.voters=1@a.example:7\n"}, "set raft.addr")
}

func TestTheOnlyVoterMayNameItselfByAWildcard(t *testing.T) {
	for voters, alone := range map[string]bool{"1@0.0.0.0:9093": true, "1@:9093": true, "2@0.0.0.0:9093": false, "1@:9093,2@b:9093": false} {
		if c, err := (user{file: "controller.quorum.voters=" + voters}).load(t); (err == nil && c.Cluster == nil) != alone {
			t.Errorf("%s: %v", voters, err)
		}
	}
}
