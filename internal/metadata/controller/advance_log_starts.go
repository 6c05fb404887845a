package controller

import (
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// AdvanceLogStarts raises the log start offsets of partitions that a node leads, for DeleteRecords and retention (ADR
// 31). A change is skipped if its leader epoch has ended: after an unclean election the same offsets may hold other
// records.
type AdvanceLogStarts struct {
	Node    model.NodeID
	Changes []LogStartChange
}

// LogStartChange is one partition's new log start offset. It is at most the high watermark.
type LogStartChange struct {
	Topic     model.TopicID
	Partition model.Partition
	// LeaderEpoch is NoLeaderEpoch for an inherited start: one that some leader has decided below metadata.version 32, and that
	// the node has saved. It counts from any trusted member of the ISR.
	LeaderEpoch model.LeaderEpoch
	Start       model.Offset
	// Erases says that a user asks for the deletion. A topic that was mirrored records that in model.MirroredLog.Erased, also below
	// its log start, since the other cluster may still have those records.
	Erases bool `json:",omitzero"`
}

// LogStartsAdvanced is the result of AdvanceLogStarts. The image shows which changes were made.
type LogStartsAdvanced struct{}

// Name implements Command.
func (AdvanceLogStarts) Name() string { return "AdvanceLogStarts" }

// Decide implements Command.
func (c AdvanceLogStarts) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	var records []meta.Record
	decided := make(map[partitionKey]model.Offset, len(c.Changes))
	for _, change := range c.Changes {
		key := partitionKey{change.Topic, change.Partition}
		t := image.Topics.ByID(change.Topic)
		if findPartition(image, key) == nil || !c.allows(t, change) || change.Start <= decided[key] {
			continue
		}
		decided[key] = change.Start
		if change.Start > t.StartOf(change.Partition) {
			records = append(records, &meta.LogStartRecord{Topic: t.ID, Index: change.Partition, Start: change.Start})
		}
		if log := *t.MirroredOf(change.Partition); change.Erases && t.Mirror != nil && change.Start > log.Erased {
			log.Erased = change.Start
			records = append(records, &meta.MirroredLogRecord{Topic: t.ID, Index: change.Partition, Log: log})
		}
	}
	return records, LogStartsAdvanced{}, nil
}

// allows reports whether the node may make a change to a partition that exists.
func (c AdvanceLogStarts) allows(t *meta.Topic, change LogStartChange) bool {
	p := &t.Partitions[change.Partition]
	if change.LeaderEpoch == model.NoLeaderEpoch {
		return p.Trusts(c.Node) && LacksInheritedStart(t, change.Partition, change.Start)
	}
	return p.Leader == c.Node && p.LeaderEpoch == change.LeaderEpoch
}

// LacksInheritedStart reports whether a start that a replica has saved shows a deletion which is not in the metadata. The starts of
// tiered and mirrored logs always were, and their files also count evicted records and gaps.
func LacksInheritedStart(t *meta.Topic, p model.Partition, start model.Offset) bool {
	return start > t.StartOf(p) && !t.RemoteOf(p).Exists() && t.Mirror == nil
}
