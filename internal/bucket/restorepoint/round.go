package restorepoint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// round is one attempt to build a restore point: the survey, the consistent cut, and the upload of the tails.
type round struct {
	*pointWriter
	schedule schedule
	image    *meta.Image
	name     point.Name
	// entries lists all partitions of the image, grouped by topic and in partition order.
	entries []*entry
}

// entry is a partition's state during a round.
type entry struct {
	topic  *meta.Topic
	number model.Partition
	// stored points to the partition's entry in the inventory. Changes to it outlive a failed round.
	stored *point.Partition
	// coverage is the partition's coverage in the new point.
	coverage point.Coverage
	// cut is the offset that the leader reported in the survey, and later in the hold or read step; or model.NoOffset.
	cut model.Offset
	// released is the log end of a coordinator's partition at the release step, or model.NoOffset. The consistent cut
	// is valid only if released equals cut.
	released model.Offset
	// keepsTail is set if the tail stays when the partition is not covered. kept is the newest point's tail, if the settings
	// rule out covering the partition.
	keepsTail bool
	kept      tailExtent
	// held is set if the partition is held back.
	held *point.HeldBack
}

func (e *entry) id() partitionID { return partitionID{e.topic.ID, e.number} }

func (e *entry) name() model.TopicPartition {
	return model.TopicPartition{Topic: e.topic.Name, Partition: e.number}
}

func (e *entry) leader() model.NodeID { return e.topic.Partitions[e.number].Leader }

// joins reports whether the partition is to be covered now, but was not in the newest point. The survey then checks its
// backlog. The coordinators' topics are exempt, since they must always be covered.
func (e *entry) joins() bool {
	return e.coverage == point.Covered && e.stored.Coverage != point.Covered && !e.topic.Internal
}

func (e *entry) task(s step) task {
	t := task{
		partitionID: e.id(), leaderEpoch: e.topic.Partitions[e.number].LeaderEpoch,
		from: e.stored.Uploaded(), tailEpoch: model.NoLeaderEpoch, to: max(e.cut, 0),
	}
	if len(e.stored.Runs) > 0 {
		t.tailEpoch = e.stored.Epoch
	}
	if e.cut == model.NoOffset && e.joins() {
		t.to = model.NoOffset
	}
	switch {
	case s == stepUploadKept:
		t.to = e.kept.end
	case s == stepSurvey && e.lacksKeptTail():
		t.from, t.tailEpoch = e.kept.end, e.kept.epoch
	}
	return t
}

// coverageOf returns the best coverage that a topic's settings allow.
func coverageOf(values *settings.TopicValues, topic *meta.Topic) point.Coverage {
	switch s := tierpolicy.SettingsOf(values, topic.Internal, new(settings.RemoteValues)); {
	case s.Copy && !s.Delayed:
		return point.Covered
	case values.Remote.Enable:
		return point.Delayed
	}
	return point.Untiered
}

// newRound prepares a round, and updates the inventory to the image's topics, log starts and remote logs.
func (w *pointWriter) newRound(image *meta.Image, sched schedule, began model.Timestamp) *round {
	now := rules.PointTime(began, image.Bucket.Newest)
	next := &round{
		pointWriter: w, schedule: sched, image: image, name: point.NewName(image.Bucket.ID, image.Bucket.Generation, now),
	}
	inv := w.inventory
	maps.DeleteFunc(inv.Partitions, func(id model.TopicID, _ []point.Partition) bool { return image.Topics.ByID(id) == nil })
	// Leaders report invalid settings.
	defaults, _ := w.Settings.In(image).TopicValues()
	for topic := range image.Topics.All() {
		values := defaults
		if layers := w.Settings.OfTopic(image, topic); len(layers.Topic) > 0 {
			values, _ = layers.TopicValues()
		}
		coverage := coverageOf(&values, topic)
		stored := inv.partitionsOf(topic)
		for n := range model.Partition(len(topic.Partitions)) {
			e := &entry{
				topic: topic, number: n, stored: &stored[n], coverage: coverage, cut: model.NoOffset, released: model.NoOffset,
				keepsTail: !values.Remote.Discard,
			}
			e.stored.BeginAt(rules.TailStart(topic, n))
			if coverage != point.Covered {
				e.kept = inv.lastTail(e)
			}
			if next.hasOldTail(e) {
				e.stored.Runs, inv.dirty = nil, true
			}
			next.entries = append(next.entries, e)
		}
	}
	return next
}

// hasOldTail reports whether a tail has to be uploaded anew, so that its shared objects, which may hold other partitions'
// deleted records, can be swept. The copier normally moves a tail into the remote log within one copy interval, but a
// hanging transaction prevents that, and a kept tail stays.
func (r *round) hasOldTail(e *entry) bool {
	if len(e.stored.Runs) == 0 {
		return false
	}
	age := int64(r.name.Time - r.inventory.firstWritten(e.stored)) // negative if a clock was ahead
	return age < 0 || age/2 > r.schedule.CopyInterval.Milliseconds()
}

// run executes the round, and returns the point to write. It returns nil, nil if the newest point is up to date.
func (r *round) run(ctx context.Context) (*point.Point, error) {
	if err := r.survey(ctx); err != nil {
		return nil, err
	}
	if !r.changed() {
		r.inventory.upToDate = r.name.Time
		return nil, nil
	}
	after, err := r.takeCut(ctx)
	if err == nil {
		err = r.upload(ctx, stepUpload, func(e *entry) bool { return e.coverage == point.Covered && e.stored.Uploaded() != e.cut })
	}
	if err == nil {
		err = r.upload(ctx, stepUploadKept, (*entry).lacksKeptTail)
	}
	if err != nil {
		return nil, err
	}
	if err := r.repackOldTails(ctx); err != nil {
		r.Logger.Debug("old tails stay in their objects", "error", err)
	}
	p := r.point(after)
	return p, r.passOnBase(ctx, p)
}

// survey determines which partitions can be covered, and checks that their leaders respond, before any coordinator is
// blocked.
func (r *round) survey(ctx context.Context) error {
	return r.collectOffsets(ctx, stepSurvey, func(*entry) bool { return true }, func(e *entry, m offsetReport) {
		if m.behind {
			e.coverage, e.kept, e.held = point.FirstCopy, r.inventory.lastTail(e), r.inventory.held[e.id()]
		}
		if m.diverged && !e.topic.ReadOnly() {
			r.Logger.Warn("A partition has gone on without records that a restore point has; to get them, restore that point on other "+
				"nodes before it expires", "partition", e.name(), "from", e.stored.From, "to", e.stored.Uploaded(),
				"point_time", r.image.Bucket.Newest.Time.Time().UTC())
		}
		if m.diverged || e.coverage != point.Covered && !e.keepsTail {
			r.dropTail(e)
		}
		e.cut = m.offset
	})
}

// changed reports whether a new point would differ from the newest in anything but the ends of uncovered partitions.
func (r *round) changed() bool {
	for _, e := range r.entries {
		upToDate := e.cut == e.stored.Cut && e.cut == e.stored.Uploaded()
		recordsChanged := e.coverage == point.Covered && !upToDate
		if e.coverage != e.stored.Coverage || recordsChanged || e.lacksKeptTail() {
			return true
		}
	}
	fromTheFuture := r.name.Time < r.image.Bucket.Newest.Time
	return r.inventory.dirty || fromTheFuture || digestOf(r.image) != r.inventory.digest
}

// takeCut takes a consistent cut: it holds the coordinators' appends, reads the other partitions' high watermarks, and
// releases the coordinators (see rules.Mark). It validates the cut against a newly confirmed image, and returns that
// image.
func (r *round) takeCut(ctx context.Context) (*meta.Image, error) {
	held := func(e *entry) bool { return e.topic.Internal && e.coverage == point.Covered }
	note := func(e *entry, m offsetReport) {
		if m.offset != model.NoOffset || e.coverage == point.Covered {
			e.cut = m.offset
		}
	}
	began := time.Now()
	err := r.collectOffsets(ctx, stepHold, held, note)
	if err == nil {
		r.Logger.Debug("coordinators are held for a restore point", "after", time.Since(began))
		err = r.collectOffsets(ctx, stepRead, func(e *entry) bool { return !held(e) && e.cut != model.NoOffset }, note)
	}
	released := r.collectOffsets(ctx, stepRelease, held, func(e *entry, m offsetReport) { e.released = m.offset })
	if err := cmp.Or(err, released); err != nil {
		return nil, err
	}
	r.Logger.Debug("coordinators are released after a cut", "after", time.Since(began))
	after, err := r.confirmedImage(ctx)
	if err != nil {
		return nil, err
	}
	var marks []rules.Mark
	for _, e := range r.entries {
		if e.coverage == point.Covered {
			marks = append(marks, rules.Mark{Topic: e.topic.ID, Partition: e.number, Offset: e.cut, Released: e.released})
		}
	}
	return after, rules.CheckCut(r.image, after, marks)
}

// collectOffsets runs a step on the leaders of the selected partitions, and passes each partition's report to take. A
// partition that reports no offset, and is covered or lacks its kept tail, is held back or fails the round.
func (r *round) collectOffsets(
	ctx context.Context, s step, selected func(*entry) bool, take func(*entry, offsetReport),
) (err error) {
	for _, reply := range r.callLeaders(ctx, s, selected) {
		for i, e := range reply.entries {
			m := offsetReport{offset: model.NoOffset}
			if i < len(reply.offsets) {
				m = reply.offsets[i]
			}
			take(e, m)
			if m.offset == model.NoOffset && (e.coverage == point.Covered || e.lacksKeptTail()) {
				e.cut = model.NoOffset
				err = cmp.Or(err, r.holdBack(e, reply.failure(e)))
			}
		}
	}
	return err
}

// upload asks the leaders to upload the missing parts of the tails. Successful uploads are recorded in the inventory
// even if others fail.
func (r *round) upload(ctx context.Context, s step, lacks func(*entry) bool) (err error) {
	for _, reply := range r.callLeaders(ctx, s, lacks) {
		r.record(reply.uploads, reply.entries)
		for _, e := range reply.entries {
			switch {
			case !lacks(e):
			case len(reply.uploads) > 0 && e.stored.Uploaded() < r.inventory.lastTail(e).end:
				err = cmp.Or(err, reply.failure(e)) // going back to the old tail would undo the progress in every round
			default:
				err = cmp.Or(err, r.holdBack(e, reply.failure(e)))
			}
		}
	}
	r.inventory.dirty = true
	return err
}

// record adds tail objects to the inventory. entries has the partitions of their tasks.
func (r *round) record(uploads []upload, entries []*entry) {
	for i := range uploads {
		tail := r.inventory.add(&uploads[i], r.name.Time)
		for _, to := range uploads[i].extensions {
			entries[to.task].stored.Extend(tail, to.end, to.epoch)
		}
	}
}

// point assembles the round's restore point. after is the image that was confirmed after the cut.
func (r *round) point(after *meta.Image) *point.Point {
	image := *r.image
	image.NextProducerID = after.NextProducerID // above every id in the cut
	newest := meta.RestorePoint{Key: r.name.Key, Time: r.name.Time}
	p := &point.Point{
		Name: r.name, Image: &image, Partitions: make(map[model.TopicID][]point.Partition, image.Topics.Len()),
		Tails: r.inventory.TailsOf(nil), HeldBack: r.heldBack(),
		History:  r.inventory.History.With(newest, image.Bucket.Oldest, r.schedule.RestoreRetention),
		Defaults: point.DefaultsOf(r.Settings.In(r.image).Static),
	}
	p.Defaults[point.RestoreRetention] = fmt.Sprint(r.schedule.RestoreRetention.Milliseconds())
	for _, e := range r.entries {
		part := *e.stored
		if e.cut != model.NoOffset {
			part.Cut = e.cut
		}
		part.Coverage = e.coverage
		part.Cut = max(part.Cut, part.Uploaded())
		p.Partitions[e.topic.ID] = append(p.Partitions[e.topic.ID], part)
	}
	return p
}

// reply is a node's result, with the entries that the node was asked about, in task order.
type reply struct {
	result
	node    model.NodeID
	entries []*entry
}

// failure returns the error for an entry whose step has not succeeded.
func (r *reply) failure(e *entry) error {
	switch {
	case r.node == model.NoNode:
		return fmt.Errorf("%s has no leader", e.name())
	case r.err != nil:
		return fmt.Errorf("node %d, which leads %s: %w", r.node, e.name(), r.err)
	}
	return fmt.Errorf("node %d: %s", r.node, cmp.Or(r.problem, "incomplete response"))
}

// callLeaders sends a step to the leaders of the selected partitions, and waits for all replies.
func (r *round) callLeaders(ctx context.Context, s step, selected func(*entry) bool) (replies []reply) {
	tasks := make(map[model.NodeID][]task)
	entries := make(map[model.NodeID][]*entry)
	for _, e := range r.entries {
		if selected(e) {
			leader := e.leader()
			tasks[leader] = append(tasks[leader], e.task(s))
			entries[leader] = append(entries[leader], e)
		}
	}
	for node, result := range r.callAll(ctx, request{step: s, index: r.image.Index, name: r.name}, tasks) {
		replies = append(replies, reply{result, node, entries[node]})
	}
	return replies
}
