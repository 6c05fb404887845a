package site

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Log is a partition of this cluster, with its mirror metadata.
type Log struct {
	*model.MirroredLog
	Topic     *meta.Topic
	Partition model.Partition
	ID        fetch.ID
	Name      model.TopicPartition
}

// Logs yields the partitions of topics, in order.
func Logs(topics ...*meta.Topic) iter.Seq[Log] {
	return func(yield func(Log) bool) {
		for _, t := range topics {
			for p := range model.Partition(len(t.Partitions)) {
				if !yield(Log{t.MirroredOf(p), t, p, fetch.ID{Topic: t.ID, Partition: p}, model.TopicPartition{Topic: t.Name, Partition: p}}) {
					return
				}
			}
		}
	}
}

// Selected returns the mirror's topics that are in one of the phases and have one of the names, sorted by name. No names
// means all topics.
func (m *Mirror) Selected(names []string, phases ...model.MirrorPhase) []*meta.Topic {
	return slices.DeleteFunc(m.Topics(phases...), func(t *meta.Topic) bool { return len(names) > 0 && !slices.Contains(names, t.Name) })
}

// Named returns the named topics in any phase, in the order of the names. It fails if one is not the mirror's.
func (m *Mirror) Named(names []string) (topics []*meta.Topic, _ error) {
	for _, name := range names {
		t := m.Image().Topics.ByName(name)
		if t == nil || !t.MirroredBy(m.Name) {
			return nil, wire.Errorf(kerr.InvalidRequest,
				"mirror %s has no topic %.250q; %s lists its topics, and those that it leaves out",
				m.Name, name, printable.Command("chronik mirror status %s", m.Name))
		}
		topics = append(topics, t)
	}
	return topics, nil
}

// Await repeats check until it returns nil or a retry.Permanent error, the patience is used up, or ctx ends. It returns the
// last error of check, which says what was waited for. A check that is running when the patience ends is not interrupted.
func Await(ctx context.Context, patience time.Duration, check func() error) error {
	began := time.Now()
	pauses := retry.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond, Factor: 1.1}
	return pauses.Do(ctx, func(error) bool { return time.Since(began) <= patience }, check)
}

// In reports whether a topic, which may be nil, belongs to a mirror and is in one of the phases.
func In(t *meta.Topic, mirror string, phases ...model.MirrorPhase) bool {
	return t != nil && t.MirroredBy(mirror) && slices.Contains(phases, t.Mirror.Phase)
}

// Topics returns the mirror's topics that are in one of the phases, sorted by name.
func (m *Mirror) Topics(phases ...model.MirrorPhase) []*meta.Topic {
	return slices.DeleteFunc(m.Image().Topics.OfMirror(m.Name), func(t *meta.Topic) bool { return !In(t, m.Name, phases...) })
}

// Partitions returns the partitions of topics, in order.
func Partitions(topics []*meta.Topic) (all []model.TopicPartition) {
	for l := range Logs(topics...) {
		all = append(all, l.Name)
	}
	return all
}

// AlterLogs changes the mirror metadata of partitions, regardless of which node leads them. It returns the error of the
// first rejected change.
func (m *Mirror) AlterLogs(ctx context.Context, changes []controller.MirroredLogChange) error {
	if len(changes) == 0 {
		return nil
	}
	result, err := m.Submit(ctx, controller.AlterMirroredLogs{Node: model.NoNode, Changes: changes})
	if err != nil {
		return err
	}
	if refusal := cmp.Or(result.(controller.TopicsMirrored).Errors...); refusal != nil {
		return refusal
	}
	return nil
}

// sumsWaitMax is how long a promotion waits for the group coordinators to get note.SumsAtPromotion.
const sumsWaitMax = 2 * time.Second

// SpareNoteBytes returns the room for notes that only add to warnings. The rest is for those that a mirror cannot do without.
func SpareNoteBytes(mirror *meta.Mirror) int {
	return controller.MirrorNotesBytesMax/4 - controller.MirrorNotesBytes(mirror)
}

// InState returns a mirror's topics that are in one of the states, sorted by name.
func InState(image *meta.Image, mirror string, states ...meta.MirrorState) []*meta.Topic {
	return slices.DeleteFunc(image.Topics.OfMirror(mirror), func(t *meta.Topic) bool { return !image.StateOf(t).In(states...) })
}

// InState returns the mirror's topics that are in one of the states, sorted by name.
func (m *Mirror) InState(states ...meta.MirrorState) []*meta.Topic {
	return InState(m.Image(), m.Name, states...)
}

// Names returns the names of topics.
func Names(topics []*meta.Topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// FullyPromoted reports whether the mirror was promoted, and has no topic left that follows, is held, or is to be
// mirrored anew. Such a mirror copies nothing.
func (m *Mirror) FullyPromoted() bool {
	return len(m.Topics(model.MirrorFollowing, model.MirrorHeld)) == 0 && m.Meta().AnyPromoted() && !awaitsReturned(m.Image(), m.Meta())
}

// Note changes the mirror's notes atomically. No command is submitted if nothing changes.
func (m *Mirror) Note(ctx context.Context, changes ...note.Change) error {
	if !note.Alters(m.Meta(), changes) {
		return nil
	}
	_, err := m.Submit(ctx, controller.NoteMirror{Mirror: m.Name, Notes: changes})
	return err
}

// Change applies an event to topics, and changes notes, all atomically.
func (m *Mirror) Change(ctx context.Context, e meta.MirrorEvent, topics []*meta.Topic, notes ...note.Change) error {
	if len(topics) == 0 {
		return m.Note(ctx, notes...)
	}
	return m.change(ctx, e, topics, nil, notes)
}

// MakeWritable is Change for an event that ends a hold in favour of this cluster, and also notes what a reversal will
// need. ends has the offsets at which the source's records end; if it is nil, the stored ones stay.
func (m *Mirror) MakeWritable(ctx context.Context, e meta.MirrorEvent, topics []*meta.Topic, ends Offsets, notes ...note.Change) error {
	if !m.Meta().AnyPromoted() {
		notes = append(notes, note.OwnTopics.Set(m.OtherTopics()))
	}
	return m.change(ctx, e, topics, ends, append(notes, m.sumsNotes(ctx, topics)...))
}

// OtherTopics returns this cluster's topics that are neither internal nor the mirror's.
func (m *Mirror) OtherTopics() (ids []model.TopicID) {
	for t := range m.Image().Topics.All() {
		if !t.Internal && !t.MirroredBy(m.Name) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

func (m *Mirror) change(ctx context.Context, e meta.MirrorEvent, topics []*meta.Topic, ends Offsets, notes []note.Change) error {
	command := controller.ChangeMirrorState{Mirror: m.Name, Event: e, Topics: make([]controller.ChangedTopic, len(topics)), Notes: notes}
	for i, t := range topics {
		command.Topics[i].ID = t.ID
		for p := 0; ends != nil && p < len(t.Partitions); p++ {
			command.Topics[i].Ends = append(command.Topics[i].Ends, ends[model.TopicPartition{Topic: t.Name, Partition: model.Partition(p)}])
		}
	}
	_, err := m.Submit(ctx, command)
	return err
}

// sumsNotes returns the changes of note.SumsAtPromotion for those topics that are held. It never fails a promotion: if the
// coordinators do not answer, or the notes have no room, the sums are not known.
func (m *Mirror) sumsNotes(ctx context.Context, topics []*meta.Topic) (changes []note.Change) {
	sums := make(map[string]map[string]int64)
	for _, t := range topics {
		if In(m.Image().Topics.ByID(t.ID), m.Name, model.MirrorHeld) {
			sums[t.Name] = make(map[string]int64)
			changes = append(changes, note.SumsAtPromotion.Remove(t.Name))
		}
	}
	if len(sums) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sumsWaitMax)
	defer cancel()
	stored, err := m.Groups.readAll(ctx, m.Name, model.MirrorHeld)
	if err != nil {
		return changes
	}
	for at, c := range Each(stored.Offsets, stored.ShareStarts) {
		switch groups := sums[at.Topic]; {
		case groups == nil:
		case c.Here || groups[at.Group] < 0:
			groups[at.Group] = -1
		default:
			groups[at.Group] += int64(c.Offset)
		}
	}
	room := SpareNoteBytes(m.Meta())
	for topic, groups := range sums {
		change := note.SumsAtPromotion.Set(topic, groups)
		room -= len(topic) + len(change.Value)
		if room >= 0 {
			changes = append(changes, change)
		}
	}
	return changes
}

// OwnTopics returns the existing topics that this cluster had of its own at the mirror's first promotion. known is false
// if the mirror has no record of them.
func OwnTopics(image *meta.Image, mirror *meta.Mirror) (names []string, known bool) {
	ids := note.OwnTopics.Of(mirror)
	for _, id := range ids {
		if t := image.Topics.ByID(id); t != nil {
			names = append(names, t.Name)
		}
	}
	return names, ids != nil
}

// RaiseStarts raises the starts of held logs, which have the given ends, to the source's, as far as the copy
// follows them. A following log lags in this, because it keeps the records of the mirror's checkpoint. Once the topic is
// writable, nothing would delete the records that the source has deleted since.
func (m *Mirror) RaiseStarts(ctx context.Context, topics []*meta.Topic, starts, ends Offsets) error {
	mirror := m.Meta()
	var changes []controller.MirroredLogChange
	for l := range Logs(topics...) {
		if start := min(mirror.FollowedStart(l.Topic.Name, l.MirroredLog, starts[l.Name]), ends[l.Name]); start > l.Topic.StartOf(l.Partition) {
			changes = append(changes, controller.MirroredLogChange{Topic: l.Topic.ID, Partition: l.Partition, Start: start})
		}
	}
	return m.AlterLogs(ctx, changes)
}

// WayBackOf returns the record of a promoted or closed topic's reversal to Kafka, or nil if it has had none since its
// promotion.
func WayBackOf(mirror *meta.Mirror, t *meta.Topic) *note.WayBack {
	w := note.WayBacks.Of(mirror, t.Name)
	if w == nil || !In(t, mirror.Name, model.MirrorPromoted, model.MirrorClosed) || w.Promotion != t.Promotion() {
		return nil
	}
	w.Copying = mirror.StateOf(t).In(meta.StateReversing, meta.StateClosed)
	return w
}

// MovedAgain reports whether a topic's latest reversal to Kafka belongs to an earlier promotion.
func MovedAgain(mirror *meta.Mirror, t *meta.Topic) bool {
	return note.WayBacks.Of(mirror, t.Name) != nil && WayBackOf(mirror, t) == nil
}

// WayBackNotes returns the changes that store a record for each of the topics.
func WayBackNotes(topics []*meta.Topic, records []*note.WayBack) (changes []note.Change) {
	for i, t := range topics {
		records[i].Promotion = t.Promotion()
		changes = append(changes, note.WayBacks.Set(t.Name, records[i]))
	}
	return changes
}

// WasReturned reports whether a topic with this name has gone back to Kafka, and has not been promoted since.
func WasReturned(mirror *meta.Mirror, topic string) bool {
	return note.WayBacks.Of(mirror, topic) != nil && !mirror.WasPromoted(topic)
}

// awaitsReturned reports whether a returned topic has been deleted here, and so is to be mirrored anew.
func awaitsReturned(image *meta.Image, mirror *meta.Mirror) bool {
	for topic := range note.WayBacks.All(mirror) {
		if !mirror.WasPromoted(topic) && image.Topics.ByName(topic) == nil {
			return true
		}
	}
	return false
}

// SourceEnds returns, for each partition of a promoted or closed topic, the offset at the source beyond which the records
// are neither from before the promotion, nor copies that a reversal has made.
func SourceEnds(mirror *meta.Mirror, t *meta.Topic) []model.Offset {
	ends := make([]model.Offset, len(t.Partitions))
	for p := range ends {
		ends[p] = t.MirroredOf(model.Partition(p)).End
	}
	if w := WayBackOf(mirror, t); w != nil {
		copy(ends, w.Ends)
	}
	return ends
}
