// Package survey fetches a cluster's nodes, voters, partitions, object store and mirrors. Package health judges them.
//
// There are three ways to a State. Take uses a client's connections. Direct has its own, and also works without a quorum.
// FromReports uses the reports that the console has fetched. A node or a question that fails is recorded as a fact.
//
// Only the functions that take a context send requests. A State is plain data in a fixed order, so that decisions based on
// it can be tested without a cluster.
package survey

import (
	"slices"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
)

// The states of a node.
const (
	Up   = "up"
	Down = "down"
	// Unreachable nodes are up according to the metadata, but have not answered us.
	Unreachable = "unreachable"
)

// State is a cluster at one moment.
type State struct {
	ID         string
	Nodes      []Node      // by id
	Partitions []Partition // by topic and number
	// Leader is the leader of the metadata quorum, or -1 if there is none or QuorumErr is set.
	Leader    int32
	QuorumErr error
	// Lost is set if the cluster has been without a quorum for longer than an election. Partitions may be stale or missing then.
	Lost *client.NoQuorumError
	// PartitionsErr is why the partitions' lost replicas or min.insync.replicas are not known.
	PartitionsErr error
	// Features has the finalized feature levels.
	Features map[string]int16
	// Chronik is set unless the cluster is Kafka.
	Chronik bool
	// Hidden counts the topics that the client may not describe, if it may describe the cluster.
	Hidden     int
	Mirrors    []mirrorjob.MirrorStatus
	MirrorsErr error
}

// Node is a broker, a member of the quorum, or both.
type Node struct {
	ID      int32  `json:"id"`
	Address string `json:"address"`
	Rack    string `json:"rack"`
	State   string `json:"state"`
	// Role is client.RoleLeader, RoleVoter, RoleLearner, or empty.
	Role      string `json:"role"`
	Replicas  int    `json:"replicas"`
	Leaders   int    `json:"leaders"`
	OutOfSync int    `json:"out_of_sync"`
	// Cordoned nodes get no new partitions. Only AddCordons sets it.
	Cordoned bool `json:"cordoned"`
	// ControllerOnly is set for a dedicated controller of chronik.
	ControllerOnly bool `json:"controller_only,omitempty"`
	// VersionMax is the highest metadata.version that it supports; 0 if it has not said.
	VersionMax int16 `json:"metadata_version_max"`
	// Version is the finalized metadata.version, as this node knows it.
	Version int16 `json:"-"`
	// oldRelease is its release, if that is too old for chronik's extensions.
	oldRelease string
	// Err is why a node that counted as up has not answered, if that is known.
	Err error `json:"-"`
	// Listens is set if the node is Down, and yet its address accepts connections.
	Listens bool `json:"-"`
	// Unheard is set for a voter from which the quorum's leader has not heard for SilenceMax.
	Unheard bool `json:"-"`
	// Report is its answer to Question, or nil.
	Report *nodeinfo.Report `json:"-"`
}

// Votes reports whether the node is a voter of the metadata quorum.
func (n Node) Votes() bool { return n.Role == client.RoleLeader || n.Role == client.RoleVoter }

// Runs reports whether the node is a broker or a dedicated controller that is up.
func (n Node) Runs() bool { return n.Serves() || n.ControllerOnly && n.State == Up }

// Serves reports whether the node is a broker that is up.
func (n Node) Serves() bool { return n.State == Up && n.Address != "" }

// Partition is a partition's leader and replicas.
type Partition struct {
	Name          model.TopicPartition
	Internal      bool
	Leader        int32 // -1: none
	Replicas, ISR []int32
	// Lost are the members of the ISR that may lack records. ISR leaves them out.
	Lost []int32
	// Moving is set during a reassignment, and Adding lists the replicas that it adds.
	Moving bool
	Adding []int32
	// Stalled are the replicas that are up and out of sync, and make no progress.
	Stalled []int32
	// MinISR is min.insync.replicas; 0 if it is not known.
	MinISR int
	// Refuses is set if a node has said that the partition refuses acks=all. It does so even if it withholds MinISR.
	Refuses bool
}

// Node finds a node. One that the cluster does not know has an empty State.
func (s *State) Node(id int32) Node {
	if i := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return s.Nodes[i]
	}
	return Node{ID: id}
}

// OldNodes returns a client.OldNodesError if nodes are too old for chronik's extensions. The State is then enough
// to list the nodes, but not to judge the cluster.
func (s *State) OldNodes() error {
	old := client.OldNodesError{}
	for _, n := range s.Nodes {
		if n.oldRelease != "" {
			old[n.ID] = n.oldRelease
		}
	}
	return old.OrNil()
}

// IDs lists the nodes that meet a condition.
func (s *State) IDs(keep func(Node) bool) []int32 {
	ids := []int32{}
	for _, n := range s.Nodes {
		if keep(n) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// Names lists the partitions that meet a condition.
func (s *State) Names(keep func(*Partition) bool) []string {
	names := []string{}
	for i := range s.Partitions {
		if p := &s.Partitions[i]; keep(p) {
			names = append(names, p.Name.String())
		}
	}
	return names
}
