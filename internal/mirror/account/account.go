package account

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Log is a partition that a command makes writable.
type Log struct {
	site.Log
	// Copy is the state of this cluster's log, and Keep the offset at which the source's records will end in it.
	Copy fetch.State
	Keep model.Offset
	// SourceStart is model.NoOffset if it is not known.
	SourceStart model.Offset
	SourceEnd   loss.Number
	// Deleted is set if the source has deleted the topic.
	Deleted bool
	// Doubt, if set, says why the partition needs consent.
	Doubt string
}

// Facts is what a command knows.
type Facts struct {
	Topics []*meta.Topic
	// Logs has the partitions of Topics, in order.
	Logs []Log
	// Settings has the source's settings of the topics, unless it is lost, or does not tell them.
	Settings map[string]site.Settings
	// Uncopied has the reason for each selected topic of the source that has no copy, by name.
	Uncopied map[string]string
	// Rewinds says that the command goes back to a checkpoint, and gives up what the source has taken since.
	Rewinds bool
	// Named says that the operator has named the topics. A deleted one is then being rescued, and not only taken along.
	Named bool

	// Local has this cluster's groups, and Wanted where they should go on; model.NoOffset stands for no offset. The command
	// writes all offsets but those that have moved here, or are in use here.
	Local  *site.Local
	Wanted site.Commits
	// Moved has the source's offsets that have moved here, unless Wanted has them. They are of the kind that their group has here.
	Moved site.GroupOffsets
	// Ran has the offsets that have moved here, and have changed at the source since.
	Ran map[site.GroupTopic]bool
	// Unwritten has the reasons for the groups that were not written. It is nil until the command has written the offsets, and
	// Local was read afterwards.
	Unwritten map[string]string
	// Unknown has the reason for each group whose offsets at the source are not known. The id "all" stands for every group.
	Unknown map[string]string
	// Missing reports whether the source no longer shows a group's offsets in a topic.
	Missing func(site.GroupTopic) bool
}

// Bounds returns where the source's logs start, and where their records will end here.
func (f *Facts) Bounds() (starts, ends site.Offsets) {
	starts, ends = site.Offsets{}, site.Offsets{}
	for _, l := range f.Logs {
		starts[l.Name], ends[l.Name] = l.SourceStart, l.Keep
	}
	return starts, ends
}

// Of returns the account, and the groups that have moved here and gone on, and so rightly keep their own offsets. It asks this
// cluster's leaders how old their records are.
func Of(ctx context.Context, m *site.Mirror, f *Facts) (_ loss.Account, kept map[site.GroupTopic]bool) {
	now, mirror := time.Now(), m.Meta()
	source := loss.NewSide(loss.Source, loss.Intent{
		loss.Starts: "it keeps these records, and the copy starts after them", loss.Ends: "any later records that it has taken will be missing here",
	})
	// A start follows the source's, or the retention that the operator has given the copy.
	here, stored := loss.NewSide(loss.Here, loss.Intent{loss.Starts: "", loss.Ends: ""}), loss.NewSide(loss.Here, nil)
	stored.Stored = true
	for name, why := range f.Uncopied {
		cause := loss.Cause{Why: why}
		if mirror.WasPromoted(name) {
			cause = loss.Cause{Why: "it was promoted, and then deleted here", Expected: true}
		}
		source.Before.Topics[name] = loss.Topic{Cause: cause}
	}
	var doubts loss.Account
	for _, t := range f.Topics {
		after := loss.Topic{Settings: effectiveSettings(m, t)}
		before := after
		theirs, own := f.Settings[t.Name], mirror.OwnRetention(t.Name) // a retention of its own applies already
		if own && model.CleanupPolicy(after.Settings["cleanup.policy"]).Compacts() && theirs.Values()["cleanup.policy"] != "" && !theirs.Compacts() {
			doubts.Expect(loss.KindRetention, t.Name, "it keeps the records that compaction removes here").Uncounted().Side = loss.Source
		} else if standby := (model.MirrorSpec{Settings: note.SourceSettings.Of(mirror)}); own && !mirror.Spec.OwnRetention() && !standby.OwnRetention() {
			for _, s := range theirs { // no override explains the difference
				if kept, counts := after.Settings[s.Name]; counts && loss.KeepsLess(s.Name, kept, s.Value) {
					doubts.Expect(loss.KindSetting, t.Name+": "+s.Name, "the source has %s, and this cluster goes on with %s, which keeps less", s.Value, kept)
				}
			}
		}
		if !own && theirs != nil { // until now the source's retention has decided, with the mirror's overrides
			before.Settings = map[string]string{}
			if f.Rewinds { // a failover asks only for some settings
				maps.Copy(before.Settings, after.Settings)
			}
			maps.Copy(before.Settings, theirs.Values())
			maps.Copy(before.Settings, mirror.Spec.Settings)
		}
		if !own && (theirs == nil || f.Rewinds) { // nothing expires in a copy that does not follow its source's start
			unexpired := loss.Topic{Settings: after.Settings, Cause: loss.Cause{Expected: true}} // the source would delete the same
			if t.DeletedAtSource() {
				unexpired.Cause = loss.Cause{Why: "the only copy is kept just while it is read-only, so read it first", Expected: !f.Named}
			}
			stored.AddTopic(t.Name, unexpired, after)
		}
		here.AddTopic(t.Name, before, after)
	}
	oldest := boundAges(ctx, m, f.Logs, here.After, now)
	for _, l := range f.Logs {
		topic := l.Topic.Name
		theirs, before, after := l.states(mirror, f.Rewinds)
		after.Oldest = oldest[l.ID]
		here.AddLog(topic, before, after)
		if _, replaced := f.Uncopied[topic]; !replaced {
			source.AddLog(topic, theirs, after)
		}
		if _, unexpired := stored.After.Topics[topic]; unexpired {
			stored.AddLog(topic, after, after)
		}
		l.addDoubt(&doubts, f.Rewinds)
	}
	for _, id := range slices.Sorted(maps.Keys(f.Unknown)) {
		doubts.Add(loss.KindGroup, id, "%s", f.Unknown[id])
	}
	logs := loss.Of(now, source, here, stored)
	rewound, kept := f.addGroups(mirror, &source)
	groups := slices.DeleteFunc(loss.Of(now, source, rewound), func(e loss.Entry) bool { return e.Kind != loss.KindGroup })
	return loss.Join(logs, doubts, groups, f.outlivedCopies(m)), kept
}

// outlivedCopies returns a notice for each group that goes on from copied offsets which the source no longer has. The mirror keeps
// those, since the source may have lost them. But it may also have deleted them so that the group starts anew.
func (f *Facts) outlivedCopies(m *site.Mirror) (all loss.Account) {
	atSource := map[string]bool{}
	for _, t := range f.Topics {
		atSource[t.Name] = !t.DeletedAtSource()
	}
	outlived := func(key site.GroupTopic) bool {
		wasRead := m.Filter.Group(key.Group) && f.Unknown[key.Group] == "" && f.Unknown[loss.All] == ""
		return atSource[key.Topic] && wasRead && f.Missing(key) && !f.Local.HasMoved(key)
	}
	add := func(kind string, copies site.GroupOffsets) {
		for _, id := range slices.Sorted(maps.Keys(copies.Select(outlived))) {
			all.Add(kind, id, "it goes on from offsets that the source does not have; if they were deleted there to start anew, delete them here too")
		}
	}
	add(loss.KindGroup, f.Local.Offsets)
	add(loss.KindQueue, f.Local.ShareStarts)
	return all.AsNotices()
}

// addDoubt adds what the partition lacks besides its bounds.
func (l Log) addDoubt(to *loss.Account, rewinds bool) {
	add := func(reason string) *loss.Entry { return to.Add(loss.KindPartition, l.Name.String(), "%s", reason) }
	switch {
	case l.Doubt != "":
		add(l.Doubt)
	case l.Deleted && l.Copy.LastStable < l.Copy.HighWatermark:
		add("the source has deleted the topic, and the copy ends within a transaction, which is aborted")
	case rules.Incomplete(l.MirroredLog):
		add(l.Losses()).Expected = rewinds // a failover cannot wait until that is mended
	}
}

// states returns the source's log, and the copy before and after the command.
func (l Log) states(mirror *meta.Mirror, rewinds bool) (theirs, before, after loss.Partition) {
	if l.SourceStart == model.NoOffset {
		l.SourceStart = l.Copy.Start
	}
	// This is what site.Mirror.RaiseStarts does.
	start := max(l.Copy.Start, min(mirror.FollowedStart(l.Topic.Name, l.MirroredLog, l.SourceStart), l.Keep))
	if !rewinds { // the source is there, so the copy would follow its start anyway
		l.Copy.Start = start
	}
	theirs = loss.Partition{Start: loss.Exactly(l.SourceStart), End: l.SourceEnd}
	if l.Deleted {
		theirs = loss.Log(start, max(l.Keep, rules.EndAtDeletion(l.Halt)))
		theirs.Cause.Why = "it has deleted the topic before these records were copied, so groups that had read them stand at the copy's end"
	}
	return theirs, loss.Log(l.Copy.Start, l.Copy.End), loss.Log(start, l.Keep)
}

// effectiveSettings returns the values that a topic has here for the settings of an account, including the defaults.
func effectiveSettings(m *site.Mirror, t *meta.Topic) map[string]string {
	layers, values := m.Governing.OfTopic(m.Image(), t), map[string]string{}
	for _, name := range loss.Settings() {
		effective, _ := layers.TopicSetting(name)
		values[name] = effective.Value
	}
	return values
}

// boundAges returns a time before the oldest record, for the logs in which retention.ms deletes nothing yet.
func boundAges(ctx context.Context, m *site.Mirror, logs []Log, after loss.State, now time.Time) map[fetch.ID]time.Time {
	since, bounds := map[fetch.ID]model.Timestamp{}, map[fetch.ID]time.Time{}
	for _, l := range logs {
		if ms, _ := strconv.ParseInt(after.Topics[l.Topic.Name].Settings["retention.ms"], 10, 64); ms > 0 {
			limit := max(model.TimestampOf(now)-model.Timestamp(ms)+1, 0)
			bounds[l.ID] = limit.Time()
			if !l.Topic.HasRemoteOnly(l.Partition) {
				since[l.ID] = limit
			} else if l.Topic.RemoteOf(l.Partition).Oldest.MaxTimestamp < limit { // retention deletes whole objects, from the first on
				delete(bounds, l.ID)
			}
		}
	}
	for id := range m.Leaders.CheckNewer(ctx, since) {
		delete(bounds, id)
	}
	return bounds
}

// addGroups adds to the source's side where the groups should go on, and where they will. rewound has this cluster's own
// offsets that a failover takes back.
func (f *Facts) addGroups(mirror *meta.Mirror, source *loss.Side) (rewound loss.Side, kept map[site.GroupTopic]bool) {
	rewound, kept = loss.NewSide(loss.Here, loss.Intent{loss.Commits: ""}), map[site.GroupTopic]bool{}
	_, ends := f.Bounds()
	source.GroupCauses = map[string]string{}
	add := func(at site.GroupPartition, wanted model.Offset, share bool) {
		stored, otherKind := f.Local.Offsets, f.Local.ShareStarts
		if share {
			stored, otherKind = otherKind, stored
		}
		was, had := stored[at.Group][at.TopicPartition]
		if !had {
			was.Offset = model.NoOffset
		}
		key := site.GroupTopic{Group: at.Group, Topic: at.Topic}
		want, is, cause := f.outcome(mirror, key, wanted, was.Offset, ends[at.TopicPartition], otherKind[at.Group] != nil)
		source.AddOffset(at.Group, at.TopicPartition, want, is)
		if is < was.Offset && f.Rewinds {
			rewound.AddOffset(at.Group, at.TopicPartition, was.Offset, is)
		}
		if cause == wentOn {
			kept[key] = true
		} else if is != want {
			source.GroupCauses[at.Group] = max(source.GroupCauses[at.Group], cause)
		}
	}
	for at, c := range site.Each(f.Wanted.Offsets) {
		add(at, c.Offset, false)
	}
	for at, c := range site.Each(f.Wanted.ShareStarts) {
		add(at, c.Offset, true)
	}
	for at, c := range site.Each(f.Moved) {
		add(at, c.Offset, f.Local.ShareStarts[at.Group] != nil)
	}
	for at := range source.Before.Offsets {
		source.GroupCauses[at.Group] = cmp.Or(source.GroupCauses[at.Group], "the copy starts later than the source's log")
	}
	return rewound, kept
}

// outcome returns where a group should go on in a partition, where it will, and why these may differ.
//
// A group that a command has moved here, or that runs here, may be ahead of the source: it has stopped there, and gone on here.
// A commit alone does not say that, since a trial read commits too.
func (f *Facts) outcome(mirror *meta.Mirror, key site.GroupTopic, want, stored, end model.Offset, changesKind bool) (_, is model.Offset, cause string) {
	const inUse = "it has members in this cluster, or an open transaction: stop them"
	resume := printable.Command("chronik mirror resume %s --groups %s --topics %s", mirror.Name, printable.List(key.Group), key.Topic) +
		" copies the source's offsets again"
	switch moved := f.Local.HasMoved(key); {
	case changesKind:
		return want, model.NoOffset, "it is a share group on one side only: delete it here"
	case moved && f.Rewinds && stored > end:
		return max(want, end), stored, "it has moved here before, and has read records that are truncated: reset its offsets"
	case moved && stored > want && (site.MovedByCommand(mirror, key) || f.Local.InUse[key]) && !f.Ran[key]:
		return stored, stored, wentOn
	case moved && site.MovedByCommand(mirror, key):
		return want, stored, "it has moved here before; " + resume
	case moved:
		return want, stored, "a client has committed for it here; " + resume
	case f.Local.InUse[key] && stored > want:
		return max(want, 0), stored, inUse
	case f.Local.InUse[key]:
		return want, stored, inUse
	case f.Unwritten != nil:
		return want, stored, cmp.Or(f.Unwritten[key.Group], "its offsets here have just been changed")
	}
	return want, want, ""
}

// wentOn is the cause of a group that rightly keeps its offsets.
const wentOn = "it has moved here, and gone on"
