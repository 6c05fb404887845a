package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

const (
	// clusterID is an arbitrary valid cluster id.
	clusterID = "4L6g3nShT-eMCtK--X86sw"
	// interruptedJVM is the JVM's exit code after SIGINT, once its shutdown hooks have run.
	interruptedJVM = 130
)

// Kafka prepares three Apache Kafka nodes, each both broker and controller, without starting them. They have Kafka's
// defaults, overridden by more (name=value).
func Kafka(ctx context.Context, tools *kafka.Tools, more ...string) (c *Cluster, err error) {
	return kafkaNodes(ctx, tools, Size, more...)
}

// OneKafka is Kafka with one node.
func OneKafka(ctx context.Context, tools *kafka.Tools, more ...string) (c *Cluster, err error) {
	return kafkaNodes(ctx, tools, 1, more...)
}

func kafkaNodes(ctx context.Context, tools *kafka.Tools, size int, more ...string) (*Cluster, error) {
	return newCluster("kafka", size, localhost, func(s Spec) (*Node, error) {
		home := s.DataDir
		s.DataDir = filepath.Join(home, "data")
		s.Settings = more
		n, err := KafkaNode(tools, s, home)
		if err != nil {
			return nil, err
		}
		return n, n.Format(ctx)
	})
}

// KafkaCommands builds the command lines of Kafka's programs. *kafka.Tools and kafka.JVM implement it.
type KafkaCommands interface {
	Format(clusterID, properties string) command.Line
	Broker(properties string) []string
}

// KafkaNode prepares one Kafka node, and writes its server.properties to configDir. The voters are its peers, and the node
// unless it is only a broker. Call Format before Start.
func KafkaNode(commands KafkaCommands, s Spec, configDir string) (*Node, error) {
	voters := append([]string{s.AsPeer()}, s.Peers...)
	controller := "CONTROLLER://" + s.ClusterAddr()
	listeners := []string{"PLAINTEXT://" + s.Addr(), controller}
	switch s.Role {
	case BrokerOnly:
		voters, listeners = voters[1:], listeners[:1]
	case ControllerOnly:
		listeners = listeners[1:]
	}
	slices.Sort(voters)
	properties := append([]string{
		"process.roles=" + cmp.Or(string(s.Role), "broker,controller"),
		fmt.Sprint("node.id=", s.ID),
		"controller.quorum.voters=" + strings.Join(voters, ","),
		"listeners=" + strings.Join(listeners, ","),
		"controller.listener.names=CONTROLLER",
		"log.dirs=" + s.DataDir,
	}, s.Settings...)
	path := filepath.Join(configDir, "server.properties")
	if err := os.MkdirAll(configDir, 0o755); err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, []byte(strings.Join(properties, "\n")+"\n"), 0o600); err != nil {
		return nil, err
	}
	n := ProgramNode(s, commands.Broker(path)...)
	n.program.CleanExitCode = interruptedJVM
	n.format = new(commands.Format(clusterID, path))
	n.secure = func(protocol, keystore string) error { return n.secureKafka(path, controller, protocol, keystore) }
	return n, nil
}

// Format formats a Kafka node's data directory, unless it has a meta.properties. For other nodes, it does nothing.
func (n *Node) Format(ctx context.Context) error {
	if n.format == nil {
		return nil
	}
	if _, err := os.Stat(filepath.Join(n.DataDir, "meta.properties")); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return command.Succeed(ctx, *n.format)
}
