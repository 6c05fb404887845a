package failover

import (
	"context"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/install"
	"github.com/chronik/chronik/internal/tools/nodes/nets"
)

// network is the nodes' network, of which one node can be cut off from the others.
type network struct {
	*nets.Network
	heal func() error // undoes cutOff
}

// newNetwork installs the programs that the network needs, and creates a namespace for each node.
func newNetwork(ctx context.Context, cache string) (*network, error) {
	place, err := install.NewPlace(cache)
	if err != nil {
		return nil, err
	}
	if err := nets.Install(ctx, place); err != nil {
		return nil, err
	}
	n, err := nets.New(cluster.Size)
	if err != nil {
		return nil, err
	}
	return &network{Network: n}, nil
}

func (n *network) place(id int) cluster.Place {
	return cluster.Place{Host: n.Addr(id), Inside: n.Inside(id)}
}

// cutOff drops all packets between a node and the others, until heal is called.
func (n *network) cutOff(node int) (err error) {
	n.heal, err = n.Cut(nets.Between([]int{node}, n.Nodes(node)))
	return err
}
