package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// ElectUncleanly requests leaders for partitions that cannot get one without the risk of losing committed records
// (docs/internals/replication.md). It only validates the request, and yields no records. The active controller then
// calls Supervisor.ElectUncleanly, which forgets the request when the controller's term ends; the client must then ask
// again.
type ElectUncleanly struct {
	Partitions []PartitionName
	All        bool // every partition that has no leader
}

// UncleanlyElecting has an item for each partition of the command, in order. With All, it has one for each leaderless
// partition.
type UncleanlyElecting struct{ Partitions []UncleanlyElected }

// UncleanlyElected says whether a partition will get a leader. If a clean election is possible, that is held instead.
type UncleanlyElected struct {
	PartitionName
	Of  PartitionRef // set if the partition exists
	Err *wire.Error
}

// Name implements Command.
func (ElectUncleanly) Name() string { return "ElectUncleanly" }

// Decide implements Command.
func (c ElectUncleanly) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	names := c.Partitions
	if c.All {
		names = leaderless(image)
	}
	result := UncleanlyElecting{Partitions: make([]UncleanlyElected, len(names))}
	for i, name := range names {
		key, p, err := name.find(image)
		if err == nil {
			err = checkUncleanElection(image, p)
		}
		result.Partitions[i] = UncleanlyElected{PartitionName: name, Of: PartitionRef{key.topic, key.partition}, Err: err}
	}
	return nil, result, nil
}

func leaderless(image *meta.Image) []PartitionName {
	var names []PartitionName
	for _, t := range image.Topics.Sorted() {
		for i := range t.Partitions {
			if t.Partitions[i].Leader == model.NoNode {
				names = append(names, PartitionName{t.Name, model.Partition(i)})
			}
		}
	}
	return names
}

// checkUncleanElection returns why a partition does not need or cannot get an unclean election, or nil.
func checkUncleanElection(image *meta.Image, p *meta.Partition) *wire.Error {
	switch {
	case p.Leader != model.NoNode:
		return wire.Errorf(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
	case !cleanlyElectable(image, p) && len(uncleanCandidates(image, p)) == 0:
		return wire.Errorf(kerr.EligibleLeadersNotAvailable,
			"None of the replicas %v is available. Start one of their nodes, and try again once it is up.", p.Replicas)
	}
	return nil
}

// cleanlyElectable reports whether enough ISR members can answer that one of them must have every committed record.
func cleanlyElectable(image *meta.Image, p *meta.Partition) bool {
	return len(electableISR(image, p)) >= isr.ElectionAnswers(len(p.ISR))
}

// electableISR returns the ISR members that can be elected.
func electableISR(image *meta.Image, p *meta.Partition) []model.NodeID {
	return filter(p.ISR, func(n model.NodeID) bool { return mayLead(image, p, n) })
}

// uncleanCandidates returns the replicas from which an unclean election chooses: the electable ISR members, or else
// all unfenced replicas. It returns none if a clean election is possible.
func uncleanCandidates(image *meta.Image, p *meta.Partition) []model.NodeID {
	if cleanlyElectable(image, p) {
		return nil
	}
	if able := electableISR(image, p); len(able) > 0 {
		return able
	}
	return filter(p.Replicas, func(n model.NodeID) bool {
		b := image.Brokers.ByID(n)
		return b != nil && !b.Fenced
	})
}

// Local holds the properties of the active controller's own node that elections depend on.
type Local struct {
	Node model.NodeID
	// Settings gives the settings that govern the cluster.
	Settings meta.ClusterSettings
}

// uncleanEnabled resolves a topic's unclean.leader.election.enable.
func uncleanEnabled(image *meta.Image, cluster meta.ClusterSettings, t *meta.Topic) bool {
	return isOn(cluster.OfTopic(image, t), "unclean.leader.election.enable")
}
