package watch

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

const (
	// commitWarningsMax bounds the warnings about groups that have committed at the source.
	commitWarningsMax = 100
	// unknownSum stands for a sum of offsets that could not be read.
	unknownSum = -1
)

// commits is what is known about the source's groups in a promoted topic. It is immutable.
type commits struct {
	// first has each group's sum when this controller first saw it. It is nil before the first check.
	first map[string]int64
	// late has the groups that have committed at the source since the promotion.
	late map[string]bool
}

// position is where a group is in a topic at the source.
type position struct {
	// sum adds up its offsets. copyable does so after lowering each to the log's end, as the mirror does when it copies them.
	sum, copyable int64
	// ran is set if the group had moved before the topic, and has gone on since.
	ran bool
}

// after returns what is known after a check. atPromotion is the value of note.SumsAtPromotion. The groups in failed have
// incomplete positions, or none.
//
// The sums at the promotion outlive a controller, but can be unknown, and miss a group that goes back. The first sums make
// up for that.
func (c commits) after(atPromotion map[string]int64, now map[string]position, failed map[string]error) commits {
	next := commits{first: make(map[string]int64), late: make(map[string]bool)}
	for id := range failed {
		if first, seen := c.first[id]; seen {
			next.first[id], next.late[id] = first, c.late[id]
		} else if c.first == nil {
			next.first[id] = unknownSum
		}
	}
	for id, p := range now {
		ahead := atPromotion != nil && atPromotion[id] >= 0 && p.copyable > atPromotion[id]
		if failed[id] != nil {
			next.late[id] = c.late[id] || ahead
			continue
		}
		next.first[id] = c.first[id]
		if c.first == nil || c.first[id] == unknownSum {
			next.first[id] = p.sum
		}
		next.late[id] = ahead || p.ran || p.sum != next.first[id]
	}
	return next
}

// sourceGroups has the positions of the source's groups, by topic and group, and the groups whose positions are incomplete.
type sourceGroups struct {
	positions map[string]map[string]position
	failed    map[string]error
}

// lookForCommits asks the source for its groups' positions in the topics that were seen. It returns nil if the source does not
// list its groups. Release 0.6 notes no sums of share groups at a promotion, so theirs count as not copyable.
func lookForCommits(ctx context.Context, m *site.Mirror, mirror *meta.Mirror, seen map[string]sighting) *sourceGroups {
	listed, err := m.ListGroups(ctx)
	if err != nil {
		return nil
	}
	found, failed := m.ReadGroups(ctx, listed)
	copyable := make(site.OffsetSums)
	for at, c := range site.Each(found.Offsets) {
		if ends := seen[at.Topic].ends; int(at.Partition) < len(ends) {
			copyable[site.GroupTopic{Group: at.Group, Topic: at.Topic}] += int64(max(min(c.Offset, ends[at.Partition]), 0))
		}
	}
	positions := make(map[string]map[string]position, len(seen))
	for topic := range seen {
		positions[topic] = make(map[string]position)
	}
	for key, sum := range site.SumsOf(found.Offsets, found.ShareStarts) {
		if groups := positions[key.Topic]; groups != nil {
			groups[key.Group] = position{sum: sum, copyable: copyable[key], ran: site.RanAtSource(mirror, key, sum)}
		}
	}
	return &sourceGroups{positions, failed}
}

// commitWarnings returns a warning for each group that has committed at the source in promoted topics.
func (c *check) commitWarnings(image *meta.Image, mirror *meta.Mirror) (warnings []mirrorjob.Condition) {
	topics := make(map[string][]string)
	for _, t := range site.InState(image, mirror.Name, meta.StatePromoted) {
		found, _ := c.findingOf(mirror, t)
		for id, late := range found.commits.late {
			if late {
				topics[id] = append(topics[id], t.Name)
			}
		}
	}
	ids := slices.Sorted(maps.Keys(topics))
	for _, id := range ids[:min(len(ids), commitWarningsMax)] {
		warnings = append(warnings, mirrorjob.Condition{Kind: "group", Text: fmt.Sprintf(
			"group %q has commits at the source that are not copied, in topics that are promoted (%d, such as %s), and may read those "+
				"records again here: stop it there, correct its offsets here with chronik group seek, and end this warning with "+
				"%s; if it is to stay there, add it to the mirror's --exclude-groups",
			id, len(topics[id]), topics[id][0],
			printable.Command("chronik group delete %s --topic %s --brokers %s", id, topics[id][0], printable.List(mirror.Spec.Source...)))})
	}
	return warnings
}
