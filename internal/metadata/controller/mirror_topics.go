package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// MirrorTopics creates a mirror's topics, or adds partitions to them. Each topic succeeds or fails independently. The
// result is a TopicsMirrored.
type MirrorTopics struct {
	Mirror string
	Topics []MirrorTopic
}

// MirrorTopic describes a topic of the source.
type MirrorTopic struct {
	Name string
	// ID is the topic's id at the source, which the local topic gets too. If ID is zero, because the source has no
	// topic ids, the local topic gets a new id.
	ID         model.TopicID
	Partitions int32
	// ReplicationFactor (-1 for the default) and Configs count only if the topic is created.
	ReplicationFactor int16
	Configs           map[string]*string
	// SourceEpoch is the highest leader epoch among the source's partitions. The local epochs begin above it.
	SourceEpoch model.LeaderEpoch
	// OwnID gives a new local topic a new id, although the source has one. So nothing that is left of an earlier copy, in
	// the metadata or on a node that is down, can be taken for this one's.
	// With Adopt, it says that the existing topic has another id than the source's.
	OwnID bool `json:",omitzero"`
	// Adopt lets the mirror take over an existing, writable topic with this name and id, as in a reversal. The topic
	// enters the held phase.
	Adopt bool
}

// TopicsMirrored has the error, or nil, for each item of a command, in its order.
type TopicsMirrored struct{ Errors []*wire.Error }

// Name implements Command.
func (MirrorTopics) Name() string { return "MirrorTopics" }

// Decide implements Command.
func (c MirrorTopics) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	m, err := findMirror(image, c.Mirror)
	if err != nil {
		return nil, nil, err
	}
	d := topicCreation{
		image: image, env: env, placer: newPlacer(image, env), taken: map[string]string{}, room: newPartitionsMax,
		repeats: repeated(c.Topics, func(t MirrorTopic) string { return t.Name }), spellings: NewSpellings(image),
		policies: NewPolicyCheck(image, env.Static), settings: newTopicSettingsPool(image),
	}
	sameID := repeated(c.Topics, func(t MirrorTopic) model.TopicID { return t.ID })
	result := TopicsMirrored{Errors: make([]*wire.Error, len(c.Topics))}
	records := image.ForgetIncarnations(m)
	for i := range c.Topics {
		var of []meta.Record
		t := &c.Topics[i]
		duplicateID := !t.ID.IsZero() && sameID[t.ID]
		switch {
		case d.repeats[t.Name] || duplicateID:
			result.Errors[i] = wire.Errorf(kerr.InvalidRequest, "the name or the id of topic %q occurs twice", t.Name)
		case isInternal(t.Name, image.Version):
			result.Errors[i] = wire.Errorf(kerr.InvalidTopicException, "%s is internal, and is not mirrored", t.Name)
		case image.Topics.ByName(t.Name) == nil:
			of, result.Errors[i] = d.createMirrored(c.Mirror, t)
		default:
			of, result.Errors[i] = d.extendMirrored(c.Mirror, t)
		}
		records = append(records, of...)
	}
	return env.Verdicts.withBestLeaders(records), result, nil
}

// createMirrored returns the records that create a topic in the following phase, with the source's topic id if there is
// one.
func (d *topicCreation) createMirrored(mirror string, t *MirrorTopic) ([]meta.Record, *wire.Error) {
	if d.image.Holds(t.ID) && !t.OwnID {
		return nil, wire.Errorf(kerr.TopicAlreadyExists,
			"a deleted topic still has the id of %q: undelete it, or wait until delete.topic.grace.ms is over", t.Name)
	}
	newID := d.env.NewID
	defer func() { d.env.NewID = newID }()
	if !t.ID.IsZero() && !t.OwnID {
		d.env.NewID = func() model.UUID { return t.ID }
	}
	created, records := d.create(&CreateTopic{
		Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.ReplicationFactor, Configs: t.Configs,
	})
	if created.Err != nil {
		return nil, created.Err
	}
	records = append(records, &meta.TopicMirrorRecord{
		Topic: created.ID, Mirror: mirror, Phase: model.MirrorFollowing, SourceID: t.ID, Since: model.TimestampOf(d.env.Now),
	}, d.image.NewIncarnation(mirror, created.ID, d.env.Index))
	return appendFloors(records, created.ID, 0, int(created.Partitions), t.SourceEpoch), nil
}

// extendMirrored returns the records that add missing partitions to an existing topic. If t.Adopt is set, they first
// attach a writable topic to the mirror.
func (d *topicCreation) extendMirrored(mirror string, t *MirrorTopic) ([]meta.Record, *wire.Error) {
	topic := d.image.Topics.ByName(t.Name)
	var records []meta.Record
	switch {
	case topic.MirroredBy(mirror) && topic.ReadOnly():
	case t.Adopt && !topic.ReadOnly() && (topic.ID == t.ID || t.OwnID):
		records = append(records, &meta.TopicMirrorRecord{
			Topic: topic.ID, Mirror: mirror, Phase: model.MirrorHeld, SourceID: t.ID, Since: model.TimestampOf(d.env.Now),
		})
		for p := range topic.Partitions {
			log := model.MirroredLog{Cut: topic.MirroredOf(model.Partition(p)).Cut, Floor: topic.Partitions[p].LeaderEpoch + 1}
			stayAhead(&log, log.Floor, t.SourceEpoch)
			records = append(records, &meta.MirroredLogRecord{Topic: topic.ID, Index: model.Partition(p), Log: log})
		}
	default:
		return nil, wire.Errorf(kerr.TopicAlreadyExists,
			"this cluster has another topic %q: delete it, or exclude it from the mirror", t.Name)
	}
	have := len(topic.Partitions)
	if int(t.Partitions) <= have {
		return records, nil
	}
	added, err := addPartitions(d.image, d.placer, d.policies, topic, &GrowTopic{Name: t.Name, Count: t.Partitions}, int32(d.room))
	if err != nil {
		return nil, err
	}
	d.room -= len(added)
	return appendFloors(append(records, added...), topic.ID, have, int(t.Partitions), t.SourceEpoch), nil
}

// appendFloors raises the leader epochs of the new partitions [first, end) above the source's.
func appendFloors(records []meta.Record, topic model.TopicID, first, end int, source model.LeaderEpoch) []meta.Record {
	var log model.MirroredLog
	stayAhead(&log, 0, source)
	for p := first; p < end; p++ {
		records = append(records, &meta.MirroredLogRecord{Topic: topic, Index: model.Partition(p), Log: log})
	}
	return records
}

// SetMirrorPhase atomically changes the phase of some of a mirror's topics. Topics that are in the phase already are
// left unchanged. Every transition must lead into or out of the held phase: for example, a following topic is first
// held, and then promoted.
type SetMirrorPhase struct {
	Mirror string
	Phase  model.MirrorPhase
	Topics []PhasedTopic
}

// PhasedTopic is a topic of a SetMirrorPhase command. For a promotion, Ends has each partition's new MirroredLog.End.
// If Ends is nil, the stored values stay.
type PhasedTopic struct {
	ID   model.TopicID
	Ends []model.Offset
}

// Name implements Command.
func (SetMirrorPhase) Name() string { return "SetMirrorPhase" }

// Decide implements Command.
func (c SetMirrorPhase) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	var records []meta.Record
	for _, item := range c.Topics {
		t := image.Topics.ByID(item.ID)
		switch {
		case t == nil || !t.MirroredBy(c.Mirror):
			return nil, nil, wire.Errorf(kerr.UnknownTopicID, "mirror %q has no topic with the id %s", c.Mirror, item.ID)
		case t.Mirror.Phase == c.Phase:
			continue
		case c.Phase < model.MirrorFollowing || c.Phase > model.MirrorPromoted,
			c.Phase != model.MirrorHeld && t.Mirror.Phase != model.MirrorHeld:
			return nil, nil, wire.Errorf(kerr.InvalidRequest, "topic %q is %s, and cannot become %s",
				t.Name, t.Mirror.Phase, c.Phase)
		case item.Ends != nil && len(item.Ends) != len(t.Partitions):
			return nil, nil, wire.Errorf(kerr.InvalidPartitions, "topic %q has %d partitions by now; try again",
				t.Name, len(t.Partitions))
		}
		record := t.Mirror.Record(t.ID)
		record.Phase = c.Phase
		record.Since = model.TimestampOf(env.Now)
		records = append(records, record)
		for p, end := range item.Ends {
			log := *t.MirroredOf(model.Partition(p))
			log.End = end
			log.Halt = ""
			log.SkipGap = false
			records = append(records, &meta.MirroredLogRecord{Topic: t.ID, Index: model.Partition(p), Log: log})
		}
	}
	return records, MirrorChanged{}, nil
}

// JoinMirror adds topics that no mirror has to a mirror, all or none, as promoted ones. A reversal does so with the
// topics that were created since the promotion.
type JoinMirror struct {
	Mirror string
	Topics []string
}

// Name implements Command.
func (JoinMirror) Name() string { return "JoinMirror" }

// Decide implements Command.
func (c JoinMirror) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if _, err := findMirror(image, c.Mirror); err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	for _, name := range c.Topics {
		switch t := image.Topics.ByName(name); {
		case t == nil || isInternal(name, image.Version):
			return nil, nil, wire.Errorf(kerr.UnknownTopicOrPartition, "there is no topic %.249q, or it is internal", name)
		case t.MirroredBy(c.Mirror):
		case t.Mirror != nil && t.Mirror.Name != "":
			return nil, nil, wire.Errorf(kerr.InvalidRequest, "topic %q belongs to mirror %q", name, t.Mirror.Name)
		default:
			record := &meta.TopicMirrorRecord{Topic: t.ID}
			if t.Mirror != nil {
				record = t.Mirror.Record(t.ID)
			}
			record.Mirror, record.Phase, record.Since = c.Mirror, model.MirrorPromoted, model.TimestampOf(env.Now)
			records = append(records, record)
		}
	}
	return records, MirrorChanged{}, nil
}
