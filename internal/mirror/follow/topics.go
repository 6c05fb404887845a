package follow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
)

// partitionsPerCommand keeps a command below the controller's limit.
const partitionsPerCommand = 2000

// describe lists the source's topics, and halts the copies of those that it no longer shows.
func (f *Follower) describe(ctx context.Context, m *site.Mirror) (d *site.Description, err error) {
	loop, breaks := f.loop.Load(), m.Breaks()
	if m == loop {
		d, err = m.DescribeRecent(ctx)
	} else {
		d, err = m.DescribeOwn(ctx)
		if loop != nil {
			loop.Outdate() // or it would undo what follows from d
		}
	}
	if err != nil {
		return nil, err
	}
	if err := alignHistories(ctx, m); err != nil {
		return nil, err
	}
	if err := f.haltAbsent(ctx, m, d, f.link == link{m, m.Breaks()}); err != nil {
		return nil, fmt.Errorf("halt topics that the source no longer shows: %w", err)
	}
	if m == loop {
		f.link = link{m, breaks}
	}
	return d, nil
}

// link identifies a time without a broken connection to the source.
type link struct {
	mirror *site.Mirror
	breaks int64
}

// syncTopics returns the step that halts topics which the source no longer shows, replaces recreated ones, and creates missing
// topics and partitions. Unless force is set, the step only halts while any topic is held, or once the mirror is fully promoted.
func (f *Follower) syncTopics(force bool) func(context.Context, *site.Mirror) (leftOut, error) {
	return func(ctx context.Context, m *site.Mirror) (leftOut, error) {
		d, err := f.describe(ctx, m)
		if err != nil {
			return nil, err
		}
		creates := func() bool { return force || !m.FullyPromoted() && len(m.Topics(model.MirrorHeld)) == 0 }
		var kept leftOut
		if creates() {
			kept = setAsideRecreated(ctx, m, d)
		}
		if err := copyErasures(ctx, m); err != nil {
			return nil, err
		}
		wanted, skipped := missingTopics(m, d)
		skipped = append(skipped, kept...)
		addInitialSettings(ctx, m, wanted)
		if err := m.Note(ctx, firstStarts(ctx, m, wanted)...); err != nil {
			return nil, fmt.Errorf("note where the source's logs start: %w", err)
		}
		for len(wanted) > 0 && creates() {
			n := 1
			partitions := wanted[0].Partitions
			for ; n < len(wanted) && partitions+wanted[n].Partitions <= partitionsPerCommand; n++ {
				partitions += wanted[n].Partitions
			}
			result, err := m.Submit(ctx, controller.MirrorTopics{Mirror: m.Name, Topics: wanted[:n]})
			if err != nil {
				return nil, fmt.Errorf("create topics: %w", err)
			}
			for i, refused := range result.(controller.TopicsMirrored).Errors {
				if refused != nil {
					skipped = append(skipped, leftOutTopic(wanted[i].Name, refused.Message))
				}
			}
			wanted = wanted[n:]
		}
		return skipped, alignHistories(ctx, m)
	}
}

// missingTopics returns the source's topics that must be created or given more partitions here, and the matching topics
// that cannot be mirrored.
func missingTopics(m *site.Mirror, d *site.Description) (wanted []controller.MirrorTopic, skipped leftOut) {
	image := m.Image()
	mirror, replicasMin := m.Meta(), 0
	if IsPrimary(mirror) { // a standby may have fewer nodes
		replicasMin = int(m.Governing.In(image).ReplicationFactorBy(settings.DefaultFactor, image.Brokers.WithoutControllers().Len()))
	}
	for _, name := range slices.Sorted(maps.Keys(d.Topics)) {
		atSource := d.Topics[name]
		local := image.Topics.ByName(name)
		switch {
		case local != nil && local.MirroredBy(m.Name):
			if atSource.Partitions <= len(local.Partitions) || !isCopying(local, m.Name) || atSource.Replaces(local) {
				continue
			}
		case !m.Filter.Topic(atSource):
			continue
		case local != nil:
			skipped = append(skipped, leftOutTopic(name, "this cluster has another topic with this name: delete it, or exclude it from the mirror"))
			continue
		case mirror.WasPromoted(name):
			gone := leftOutTopic(name, "it was promoted, and then deleted here; only a new mirror copies it again")
			from := mirror.PromotedFrom(name)
			gone.Expected = from.IsZero() || from == atSource.ID // a new topic of that name is really missing
			skipped = append(skipped, gone)
			continue
		case atSource.Err != nil:
			skipped = append(skipped, leftOutTopic(name, "the source cannot describe it: "+atSource.Err.Error()))
			continue
		}
		factor := cmp.Or(int(mirror.Spec.ReplicationFactor), min(max(atSource.Replicas, replicasMin), image.Brokers.WithoutControllers().Len()), -1)
		wanted = append(wanted, controller.MirrorTopic{
			Name: name, ID: atSource.ID, Partitions: int32(atSource.Partitions), ReplicationFactor: int16(factor),
			SourceEpoch: atSource.Epoch, OwnID: site.WasReturned(mirror, name) || isDeletedOriginal(image, mirror, atSource.ID),
		})
	}
	return wanted, skipped
}

// isCopying reports whether a topic, which may be nil, follows its source and has a partition that is not halted. If
// all partitions are halted, the source's topic of that name may be a different one.
func isCopying(t *meta.Topic, mirror string) bool {
	runs := func(l site.Log) bool { return l.Halt == "" }
	return site.In(t, mirror, model.MirrorFollowing) && slices.ContainsFunc(slices.Collect(site.Logs(t)), runs)
}

// isDeletedOriginal reports whether a mirror that a reversal has made finds an id taken by a soft-deleted topic that was writable here.
func isDeletedOriginal(image *meta.Image, mirror *meta.Mirror, id model.TopicID) bool {
	t := image.SoftDeleted.ByID(id)
	return t != nil && !t.ReadOnly() && madeByReversal(mirror)
}

func madeByReversal(mirror *meta.Mirror) bool { return note.SourceSettings.Of(mirror) != nil }

// firstStartsWait limits how long a partition without a leader at the source delays the creation of topics.
const firstStartsWait = 5 * time.Second

// firstStarts returns the changes of the mirror's notes that say where the source's logs start before their partitions
// are created here. A leader reports any gap beyond that, also in a copy that is still empty. A start that the source
// does not tell counts as 0. A note is removed once the local logs have reached its starts.
func firstStarts(ctx context.Context, m *site.Mirror, wanted []controller.MirrorTopic) (notes []note.Change) {
	image := m.Image()
	for name, starts := range note.FirstStarts.All(m.Meta()) {
		if reachedStarts(image.Topics.ByName(name), starts) {
			notes = append(notes, note.FirstStarts.Remove(name))
		}
	}
	var added []model.TopicPartition
	for _, t := range wanted {
		for p := partitionsOf(image.Topics.ByName(t.Name)); p < model.Partition(t.Partitions); p++ {
			added = append(added, model.TopicPartition{Topic: t.Name, Partition: p})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, firstStartsWait)
	defer cancel()
	found, _ := m.Offsets(ctx, added, site.Start)
	for _, t := range wanted {
		starts := make([]model.Offset, t.Partitions)
		existing := partitionsOf(image.Topics.ByName(t.Name))
		copy(starts, note.FirstStarts.Of(m.Meta(), t.Name))
		for p := existing; p < model.Partition(t.Partitions); p++ {
			starts[p] = found[model.TopicPartition{Topic: t.Name, Partition: p}]
		}
		if !slices.ContainsFunc(starts, func(start model.Offset) bool { return start > 0 }) {
			starts = nil
		}
		notes = append(notes, note.FirstStarts.Set(t.Name, starts))
	}
	return notes
}

// partitionsOf counts the partitions of a topic, which may be nil.
func partitionsOf(t *meta.Topic) model.Partition {
	if t == nil {
		return 0
	}
	return model.Partition(len(t.Partitions))
}

// reachedStarts reports whether no partition of a topic, which may be nil, starts below its entry in starts.
func reachedStarts(t *meta.Topic, starts []model.Offset) bool {
	for p := range partitionsOf(t) {
		if t.StartOf(p) < rules.FirstStart(starts, p) {
			return false
		}
	}
	return true
}

// RefreshTopics compares the source's current topics with this cluster's, and updates the pending and left-out topics in
// status. It creates nothing, and does not contact the source once the mirror is fully promoted.
func RefreshTopics(ctx context.Context, m *site.Mirror, status *mirrorjob.MirrorStatus) error {
	if m.FullyPromoted() {
		return nil
	}
	d, err := m.DescribeOwn(ctx)
	if err != nil {
		return err
	}
	wanted, skipped := missingTopics(m, d)
	missing := make(map[string]bool)
	for _, t := range wanted {
		missing[t.Name] = true
	}
	// The status may be older than a topic's creation, so what it lacks is pending too.
	listed := make(map[string]mirrorjob.TopicStatus)
	for _, t := range status.Topics {
		listed[t.Name] = t
	}
	for _, t := range m.Image().Topics.OfMirror(m.Name) {
		theirs, exists := d.Topics[t.Name]
		other := t.DeletedAtSource() || theirs.Replaces(t)
		replaced := exists && other && m.Filter.Topic(theirs) && site.In(t, m.Name, model.MirrorFollowing)
		newer := t.Mirror.Phase == model.MirrorFollowing && listed[t.Name].Since.Before(t.Mirror.Since.Time())
		if replaced || newer || len(listed[t.Name].Partitions) < len(t.Partitions) {
			missing[t.Name] = true
		}
	}
	status.Pending = slices.Sorted(maps.Keys(missing))
	// Only the last round knows which of the wanted topics this cluster has refused.
	outdated := func(l loss.Entry) bool { return l.Kind == "topic" && !missing[l.Name] }
	status.LeftOut = append(slices.DeleteFunc(slices.Clone(status.LeftOut), outdated), skipped...)
	return nil
}
