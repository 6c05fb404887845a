package cluster

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
)

// Spec describes one node: its identity, addresses, files and settings.
type Spec struct {
	ID int
	// Place is where the node runs. If its Host is empty, the node is at localhost, and chronik gets no --advertised-addr.
	Place
	// Port is the port of the plaintext listener.
	Port int
	// ClusterPort is the port to which other nodes connect: chronik's Raft port, or Kafka's controller port. A chronik node
	// without one is standalone.
	ClusterPort int
	// Peers are other nodes of the cluster, in the format of AsPeer.
	Peers []string
	// Bootstrap makes a chronik node with an empty data directory form a new cluster with Peers, instead of joining them.
	Bootstrap bool
	// Role is empty for a node that is both broker and controller. Dedicate sets it.
	Role Role

	DataDir string
	LogPath string // the file to which the output is appended
	WorkDir string // the working directory; if empty, the caller's

	Settings []string // name=value
	Flags    []string // further flags of chronik-server
	Env      []string // added to the environment
}

// NewSpec describes a node on free ports of localhost, without peers. Its data directory and log file are in dir.
func NewSpec(id int, dir string) (Spec, error) {
	ports, err := freePorts(2)
	if err != nil {
		return Spec{}, err
	}
	data := filepath.Join(dir, fmt.Sprint("node", id))
	return Spec{
		ID: id, Host: "localhost", Port: ports[0], ClusterPort: ports[1], DataDir: data, LogPath: data + ".log",
	}, nil
}

// NewSpecs describes the nodes of a new cluster on free ports of localhost, with ids from 1 and their files in dir.
func NewSpecs(size int, dir string) ([]Spec, error) {
	var specs []Spec
	for id := 1; id <= size; id++ {
		s, err := NewSpec(id, dir)
		if err != nil {
			return nil, err
		}
		specs = append(specs, s)
	}
	Connect(specs)
	return specs, nil
}

// Connect makes the nodes the voters of a new cluster: each gets Bootstrap, and all others as Peers. Call it again after
// changing an address.
func Connect(specs []Spec) {
	for i := range specs {
		specs[i].Bootstrap = true
		specs[i].Peers = nil
		for j, other := range specs {
			if j != i {
				specs[i].Peers = append(specs[i].Peers, other.AsPeer())
			}
		}
	}
}

// Addr returns the host:port of the plaintext listener.
func (s Spec) Addr() string { return s.addr(s.Port) }

// ClusterAddr returns the host:port to which other nodes connect, or "" for a standalone node.
func (s Spec) ClusterAddr() string { return s.addr(s.ClusterPort) }

// AsPeer returns id@host:port, by which other nodes' configurations name this node.
func (s Spec) AsPeer() string { return peer(s.ID, s.ClusterAddr()) }

func peer(id int, clusterAddr string) string { return fmt.Sprintf("%d@%s", id, clusterAddr) }

// addr returns the address of a port on the node's host, or "" for port 0.
func (s Spec) addr(port int) string {
	if port == 0 {
		return ""
	}
	return net.JoinHostPort(cmp.Or(s.Host, "localhost"), strconv.Itoa(port))
}
