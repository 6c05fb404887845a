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
	// patience is how long a partition may fail without any progress, as during an election, and retryPause the time
	// between the rounds meanwhile.
	patience   = 30 * time.Second
	retryPause = 250 * time.Millisecond
)

// job is one run of Verify.
type job struct {
	*Service
	mirror *site.Mirror
	// open has the tasks that are not done. Those that have failed come last.
	open []*task
	// bounded has the tasks whose range at the source is known, and failing when each task began to fail.
	bounded map[*task]bool
	failing map[*task]time.Time
}

// Run compares the mirror's topics with the source's, up to the ends that both have when their turn comes, and after a
// promotion up to where the source's records end. It reads at most at the mirror's rate.
func (s *Service) Run(
	ctx context.Context, m *site.Mirror, q mirrorjob.Verify, progress func(mirrorjob.Progress),
) (*mirrorjob.VerifyResult, error) {
	tasks, err := plan(ctx, m, q)
	if err != nil {
		return nil, err
	}
	j := &job{Service: s, mirror: m, open: slices.Clone(tasks), bounded: make(map[*task]bool), failing: make(map[*task]time.Time)}
	for j.bound(ctx); ; j.bound(ctx) {
		j.open = slices.DeleteFunc(j.open, (*task).done)
		progress(j.progress(tasks))
		if len(j.open) == 0 {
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

// plan returns a task for each partition that is asked for.
func plan(ctx context.Context, m *site.Mirror, q mirrorjob.Verify) (tasks []*task, _ error) {
	image := m.Image()
	topics := image.Topics.OfMirror(m.Name)
	for _, name := range q.Topics {
		if t := image.Topics.ByName(name); t == nil || !t.MirroredBy(m.Name) {
			return nil, wire.Errorf(kerr.UnknownTopicOrPartition, "mirror %q has no topic %.250q; chronik mirror status lists them", m.Name, name)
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
	settings, _ := m.Settings(ctx, names) // without them, our own say whether a topic is compacted
	for _, t := range topics {
		compacted := slices.ContainsFunc(settings[t.Name], func(s site.Setting) bool {
			return s.Name == "cleanup.policy" && strings.Contains(s.Value, "compact")
		})
		for p := range model.Partition(len(t.Partitions)) {
			one := &task{ID: t.ID, End: unbounded, Compacted: compacted}
			one.Topic, one.Partition = t.Name, p
			if end := t.MirroredOf(p).End; end > 0 || !t.ReadOnly() { // it is or was promoted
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

// unbounded is the end of a task until the source has told its own.
const unbounded = model.Offset(1<<63 - 1)

// whyIncomparable returns "" if the source has a partition.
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

// bound asks the source for the ranges of new tasks, and again for those that have failed: it may have deleted records.
func (j *job) bound(ctx context.Context) {
	var asked []*task
	var names []model.TopicPartition
	for _, t := range j.open {
		if !t.done() && (!j.bounded[t] || t.Failure != "") {
			asked, names = append(asked, t), append(names, model.TopicPartition{Topic: t.Topic, Partition: t.Partition})
		}
	}
	starts, startsErr := j.mirror.Offsets(ctx, names, site.Start)
	ends, endsErr := j.mirror.Offsets(ctx, names, site.End)
	for i, t := range asked {
		start, hasStart := starts[names[i]]
		end, hasEnd := ends[names[i]]
		j.bounded[t] = hasStart && hasEnd
		if j.bounded[t] {
			t.skipTo(start)
			t.End = min(t.End, end)
		} else {
			t.Failure = errors.Join(startsErr, endsErr).Error()
			j.noteFailure(t)
		}
	}
}

// noteFailure gives a task up if it has failed for too long.
func (j *job) noteFailure(t *task) {
	if since, ok := j.failing[t]; !ok {
		j.failing[t] = time.Now()
	} else if time.Since(since) > patience {
		t.Error, _, _ = strings.Cut(t.Failure, "\n")
	}
}

// round has each leader advance its tasks, and returns how long to pause.
func (j *job) round(ctx context.Context) (pause time.Duration) {
	began, image, rate := time.Now(), j.mirror.Image(), j.mirror.Meta().Spec.Rate
	byLeader := make(map[model.NodeID][]*task)
	for _, t := range j.open {
		if leader := relay.TargetIn(image, t.ID, t.Partition).Leader; j.bounded[t] && len(byLeader[leader]) < tasksPerRequest {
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
	read, pause := int64(0), retryPause
	for leader, tasks := range byLeader {
		for i, t := range tasks {
			after := requests[leader].Tasks[i]
			if after.To > t.To || after.done() {
				delete(j.failing, t)
				pause = 0
			}
			read += after.Bytes - t.Bytes
			*t = after
			if t.Failure != "" {
				j.noteFailure(t)
			}
		}
	}
	slices.SortStableFunc(j.open, func(a, b *task) int { return min(len(a.Failure), 1) - min(len(b.Failure), 1) })
	if rate > 0 {
		pause = max(pause, time.Duration(float64(read)/float64(rate)*float64(time.Second))-time.Since(began))
	}
	return pause
}

// ask has a leader advance the request's tasks, in place.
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
		err = errors.New("it has answered for other partitions")
	}
	if err != nil {
		return fmt.Errorf("ask its leader: %w", err)
	}
	r.Tasks = tasks
	return nil
}

// progress counts offsets.
func (j *job) progress(tasks []*task) mirrorjob.Progress {
	p := mirrorjob.Progress{Step: "comparing offsets"}
	for _, t := range tasks {
		p.Done += int64(t.To - t.From)
		if j.bounded[t] && !t.done() {
			p.Total += int64(t.End - t.To)
		}
	}
	p.Total += p.Done
	return p
}
