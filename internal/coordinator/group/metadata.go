package group

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/settings"
)

// Observe tells the machine of the newest metadata. Groups look at it when a member beats.
func (s *Groups) Observe(image *meta.Image) {
	if image != s.image {
		s.image, s.values = image, nil
	}
}

// settingsOf returns the settings in force for a group.
func (s *Groups) settingsOf(id string) *settings.GroupValues {
	if len(s.image.Configs.Of(meta.Resource{Type: meta.GroupResource, Name: id})) == 0 {
		id = "" // all groups without settings of their own share one entry
	}
	v := s.values[id]
	if v == nil {
		if s.values == nil {
			s.values = make(map[string]*settings.GroupValues)
		}
		v = new(s.image.GroupLayers(id, s.config.Node, s.config.Static).GroupValues())
		s.values[id] = v
	}
	return v
}

// shapes are the topics of a group by name, as they were at some time. They are kept to tell what
// has changed.
type shapes map[string]shape

type shape struct {
	id         model.TopicID
	partitions int
}

func (s *Groups) shapesOf(names iter.Seq[string]) shapes {
	all := make(shapes)
	for name := range names {
		if t := s.image.Topics.ByName(name); t != nil {
			all[name] = shape{t.ID, len(t.Partitions)}
		}
	}
	return all
}

// since names a difference from earlier shapes; false: there is none, or those are not known.
func (is shapes) since(was shapes) (history.Change, bool) {
	changed := func(cause history.Cause, format string, args ...any) (history.Change, bool) {
		return history.Change{Cause: cause, Detail: fmt.Sprintf(format, args...)}, true
	}
	if was == nil || maps.Equal(is, was) {
		return history.Change{Cause: history.TopicsChanged}, false
	}
	for _, name := range slices.Sorted(maps.Keys(is)) {
		switch now, before := is[name], was[name]; {
		case now.id != before.id:
			return changed(history.TopicsChanged, "topic %s is new", name)
		case now.partitions != before.partitions:
			return changed(history.PartitionsAdded, "topic %s has %d partitions, and had %d", name, now.partitions, before.partitions)
		}
	}
	gone := slices.DeleteFunc(slices.Sorted(maps.Keys(was)), func(name string) bool { return is[name] == was[name] })
	return changed(history.TopicsChanged, "topic %s is gone", gone[0])
}
