package bootstrap

import (
	"fmt"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// voterState is what a voter reports about itself while a cluster is founded. Its field names are sent as JSON.
type voterState struct {
	// New means that the node has no metadata, and has never voted.
	New bool
	// Bootstrapped means that the node has founded a cluster with --bootstrap, which has no id yet.
	Bootstrapped bool
	// Voters are the configured voters, sorted, including the node itself. They are empty if the node takes no
	// part in an agreement.
	Voters []model.NodeID
	// Registration identifies the node and its data directory.
	Registration controller.RegisterBroker
	// ConfiguredID is Options.ClusterID.
	ConfiguredID string `json:",omitempty"`
}

// blockers are the reasons why a cluster cannot be founded yet.
type blockers struct {
	// silent are the nodes that have not answered.
	silent []model.NodeID
	// disagreeing is a node that was configured with other voters, or NoNode.
	disagreeing model.NodeID
	itsVoters   []model.NodeID // the voters of that node
	// inCluster is a node that belongs to a cluster already, or NoNode.
	inCluster model.NodeID
}

func (b *blockers) none() bool {
	return len(b.silent) == 0 && b.disagreeing == model.NoNode && b.inCluster == model.NoNode
}

// initialImage decides whether this node founds the cluster now, and returns the cluster's first image if so.
// earlier and current are the other voters' states from two rounds of requests; current was requested after all of
// earlier had arrived. The image is nil if there are blockers, or if it is up to another node: the founder is the
// new node with the lowest id.
//
// Some voters may have started with --bootstrap. A majority of those elects a leader by itself; a minority waits
// for the others, and gets the initial image from the leader.
//
// A node that reports the same empty directory twice was empty in between, because a directory keeps an initial
// image for good. So there was a moment at which all voters were empty, and no earlier cluster is left.
func initialImage(own voterState, earlier, current map[model.NodeID]voterState, clusterID string) (*meta.Image, blockers, error) {
	blocked := blockers{disagreeing: model.NoNode, inCluster: model.NoNode}
	first, bootstrapped := own.New, 0
	for _, node := range own.Voters {
		other, answered := current[node]
		switch {
		case node == own.Registration.Node:
		case !answered:
			blocked.silent = append(blocked.silent, node)
		case !other.New && !other.Bootstrapped:
			blocked.inCluster = node
		case !slices.Equal(other.Voters, own.Voters):
			blocked.disagreeing, blocked.itsVoters = node, other.Voters
		case other.Bootstrapped:
			bootstrapped++
		case node < own.Registration.Node:
			first = false
		}
	}
	if !first || len(own.Voters) == 0 || bootstrapped > len(own.Voters)/2 || !blocked.none() || !sameDirectories(earlier, current) {
		return nil, blocked, nil
	}
	commands := []controller.Command{controller.InitCluster{ID: clusterID}}
	for _, node := range own.Voters {
		r := own.Registration
		if node != r.Node {
			r = current[node].Registration
		}
		// This registration only records the data directory. The running process registers itself, as at every
		// start.
		r.Incarnation, r.ClusterID, r.Previous, r.Fenced = model.NewUUID(), "", 0, true
		commands = append(commands, r)
	}
	image := new(meta.Image)
	for _, c := range commands {
		records, _, err := c.Decide(image, controller.Env{Index: quorum.BeginningIndex, Voters: own.Voters})
		if err != nil {
			return nil, blocked, fmt.Errorf("found a cluster: %w", err)
		}
		if image, err = image.After(records, quorum.BeginningIndex); err != nil {
			return nil, blocked, fmt.Errorf("found a cluster: %w", err)
		}
	}
	return image, blocked, nil
}

// sameDirectories reports whether every voter in current was without a cluster, on the same directory, in the
// earlier round too.
func sameDirectories(earlier, current map[model.NodeID]voterState) bool {
	for node, now := range current {
		if before, ok := earlier[node]; !ok || !before.New && !before.Bootstrapped ||
			before.Registration.Directory != now.Registration.Directory {
			return false
		}
	}
	return true
}

// checkInitialImage returns nil if this node may adopt the initial image that another voter offers.
func checkInitialImage(own voterState, voters []model.NodeID, image *meta.Image) error {
	self := image.Brokers.ByID(own.Registration.Node)
	switch {
	case !own.New:
		return quorum.ErrBegun
	case !slices.Equal(own.Voters, voters):
		return fmt.Errorf("node %d was given the voters %v, and the cluster begins with %v", own.Registration.Node, own.Voters, voters)
	case self == nil || self.Directory != own.Registration.Directory:
		return fmt.Errorf("the cluster begins with another data directory of node %d", own.Registration.Node)
	}
	return nil
}
