package coordinator

import "github.com/chronik/chronik/internal/model"

// Topic is an internal topic: coordinators keep their state in its partitions.
type Topic struct {
	Name string
	Keys KeyType

	// Partitions, ReplicationFactor and Configs are for the topic's creation, when a client
	// first asks for a coordinator.
	Partitions model.Partition
	// ReplicationFactor is less where the cluster has fewer nodes.
	ReplicationFactor int16
	Configs           map[string]string

	// Coordinator is told which of the topic's partitions this node leads.
	Coordinator Elections
}

// KeyType is what the keys of a topic name. The numbers are those of FindCoordinator.
type KeyType int8

// GroupKeys are the ids of groups, and TransactionKeys those of transactional producers.
const (
	GroupKeys       KeyType = 0
	TransactionKeys KeyType = 1
	// ShareKeys name a partition that a share group reads.
	ShareKeys KeyType = 2
)

// Elections is told of elections, in their order. It does not block.
type Elections interface {
	Elected(p model.Partition, epoch model.LeaderEpoch)
	Resigned(p model.Partition)
}
