package follow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
)

// Each side keeps its own settings. The old side of a first reversal is the primary, and that of the next is the standby again.
//
//   - Neither takes a value that is only the other's override.
//   - A reversal weakens none of a topic's loss.SideSettings, and changes neither its tiering nor its log starts. If following the source would,
//     the topic gets note.OwnHistory: it applies its retention itself, and follows the source's log start only as far as users have erased.
//   - The primary also takes no weaker value later, so all topics that it had get the note. Otherwise the standby is a mirror like any other.
//
// This side's operator ends that for a setting with --set or --unset.

// side has what decides which of the source's settings a topic takes.
type side struct {
	// overrides are this mirror's, and foreign those that the source had while it was the standby.
	overrides, foreign map[string]string
	// primary and had say that this cluster is the primary, and had the topic before the reversal.
	primary, had bool
	// guarded has the settings that the source may only strengthen, and released those that the operator has set or unset.
	guarded, released []string
}

// sideOf returns the side of a topic, which is nil if it is yet to be created.
func sideOf(image *meta.Image, mirror *meta.Mirror, t *meta.Topic) side {
	s := side{
		overrides: withLimits(mirror.Spec.Settings), foreign: withLimits(note.SourceSettings.Of(mirror)),
		primary: IsPrimary(mirror), released: note.Released.Of(mirror),
	}
	if t != nil {
		s.guarded = note.OwnHistory.Of(mirror, t.ID)
		s.had = s.guarded != nil || s.primary && image.CopyIndexOf(t) == 0 // release 0.6 has not noted all
	}
	return s
}

// IsPrimary reports whether a reversal has made a mirror, other than by giving a standby its mirror back.
func IsPrimary(mirror *meta.Mirror) bool { return madeByReversal(mirror) && !note.Standby.Of(mirror) }

// settings is settingsFor without the values that the side does not take. kept names those settings.
func (s side) settings(atSource site.Settings, local settings.Layers) (wanted, skipped map[string]string, kept []string) {
	wanted, skipped = settingsFor(atSource, local, s.overrides)
	if s.foreign == nil { // no reversal has made the mirror
		return wanted, skipped, nil
	}
	offered := maps.Clone(wanted)
	for _, theirs := range atSource {
		name := theirs.Name
		inherited := theirs.Source != kmsg.ConfigSourceDynamicTopicConfig && s.overrides[name] == "" && wanted[name] == theirs.Value
		if s.primary && inherited && !slices.Contains(s.released, name) && !loss.Stronger(name, theirs.Value, valueWith(local, nil, name)) {
			delete(wanted, name)
		}
	}
	either, inForce := maps.Clone(offered), atSource.Values()
	maps.Copy(either, local.Topic)
	for _, name := range slices.Sorted(maps.Keys(either)) {
		if _, known := settings.LookupTopic(name); !known || slices.Contains(s.released, name) {
			continue
		}
		if s.keeps(name, inForce[name], local, wanted) {
			keepCurrent(wanted, local, name)
		}
		ours, theirs := valueWith(local, wanted, name), valueWith(local, offered, name)
		if ours == theirs || equallyDurable(name, ours, theirs) {
			continue
		}
		kept = append(kept, name)
		skipped[name] = fmt.Sprintf("since the reversal this cluster keeps its own %s in force, and not %s; "+
			"chronik mirror update with --set or --unset ends that", ours, theirs)
		if slices.Contains(retentionSettings, name) && loss.Stronger(name, ours, theirs) {
			skipped[name] += ", and may delete records"
		}
	}
	return wanted, skipped, kept
}

// equallyDurable reports whether two values of a setting for durability have the same effect.
func equallyDurable(name, a, b string) bool {
	return slices.Contains(loss.DurabilitySettings(), name) && !loss.Stronger(name, a, b) && !loss.Stronger(name, b, a)
}

// keeps reports whether a topic's setting stays as it is, instead of becoming what is wanted. inForce is the source's value.
func (s side) keeps(name, inForce string, local settings.Layers, wanted map[string]string) bool {
	ours, theirs := valueWith(local, local.Topic, name), valueWith(local, wanted, name)
	_, isSet := wanted[name]
	_, overridden := s.overrides[name]
	_, foreign := s.foreign[name]
	durability := slices.Contains(loss.DurabilitySettings(), name)
	raised := isSet || durability && loss.Stronger(name, inForce, ours) // users may also unset a weak value
	switch {
	case !overridden && foreign && theirs == valueWith(local, s.foreign, name):
		return s.had || !slices.Contains(retentionSettings, name) || !loss.Stronger(name, theirs, ours) // a new copy keeps what the source does
	case isSet && ours == theirs:
		return s.primary && s.had // the source's topic was a copy, so it has this cluster's defaults as its own
	case raised && loss.Stronger(name, theirs, ours) && !loss.Stronger(name, ours, theirs), isSet && equallyDurable(name, ours, theirs):
		return false
	case !isTiering(name) && !slices.Contains(loss.SideSettings(), name):
		return false
	}
	return slices.Contains(s.guarded, name) || s.primary && (s.had || !overridden && durability)
}

// KeepHistory decides which of the topics that a reversal holds keep their own history, and records that. What the source does
// not tell counts as weaker. If its logs start beyond the points, the copies go on after the gaps.
func KeepHistory(ctx context.Context, m *site.Mirror, topics []*meta.Topic, points map[string][]model.Offset) error {
	erased, err := client.Erasures(ctx, m.Source)
	if err != nil {
		return fmt.Errorf("ask the promoted cluster what was erased: %w", err)
	}
	atSource, failed := m.KeptSettings(ctx, site.Names(topics))
	starts, unknown := m.Offsets(ctx, site.Partitions(topics), site.Start)
	image := m.Image()
	s := sideOf(image, m.Meta(), nil)
	s.had, s.released = true, nil
	notes := []note.Change{note.Released.Remove()}
	var changes []controller.MirroredLogChange
	var keeping []*meta.Topic
	for _, t := range topics {
		s.guarded = slices.AppendSeq(loss.SideSettings(), maps.Keys(atSource[t.Name].Values())) // with those for tiering
		_, _, own := s.settings(atSource[t.Name], m.Governing.OfTopic(image, t))
		if failed[t.Name] != nil {
			own = loss.SideSettings()
		}
		differs := s.primary || len(own) > 0 || m.Meta().Spec.OwnRetention() || unknown != nil
		gaps := make([]model.Offset, len(t.Partitions))
		for p := range model.Partition(len(t.Partitions)) {
			start := starts[model.TopicPartition{Topic: t.Name, Partition: p}]
			differs = differs || start > max(t.StartOf(p), erased[t.Name][p])
			if start > points[t.Name][p] {
				gaps[p] = start
				changes = append(changes, controller.MirroredLogChange{Topic: t.ID, Partition: p, SkipGap: new(true)})
			}
		}
		history := note.OwnHistory.Remove(t.ID)
		if differs {
			history = note.OwnHistory.Set(t.ID, own)
			keeping = append(keeping, t)
		}
		notes = append(notes, history, note.HistoryByName.Set(t.Name, differs), note.FirstStarts.Set(t.Name, gaps))
	}
	if err := m.Note(ctx, notes...); err != nil {
		return err
	}
	// The reversal's account has the erasures so far, so they apply even if the mirror follows no later ones.
	return cmp.Or(m.AlterLogs(ctx, changes), m.AlterLogs(ctx, erasures(erased, keeping)))
}

// WholeHistory returns the notes by which topics keep their own history with all its settings. It is for topics that cannot be
// compared with the source, which has deleted them, but may undelete them.
func WholeHistory(topics []*meta.Topic) (notes []note.Change) {
	for _, t := range topics {
		notes = append(notes, note.OwnHistory.Set(t.ID, loss.SideSettings()), note.HistoryByName.Set(t.Name, true))
	}
	return notes
}

// alignHistories forgets the histories of purged topics, and derives note.HistoryByName. It must run before a halted copy follows
// again, and after topics are created.
func alignHistories(ctx context.Context, m *site.Mirror) error {
	mirror := m.Meta()
	image := m.Image() // not older than the notes, so it has their topics
	var notes []note.Change
	keeps := map[string]bool{}
	for name := range note.HistoryByName.All(mirror) {
		keeps[name] = false
	}
	for id := range note.OwnHistory.All(mirror) {
		switch live, deleted := image.Topics.ByID(id), image.SoftDeleted.ByID(id); {
		case live != nil:
			keeps[live.Name] = true
		case deleted == nil:
			notes = append(notes, note.OwnHistory.Remove(id))
		case image.Topics.ByName(deleted.Name) == nil:
			keeps[deleted.Name] = true
		}
	}
	for name, wanted := range keeps {
		if wanted != note.HistoryByName.Of(mirror, name) {
			notes = append(notes, note.HistoryByName.Set(name, wanted))
		}
	}
	return noteAll(ctx, m, notes)
}

// copyErasures records what users have erased at the source in the topics that keep their own history. Their leaders then delete
// those records. A mirror whose overrides give it a retention follows no erasures, after a fail back as before.
func copyErasures(ctx context.Context, m *site.Mirror) error {
	mirror := m.Meta()
	topics := slices.DeleteFunc(m.Topics(model.MirrorFollowing), func(t *meta.Topic) bool {
		return note.OwnHistory.Of(mirror, t.ID) == nil || !isCopying(t, m.Name)
	})
	if len(topics) == 0 || mirror.Spec.OwnRetention() {
		return nil
	}
	erased, err := client.Erasures(ctx, m.Source)
	if err != nil {
		return fmt.Errorf("ask the source what was erased: %w", err)
	}
	return m.AlterLogs(ctx, erasures(erased, topics))
}

// erasures returns the changes that record what users have erased at the source.
func erasures(erased client.Erased, topics []*meta.Topic) (changes []controller.MirroredLogChange) {
	for l := range site.Logs(topics...) {
		if offset := erased[l.Topic.Name][l.Partition]; offset > l.Erased {
			changes = append(changes, controller.MirroredLogChange{Topic: l.Topic.ID, Partition: l.Partition, Erased: offset})
		}
	}
	return changes
}
