package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// UndeleteTopic restores a soft-deleted topic (ADR 28). Its result is a CreateTopicsResult.
//
// A deleted internal topic is recreated as soon as a client looks for a coordinator, so its name is never free for
// long. The recreated topic is therefore deleted in the same step.
type UndeleteTopic struct {
	Topic        string // must be the name of ID, since the client was authorized for the name
	ID           model.TopicID
	ValidateOnly bool
}

// Name implements Command.
func (UndeleteTopic) Name() string { return "UndeleteTopic" }

// Decide implements Command. Every partition starts a new leader epoch with an election, which finds the committed
// records as it does after a leader has failed.
func (c UndeleteTopic) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	t := image.SoftDeleted.ByID(c.ID)
	if t == nil || t.Name != c.Topic {
		return nil, nil, wire.Errorf(kerr.UnknownTopicID,
			"no deleted topic %q with id %s is kept: it is undeleted already, delete.topic.grace.ms has passed, or a disk needed the room",
			c.Topic, c.ID)
	}
	if err := CheckUndelete(image, t); err != nil {
		return nil, nil, err
	}
	if err := NewPolicyCheck(image, env.Settings).Create(t.Name, t.Partitions, t.Settings); err != nil {
		return nil, nil, err
	}
	if err := newReplicaLimit(image, env).check(t.Creator, t.Partitions, false, replicaCount{live: 1}); err != nil && !t.Internal {
		return nil, nil, err
	}
	result := CreateTopicsResult{Topics: []CreatedTopic{{
		Name: t.Name, ID: t.ID, Configs: t.Settings,
		Partitions: int32(len(t.Partitions)), ReplicationFactor: int16(len(t.Partitions[0].Target())),
	}}}
	if c.ValidateOnly {
		return nil, result, nil
	}
	back := &meta.UndeleteTopicRecord{ID: t.ID}
	var records []meta.Record
	if recreated := image.Topics.ByName(t.Name); recreated != nil {
		records = append(records, deletion(image, env, recreated.ID))
	}
	records = append(records, back)
	if t.Mirror != nil && image.Mirrors.ByName(t.Mirror.Name) == nil { // without its mirror, nobody could ever promote it
		writable := t.Mirror.Record(t.ID)
		writable.Mirror, writable.Phase = "", model.MirrorPromoted
		records = append(records, writable)
	}
	for i := range t.Partitions {
		p, leader := &t.Partitions[i], model.NoNode
		if len(p.ISR) == 1 && mayLead(image, p, p.ISR[0]) {
			leader = p.ISR[0]
		}
		back.Epochs = append(back.Epochs, p.LeaderEpoch+1)
		records = append(records, &meta.PartitionChangeRecord{Topic: t.ID, Index: model.Partition(i), Elect: true, Leader: leader})
	}
	return records, result, nil
}

// markMissingSoftDeleted marks the only replicas of soft-deleted partitions that a damaged node no longer has, so that they are not
// elected. Such a node may have forgotten that they had records, and would bring them back empty.
func (c MarkReplicasLost) markMissingSoftDeleted(image *meta.Image) (records []meta.Record) {
	for _, item := range c.Replicas {
		t := image.SoftDeleted.ByID(item.Topic)
		if t == nil || item.Partition < 0 || int(item.Partition) >= len(t.Partitions) {
			continue
		}
		if p := &t.Partitions[item.Partition]; p.ReplicaCount() == 1 && p.Trusts(c.Node) {
			records = append(records, &meta.PartitionChangeRecord{
				Topic: t.ID, Index: item.Partition, SetLost: true, Lost: withLost(p, c.Node), Leader: model.NoNode, Elect: p.Leader == c.Node,
			})
		}
	}
	return records
}

// CheckUndelete returns why a soft-deleted topic cannot be undeleted now, or nil. A node that is merely down is no
// obstacle: elections wait for it if they need it. Neither are lost replicas if the object store has records of the topic:
// their partitions come back offline, and an unclean election refills them.
func CheckUndelete(image *meta.Image, t *meta.SoftDeletedTopic) *wire.Error {
	if image.Bucket.Restoring() {
		return errRestoring()
	}
	refillable := slices.ContainsFunc(t.Remotes, func(r *model.RemoteLog) bool { return r != nil && r.Exists() })
	brokers := image.Brokers.WithoutControllers()
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if at := slices.IndexFunc(p.Replicas, func(n model.NodeID) bool { return brokers.ByID(n) == nil }); at >= 0 {
			return wire.Errorf(kerr.InvalidReplicaAssignment,
				"partition %d had a replica on node %d, which has left the cluster: let a node with that id join first", i, p.Replicas[at])
		}
		if !refillable && len(p.ISR)-len(p.Lost) < isr.ElectionAnswers(len(p.ISR)) {
			return wire.Errorf(kerr.InvalidReplicaAssignment,
				"partition %d may lack acknowledged records: of its in-sync replicas %v, %v have lost data", i, p.ISR, p.Lost)
		}
	}
	switch other := image.Topics.Colliding(t.Name); {
	case other == nil:
		return NewSpellings(image).Check(t.Name)
	case !t.Internal || !other.Internal:
		return wire.Errorf(kerr.TopicAlreadyExists,
			"another topic has the name %q: delete it first, and stop clients that would create it again (auto.create.topics.enable)",
			other.Name)
	case other.HoldsSchemas():
		return wire.Errorf(kerr.TopicAlreadyExists, "the schema registry has begun anew, and may have given the same ids to other schemas: "+
			"to get the deleted ones instead, delete %s first", other.Name)
	case other.UndeletedIn(0) > 0: // a retried command must not restore the recreated topic
		return wire.Errorf(kerr.TopicAlreadyExists, "%s has been undeleted already: to get this one instead, delete it first", other.Name)
	}
	return nil
}
