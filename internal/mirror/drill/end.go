package drill

import (
	"context"
	"encoding/gob"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/reverse/steps"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// endTimeout limits the end of a drill, which may have to wait for leaders, coordinators and transactions.
	endTimeout = 5 * time.Minute
	// idleWait is how long the end waits for groups that are in use: long enough for the markers of transactions that
	// were just aborted.
	idleWait = 3 * time.Second
	// sourceWait is how long the list of dropped schemas may delay the end.
	sourceWait = 2 * time.Second
)

// end undoes the drill.
func (j Job) end(ctx context.Context, m *site.Mirror, dryRun bool, progress func(mirrorjob.Progress)) (*mirrorjob.DrillResult, error) {
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	topics := Topics(m.Image(), m.Meta())
	r := &mirrorjob.DrillResult{Topics: site.Names(topics), Account: loss.Account{}}
	if len(m.InState(meta.StateDrillFollowing)) == len(topics) { // there is nothing to undo
		if dryRun {
			return r, nil
		}
		return r, resume(ctx, m, topics)
	}
	if err := describe(ctx, m, r); err != nil || dryRun {
		return r, err
	}
	if err := awaitIdle(ctx, m, r); err != nil {
		return nil, err
	}
	// An interrupted start is finished first, since only then are the ends of the source's records recorded.
	if len(m.InState(meta.StateDrillFollowing, meta.StateDrillStarting)) > 0 {
		if _, err := j.failOver(ctx, m, r.Topics, progress); err != nil {
			return nil, err
		}
	}
	if err := undo(ctx, m, progress); err != nil {
		return nil, fmt.Errorf("the drill has not ended yet; repeat the command to continue: %w", err)
	}
	m.Logger.Info("A drill has ended", "topics", len(topics))
	return r, nil
}

// describe adds to r what ending the drill discards, and what it leaves.
func describe(ctx context.Context, m *site.Mirror, r *mirrorjob.DrillResult) error {
	states := m.Leaders.Report(ctx, m.Name)
	local, err := m.Local(ctx)
	if err != nil {
		return err
	}
	here := loss.NewSide(loss.Here, loss.Intent{loss.Anything: ""})
	for l := range site.Logs(m.InState(meta.StateDrilling, meta.StateDrillClosed, meta.StateDrillUndoing)...) { // the others were never writable
		after := loss.Log(l.Topic.StartOf(l.Partition), l.End)
		before := loss.Partition{Start: after.Start}
		if state := states[l.ID]; state.Led {
			before.End = loss.Exactly(state.End)
		}
		here.AddLog(l.Topic.Name, before, after)
		if end := states[l.ID].End; end > l.End {
			r.Discarded = append(r.Discarded, mirrorjob.Discarded{Topic: l.Topic.Name, Partition: l.Partition, From: l.End, To: end})
		}
	}
	saved, err := loadOffsets(m)
	if err != nil && len(here.Before.Topics) > 0 { // otherwise the start has not got as far as saving them
		return err
	}
	for at, c := range site.Each(local.Offsets, local.ShareStarts) {
		if _, drilled := here.Before.Topics[at.Topic]; drilled {
			here.AddOffset(at.Group, at.TopicPartition, c.Offset, saved.of(at).Offset)
		}
	}
	r.Account, r.Created, r.BusyGroups = loss.Of(time.Now(), here), createdTopics(m.Image(), m.Meta()), busyGroups(local, r.Topics)
	r.Account = append(r.Account, follow.Own(m)...)
	ctx, cancel := context.WithTimeout(ctx, sourceWait)
	defer cancel()
	r.Schemas, _ = schemas.Surplus(ctx, m) // only the list needs the source, which may be lost
	for _, e := range r.Schemas {
		r.Account.Expect(e.Kind, e.Name, "%s", e.Reason)
	}
	return nil
}

// createdTopics returns the topics that no mirror has, and that were created since the mirror's first promotion, sorted.
func createdTopics(image *meta.Image, mirror *meta.Mirror) (names []string) {
	own, known := site.OwnTopics(image, mirror)
	slices.Sort(own)
	for t := range image.Topics.All() {
		if _, old := slices.BinarySearch(own, t.Name); known && !old && !t.Internal && t.Mirror == nil {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// awaitIdle fails if groups go on using the drill's topics. Their offsets could not be restored.
func awaitIdle(ctx context.Context, m *site.Mirror, r *mirrorjob.DrillResult) error {
	return site.Await(ctx, idleWait, func() error {
		local, err := m.Local(ctx)
		if err != nil {
			return retry.Permanent(err)
		}
		r.BusyGroups = busyGroups(local, r.Topics)
		if len(r.BusyGroups) == 0 {
			return nil
		}
		return wire.Errorf(kerr.NonEmptyGroup, "these groups still have members or an open transaction in the drill's topics: "+
			"%.1000s; stop their applications, wait until their sessions have timed out, and run the command again",
			strings.Join(r.BusyGroups, ", "))
	})
}

// undo runs the steps of the package comment.
func undo(ctx context.Context, m *site.Mirror, progress func(mirrorjob.Progress)) error {
	if writable := m.InState(meta.StateDrilling); len(writable) > 0 {
		if err := schemas.FollowAgain(ctx, m); err != nil {
			return err
		}
		if err := m.Change(ctx, meta.EventClose, writable); err != nil {
			return err
		}
	}
	if err := steps.AwaitQuiet(ctx, m, m.InState(meta.StateDrillClosed), progress); err != nil {
		return err
	}
	if err := m.Change(ctx, meta.EventUndoDrill, m.InState(meta.StateDrillClosed)); err != nil {
		return err
	}
	topics := m.InState(meta.StateDrillUndoing)
	ends, points := site.Offsets{}, map[fetch.ID]model.Offset{}
	var cuts []controller.MirroredLogChange
	for l := range site.Logs(topics...) {
		ends[l.Name], points[l.ID] = l.End, l.End
		cuts = append(cuts, controller.MirroredLogChange{Topic: l.Topic.ID, Partition: l.Partition, Cut: new(l.End)})
	}
	for _, reason := range m.Leaders.CheckTruncations(ctx, points) {
		return wire.Errorf(kerr.PolicyViolation, "%s", reason)
	}
	progress(mirrorjob.Progress{Step: "restoring the groups' offsets"})
	if err := restoreOffsets(ctx, m, site.Names(topics), ends); err != nil {
		return fmt.Errorf("restore the groups' offsets: %w", err)
	}
	progress(mirrorjob.Progress{Step: "discarding the drill's records"})
	if err := m.AlterLogs(ctx, cuts); err != nil {
		return err
	}
	if err := m.Change(ctx, meta.EventFollow, topics); err != nil {
		return err
	}
	return resume(ctx, m, topics)
}

// resume ends a drill whose topics follow.
func resume(ctx context.Context, m *site.Mirror, topics []*meta.Topic) error {
	// A leader answers only after it has applied the truncation, and so has no record of the drill left to compact.
	m.Leaders.Report(ctx, m.Name)
	return m.Change(ctx, meta.EventEndDrill, topics, note.DrillOffsets.Remove())
}

// savedOffsets is the state of the groups in a drill's topics just before these became writable. The source cannot supply
// it afterwards: it may be lost by then, and it lacks the groups that only the drill has used.
type savedOffsets struct {
	Offsets, ShareStarts site.GroupOffsets
	// Moved has the offsets that belonged to this cluster, and Commanded those of them that an operator had moved.
	Moved     []site.GroupTopic
	Commanded map[site.GroupTopic]bool
}

func loadOffsets(m *site.Mirror) (saved savedOffsets, _ error) {
	if err := gob.NewDecoder(note.Unpack(note.DrillOffsets.Of(m.Meta()))).Decode(&saved); err != nil {
		return saved, fmt.Errorf("read the saved offsets: %w", err)
	}
	return saved, nil
}

// of returns a saved offset of either kind, or model.NoOffset.
func (s savedOffsets) of(at site.GroupPartition) site.Committed {
	for _, groups := range []site.GroupOffsets{s.ShareStarts, s.Offsets} {
		if c, ok := groups[at.Group][at.TopicPartition]; ok {
			return c
		}
	}
	return site.Committed{Offset: model.NoOffset}
}

// saveOffsets stores the groups' offsets in the topics, whose names are sorted.
func saveOffsets(ctx context.Context, m *site.Mirror, topics []string) error {
	local, err := m.Local(ctx)
	if err != nil {
		return err
	}
	saved := savedOffsets{Commanded: map[site.GroupTopic]bool{}}
	keep := func(key site.GroupTopic) bool {
		_, drilled := slices.BinarySearch(topics, key.Topic)
		if drilled && local.HasMoved(key) {
			saved.Moved = append(saved.Moved, key)
			saved.Commanded[key] = site.MovedByCommand(m.Meta(), key)
		}
		return drilled
	}
	saved.Offsets = local.Offsets.Select(keep)
	saved.ShareStarts = local.ShareStarts.Select(keep)
	packed, err := note.Pack(gob.NewEncoder, saved)
	if err != nil {
		return err
	}
	return m.Note(ctx, note.DrillOffsets.Set(packed))
}

// restoreOffsets gives the groups the saved offsets in the held topics, and deletes all others. No offset stays beyond
// the offset at which its log is truncated.
func restoreOffsets(ctx context.Context, m *site.Mirror, topics []string, ends site.Offsets) error {
	saved, err := loadOffsets(m)
	if err != nil {
		return err
	}
	lower := func(at site.GroupPartition, c site.Committed) (site.Committed, bool) {
		return site.Committed{Offset: min(c.Offset, ends[at.TopicPartition]), Metadata: c.Metadata}, true
	}
	saved.Offsets, saved.ShareStarts = saved.Offsets.Map(lower), saved.ShareStarts.Map(lower)
	skipped, err := m.GiveBack(ctx, site.Return{
		Phase: model.MirrorHeld, Topics: topics,
		Replace: func(group string, p model.TopicPartition, _ site.Committed) site.Committed {
			return saved.of(site.GroupPartition{Group: group, TopicPartition: p})
		},
	})
	if err == nil && len(skipped) == 0 { // write the offsets that the drill has deleted
		skipped, err = m.Commit(ctx, site.Commits{Phase: model.MirrorHeld, Offsets: saved.Offsets, ShareStarts: saved.ShareStarts})
	}
	if err != nil {
		return err
	}
	if len(skipped) > 0 {
		id := slices.Min(slices.Collect(maps.Keys(skipped)))
		return fmt.Errorf("group %.250q: %s; stop its members, or delete it", id, skipped[id])
	}
	return m.NoteMoved(ctx, saved.Moved, func(key site.GroupTopic) bool { return saved.Commanded[key] })
}

// busyGroups returns the groups that have members or an open transaction in the topics, whose names are sorted.
func busyGroups(local *site.Local, topics []string) (groups []string) {
	for key := range local.InUse {
		if _, drilled := slices.BinarySearch(topics, key.Topic); drilled {
			groups = append(groups, key.Group)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}
