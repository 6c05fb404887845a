package restorepoint

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/chronik/chronik/internal/cluster/restorepoint/point"
	"github.com/chronik/chronik/internal/cluster/restorepoint/rules"
	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// round is one attempt at a restore point, up to where it can be written.
type round struct {
	*rounds
	duty  duty
	image *meta.Image
	name  point.Name
	// entries has all partitions of the image. Those of a topic follow each other, in order.
	entries []*entry
}

// entry is a partition in a round.
type entry struct {
	topic  *meta.Topic
	number model.Partition
	// known is its entry in the ledger.
	known    *point.Partition
	coverage point.Coverage
	// cut is its leader's last answer, or model.NoOffset.
	cut, released model.Offset
}

func (e *entry) name() model.TopicPartition {
	return model.TopicPartition{Topic: e.topic.Name, Partition: e.number}
}

func (e *entry) leader() model.NodeID { return e.topic.Partitions[e.number].Leader }

// joins reports whether the partition enters the cut, unless it is behind. The coordinators' topics are always in it.
func (e *entry) joins() bool {
	return e.coverage == point.Covered && e.known.Coverage != point.Covered && !e.topic.Internal
}

func (e *entry) task() task {
	t := task{
		partitionID: partitionID{e.topic.ID, e.number}, leaderEpoch: e.topic.Partitions[e.number].LeaderEpoch,
		from: e.known.Uploaded(), tailEpoch: model.NoLeaderEpoch, to: max(e.cut, 0),
	}
	if len(e.known.Runs) > 0 {
		t.tailEpoch = e.known.Epoch
	}
	if e.cut == model.NoOffset && e.joins() {
		t.to = model.NoOffset
	}
	return t
}

// coverageOf returns what the settings allow a point to have of a topic.
func coverageOf(values *settings.TopicValues, topic *meta.Topic) point.Coverage {
	switch s := policy.SettingsOf(values, topic.Internal, new(settings.RemoteValues)); {
	case s.Copy && !s.Delayed:
		return point.Covered
	case values.Remote.Enable:
		return point.Delayed
	}
	return point.Untiered
}

// newRound brings the ledger in line with an image.
func (r *rounds) newRound(image *meta.Image, d duty, began model.Timestamp) *round {
	// A point's time is later than that of the one before, whatever the clocks of two controllers say.
	now := max(began, image.Bucket.Newest.Time+1)
	next := &round{rounds: r, duty: d, image: image, name: point.NewName(image.Bucket.ID, image.Bucket.Generation, now)}
	l := r.ledger
	maps.DeleteFunc(l.Partitions, func(id model.TopicID, _ []point.Partition) bool { return image.Topics.ByID(id) == nil })
	defaults, _ := image.TopicLayers(new(meta.Topic), r.Relay.Node, r.Static).TopicValues() // leaders report invalid ones
	for topic := range image.Topics.All() {
		values := defaults
		if layers := image.TopicLayers(topic, r.Relay.Node, r.Static); len(layers.Topic) > 0 {
			values, _ = layers.TopicValues()
		}
		coverage, known := coverageOf(&values, topic), l.partitionsOf(topic)
		for n := range model.Partition(len(topic.Partitions)) {
			e := &entry{topic: topic, number: n, known: &known[n], coverage: coverage, cut: model.NoOffset, released: model.NoOffset}
			e.known.BeginAt(rules.TailStart(topic, n))
			// The copier ends a tail within its interval, unless a transaction hangs. Then it is uploaded anew, so that
			// it does not keep others' deleted records in the objects that it shares with them.
			if len(e.known.Runs) > 0 && int64(now-l.began(e.known))/2 > d.CopyInterval.Milliseconds() {
				e.known.Runs = nil
			}
			next.entries = append(next.entries, e)
		}
	}
	return next
}

// run returns the round's point; nil if there is an error, or the newest point lacks nothing.
func (r *round) run(ctx context.Context) (*point.Point, error) {
	if err := r.survey(ctx); err != nil || !r.changed() {
		return nil, err
	}
	after, err := r.cut(ctx)
	if err == nil {
		err = r.checkOnlyWriter(ctx)
	}
	if err == nil {
		err = r.upload(ctx)
	}
	if err != nil {
		return nil, err
	}
	return r.point(after), nil
}

// survey finds out which partitions can be covered, and whether their leaders answer, before anything is held back.
func (r *round) survey(ctx context.Context) error {
	return r.askForMarks(ctx, stepSurvey, func(*entry) bool { return true }, func(e *entry, m mark) {
		if m.behind {
			e.coverage = point.FirstCopy
		}
		if m.diverged || e.coverage != point.Covered {
			e.known.Runs = nil
		}
		e.cut = m.offset
	})
}

// changed reports whether a new point would differ from the newest in anything but the ends of uncovered partitions.
func (r *round) changed() bool {
	for _, e := range r.entries {
		if e.coverage != e.known.Coverage || e.coverage == point.Covered && (e.cut != e.known.Cut || e.cut != e.known.Uploaded()) {
			return true
		}
	}
	return r.ledger.ahead || digestOf(r.image) != r.ledger.digest
}

// cut takes the steps of rules.Mark, and returns the image of the last.
func (r *round) cut(ctx context.Context) (*meta.Image, error) {
	held := func(e *entry) bool { return e.topic.Internal }
	note := func(e *entry, m mark) {
		if m.offset != model.NoOffset || e.coverage == point.Covered {
			e.cut = m.offset
		}
	}
	began := time.Now()
	err := r.askForMarks(ctx, stepHold, held, note)
	if err == nil {
		r.Logger.Debug("coordinators are held for a restore point", "after", time.Since(began))
		err = r.askForMarks(ctx, stepRead, func(e *entry) bool { return !held(e) && e.cut != model.NoOffset }, note)
	}
	released := r.askForMarks(ctx, stepRelease, held, func(e *entry, m mark) { e.released = m.offset })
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

// askForMarks sends a step to the leaders of some partitions. It fails if a covered one gets no mark.
func (r *round) askForMarks(ctx context.Context, s step, which func(*entry) bool, take func(*entry, mark)) (err error) {
	for _, reply := range r.ask(ctx, s, which) {
		for i, e := range reply.entries {
			m := mark{offset: model.NoOffset}
			if i < len(reply.marks) {
				m = reply.marks[i]
			}
			take(e, m)
			if err == nil && m.offset == model.NoOffset && e.coverage == point.Covered {
				err = reply.failure(e)
			}
		}
	}
	return err
}

// upload has the leaders upload what the store lacks of the tails. What succeeds stays in the ledger.
func (r *round) upload(ctx context.Context) (err error) {
	lacks := func(e *entry) bool { return e.coverage == point.Covered && e.known.Uploaded() != e.cut }
	for _, reply := range r.ask(ctx, stepUpload, lacks) {
		for i := range reply.uploads {
			tail := r.ledger.add(&reply.uploads[i], r.name.Time)
			for _, to := range reply.uploads[i].advances {
				reply.entries[to.task].known.Extend(tail, to.end, to.epoch)
			}
		}
		for _, e := range reply.entries {
			if err == nil && lacks(e) {
				err = reply.failure(e)
			}
		}
	}
	r.ledger.Tails, r.ledger.ahead = r.ledger.TailsOf(nil), true
	return err
}

// point returns the round's point. after is an image from after the cut.
func (r *round) point(after *meta.Image) *point.Point {
	image := *r.image
	image.NextProducerID = after.NextProducerID // above every id in the cut
	newest := meta.RestorePoint{Key: r.name.Key, Time: r.name.Time}
	p := &point.Point{
		Name: r.name, Image: &image, Partitions: make(map[model.TopicID][]point.Partition, image.Topics.Len()), Tails: r.ledger.Tails,
		History: r.ledger.History.With(newest, image.Bucket.Oldest, r.duty.RestoreRetention),
	}
	for _, e := range r.entries {
		part := *e.known
		if e.cut != model.NoOffset {
			part.Cut = e.cut
		}
		part.Coverage, part.Cut = e.coverage, max(part.Cut, part.From)
		p.Partitions[e.topic.ID] = append(p.Partitions[e.topic.ID], part)
	}
	return p
}

// reply is a node's answer about some entries.
type reply struct {
	result
	node    model.NodeID
	entries []*entry
}

// failure says why an entry has no answer.
func (r *reply) failure(e *entry) error {
	switch {
	case r.node == model.NoNode:
		return fmt.Errorf("%s has no leader", e.name())
	case r.err != nil:
		return fmt.Errorf("node %d, which leads %s: %w", r.node, e.name(), r.err)
	}
	return fmt.Errorf("node %d: %s", r.node, cmp.Or(r.problem, "its answer is not complete"))
}

// ask sends a step to the leaders of some partitions, and waits for all of them.
func (r *round) ask(ctx context.Context, s step, which func(*entry) bool) (replies []reply) {
	tasks, entries := make(map[model.NodeID][]task), make(map[model.NodeID][]*entry)
	for _, e := range r.entries {
		if which(e) {
			leader := e.leader()
			tasks[leader], entries[leader] = append(tasks[leader], e.task()), append(entries[leader], e)
		}
	}
	for node, result := range r.callAll(ctx, request{step: s, index: r.image.Index, name: r.name}, tasks) {
		replies = append(replies, reply{result, node, entries[node]})
	}
	return replies
}
