package adoption

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/sites"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

const (
	adoptedClusterID = "YWRvcHRlZC1pbi1wbGFjZQ"
	// dedicatedID is the node id of a dedicated controller.
	dedicatedID = 9
	// kafkaStopMax is above the five minutes for which a broker without a quorum tries a controlled shutdown.
	kafkaStopMax = 5*time.Minute + harness.SettleTimeout
)

// jars returns the release of Kafka that is adopted.
func (a *adoption) jars() *kafka.Tools {
	if a.release == "" {
		return a.Tools.Kafka
	}
	return a.Tools.ZooKeeper[a.release]
}

// file returns the path of a node's server.properties.
func (a *adoption) file(id int) string {
	return filepath.Join(a.Chronik.Dir, harness.NodeName(id)+".properties")
}

// home returns the directory that has all of a node's log directories.
func (a *adoption) home(id int) string { return filepath.Join(a.Chronik.Dir, harness.NodeName(id)) }

// kafkaIDs returns the ids of Kafka's processes.
func (a *adoption) kafkaIDs() []int {
	if a.dedicated {
		return append(a.Chronik.IDs(), dedicatedID)
	}
	return a.Chronik.IDs()
}

// formatKafka gives the nodes their addresses, which Kafka and chronik take in turn, and has Kafka format their directories.
func (a *adoption) formatKafka(c *harness.Check) {
	programs, err := cluster.Bare()
	c.NoError(err)
	a.CloseLater(programs)
	a.Chronik, a.controllerAddr = &sites.Site{Cluster: programs}, c.FreeAddress(harness.Loopback)
	a.AddCleanUp(a.killKafka)
	for id := 1; id <= cluster.Size; id++ {
		n := programs.AddProgram(c.FreeAddress(harness.Loopback), nil, c.ServerPath(), "--config", a.file(id))
		n.SecureAddr, n.ClusterAddr = c.FreeAddress(harness.Loopback), c.FreeAddress(harness.Loopback)
	}
	a.configure(c, !a.dedicated)
	for _, id := range a.kafkaIDs() {
		format := a.jars().Format(adoptedClusterID, a.file(id))
		format.Limit = harness.SettleTimeout
		c.NoError(command.Succeed(c.Ctx, format))
	}
}

// configure writes all nodes' server.properties. Anonymous clients, such as the checks, may do anything; those at SecureAddr need ACLs.
func (a *adoption) configure(c *harness.Check, brokersVote bool) {
	voters := []string{fmt.Sprint(dedicatedID, "@", a.controllerAddr)}
	if brokersVote {
		voters = nil
		for _, n := range a.Chronik.Nodes {
			voters = append(voters, fmt.Sprint(n.ID, "@", n.ClusterAddr))
		}
	}
	shared := []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"controller.listener.names=CONTROLLER", "controller.quorum.voters=" + strings.Join(voters, ","), harness.NoRebalanceDelay,
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOGIN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512", harness.ClusterSecret, // Kafka ignores the secret
		"listener.name.login.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"listener.name.login.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"auto.create.topics.enable=false", "min.insync.replicas=2", "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=4",
		"log.cleaner.backoff.ms=500", "log.cleaner.dedupe.buffer.size=4194304", "metadata.log.max.record.bytes.between.snapshots=20000",
		// A busy machine must not pass for a failure.
		"controller.quorum.fetch.timeout.ms=10000", "broker.session.timeout.ms=20000", "initial.broker.registration.timeout.ms=180000"}
	if a.release == toolchain.Kafka39 {
		shared = append(shared, "group.coordinator.rebalance.protocols=classic,consumer")
	}
	for _, n := range a.Chronik.Nodes {
		home := a.home(n.ID)
		roles, listeners := "broker", fmt.Sprintf("PLAINTEXT://%s,LOGIN://%s", n.Addr, n.SecureAddr)
		advertised := listeners
		if !a.dedicated {
			roles, listeners = "broker,controller", listeners+",CONTROLLER://"+n.ClusterAddr
		}
		// Each node has another layout.
		dirs := [][]string{{"log.dirs=" + home + "/a"}, {"log.dirs=" + home + "/a," + home + "/b"},
			{"log.dirs=" + home + "/a", "metadata.log.dir=" + home + "/metadata"}}[n.ID-1]
		c.WriteSettings(a.file(n.ID), slices.Concat(shared, dirs, []string{fmt.Sprint("node.id=", n.ID), fmt.Sprint("broker.rack=rack", n.ID),
			"process.roles=" + roles, "listeners=" + listeners, "advertised.listeners=" + advertised,
			fmt.Sprint("controlled.shutdown.enable=", a.isControlled(n.ID))}))
	}
	if !brokersVote {
		c.WriteSettings(a.file(dedicatedID), append(shared, fmt.Sprint("node.id=", dedicatedID), "process.roles=controller",
			"listeners=CONTROLLER://"+a.controllerAddr, "log.dirs="+a.home(dedicatedID)))
	}
}

// isControlled reports whether a broker hands its partitions over when it stops. The last of three combined nodes that stop one by one
// has no quorum for that, and would try for five minutes.
func (a *adoption) isControlled(id int) bool {
	return a.run.stop != atOnceUncontrolled && (a.run.stop != oneByOne || a.dedicated || id != cluster.Size)
}

// kafkaCommand returns the command line that starts one of Kafka's nodes.
func (a *adoption) kafkaCommand(id int) []string {
	return append(a.jars().Java("512m"), "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", // for a faster start
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "kafka.Kafka", a.file(id))
}

// startKafka returns when all replicas are in sync.
func (a *adoption) startKafka(c *harness.Check) {
	a.configure(c, !a.dedicated)
	a.jvms = map[int]*cluster.Node{}
	for _, id := range a.kafkaIDs() {
		node := a.Chronik.KafkaService(id, a.kafkaCommand(id))
		c.NoError(node.Start())
		a.jvms[id] = node
	}
	for _, n := range a.Chronik.Nodes {
		c.Await(func() error {
			c.NoError(a.jvms[n.ID].UnexpectedExit())
			return harness.ErrorUnless(harness.Listens(n.Addr), "nobody listens at %s", n.Addr)
		})
	}
	a.reconnect(c)
}

// reconnect gives the checks a client that knows no earlier leader epochs, and waits until all replicas are in sync.
func (a *adoption) reconnect(c *harness.Check) {
	if a.Chronik.Client != nil {
		a.Chronik.Client.Close()
	}
	a.Connect(c, a.Chronik)
	c.Await(func() error {
		metadata, err := a.Chronik.Admin.Metadata(c.Ctx)
		for _, topic := range metadata.Topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
					return fmt.Errorf("not in sync: %+v", p)
				}
			}
		}
		return err
	})
}

// stopKafka stops processes at the same time.
func (a *adoption) stopKafka(c *harness.Check, ids ...int) {
	for _, id := range ids {
		c.NoError(a.jvms[id].Terminate())
	}
	for _, id := range ids {
		c.NoError(a.jvms[id].AwaitExitWithin(kafkaStopMax))
		delete(a.jvms, id)
	}
}

func (a *adoption) killKafka() {
	for _, node := range a.jvms {
		err := node.Kill()
		if err != nil {
			fmt.Fprintln(os.Stderr, "interop:", err)
		}
	}
	a.jvms = nil
}
