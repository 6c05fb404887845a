package cluster

import (
	"strconv"
	"strings"
)

// ReadyMessage is what a chronik node logs when it begins to serve clients.
const ReadyMessage = "chronik is ready"

// Chronik prepares three chronik-server nodes with the command lines that a user would type, without starting them. env is
// added to their environment.
func Chronik(server string, env ...string) (*Cluster, error) {
	return ChronikIn(server, localhost, env...)
}

// ChronikIn prepares three chronik-server nodes, each in a place of its own, without starting them.
func ChronikIn(server string, place func(id int) Place, env ...string) (*Cluster, error) {
	return newCluster("chronik", Size, place, func(s Spec) (*Node, error) {
		s.Env = env
		return ChronikNode(server, s), nil
	})
}

// OneChronik prepares a single chronik node, without starting it. It has the defaults, overridden by settings (name=value).
func OneChronik(server string, settings ...string) (*Cluster, error) {
	return newCluster("chronik", 1, localhost, func(s Spec) (*Node, error) {
		s.ClusterPort = 0
		s.Settings = settings
		return ChronikNode(server, s), nil
	})
}

// ChronikNode prepares one chronik node, without starting it. server is the path of chronik-server.
func ChronikNode(server string, s Spec) *Node {
	n := ProgramNode(s, append([]string{server}, s.ChronikArgs()...)...)
	n.secure = n.secureChronik
	return n
}

// ChronikArgs returns the arguments of chronik-server for the node.
func (s Spec) ChronikArgs() []string {
	const defaultID = 1
	standalone := s.ClusterPort == 0
	var args []string
	if !standalone || s.ID != defaultID {
		args = append(args, "--node-id", strconv.Itoa(s.ID))
	}
	if s.Host != "" {
		args = append(args, "--advertised-addr", s.Host)
	}
	args = append(args, "--kafka-port", strconv.Itoa(s.Port), "--data-dir", s.DataDir)
	args = append(args, s.Flags...)
	for _, setting := range s.Settings {
		args = append(args, "-o", setting)
	}
	if s.Role != "" {
		args = append(args, "-o", "process.roles="+string(s.Role))
	}
	if standalone {
		return args
	}
	args = append(args, "raft-cluster", "--raft-addr", s.ClusterAddr())
	if len(s.Peers) > 0 {
		args = append(args, "--peers", strings.Join(s.Peers, ","))
	}
	if s.Bootstrap {
		args = append(args, "--bootstrap")
	}
	return args
}
