package kraft

import (
	"cmp"
	"encoding/base64"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// DirName is the directory of KRaft's log, in metadata.log.dir or else the first of log.dirs.
const DirName = "__cluster_metadata-0"

// Cluster is one node's copy of Kafka's metadata. It is stored as JSON in the node's inventory, and contains secrets.
type Cluster struct {
	Position Position
	// MetadataVersion is the level of Kafka's metadata.version, such as 21 for 3.9-IV0.
	MetadataVersion int16
	// Brokers are the registered brokers, sorted by id.
	Brokers []Broker
	// QuorumVoters lists the controllers of a dynamic quorum (KIP-853) in the format of controller.quorum.voters, each
	// with its first listener. It is "" for a static quorum.
	QuorumVoters string
	// Topics is sorted by name.
	Topics []Topic
	// NextProducerID is the first producer id that Kafka has not given to a broker.
	NextProducerID model.ProducerID
	// Records holds the settings, ACLs, users, quotas and delegation tokens, as chronik's metadata records. They must
	// be applied to an image of the newest version that already contains Topics. Users and tokens also need a
	// meta.SeedRecord, which the caller adds.
	Records Records
	// Refusals lists the reasons why the cluster cannot be adopted, each with its remedy. LeftBehind lists what the
	// conversion has dropped or changed. Both are lines for the operator.
	Refusals, LeftBehind []string
}

// Position is where a copy of KRaft's log ends.
type Position struct {
	Epoch  int32        // of the last batch
	Offset model.Offset // exclusive
}

// Compare orders positions as a Raft election does, by epoch and then by offset. The log with the greater position
// contains every committed record of the other log.
func (p Position) Compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Epoch, other.Epoch), cmp.Compare(p.Offset, other.Offset))
}

// Broker is a broker's registration.
type Broker struct {
	ID        model.NodeID
	Epoch     model.BrokerEpoch
	Endpoints []meta.Endpoint
	Rack      string
}

// Topic is a topic with its partitions, which are indexed by number. It has at least one.
type Topic struct {
	ID         model.TopicID
	Name       string
	Partitions []Partition
}

// Partition is a partition's state in Kafka's controller. The lists are in Kafka's order, which differs from what
// meta.Partition requires. Replicas has 1 to meta.ReplicasMax distinct members, and the other lists are subsets of it.
type Partition struct {
	Replicas []model.NodeID
	// ISR can be empty if the cluster uses eligible leader replicas (KIP-966).
	ISR []model.NodeID `json:",omitempty"`
	// ELR lists the eligible leader replicas: those outside the ISR that have all committed records. LastKnownELR has
	// the last leader of a partition that is now without a leader.
	ELR, LastKnownELR []model.NodeID `json:",omitempty"`
	// Adding and Removing describe a reassignment in progress.
	Adding, Removing []model.NodeID `json:",omitempty"`
	Leader           model.NodeID   // or model.NoNode
	LeaderEpoch      model.LeaderEpoch
	PartitionEpoch   model.PartitionEpoch
}

// Records is a list of records that can be encoded as JSON.
type Records []meta.Record

// MarshalText implements encoding.TextMarshaler.
func (r Records) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, meta.AppendRecords(nil, r, meta.Newest)), nil
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Records) UnmarshalText(text []byte) error {
	b, err := base64.StdEncoding.AppendDecode(nil, text)
	if err == nil {
		*r, err = meta.DecodeRecords(b)
	}
	return err
}
