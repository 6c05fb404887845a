package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

// This file judges the topics that the source no longer shows. Nothing else does: the fetchers only keep trying.
//
// Invariant: a copy is never destroyed because the source lacks its topic. It halts. Only if the source has deleted the topic
// and created another is the copy soft-deleted, and only if it can be undeleted.

// absence has the facts about one partition of a copy.
type absence struct {
	was  model.HaltCause
	seen site.Sighting
	// hasID is true if the source has topic ids, and selected if the mirror would copy a new topic of this name.
	hasID, selected bool
	// emptied is true if the source may have restarted, and has no trace of the topics that it had.
	emptied bool
}

// cause returns the partition's next cause.
func (a absence) cause() model.HaltCause {
	gone := a.was == model.HaltDeleted || a.was == model.HaltRecreated
	switch {
	case a.seen == site.Unanswered, a.seen == site.SameTopic && !a.was.Absent():
		return a.was
	case a.seen == site.SameTopic && a.hasID:
		return model.NotHalted
	case a.seen == site.SameTopic && !gone, a.was == model.HaltEmptied:
		return a.was
	case a.was.Lost():
		return a.was // the copy has the only records of an accident
	case a.seen == site.Denied && !gone && a.was != model.NotHalted:
		return a.was
	case a.seen == site.Denied && !gone:
		return model.HaltHidden
	case a.emptied && a.was != model.HaltDeleted: // release 0.5 halts a refilled source's topics as recreated
		return model.HaltEmptied
	case a.seen == site.UnknownTopic, a.seen == site.Denied, !a.selected:
		return model.HaltDeleted
	}
	return model.HaltRecreated
}

// haltAbsent halts the copies of topics that the source no longer shows, and lets those follow again that are back. unbroken
// says that the source has not restarted since f.described. Only the loop's connections can tell that, so a job leaves a source
// without any of its topics to the loop. It fails meanwhile: a topic that it created would hide the accident from the loop.
func (f *Follower) haltAbsent(ctx context.Context, m *site.Mirror, d *site.Description, unbroken bool) error {
	copies := m.Topics(model.MirrorFollowing)
	isListed := func(t *meta.Topic) bool {
		theirs, listed := d.Topics[t.Name]
		return listed && theirs.Sighting(t) == site.SameTopic
	}
	doubtful := slices.DeleteFunc(slices.Clone(copies), func(t *meta.Topic) bool {
		theirs, listed := d.Topics[t.Name]
		settled := t.HaltedBy(model.HaltEmptied) || t.DeletedAtSource() && (!listed || !m.Filter.Topic(theirs))
		return settled || isListed(t)
	})
	seen, err := m.Sight(ctx, doubtful)
	intact := unbroken || len(doubtful) == 0 || slices.ContainsFunc(copies, isListed)
	if err == nil && !intact {
		intact, err = f.hasKeptItsDisks(ctx, m, d, copies)
	}
	if err != nil {
		return err
	}
	if !intact && m != f.loop.Load() && slices.ContainsFunc(doubtful, func(t *meta.Topic) bool { return !t.DeletedAtSource() }) {
		return errors.New("the source has none of its former topics, and the mirror's next round finds out why; try again then")
	}
	var changes []controller.MirroredLogChange
	states := sync.OnceValue(func() map[fetch.ID]fetch.State { return m.Leaders.Report(ctx, m.Name) })
	for _, t := range copies {
		a := absence{
			seen: seen[t.Name], hasID: !t.Mirror.SourceID.IsZero(), selected: m.Filter.Topic(site.Topic{Name: t.Name}), emptied: !intact,
		}
		if _, listed := d.Topics[t.Name]; isListed(t) {
			a.seen = site.SameTopic
		} else if !listed && a.seen == site.SameTopic {
			continue // the brokers disagree
		}
		halt := ""
		for p := range model.Partition(len(t.Partitions)) {
			a.was = t.MirroredOf(p).Cause()
			if a.cause() != a.was {
				halt = rules.Names{Mirror: m.Name, Topic: t.Name}.Absent(a.cause())
				if a.cause() == model.HaltDeleted {
					if s := states()[fetch.ID{Topic: t.ID, Partition: p}]; s.SourceEnd > s.End {
						halt = rules.WithEndAtDeletion(halt, s.SourceEnd)
					}
				}
				changes = append(changes, controller.MirroredLogChange{Topic: t.ID, Partition: p, Halt: new(halt)})
			}
		}
		if halt != "" {
			m.Logger.Warn("A topic is no longer mirrored", "topic", t.Name, "reason", halt)
		}
	}
	if err := m.AlterLogs(ctx, changes); err != nil {
		return err
	}
	f.described = d.Topics
	return nil
}

// hasKeptItsDisks reports whether the source still has a topic of its last listing, or has soft-deleted the topic of one of the
// copies. Its cluster id, directory ids and quorum epoch are no evidence: a deployment often gives new disks the same ones.
func (f *Follower) hasKeptItsDisks(ctx context.Context, m *site.Mirror, d *site.Description, copies []*meta.Topic) (bool, error) {
	for name, was := range f.described {
		if still, ok := d.Topics[name]; ok && still.ID == was.ID {
			return true, nil
		}
	}
	deleted, err := client.SoftDeletedTopics(ctx, m)
	if errors.Is(err, client.ErrNoSoftDeletion) || site.Refused(err) {
		err = nil
	}
	return slices.ContainsFunc(deleted, func(theirs model.SoftDeletedTopic) bool {
		return slices.ContainsFunc(copies, func(t *meta.Topic) bool { return t.Mirror.SourceID.String() == theirs.ID })
	}), err
}

// setAsideRecreated soft-deletes the copies of topics that the source has recreated. It undeletes such a copy if the source has
// undeleted its topic. It returns the topics that stay uncopied.
func setAsideRecreated(ctx context.Context, m *site.Mirror, d *site.Description) (skipped leftOut) {
	submit := func(name string, command controller.Command) (done bool) {
		_, err := m.Submit(ctx, command)
		if err != nil {
			skipped = append(skipped, leftOutTopic(name, "the source has recreated it, and "+err.Error()))
		}
		return err == nil
	}
	for _, t := range m.Topics(model.MirrorFollowing) {
		if t.HaltedBy(model.HaltRecreated) && submit(t.Name, controller.SetAsideCopy{Topic: t.ID}) {
			m.Logger.Warn("The source has recreated a topic; its old copy is soft-deleted", "topic", t.Name)
		}
	}
	for _, t := range setAside(m.Image(), m.Name) {
		isBack := !t.Mirror.SourceID.IsZero() && d.Topics[t.Name].ID == t.Mirror.SourceID && m.Image().Topics.ByName(t.Name) == nil
		if isBack && submit(t.Name, controller.UndeleteTopic{Topic: t.Name, ID: t.ID}) {
			m.Logger.Warn("The source has undeleted a topic; so is its copy", "topic", t.Name)
		}
	}
	return skipped
}

func setAside(image *meta.Image, mirror string) []*meta.SoftDeletedTopic {
	return slices.DeleteFunc(image.SoftDeleted.Sorted(), func(t *meta.SoftDeletedTopic) bool {
		return !t.MirroredBy(mirror) || !t.HaltedBy(model.HaltRecreated)
	})
}

// SetAside lists the old copies of recreated topics that can still be undeleted.
func SetAside(image *meta.Image, mirror string) (all []loss.Entry) {
	for _, t := range setAside(image, mirror) {
		all = append(all, leftOutTopic(t.Name, fmt.Sprintf("the source has recreated it; the old copy, with the id %s, is kept until %s: "+
			"to get it back, exclude the topic from the mirror, delete the new copy, and run %s",
			t.ID, controller.PurgeTime(image, t).Time().UTC().Format(time.RFC3339),
			printable.Command("chronik topic undelete %s --id %s", t.Name, t.ID))))
	}
	return all
}

func leftOutTopic(name, reason string) loss.Entry {
	return loss.Entry{Kind: "topic", Name: name, Reason: reason}
}
