package follow

import (
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// groupWarningsMax bounds the warnings about groups that run on both sides.
const groupWarningsMax = 100

// copiedGroups remembers the source's positions from which offsets were last copied. A move is only noticed in the round
// after the commit here, when the source may have gone on already. A new controller starts without this, and compares
// with the first position that it sees.
type copiedGroups struct {
	positions site.OffsetSums
	// topics has the topics of the last round that read all groups. A group without a position had no offsets in them.
	topics map[string]bool
}

// advance takes in the source's positions of one round, in which the skipped groups were not written. It returns those
// that have moved to this cluster, and the positions that they had before.
func (c *copiedGroups) advance(mirror *meta.Mirror, now site.OffsetSums, skipped map[string]string) (moved, before site.OffsetSums) {
	moved = make(site.OffsetSums)
	before = make(site.OffsetSums)
	if c.positions == nil || len(c.positions) > 2*len(now)+positionsSpare { // forget groups that the source has deleted
		*c = copiedGroups{positions: make(site.OffsetSums, len(now))}
	}
	for key, position := range now {
		last, known := c.positions[key]
		switch {
		case site.HasMoved(mirror, key.Group, key.Topic):
			moved[key] = position
			before[key] = position
			if known || c.topics[key.Topic] {
				before[key] = last
			}
		case !known || skipped[key.Group] == "":
			c.positions[key] = position
		}
	}
	return moved, before
}

// positionsSpare is how many stale positions are kept in any case, so that a round in which the source does not answer
// forgets nothing.
const positionsSpare = 10_000

// GroupWarnings returns a warning for each group that has moved here in a following topic, and has gone on at the source.
func (f Findings) GroupWarnings(image *meta.Image, mirror *meta.Mirror) (warnings []mirrorjob.Condition) {
	for _, key := range slices.SortedFunc(maps.Keys(f.moved), site.GroupTopic.Compare) {
		follows := site.In(image.Topics.ByName(key.Topic), mirror.Name, model.MirrorFollowing)
		if follows && site.RanAtSource(mirror, key, f.moved[key]) && len(warnings) < groupWarningsMax {
			warnings = append(warnings, mirrorjob.Condition{Kind: "group", Text: fmt.Sprintf(
				"group %q has moved here in topic %s, but has committed at the source since, which is not copied: "+
					"copy its offsets again with chronik mirror resume %s --groups %[1]q --topics %[2]s, or stop it at the source "+
					"and keep the offsets here with chronik mirror promote %[3]s --groups %[1]q --topics %[2]s --accept %[4]q",
				key.Group, key.Topic, mirror.Name, "group:"+key.Group)})
		}
	}
	return warnings
}
