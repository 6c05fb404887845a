package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// tasksPerRequest bounds a request to a leader.
	tasksPerRequest = 1000
	// retryTimeout is how long a partition may keep failing or waiting without progress, as during an election.
	retryTimeout = 30 * time.Second
	// retryPause is the pause after a round in which no partition has made progress.
	retryPause = 250 * time.Millisecond
	// keysMax bounds the keys that are kept for one partition, for which a node grows by up to 280 MB (measured).
	// While all partitions together have more, only the largest goes on. So a job holds about twice as many at most.
	keysMax = 2_000_000
)

// job is the controller's state of one run of chronik mirror verify.
type job struct {
	*Service
	mirror *site.Mirror
	// pending has the unfinished partitions. Those that failed in the last round come last, so that they do not starve
	// the others.
	pending []*verification
}

// Run compares the topics that the mirror selects with the source's. Reading from the source is limited to the mirror's
// rate.
func (s *Service) Run(
	ctx context.Context, m *site.Mirror, q mirrorjob.Verify, progress func(mirrorjob.Progress),
) (*mirrorjob.VerifyResult, error) {
	all, deleted, err := plan(ctx, m, q)
	if err != nil {
		return nil, err
	}
	j := &job{Service: s, mirror: m, pending: slices.Clone(all)}
	for j.refresh(ctx); len(j.pending) > 0; j.refresh(ctx) {
		progress(progressOf(all))
		if err := retry.Sleep(ctx, j.round(ctx)); err != nil {
			return nil, err
		}
	}
	result := &mirrorjob.VerifyResult{Partitions: make([]mirrorjob.VerifiedPartition, len(all)), Deleted: deleted}
	for i, v := range all {
		result.Partitions[i] = v.result
	}
	return result, ctx.Err()
}

// refresh gives new facts to the partitions that need them, and drops the finished ones. A partition that has failed
// needs them too, because either cluster may have deleted records meanwhile.
func (j *job) refresh(ctx context.Context) {
	isFinished := func(v *verification) bool { return v.stage == finished }
	needsNone := func(v *verification) bool { return isFinished(v) || !v.needsFacts() && v.failure == "" }
	if asked := slices.DeleteFunc(slices.Clone(j.pending), needsNone); len(asked) > 0 {
		survey(ctx, j.mirror, asked)
	}
	j.pending = slices.DeleteFunc(j.pending, isFinished)
}

// noteFailure ends a verification that has been failing for retryTimeout without progress.
func (v *verification) noteFailure() {
	if v.failure != "" && v.stage != finished {
		v.failingSince = cmp.Or(v.failingSince, time.Now())
		if time.Since(v.failingSince) > retryTimeout {
			v.giveUp()
		}
	}
}

// admitted returns the partitions that get a task in the next round.
func admitted(pending []*verification, limit int) []*verification {
	largest := slices.MaxFunc(pending, func(a, b *verification) int { return a.size() - b.size() })
	total := 0
	for _, v := range pending {
		total += v.size()
	}
	return slices.DeleteFunc(slices.Clone(pending), func(v *verification) bool {
		grows := v.compacted && v.stage == comparing
		return v.needsFacts() || (grows && total > limit && v != largest)
	})
}

// round sends tasks to the leaders, and merges the answers. It returns the pause before the next round, which enforces
// the mirror's rate.
func (j *job) round(ctx context.Context) (pause time.Duration) {
	began := time.Now()
	image := j.mirror.Image()
	spec := j.mirror.Meta().Spec
	rate := spec.Rate
	if !spec.Paused && len(j.mirror.Topics(model.MirrorFollowing)) > 0 {
		rate -= rate / 2 // the fetchers get what the comparison leaves
	}
	byLeader := make(map[model.NodeID][]*verification)
	for _, v := range admitted(j.pending, keysMax) {
		if leader := relay.TargetIn(image, v.id, v.result.Partition).Leader; len(byLeader[leader]) < tasksPerRequest {
			byLeader[leader] = append(byLeader[leader], v)
		}
	}
	var calls sync.WaitGroup
	var read atomic.Int64
	var progress atomic.Bool
	for leader, partitions := range byLeader {
		leaders := int64(len(byLeader))
		r := &request{Index: image.Index, Mirror: j.mirror.Name, Bytes: (rate + leaders - 1) / leaders, HasBounds: true}
		calls.Go(func() {
			for i, answer := range j.ask(ctx, leader, r, partitions) {
				read.Add(answer.Bytes)
				if partitions[i].merge(&answer) {
					partitions[i].failingSince = time.Time{}
					progress.Store(true)
				}
				partitions[i].noteFailure()
			}
		})
	}
	calls.Wait()
	if !progress.Load() {
		pause = retryPause
	}
	slices.SortStableFunc(j.pending, func(a, b *verification) int { return min(len(a.failure), 1) - min(len(b.failure), 1) })
	if rate > 0 {
		pause = max(pause, time.Duration(float64(read.Load())/float64(rate)*float64(time.Second))-time.Since(began))
	}
	return pause
}

// ask runs one round on a leader, and returns the partitions' updated tasks.
func (j *job) ask(ctx context.Context, leader model.NodeID, r *request, partitions []*verification) []task {
	for _, v := range partitions {
		r.Tasks = append(r.Tasks, v.next())
	}
	ctx, cancel := context.WithTimeout(ctx, roundTimeout+roundTime)
	defer cancel()
	tasks, err := j.peerCall().Send(ctx, leader, r)
	if err == nil && len(tasks) == len(r.Tasks) {
		return tasks
	}
	err = cmp.Or(err, errors.New("the number of partitions in the response differs from the request's"))
	for i := range r.Tasks {
		r.Tasks[i].Failure = "ask the partition's leader: " + err.Error()
	}
	return r.Tasks
}

// progressOf returns how many offsets have been compared, out of the total that is known so far.
func progressOf(all []*verification) mirrorjob.Progress {
	p := mirrorjob.Progress{Step: "comparing offsets"}
	for _, v := range all {
		p.Done += int64(v.result.To - v.result.From)
		if v.stage != finished {
			p.Total += int64(max(v.target[here].End-v.result.To, 0))
		}
	}
	p.Total += p.Done
	return p
}

// plan returns a verification for each partition that the mirror has or selects, in the requested topics if any are
// named. Those of partitions that only one cluster has are finished. deleted has the topics that the source has deleted,
// unless they are named: these get no verification.
func plan(ctx context.Context, m *site.Mirror, q mirrorjob.Verify) (all []*verification, deleted []string, _ error) {
	source, err := m.DescribeOwn(ctx)
	if err != nil {
		return nil, nil, err
	}
	names, err := topicsToCompare(m, source, q.Topics)
	if err != nil {
		return nil, nil, err
	}
	image := m.Image()
	settings, failed := m.Settings(ctx, names) // on failure, the local settings alone say whether a topic is compacted
	seed := rand.Uint64()
	// No loop judges the absence of a promoted topic. The source may have lost its disks unless it still has another.
	hasSome := slices.ContainsFunc(image.Topics.OfMirror(m.Name), func(t *meta.Topic) bool { return whyIncomparable(m.Name, t, 0, source) == "" })
	for _, name := range names {
		t := image.Topics.ByName(name)
		theirs, listed := source.Topics[name]
		selected := listed && m.Filter.Topic(theirs)
		gone := !listed && hasSome && errors.Is(failed[name], kerr.UnknownTopicOrPartition)
		if len(q.Topics) == 0 && t != nil && (t.DeletedAtSource() && !selected || gone && !t.ReadOnly()) {
			deleted = append(deleted, name)
			continue
		}
		partitions := max(theirs.Partitions, 1)
		var common verification
		if t != nil && t.MirroredBy(m.Name) {
			partitions = len(t.Partitions)
			if t.ReadOnly() {
				partitions = max(partitions, theirs.Partitions)
			}
			values, _ := m.Governing.OfTopic(image, t).TopicValues() // the metadata has only valid settings
			common = verification{id: t.ID, compacted: values.Compact || settings[name].Compacts()}
		}
		for p := range model.Partition(partitions) {
			v := common
			v.result.Topic, v.result.Partition = name, p
			v.stage, v.keysMax, v.keys.shard = unbegun, keysMax, allKeys(seed)
			if t != nil && t.MirroredBy(m.Name) && promotedAt(t, p) == 0 {
				v.finish() // nothing was copied
			} else if reason := whyIncomparable(m.Name, t, p, source); reason != "" {
				v.fail(reason)
			}
			all = append(all, &v)
		}
	}
	return all, deleted, nil
}

// topicsToCompare returns the sorted names of the requested topics, or of all that the mirror has or selects.
func topicsToCompare(m *site.Mirror, source *site.Description, requested []string) ([]string, error) {
	known := site.Names(m.Image().Topics.OfMirror(m.Name))
	for name, t := range source.Topics {
		if m.Filter.Topic(t) {
			known = append(known, name)
		}
	}
	for _, name := range requested {
		if !slices.Contains(known, name) {
			return nil, wire.Errorf(kerr.UnknownTopicOrPartition,
				"mirror %q has no topic %.250q; chronik mirror status lists them", m.Name, name)
		}
	}
	if len(requested) == 0 {
		requested = known
	}
	return slices.Compact(slices.Sorted(slices.Values(requested))), nil
}

// promotedAt returns the offset at which a partition is or was promoted, or model.NoOffset.
func promotedAt(t *meta.Topic, p model.Partition) model.Offset {
	if int(p) >= len(t.Partitions) {
		return model.NoOffset
	}
	if end := t.MirroredOf(p).End; end > 0 || !t.ReadOnly() || t.Mirror.Phase == model.MirrorClosed {
		return end
	}
	return model.NoOffset
}

// whyIncomparable returns the reason why only one cluster has a partition, or "" if both have it. t may be nil.
func whyIncomparable(mirror string, t *meta.Topic, p model.Partition, source *site.Description) string {
	switch {
	case t == nil:
		return "the mirror selects the topic, but has no copy of it; chronik mirror status shows why"
	case !t.MirroredBy(mirror):
		return "the mirror selects the topic, but leaves it out, because this cluster has another topic with this name"
	}
	switch theirs, ok := source.Topics[t.Name]; {
	case !ok:
		return "the source has no such topic, or the mirror's login may not describe it"
	case theirs.Replaces(t):
		return "the source has deleted the topic, and created another of that name"
	case theirs.Err == nil && int(p) >= theirs.Partitions:
		return "the source has no such partition"
	case int(p) >= len(t.Partitions):
		return "the copy has no such partition"
	}
	return ""
}

// survey gives new facts to partitions, from the leaders of both clusters. The order matters: our bounds come before the source's,
// and the source's end comes last, so that all transactions below its stable offset have their markers below its end.
func survey(ctx context.Context, m *site.Mirror, partitions []*verification) {
	names := make([]model.TopicPartition, len(partitions))
	for i, v := range partitions {
		names[i] = model.TopicPartition{Topic: v.result.Topic, Partition: v.result.Partition}
	}
	local := m.Leaders.Report(ctx, m.Name)
	starts, noStart := m.Offsets(ctx, names, site.Start)
	stables, noStable := m.Offsets(ctx, names, site.Stable)
	ends, noEnd := m.Offsets(ctx, names, site.End)
	for i, v := range partitions {
		t, ours := m.Image().Topics.ByID(v.id), local[fetch.ID{Topic: v.id, Partition: v.result.Partition}]
		start, hasStart := starts[names[i]]
		stable, hasStable := stables[names[i]]
		end, hasEnd := ends[names[i]]
		switch {
		case t == nil || !t.MirroredBy(m.Name):
			v.failure = "the copy has been deleted"
		case !ours.Led:
			v.failure = cmp.Or(ours.Error, "the partition's leader does not answer")
		case !hasStart || !hasStable || !hasEnd:
			v.failure = fmt.Sprint(errors.Join(noStart, noStable, noEnd))
		default:
			logs := [2]bounds{{Start: ours.Start, Stable: ours.LastStable, End: ours.HighWatermark}, {Start: start, Stable: stable, End: end}}
			if f, err := factsOf(ctx, m, t, v.result.Partition, logs); err != nil {
				v.failure = err.Error()
			} else {
				v.learn(f)
			}
		}
		v.noteFailure()
	}
}

// factsOf returns the facts about one partition.
func factsOf(ctx context.Context, m *site.Mirror, t *meta.Topic, p model.Partition, logs [2]bounds) (f facts, err error) {
	f = facts{logs: logs, promotedAt: promotedAt(t, p)}
	if f.promoted() {
		f.keeps, f.unexpired = "the topic is promoted", logs[here].Start
		return f, nil
	}
	mirror := m.Meta()
	switch halt := t.MirroredOf(p).Halt; {
	case halt != "":
		f.stopped, f.halted = "the partition has halted: "+halt, true
	case t.Mirror.Phase != model.MirrorFollowing:
		f.stopped = "the topic is " + t.Mirror.Phase.String()
	case mirror.Spec.Paused:
		f.stopped = "the mirror is paused"
	}
	if mirror.OwnRetention(t.Name) {
		f.keeps = "the copy has a retention of its own"
	}
	f.rareCheckpoints = m.Interval() > retryTimeout
	if logs[here].Start > logs[atSource].Start {
		f.unexpired, err = unexpired(ctx, m, t, p, logs[atSource].End)
	}
	return f, err
}

// unexpired returns the offset below which the copy's retention may have deleted the source's records. Each cluster
// deletes whole segments of its own, so the copy can be first even with equal settings. end is the source's end.
func unexpired(ctx context.Context, m *site.Mirror, t *meta.Topic, p model.Partition, end model.Offset) (model.Offset, error) {
	values, err := m.Governing.OfTopic(m.Image(), t).TopicValues()
	switch {
	case err != nil || !values.Delete:
		return 0, err
	case values.RetentionBytes >= 0:
		return end, nil
	case values.RetentionAge < 0:
		return 0, nil
	}
	name := model.TopicPartition{Topic: t.Name, Partition: p}
	found, err := m.Offsets(ctx, []model.TopicPartition{name}, site.Bound(max(time.Now().Add(-values.RetentionAge).UnixMilli(), 0)))
	if err != nil || found[name] != model.NoOffset {
		return found[name], err
	}
	return end, nil
}
