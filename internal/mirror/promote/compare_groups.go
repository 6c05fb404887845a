package promote

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
)

// comparison has the groups' offsets on both sides. It decides which groups would skip or repeat records here.
type comparison struct {
	source *snapshot
	local  *site.Local
	mirror *meta.Mirror
	// consumed has the topics that groups' members consume at the source.
	consumed map[site.GroupTopic]bool
	// skipped has the reasons for which groups were not written. It is nil if the offsets are yet to be written.
	skipped map[string]string
}

// difference is how a group's offsets in a topic differ from the source's.
type difference struct {
	// ahead and behind add up the distances in the partitions. missing counts the partitions without an offset here.
	ahead, behind, missing int64
}

func (d difference) String() string {
	var parts []string
	if d.ahead > 0 {
		parts = append(parts, fmt.Sprintf("skip up to %d records", d.ahead))
	}
	if d.behind > 0 {
		parts = append(parts, fmt.Sprintf("get up to %d records again", d.behind))
	}
	if d.missing > 0 {
		parts = append(parts, fmt.Sprintf("have no offset in %d partitions", d.missing))
	}
	return strings.Join(parts, " and ")
}

// differences compares each offset of the source with this cluster's.
func (c comparison) differences() map[site.GroupTopic]difference {
	all := make(map[site.GroupTopic]difference)
	for _, groups := range []site.GroupOffsets{c.source.groups.Offsets, c.source.groups.ShareStarts, c.source.groups.Moved} {
		for id, offsets := range groups {
			for p, theirs := range offsets {
				ours, exists := c.local.Offsets[id][p]
				if !exists {
					ours, exists = c.local.ShareStarts[id][p]
				}
				d := all[site.GroupTopic{Group: id, Topic: p.Topic}]
				if exists {
					d.ahead += int64(max(ours.Offset-theirs.Offset, 0))
					d.behind += int64(max(theirs.Offset-ours.Offset, 0))
				} else {
					d.missing++
				}
				all[site.GroupTopic{Group: id, Topic: p.Topic}] = d
			}
		}
	}
	return all
}

// judge sorts the groups into those that get the source's offsets, those that rightly keep their own, and exceptions.
//
// Offsets that have moved here may be ahead of the source's: the group has stopped there, and gone on here. They are an
// exception if they are behind, or if the group has gone on at the source too, since then the two sides have consumed
// independently.
func (c comparison) judge() (copied []string, kept, exceptions []mirrorjob.LeftOut) {
	differences := c.differences()
	reasons := make(map[string]string)
	var copies []site.GroupTopic
	for id, err := range c.source.groups.Refused {
		reasons[id] = "cannot fetch its offsets from the source: " + err.Error()
	}
	for _, key := range slices.SortedFunc(maps.Keys(differences), site.GroupTopic.Compare) {
		d := differences[key]
		moved := c.local.HasMoved(key)
		ranAtSource := c.consumed[key] || site.RanAtSource(c.mirror, key, c.source.positions[key])
		cause := ""
		switch {
		case c.changesType(key.Group):
			cause = "it is a share group on one side only: delete it here"
		case moved && d == difference{}:
		case moved && d == difference{ahead: d.ahead} && !ranAtSource:
			kept = append(kept, mirrorjob.LeftOut{Kind: groupKind, Name: key.Group, Reason: fmt.Sprintf(
				"it has moved here before, and keeps its offsets in %s, which are %d ahead of the source's", key.Topic, d.ahead)})
		case moved:
			cause = fmt.Sprintf("it has moved here before; chronik mirror resume %s --groups %q --topics %s copies the source's offsets again",
				c.mirror.Name, key.Group, key.Topic)
		case d == difference{}, c.skipped == nil && !c.local.InUse[key]:
			copies = append(copies, key)
		case c.local.InUse[key]:
			cause = "it has members in this cluster, or an open transaction: stop them"
		default:
			cause = cmp.Or(c.skipped[key.Group], "its offsets here have just been changed")
		}
		if cause != "" && reasons[key.Group] == "" {
			reasons[key.Group] = fmt.Sprintf("in %s it would %s, since %s", key.Topic, cmp.Or(d.String(), "fail"), cause)
		} else if cause != "" && !strings.Contains(reasons[key.Group], moreTopics) {
			reasons[key.Group] += moreTopics + key.Topic
		} else if cause != "" {
			reasons[key.Group] += ", " + key.Topic
		}
	}
	for _, id := range slices.Sorted(maps.Keys(reasons)) {
		exceptions = append(exceptions, mirrorjob.LeftOut{Kind: groupKind, Name: id, Reason: reasons[id]})
	}
	return slices.DeleteFunc(groupsOf(slices.Values(copies)), func(id string) bool { return reasons[id] != "" }), kept, exceptions
}

const moreTopics = "; its offsets also differ in "

// changesType reports whether a group is a share group on one side, and a consumer group on the other.
func (c comparison) changesType(id string) bool {
	atSource := c.source.groups
	return atSource.Offsets[id] != nil && c.local.ShareStarts[id] != nil || atSource.ShareStarts[id] != nil && c.local.Offsets[id] != nil
}

// groupsOf returns the distinct groups, sorted. The result is not nil.
func groupsOf(keys iter.Seq[site.GroupTopic]) []string {
	ids := []string{}
	for key := range keys {
		ids = append(ids, key.Group)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
