package verify

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// tasksPerRequest bounds a request to a leader.
	tasksPerRequest = 1000
	// retryTimeout is how long a partition may keep failing without progress, as during an election.
	retryTimeout = 30 * time.Second
	// retryPause is the pause after a round in which no partition has made progress.
	retryPause = 250 * time.Millisecond
)

// job is the controller's state of one run of chronik mirror verify.
type job struct {
	*Service
	mirror *site.Mirror
	// pending has the unfinished tasks. Those that failed in the last round come last, so that they do not starve the
	// others.
	pending []*task
	// hasRange marks the tasks whose start and end offsets at the source are known.
	hasRange map[*task]bool
	// failingSince has the time of each task's first failure since its last progress.
	failingSince map[*task]time.Time
}

// Run compares the mirror's topics with the source's. Each partition is compared up to the lower of the two high
// watermarks, and at most up to the offset of its promotion. Reading from the source is limited to the mirror's rate.
func (s *Service) Run(
	ctx context.Context, m *site.Mirror, q mirrorjob.Verify, progress func(mirrorjob.Progress),
) (*mirrorjob.VerifyResult, error) {
	tasks, err := plan(ctx, m, q)
	if err != nil {
		return nil, err
	}
	j := &job{
		Service: s, mirror: m, pending: slices.Clone(tasks), hasRange: make(map[*task]bool),
		failingSince: make(map[*task]time.Time),
	}
	for j.fetchRanges(ctx); ; j.fetchRanges(ctx) {
		j.pending = slices.DeleteFunc(j.pending, (*task).done)
		progress(j.progress(tasks))
		if len(j.pending) == 0 {
			break
		}
		if err := retry.Sleep(ctx, j.round(ctx)); err != nil {
			return nil, err
		}
	}
	result := &mirrorjob.VerifyResult{Partitions: make([]mirrorjob.VerifiedPartition, len(tasks))}
	for i, t := range tasks {
		result.Partitions[i] = t.VerifiedPartition
	}
	return result, nil
}

// plan returns a task for each partition of the requested topics, or of all the mirror's topics if none is named.
func plan(ctx context.Context, m *site.Mirror, q mirrorjob.Verify) (tasks []*task, _ error) {
	image := m.Image()
	topics := image.Topics.OfMirror(m.Name)
	for _, name := range q.Topics {
		if t := image.Topics.ByName(name); t == nil || !t.MirroredBy(m.Name) {
			return nil, wire.Errorf(kerr.UnknownTopicOrPartition,
				"mirror %q has no topic %.250q; chronik mirror status lists them", m.Name, name)
		}
	}
	topics = slices.DeleteFunc(topics, func(t *meta.Topic) bool { return len(q.Topics) > 0 && !slices.Contains(q.Topics, t.Name) })
	source, err := m.Describe(ctx)
	if err == nil {
		err = m.CheckIdentity(source)
	}
	if err != nil {
		return nil, err
	}
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	settings, _ := m.Settings(ctx, names) // on failure, the local settings alone say whether a topic is compacted
	for _, t := range topics {
		compacted := slices.ContainsFunc(settings[t.Name], func(s site.Setting) bool {
			return s.Name == "cleanup.policy" && strings.Contains(s.Value, "compact")
		})
		for p := range model.Partition(len(t.Partitions)) {
			one := &task{ID: t.ID, End: unbounded, Compacted: compacted}
			one.Topic = t.Name
			one.Partition = p
			if end := t.MirroredOf(p).End; end > 0 || !t.ReadOnly() { // the topic is or was promoted
				one.End = end
			}
			if !one.done() {
				one.Error = whyIncomparable(t, p, source)
			}
			tasks = append(tasks, one)
		}
	}
	return tasks, nil
}

// unbounded is a task's End until the source's high watermark is known.
const unbounded = model.Offset(1<<63 - 1)

// whyIncomparable returns the reason why a partition has no counterpart at the source, or "" if it has one.
func whyIncomparable(t *meta.Topic, p model.Partition, source *site.Description) string {
	switch theirs, ok := source.Topics[t.Name]; {
	case !ok:
		return "the source has no such topic, or the mirror's login may not describe it"
	case !theirs.ID.IsZero() && !t.Mirror.SourceID.IsZero() && theirs.ID != t.Mirror.SourceID:
		return "the source has deleted the topic, and created another of that name"
	case theirs.Err == nil && int(p) >= theirs.Partitions:
		return "the source has no such partition"
	}
	return ""
}

// fetchRanges restricts new tasks to the offsets that the source has. It repeats that for tasks that have failed,
// because the source may have deleted records meanwhile.
func (j *job) fetchRanges(ctx context.Context) {
	var asked []*task
	var names []model.TopicPartition
	for _, t := range j.pending {
		needsRange := !j.hasRange[t] || t.Failure != ""
		if !t.done() && needsRange {
			asked = append(asked, t)
			names = append(names, model.TopicPartition{Topic: t.Topic, Partition: t.Partition})
		}
	}
	starts, startsErr := j.mirror.Offsets(ctx, names, site.Start)
	ends, endsErr := j.mirror.Offsets(ctx, names, site.End)
	for i, t := range asked {
		start, hasStart := starts[names[i]]
		end, hasEnd := ends[names[i]]
		j.hasRange[t] = hasStart && hasEnd
		if j.hasRange[t] {
			t.skipTo(start)
			t.End = min(t.End, end)
		} else {
			t.Failure = errors.Join(startsErr, endsErr).Error()
			j.noteFailure(t)
		}
	}
}

// noteFailure records that a task has failed. After retryTimeout without progress, the failure becomes the task's final
// error.
func (j *job) noteFailure(t *task) {
	if since, ok := j.failingSince[t]; !ok {
		j.failingSince[t] = time.Now()
	} else if time.Since(since) > retryTimeout {
		t.Error, _, _ = strings.Cut(t.Failure, "\n")
	}
}

// round sends the pending tasks to their leaders, and merges the results. It returns the pause before the next round,
// which enforces the mirror's rate.
func (j *job) round(ctx context.Context) (pause time.Duration) {
	began := time.Now()
	image := j.mirror.Image()
	rate := j.mirror.Meta().Spec.Rate
	byLeader := make(map[model.NodeID][]*task)
	for _, t := range j.pending {
		if leader := relay.TargetIn(image, t.ID, t.Partition).Leader; j.hasRange[t] && len(byLeader[leader]) < tasksPerRequest {
			byLeader[leader] = append(byLeader[leader], t)
		}
	}
	requests := make(map[model.NodeID]*request)
	var calls sync.WaitGroup
	for leader, tasks := range byLeader {
		r := &request{Index: image.Index, Mirror: j.mirror.Name, Bytes: (rate + int64(len(byLeader)) - 1) / int64(len(byLeader))}
		for _, t := range tasks {
			t.Failure = ""
			r.Tasks = append(r.Tasks, *t)
		}
		requests[leader] = r
		calls.Go(func() {
			if err := j.ask(ctx, leader, r); err != nil {
				for i := range r.Tasks {
					r.Tasks[i].Failure = err.Error()
				}
			}
		})
	}
	calls.Wait()
	var read int64
	pause = retryPause
	for leader, tasks := range byLeader {
		for i, t := range tasks {
			after := requests[leader].Tasks[i]
			if after.To > t.To || after.done() {
				delete(j.failingSince, t)
				pause = 0
			}
			read += after.Bytes - t.Bytes
			*t = after
			if t.Failure != "" {
				j.noteFailure(t)
			}
		}
	}
	slices.SortStableFunc(j.pending, func(a, b *task) int { return min(len(a.Failure), 1) - min(len(b.Failure), 1) })
	if rate > 0 {
		pause = max(pause, time.Duration(float64(read)/float64(rate)*float64(time.Second))-time.Since(began))
	}
	return pause
}

// ask runs one round on a leader, and replaces r.Tasks with the updated tasks.
func (j *job) ask(ctx context.Context, leader model.NodeID, r *request) error {
	if leader == j.Relay.Node {
		return j.serve(ctx, r)
	}
	ctx, cancel := context.WithTimeout(ctx, roundTimeout+roundTime)
	defer cancel()
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(r); err != nil {
		return err
	}
	answer, err := j.Relay.Send(ctx, model.Protocol4, leader, membership.KindMirrorVerify, body.Bytes())
	var tasks []task
	if err == nil {
		err = gob.NewDecoder(bytes.NewReader(answer)).Decode(&tasks)
	}
	if err == nil && len(tasks) != len(r.Tasks) {
		err = errors.New("the number of partitions in the response differs from the request's")
	}
	if err != nil {
		return fmt.Errorf("ask the partition's leader: %w", err)
	}
	r.Tasks = tasks
	return nil
}

// progress returns how many offsets have been compared, out of the total that is known so far.
func (j *job) progress(tasks []*task) mirrorjob.Progress {
	p := mirrorjob.Progress{Step: "comparing offsets"}
	for _, t := range tasks {
		p.Done += int64(t.To - t.From)
		if j.hasRange[t] && !t.done() {
			p.Total += int64(t.End - t.To)
		}
	}
	p.Total += p.Done
	return p
}
