package follow

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/site"
)

// firstStartsWait limits how long a partition without a leader at the source delays the creation of topics.
const firstStartsWait = 5 * time.Second

// firstStarts returns the changes of the mirror's notes that say where the source's logs start before their partitions
// are created here. A leader reports any gap beyond that, also in a copy that is still empty. A start that the source
// does not tell counts as 0. A note is removed once the local logs have reached its starts.
func firstStarts(ctx context.Context, m *site.Mirror, wanted []controller.MirrorTopic) map[string]string {
	image := m.Image()
	stored := m.Meta().Notes
	notes := make(map[string]string)
	for key, note := range stored {
		name, ok := strings.CutPrefix(key, rules.FirstStartsNote)
		if ok && reachedStarts(image.Topics.ByName(name), note) {
			notes[key] = ""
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
		key := rules.FirstStartsNote + t.Name
		starts := make([]model.Offset, t.Partitions)
		existing := partitionsOf(image.Topics.ByName(t.Name))
		for p := range model.Partition(t.Partitions) {
			starts[p] = found[model.TopicPartition{Topic: t.Name, Partition: p}]
			if p < existing {
				starts[p] = rules.FirstStart(stored[key], p)
			}
		}
		notes[key] = ""
		if slices.ContainsFunc(starts, func(start model.Offset) bool { return start > 0 }) {
			notes[key] = strings.Trim(fmt.Sprint(starts), "[]")
		}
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

// reachedStarts reports whether no partition of a topic, which may be nil, starts below its entry in a note.
func reachedStarts(t *meta.Topic, note string) bool {
	for p := range partitionsOf(t) {
		if t.StartOf(p) < rules.FirstStart(note, p) {
			return false
		}
	}
	return true
}
