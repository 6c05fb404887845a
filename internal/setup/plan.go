package setup

import (
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Port is one of a node's ports, as its distance from the first.
type Port int

// The ports of a node. Those of the cluster and of the pages lie where they do by default.
const (
	SSLPort     Port = 0
	ClusterPort Port = 100
	SASLPort    Port = 200
	AdminPort   Port = 10_000
)

// NodesMax keeps the ports of nodes on one host apart.
const NodesMax = int(ClusterPort)

// Plan says where the nodes are. Its errors name the flags of `chronik-server init`.
type Plan struct {
	Hosts []string // of node 1, node 2, ...
	// KafkaPort is the SSL port of the first node on each host. Those of further nodes follow.
	KafkaPort int
}

func (p Plan) check() error {
	if len(p.Hosts) == 0 || len(p.Hosts) > NodesMax {
		return fmt.Errorf("--hosts: a cluster has 1 to %d nodes here", NodesMax)
	}
	if highest := math.MaxUint16 - int(AdminPort) - NodesMax; p.KafkaPort < 1 || p.KafkaPort > highest {
		return fmt.Errorf("--kafka-port %d: choose one from 1 to %d, since a node's other ports lie above it", p.KafkaPort, highest)
	}
	for _, host := range p.Hosts {
		if !isHost(host) {
			return fmt.Errorf("%q is no host; give the name or address by which clients and other nodes reach the node, without a port", host)
		}
		if isLoopback(host) != p.IsLocal() {
			return fmt.Errorf("nodes at %s and %s cannot reach each other; have all on loopback, or none", p.Hosts[0], host)
		}
	}
	return nil
}

// IsLocal reports whether the nodes serve this machine alone.
func (p Plan) IsLocal() bool { return isLoopback(p.Hosts[0]) }

// Address returns where a node is reached.
func (p Plan) Address(node int, port Port) string {
	return net.JoinHostPort(p.Hosts[node-1], p.port(node, port))
}

// bind returns where a node listens. A host's name need not be an address of its own machine.
func (p Plan) bind(node int, port Port) string {
	if p.IsLocal() {
		return p.Address(node, port)
	}
	return ":" + p.port(node, port)
}

func (p Plan) port(node int, port Port) string {
	number := p.KafkaPort + int(port)
	for _, earlier := range p.Hosts[:node-1] {
		if p.IsLocal() || strings.EqualFold(earlier, p.Hosts[node-1]) {
			number++
		}
	}
	return strconv.Itoa(number)
}

func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

func isHost(host string) bool {
	if address := net.ParseIP(host); address != nil {
		return !address.IsUnspecified()
	}
	return !slices.ContainsFunc(strings.Split(host, "."), func(label string) bool { return !isWord(label, "-") })
}

// wordBytesMax fits both a label of DNS and a certificate's common name.
const wordBytesMax = 63

// isWord reports whether a text begins with a letter or digit, and has only those and the signs.
func isWord(text, signs string) bool {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	return text != "" && len(text) <= wordBytesMax && strings.Contains(plain, text[:1]) && strings.Trim(text, plain+signs) == ""
}
