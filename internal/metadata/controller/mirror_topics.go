package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/printable"
)

// ChangeMirrorState applies an event to topics of a mirror, all or none, and changes notes in the same batch. No other
// command changes a meta.MirrorState, apart from those that create or delete the topic or the mirror.
type ChangeMirrorState struct {
	Mirror string
	Event  meta.MirrorEvent
	Topics []ChangedTopic
	Notes  []meta.NoteChange
}

// ChangedTopic is a topic of a ChangeMirrorState.
type ChangedTopic struct {
	ID model.TopicID
	// Ends has each partition's MirroredLog.End, for a topic that becomes writable. If it is nil, the stored values stay.
	Ends []model.Offset
	// SourceID and SourceEpoch are as MirrorTopic's ID and SourceEpoch, for a writable topic that a reversal receives.
	SourceID    model.TopicID
	SourceEpoch model.LeaderEpoch
}

// Name implements Command.
func (ChangeMirrorState) Name() string { return "ChangeMirrorState" }

// Decide implements Command.
func (c ChangeMirrorState) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	m, err := findMirror(image, c.Mirror)
	if err != nil {
		return nil, nil, err
	}
	var records []meta.Record
	var transitions []meta.MirrorTransition
	for _, item := range c.Topics {
		t := image.Topics.ByID(item.ID)
		from := m.StateOf(t)
		to, allowed := from.After(c.Event)
		switch {
		case t == nil || isInternal(t.Name):
			return nil, nil, wire.Errorf(kerr.UnknownTopicID, "the topic with the id %s has been deleted, or is internal", item.ID)
		case from == meta.StateOutside && !mayJoin(image.StateOf(t), c.Event):
			return nil, nil, wire.Errorf(kerr.InvalidRequest, "topic %q belongs to mirror %q", t.Name, t.Mirror.Name)
		case !allowed:
			return nil, nil, wire.Errorf(kerr.InvalidRequest, "topic %q is in the state %q, which does not allow the step %q; "+
				"see %s", t.Name, from, c.Event, printable.Command("chronik mirror status %s", m.Name))
		case to == from:
			continue
		case item.Ends != nil && len(item.Ends) != len(t.Partitions):
			return nil, nil, wire.Errorf(kerr.InvalidPartitions, "topic %q has %d partitions by now; try again", t.Name, len(t.Partitions))
		}
		transitions = append(transitions, meta.MirrorTransition{Topic: t, To: to})
		records = append(records, item.records(m, t, to, model.TimestampOf(env.Now))...)
	}
	if len(transitions) == 0 && len(c.Topics) > 0 { // a repetition
		return NoteMirror{Mirror: m.Name, Notes: c.Notes}.Decide(image, env)
	}
	notes, result, err := NoteMirror{Mirror: m.Name, Notes: append(m.NotesAfter(c.Event, transitions), c.Notes...)}.Decide(image, env)
	if err != nil {
		return nil, nil, err
	}
	return append(records, notes...), result, nil
}

// mayJoin reports whether an event may take a topic that has the given state in another mirror. Only the old side of a
// reversal does so, with a topic that is really writable.
func mayJoin(elsewhere meta.MirrorState, e meta.MirrorEvent) bool {
	writable := elsewhere.Phase() == model.MirrorPromoted && !elsewhere.InDrill()
	return elsewhere == meta.StateOutside || e == meta.EventReceive && writable
}

// records returns the records that give a topic the phase of its new state, and its partitions the matching ends.
func (item ChangedTopic) records(m *meta.Mirror, t *meta.Topic, to meta.MirrorState, now model.Timestamp) (records []meta.Record) {
	record := &meta.TopicMirrorRecord{Topic: t.ID}
	if t.Mirror != nil {
		record = t.Mirror.Record(t.ID)
	}
	received := to == meta.StateReceiving && !t.ReadOnly()
	if received {
		record.SourceID = item.SourceID
	}
	if record.Mirror != m.Name || record.Phase != to.Phase() {
		record.Mirror, record.Phase, record.Since = m.Name, to.Phase(), now
		records = append(records, record)
	}
	for p := range model.Partition(len(t.Partitions)) {
		log := *t.MirroredOf(p)
		switch {
		case received:
			log = model.MirroredLog{Cut: log.Cut, Floor: t.Partitions[p].LeaderEpoch + 1}
			stayAhead(&log, log.Floor, item.SourceEpoch)
		case to.Phase() == model.MirrorFollowing || to == meta.StatePromoting:
			log.End = 0
		case item.Ends != nil:
			log.End, log.Halt, log.SkipGap = item.Ends[p], "", false
		}
		if !log.Equal(t.MirroredOf(p)) {
			records = append(records, &meta.MirroredLogRecord{Topic: t.ID, Index: p, Log: log})
		}
	}
	return records
}

// CheckNoDrill returns an error if a topic is in a drill. The end of a drill undoes writes and commits, and nothing else,
// so the topic must keep its records, settings and partitions.
func CheckNoDrill(image *meta.Image, t *meta.Topic) *wire.Error {
	if !image.StateOf(t).InDrill() {
		return nil
	}
	return wire.Errorf(kerr.PolicyViolation, "%s is in a drill of mirror %s, and only takes writes; %s ends it",
		t.Name, t.Mirror.Name, printable.Command("chronik mirror drill end %s", t.Mirror.Name))
}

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
	OwnID bool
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
		policies: NewPolicyCheck(image, env.Settings), settings: newTopicSettingsPool(image),
	}
	sameID := repeated(c.Topics, func(t MirrorTopic) model.TopicID { return t.ID })
	result := TopicsMirrored{Errors: make([]*wire.Error, len(c.Topics))}
	records := image.ForgetPurged(m)
	for i := range c.Topics {
		var of []meta.Record
		t := &c.Topics[i]
		duplicateID := !t.ID.IsZero() && sameID[t.ID]
		switch {
		case d.repeats[t.Name] || duplicateID:
			result.Errors[i] = wire.Errorf(kerr.InvalidRequest, "the name or the id of topic %q occurs twice", t.Name)
		case isInternal(t.Name):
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
	}, &meta.CopyIndexRecord{Topic: created.ID, CopyIndex: d.env.Index})
	return appendFloors(records, created.ID, 0, int(created.Partitions), t.SourceEpoch), nil
}

// extendMirrored returns the records that add missing partitions to one of the mirror's read-only topics.
func (d *topicCreation) extendMirrored(mirror string, t *MirrorTopic) ([]meta.Record, *wire.Error) {
	topic := d.image.Topics.ByName(t.Name)
	if !topic.MirroredBy(mirror) || !topic.ReadOnly() {
		return nil, wire.Errorf(kerr.TopicAlreadyExists,
			"this cluster has another topic %q: delete it, or exclude it from the mirror", t.Name)
	}
	have := len(topic.Partitions)
	if int(t.Partitions) <= have {
		return nil, nil
	}
	added, err := addPartitions(d.image, d.placer, d.policies, topic, &GrowTopic{Name: t.Name, Count: t.Partitions}, int32(d.room))
	if err != nil {
		return nil, err
	}
	d.room -= len(added)
	return appendFloors(added, topic.ID, have, int(t.Partitions), t.SourceEpoch), nil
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
