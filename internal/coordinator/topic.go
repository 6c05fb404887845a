package coordinator

import "github.com/chronik/chronik/internal/kafka/model"

// Topic is an internal topic: coordinators keep their state in its partitions.
type Topic struct {
	Name string
	Keys KeyType

	// Partitions and Configs are for the topic's creation, when a client
	// first asks for a coordinator.
	Partitions model.Partition
	Configs    map[string]string

	// Coordinator is told which of the topic's partitions this node leads.
	Coordinator Elections
}

// KeyType is the kind of key that a coordinator is looked up by. The numbers are those of FindCoordinator.
type KeyType int8

// GroupKeys are the ids of groups, and TransactionKeys those of transactional producers.
const (
	GroupKeys       KeyType = 0
	TransactionKeys KeyType = 1
	// ShareKeys name a partition that a share group reads.
	ShareKeys KeyType = 2
	// NoKeys is for a topic whose coordinator only nodes look for.
	NoKeys KeyType = -1
)

// Elections is told, in order, when this node becomes or stops being a partition's leader. Its methods do not block.
type Elections interface {
	Elected(p model.Partition, epoch model.LeaderEpoch)
	Resigned(p model.Partition)
}
