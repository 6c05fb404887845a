// Package inventory defines the inventory: the metadata and replicas that "chronik-server adopt" has found on one Kafka
// broker (ADR 38). It also reads and writes the files in which a node keeps its inventory and the adoption plan.
package inventory

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/node/adopt/txnrecovery"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Inventory describes one stopped Kafka broker. Its field names are stored and sent as JSON.
type Inventory struct {
	Node      model.NodeID
	ClusterID string
	// Metadata is this broker's copy of KRaft's metadata. Other brokers may have newer copies.
	Metadata *kraft.Cluster
	// Replicas lists every log on the broker's disks, including logs that Metadata does not assign to the broker.
	Replicas []Replica
	// ProducerIDMax is the greatest producer id in the replicas' state.
	ProducerIDMax model.ProducerID
}

// Replica describes a partition's log, which has the offsets [Start, End).
type Replica struct {
	Name       model.TopicPartition
	Topic      model.TopicID
	Start, End model.Offset
	// LastEpoch is the leader epoch of the last record, or model.NoLeaderEpoch.
	LastEpoch model.LeaderEpoch
	// Open lists the transactions without a marker.
	Open []txnrecovery.OpenTransaction `json:",omitempty"`
	// States is the recent transaction history, if this is a replica of __transaction_state.
	States txnrecovery.States `json:",omitzero"`
}

// Write durably stores a node's inventory in its data directory.
func Write(fsys vfs.FS, dataDir string, i *Inventory) error {
	encoded, err := Encode(i)
	if err != nil {
		return err
	}
	return File.Write(fsys, dataDir, encoded)
}
