package meta

import (
	"maps"

	"github.com/chronik/chronik/internal/kafka/model"
)

// ControllerOnly reports whether the node is a dedicated controller. It registers and sends heartbeats like a broker, but
// has no address for clients, and so gets no replicas (ADR 49).
func (b *Broker) ControllerOnly() bool { return len(b.Endpoints) == 0 && b.ClusterAddress != "" }

// WithoutControllers returns the nodes that clients see, and that can have replicas.
func (b Brokers) WithoutControllers() Brokers {
	for _, node := range b.byID {
		if node.ControllerOnly() {
			rest := maps.Clone(b.byID)
			maps.DeleteFunc(rest, func(_ model.NodeID, node *Broker) bool { return node.ControllerOnly() })
			return Brokers{byID: rest}
		}
	}
	return b
}

// Expected returns how many brokers the cluster has once some nodes, such as its voters, have all registered. Dedicated
// controllers do not count. Neither does a node that has yet to register beside them, since it is probably one too.
func (b Brokers) Expected(nodes int) int {
	if brokers := b.WithoutControllers().Len(); brokers < b.Len() {
		return brokers
	}
	return max(nodes, b.Len())
}
