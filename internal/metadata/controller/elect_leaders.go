package controller

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// ElectLeaders installs the winners of leader elections. An election that is stale in the current image is skipped.
type ElectLeaders struct{ Elections []Election }

// Election names a partition's next leader.
type Election struct {
	Topic     model.TopicID
	Partition model.Partition
	// LeaderEpoch is the leaderless epoch in which the replicas were asked.
	LeaderEpoch model.LeaderEpoch
	Leader      model.NodeID
	// BrokerEpoch identifies the incarnation of the leader that answered.
	BrokerEpoch model.BrokerEpoch
	// Unclean marks an election that may lose committed records (docs/internals/replication.md), because no clean one
	// is possible. The leader becomes the only ISR member. Demanded is set if an operator requested the election.
	// Otherwise it is valid only while unclean.leader.election.enable is true.
	Unclean, Demanded bool `json:",omitzero"`
	// Doubtful marks a clean election that depends on an unconfirmed answer; see elections.go.
	Doubtful bool `json:",omitzero"`
	// LogEnd is the log end offset of a leader that is elected uncleanly.
	LogEnd *model.Offset `json:",omitzero"`
}

// LeadersElected is the result of ElectLeaders. The image shows the leaders.
type LeadersElected struct{}

// Name implements Command.
func (ElectLeaders) Name() string { return "ElectLeaders" }

// Decide implements Command.
func (c ElectLeaders) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	var records []meta.Record
	decided := make(map[partitionKey]bool, len(c.Elections))
	for i := range c.Elections {
		e := &c.Elections[i]
		key := partitionKey{e.Topic, e.Partition}
		p := findPartition(image, key)
		if p == nil || decided[key] || !e.isValid(image, p, env.Settings) {
			continue
		}
		decided[key] = true
		record := &meta.PartitionChangeRecord{Topic: e.Topic, Index: e.Partition, Elect: true, Leader: e.Leader}
		if e.Unclean {
			record.ISR, record.SetLost = []model.NodeID{e.Leader}, true
			t := image.Topics.ByID(e.Topic)
			records = append(records, lowerPromotedEnd(t, e.Partition, e.LogEnd)...)
		}
		records = append(records, record)
		if e.Unclean || e.Doubtful {
			records = append(records, &meta.UncleanElectionRecord{
				Topic: e.Topic, Index: e.Partition, Epoch: p.LeaderEpoch + 1, Doubtful: !e.Unclean,
			})
		}
	}
	return records, LeadersElected{}, nil
}

// isValid reports whether nothing has happened since the replicas answered that invalidates the election.
func (e *Election) isValid(image *meta.Image, p *meta.Partition, cluster meta.ClusterSettings) bool {
	candidates := p.ISR
	if e.Unclean {
		if !e.Demanded && !uncleanEnabled(image, cluster, image.Topics.ByID(e.Topic)) {
			return false
		}
		candidates = uncleanCandidates(image, p)
	}
	return p.Leader == model.NoNode && p.LeaderEpoch == e.LeaderEpoch &&
		slices.Contains(candidates, e.Leader) && (e.Unclean || mayLead(image, p, e.Leader)) &&
		image.Brokers.ByID(e.Leader).Epoch == e.BrokerEpoch
}
