package steps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
)

const (
	// cutAttempts is how often a truncation is tried. A leader may upload or evict records between the check and the change.
	cutAttempts = 5
	// One command has cutsAtOnce truncations, for which uploadsAtOnce remote logs are shortened at a time.
	cutsAtOnce, uploadsAtOnce = 1000, 4
)

// Check returns the partitions of this cluster that cannot be truncated to the step's points. The mirror need not exist
// yet. It fails if a leader does not answer.
func Check(ctx context.Context, c *site.Cluster, mirror string, step mirrorjob.Reverse) (*mirrorjob.ReverseResult, error) {
	r, _, err := check(ctx, c, step)
	if m := c.Image().Mirrors.ByName(mirror); m != nil && err == nil {
		r.HasCut, r.Saves = note.ReversalHasCut.Of(m), slices.Collect(maps.Values(maps.Collect(note.Saves.All(m))))
	}
	return r, err
}

// cut is the truncation of a partition. stable is its last stable offset afterwards, which its remote log must not pass.
type cut struct {
	controller.MirroredLogChange
	stable model.Offset
}

// check returns the result of Check, and the truncations. A restart empties the log, so it does not matter how far that was
// compacted or trimmed.
func check(ctx context.Context, c *site.Cluster, step mirrorjob.Reverse) (*mirrorjob.ReverseResult, map[fetch.ID]cut, error) {
	topics, err := existing(c.Image(), slices.Sorted(maps.Keys(step.Points)))
	if err != nil {
		return nil, nil, err
	}
	restarts := map[model.TopicPartition]bool{}
	for _, r := range step.Restarts {
		restarts[model.TopicPartition{Topic: r.Topic, Partition: r.Partition}] = true
	}
	cuts, points := map[fetch.ID]cut{}, map[fetch.ID]model.Offset{}
	logs := slices.DeleteFunc(slices.Collect(site.Logs(topics...)), func(l site.Log) bool { return int(l.Partition) >= len(step.Points[l.Name.Topic]) })
	for _, l := range logs {
		point := l.Topic.StartOf(l.Partition)
		if !restarts[l.Name] {
			point = step.Points[l.Name.Topic][l.Partition]
			points[l.ID] = point
		}
		cuts[l.ID] = cut{controller.MirroredLogChange{Topic: l.ID.Topic, Partition: l.Partition, Cut: &point, Anew: restarts[l.Name]}, point}
	}
	r := &mirrorjob.ReverseResult{KeepsHistory: true, Unsettled: map[string]model.Offset{}, Recopied: map[string]model.Offset{}}
	states, reasons := c.Leaders.CheckReversal(ctx, points)
	for _, l := range logs {
		if s, known := states[l.ID]; known && s.LastStable < points[l.ID] {
			change := cuts[l.ID].MirroredLogChange
			if s.LastStable < max(s.Start, l.Topic.RemoteOf(l.Partition).LocalStart) {
				r.Recopied[l.Name.String()], change.Cut = s.LastStable, &s.LastStable
			}
			r.Unsettled[l.Name.String()], cuts[l.ID] = s.LastStable, cut{change, s.LastStable}
		}
		if reason, refused := reasons[l.ID]; refused {
			u := mirrorjob.Uncuttable{Topic: l.Name.Topic, Partition: l.Partition, Point: points[l.ID], Cause: causeOf(reason), Reason: reason}
			if u.Cause == "" {
				return nil, nil, wire.Errorf(kerr.LeaderNotAvailable, "%s: %s; run the command again", l.Name, reason)
			}
			r.Uncuttable = append(r.Uncuttable, u)
		}
	}
	return r, cuts, nil
}

// causeOf classifies a leader's refusal to truncate, which travels as text. It returns "" for any other failure.
func causeOf(reason string) mirrorjob.UncuttableCause {
	switch {
	case strings.Contains(reason, "the transaction of"):
		return mirrorjob.CauseTransaction
	case strings.Contains(reason, "has deleted its records"):
		return mirrorjob.CauseTrimmed
	case strings.Contains(reason, "is compacted up to"):
		return mirrorjob.CauseCompacted
	}
	return ""
}

// truncateAndFollow resets the groups' offsets in held topics, truncates the topics to their common points, and starts
// to mirror them. If any partition cannot be truncated, nothing changes. The truncations are only recorded in the
// metadata here: each leader applies its own before it fetches.
func truncateAndFollow(ctx context.Context, m *site.Mirror, step mirrorjob.Reverse) error {
	held := named(m, slices.Sorted(maps.Keys(step.Points)), model.MirrorHeld)
	points := map[string][]model.Offset{}
	for _, t := range held {
		points[t.Name] = step.Points[t.Name]
		if len(points[t.Name]) != len(t.Partitions) {
			return wire.Errorf(kerr.InvalidRequest, "topic %q has %d partitions by now; run the command again", t.Name, len(t.Partitions))
		}
	}
	step.Points = points
	cuts, err := checkedCuts(ctx, m, step)
	if err != nil {
		return err
	}
	overrides := map[string]string{}
	maps.Copy(overrides, step.Replaced.Spec.Settings)
	notes := []note.Change{
		note.SchemasOpposite.Set(step.SchemasOpposite), note.SourceSettings.Set(overrides), note.Replaced.Set(step.Replaced), note.Standby.Set(step.Standby),
	}
	if !m.Meta().AnyPromoted() {
		notes = append(notes, note.FormerTopics.Set(m.OtherTopics()))
	}
	if step.Cuts {
		notes = append(notes, note.ReversalHasCut.Set(true))
	}
	for _, name := range step.Topics {
		if m.Image().Topics.ByName(name) == nil { // it is copied again, even if it was promoted here once
			notes = append(notes, meta.ForgetPromotion(name))
		}
	}
	// The topics are received already, unless release 0.4 has held them.
	if err := m.Change(ctx, meta.EventReceive, held, notes...); err != nil {
		return err
	}
	if err := retire(ctx, m, step.Adoptions); err != nil || len(held) == 0 {
		return err
	}
	ends := map[string][]model.Offset{}
	for l := range site.Logs(held...) {
		end, recopied := step.Recopied[l.Name.String()]
		if !recopied {
			end = points[l.Name.Topic][l.Partition]
		}
		ends[l.Name.Topic] = append(ends[l.Name.Topic], end)
	}
	if err := follow.KeepHistory(ctx, m, held, ends); err != nil {
		return err
	}
	if err := resetOffsets(ctx, m, step); err != nil {
		return fmt.Errorf("reset the groups' offsets: %w", err)
	}
	for attempt := 1; ; attempt++ {
		if err = truncate(ctx, m, cuts); err == nil {
			break
		}
		if _, refused := errors.AsType[*wire.Error](err); !refused || attempt == cutAttempts {
			return err
		}
		if cuts, err = checkedCuts(ctx, m, step); err != nil {
			return err
		}
	}
	var starts []controller.MirroredLogChange
	for _, r := range step.Restarts {
		if t := m.Image().Topics.ByName(r.Topic); t != nil && points[r.Topic] != nil {
			starts = append(starts, controller.MirroredLogChange{Topic: t.ID, Partition: r.Partition, Start: r.Start})
		}
	}
	if err := m.AlterLogs(ctx, starts); err != nil {
		return err
	}
	return m.Change(ctx, meta.EventFollow, held)
}

// checkedCuts returns the step's truncations, if all are still possible as the client has planned them.
func checkedCuts(ctx context.Context, m *site.Mirror, step mirrorjob.Reverse) (map[fetch.ID]cut, error) {
	const remedy = "; run the command again"
	checked, cuts, err := check(ctx, m.Cluster, step)
	if err != nil {
		return nil, err
	}
	if len(checked.Uncuttable) > 0 {
		return nil, wire.Errorf(kerr.PolicyViolation, "%s"+remedy, checked.Uncuttable[0].Reason)
	}
	for name, offset := range checked.Recopied {
		if planned, ok := step.Recopied[name]; !ok || offset < planned {
			return nil, wire.Errorf(kerr.PolicyViolation, "the transaction of %s from %d on has left the disks"+remedy, name, offset)
		}
	}
	return cuts, nil
}

// save has the leaders write the files, and notes them.
func save(ctx context.Context, m *site.Mirror, saves []mirrorjob.Save) (*mirrorjob.ReverseResult, error) {
	image, from, commit := m.Image(), map[fetch.ID]model.Offset{}, map[fetch.ID][]model.ProducerID{}
	ids := make([]fetch.ID, len(saves))
	for i, s := range saves {
		if t := image.Topics.ByName(s.Topic); t != nil {
			ids[i] = fetch.ID{Topic: t.ID, Partition: s.Partition}
		}
		from[ids[i]], commit[ids[i]] = s.From, s.Commit
	}
	paths, err := m.Leaders.Save(ctx, image, from, commit)
	if err != nil {
		return nil, err
	}
	notes := make([]note.Change, len(saves))
	for i, id := range ids {
		saves[i].Node, saves[i].Path = relay.TargetIn(image, id.Topic, id.Partition).Leader, paths[id]
		notes[i] = note.Saves.Set(fmt.Sprint(saves[i].Node, paths[id]), saves[i])
	}
	_ = m.Note(ctx, notes[:min(len(notes), cutsAtOnce)]...) // notes are limited, and a repeated run names the folder anyway
	return &mirrorjob.ReverseResult{Saves: saves}, nil
}

// truncate commits truncations, each with the shortened remote log if the object store has records that it voids.
func truncate(ctx context.Context, m *site.Mirror, cuts map[fetch.ID]cut) (err error) {
	for some := range slices.Chunk(slices.Collect(maps.Values(cuts)), cutsAtOnce) {
		image := m.Image()
		changes := make([]controller.MirroredLogChange, len(some))
		var uploads errgroup.Group
		uploads.SetLimit(uploadsAtOnce)
		for i, c := range some {
			changes[i] = c.MirroredLogChange
			if t := image.Topics.ByID(c.Topic); t != nil && t.RemoteOf(c.Partition).End > c.stable {
				uploads.Go(func() (err error) {
					changes[i].Remote, err = m.Shorten(ctx, image, t, c.Partition, c.stable)
					return err
				})
			}
		}
		if err := uploads.Wait(); err != nil {
			return fmt.Errorf("shorten the copies in the object store: %w", err)
		}
		err = cmp.Or(err, m.AlterLogs(ctx, changes))
	}
	return err
}

// retire adds topics that the source has deleted to the mirror, as copies that have halted for that reason. If the source has
// another topic of the name, the follower replaces the copy. They keep their own history, in case the source undeletes them.
func retire(ctx context.Context, m *site.Mirror, deleted []mirrorjob.Adoption) error {
	if len(deleted) == 0 {
		return nil
	}
	if err := hold(ctx, m, deleted, func(mirrorjob.Progress) {}); err != nil {
		return err
	}
	var names []string
	var halts []controller.MirroredLogChange
	for _, a := range deleted {
		names = append(names, a.Topic)
		for p := range model.Partition(a.Partitions) {
			halt := rules.Names{Mirror: m.Name, Topic: a.Topic}.Absent(model.HaltDeleted)
			halts = append(halts, controller.MirroredLogChange{Topic: a.ID, Partition: p, Halt: &halt})
		}
	}
	if err := m.AlterLogs(ctx, halts); err != nil {
		return err
	}
	held := named(m, names, model.MirrorHeld)
	return m.Change(ctx, meta.EventFollow, held, follow.WholeHistory(held)...)
}

// resetOffsets applies the step's changes to the groups' offsets, and lowers all others to the common points. The offsets
// then belong to the source, except those of groups that stay.
func resetOffsets(ctx context.Context, m *site.Mirror, step mirrorjob.Reverse) error {
	ctx, cancel := context.WithTimeout(ctx, coordinatorWaitMax)
	defer cancel()
	changes := make(map[mirrorjob.GroupPartition]model.Offset, len(step.Offsets))
	var staying []site.GroupTopic
	for _, c := range step.Offsets {
		changes[c.GroupPartition] = c.To
		if c.Pinned {
			staying = append(staying, site.GroupTopic{Group: c.Group, Topic: c.Topic})
		}
	}
	// Groups that are in use are skipped. The operator has accepted those for which that matters.
	_, err := m.GiveBack(ctx, site.Return{
		Phase: model.MirrorHeld, Topics: slices.Collect(maps.Keys(step.Points)), Cuts: step.Points,
		Replace: func(group string, p model.TopicPartition, stored site.Committed) site.Committed {
			if to, ok := changes[mirrorjob.GroupPartition{Group: group, Topic: p.Topic, Partition: p.Partition}]; ok {
				stored.Offset = to
			} else if points := step.Points[p.Topic]; int(p.Partition) < len(points) {
				stored.Offset = min(stored.Offset, points[p.Partition])
			}
			return stored
		},
	})
	if err != nil {
		return err
	}
	return m.NoteMoved(ctx, staying, func(site.GroupTopic) bool { return true })
}

// storedOffsets returns the offsets that this cluster's groups have in some of the mirror's topics.
func storedOffsets(ctx context.Context, m *site.Mirror, topics []string) (*mirrorjob.ReverseResult, error) {
	ctx, cancel := context.WithTimeout(ctx, coordinatorWaitMax)
	defer cancel()
	local, err := m.Local(ctx)
	if err != nil {
		return nil, err
	}
	// A start offset that an operator has set is no commit, so only a comparison shows it.
	reset, atPromotion := map[site.GroupTopic]bool{}, map[string]map[string]int64{}
	for _, name := range topics {
		atPromotion[name] = note.SumsAtPromotion.Of(m.Meta(), name)
	}
	for key, sum := range site.SumsOf(local.ShareStarts) {
		copied, noted := atPromotion[key.Topic][key.Group]
		reset[key] = site.In(m.Image().Topics.ByName(key.Topic), m.Name, model.MirrorPromoted) && (!noted || sum != copied)
	}
	r := new(mirrorjob.ReverseResult)
	for at, c := range site.Each(local.Offsets, local.ShareStarts) {
		key := site.GroupTopic{Group: at.Group, Topic: at.Topic}
		if sums, wanted := atPromotion[at.Topic]; wanted {
			_, noted := sums[at.Group]
			r.Offsets = append(r.Offsets, mirrorjob.GroupOffset{
				Group: at.Group, Topic: at.Topic, Partition: at.Partition,
				Offset: c.Offset, Moved: local.HasMoved(key) || reset[key], InUse: local.InUse[key], Began: sums != nil && !noted,
			})
		}
	}
	return r, nil
}
