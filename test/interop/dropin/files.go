package dropin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
)

// configFileCases start chronik with configuration that was written for Apache Kafka.
func configFileCases() []bringCase {
	return []bringCase{
		{"Kafka's KRaft files for three nodes form a cluster", kraftFiles},
		{"a compose file's KAFKA_ variables count", composeVariables},
	}
}

// kraftFiles starts three nodes, each with the file that Kafka would be given, in any order.
func kraftFiles(d *workspace) {
	port := d.freePorts(2 * cluster.Size)
	var voters []string
	for id := 1; id <= cluster.Size; id++ {
		voters = append(voters, fmt.Sprintf("%d@127.0.0.1:%d", id, port+cluster.Size+id-1))
	}
	var nodes []*cluster.Node
	for _, id := range []int{2, 3, 1} {
		file := filepath.Join(d.Dir, fmt.Sprintf("node%d.properties", id))
		d.NoError(os.WriteFile(file, fmt.Appendf(nil, `process.roles=broker,controller
node.id=%d
controller.quorum.voters=%s
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d
log.dirs=data%d
`, id, strings.Join(voters, ","), port+id-1, port+cluster.Size+id-1, id), 0o600))
		n := d.AddProgram(harness.LocalAddress(port+id-1), nil, d.server, "--config", file)
		d.NoError(n.Start())
		nodes = append(nodes, n)
	}
	d.awaitBrokers(port, cluster.Size)
	d.StopNodes(nodes...)
}

// composeVariables starts a node by the environment that Apache Kafka's image takes.
func composeVariables(d *workspace) {
	port := d.freePorts(3)
	n := d.startServerWithEnv([]string{
		"KAFKA_NODE_ID=5",
		"KAFKA_PROCESS_ROLES=broker,controller",
		fmt.Sprintf("KAFKA_LISTENERS=PLAINTEXT://:%d,HOST://:%d,CONTROLLER://:%d", port, port+1, port+2),
		fmt.Sprintf("KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:%d,HOST://localhost:%d", port, port+1),
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		fmt.Sprintf("KAFKA_CONTROLLER_QUORUM_VOTERS=5@localhost:%d", port+2),
		"KAFKA_NUM_PARTITIONS=4",
	}, port)
	partitions := d.topic(port+1, "made-by-asking")
	d.Equal("partitions", len(partitions), 4)
	d.Equal("leader", partitions[0].Leader, 5)
	d.StopNodes(n)
}
