package cluster

import (
	"errors"
	"slices"
)

// Role is the value of process.roles for a node that has only one role.
type Role string

// The roles.
const (
	BrokerOnly     Role = "broker"
	ControllerOnly Role = "controller"
)

// Dedicated prepares three brokers and three dedicated controllers, each in a place of its own, without starting them.
func Dedicated(place func(id int) Place, prepare func(Spec) (*Node, error)) (*Cluster, error) {
	c, err := Bare()
	if err != nil {
		return nil, err
	}
	specs, err := NewSpecs(2*Size, c.Dir)
	if err != nil {
		return nil, errors.Join(err, c.Close(false))
	}
	for i := range specs {
		specs[i].Place = place(specs[i].ID)
	}
	Dedicate(specs)
	for _, s := range specs {
		n, err := prepare(s)
		if err != nil {
			return nil, errors.Join(err, c.Close(false))
		}
		c.Add(s, n)
	}
	return c, nil
}

// Dedicate makes the first Size nodes brokers, and the others the dedicated controllers of their new cluster. Call it after changing
// an address.
func Dedicate(specs []Spec) {
	controllers := specs[Size:]
	Connect(controllers)
	for i := range specs {
		if i >= Size {
			specs[i].Role = ControllerOnly
			continue
		}
		specs[i].Role, specs[i].Bootstrap = BrokerOnly, false
		specs[i].Peers = append([]string{controllers[0].AsPeer()}, controllers[0].Peers...)
	}
}

// Add adds the prepared node of a spec to Nodes, or to Controllers. Add nodes in the order of their ids.
func (c *Cluster) Add(s Spec, n *Node) {
	if s.Role != ControllerOnly {
		c.Nodes = append(c.Nodes, n)
		return
	}
	n.Addr = n.ClusterAddr // the only port that it listens at
	c.Controllers = append(c.Controllers, n)
}

// All returns Nodes and Controllers.
func (c *Cluster) All() []*Node { return slices.Concat(c.Nodes, c.Controllers) }

// ControllerIDs returns the ids of the dedicated controllers.
func (c *Cluster) ControllerIDs() []int { return idsOf(c.Controllers) }

// AllIDs returns IDs and ControllerIDs.
func (c *Cluster) AllIDs() []int { return idsOf(c.All()) }
