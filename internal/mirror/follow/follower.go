package follow

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// slowFactor is how many of the mirror's intervals pass between comparisons of settings, ACLs and quotas.
	slowFactor = 10
	// stepTimeout bounds a step whose requests get no answer.
	stepTimeout = time.Minute
	// leftOutMax is how many things a step lists.
	leftOutMax = 10_000
)

// step is a part of the work, with findings of its own.
type step int

const (
	topicsStep step = iota
	groupsStep
	settingsStep
	aclsStep
	quotasStep
	stepsEnd
)

func (s step) String() string {
	return [...]string{"topics", "groups", "settings", "ACLs", "quotas"}[s]
}

type leftOut = []mirrorjob.LeftOut

// Follower follows one mirror's source. Its methods may be called concurrently.
type Follower struct {
	// turns has a lock for each step. That of topicsStep guards missing.
	turns [stepsEnd]chan struct{}
	// missing counts the consecutive answers of the source that lack a topic.
	missing map[model.TopicID]int

	mu      sync.Mutex
	leftOut [stepsEnd]leftOut
	errors  [stepsEnd]string
	synced  time.Time
	groups  int
	written map[model.TopicPartition]int64 // never changed, only replaced
}

// New returns a follower that has found nothing yet.
func New() *Follower {
	f := new(Follower)
	for i := range f.turns {
		f.turns[i] = make(chan struct{}, 1)
	}
	return f
}

// Findings are the results of the last steps.
type Findings struct {
	// Synced is when the last comparison of topics and groups began that has succeeded.
	Synced time.Time
	// Groups counts those whose offsets are copied.
	Groups                 int
	LeftOut, LeftOutGroups []mirrorjob.LeftOut
	Errors                 []string
	// Written counts, for promoted partitions, the offsets that the source has beyond the promotion.
	Written map[model.TopicPartition]int64
}

// Findings returns what the follower has found.
func (f *Follower) Findings() Findings {
	f.mu.Lock()
	defer f.mu.Unlock()
	found := Findings{Synced: f.synced, Groups: f.groups, LeftOutGroups: f.leftOut[groupsStep], Written: f.written}
	for s := range stepsEnd {
		if s != groupsStep {
			found.LeftOut = append(found.LeftOut, f.leftOut[s]...)
		}
		if f.errors[s] != "" && !slices.Contains(found.Errors, f.errors[s]) {
			found.Errors = append(found.Errors, f.errors[s])
		}
	}
	return found
}

// Run follows the source until ctx ends. What is asked rarely has its own goroutine, so that it delays no offsets.
func (f *Follower) Run(ctx context.Context, m *site.Mirror) error {
	var slow sync.WaitGroup
	defer slow.Wait()
	slow.Go(func() {
		for err := ctx.Err(); err == nil; err = retry.Sleep(ctx, slowFactor*m.Interval()) {
			if !finished(m) {
				_ = f.copyConfiguration(ctx, m) // the findings have the error
			}
		}
	})
	for err := ctx.Err(); err == nil; err = retry.Sleep(ctx, m.Interval()) {
		f.round(ctx, m)
	}
	return ctx.Err()
}

// finished reports whether all of the mirror's topics have left it. Nothing is copied from then on.
func finished(m *site.Mirror) bool {
	return len(m.Topics(model.MirrorFollowing, model.MirrorHeld)) == 0 && site.AnyPromoted(m.Meta())
}

func (f *Follower) round(ctx context.Context, m *site.Mirror) {
	defer f.watch(ctx, m)
	if finished(m) {
		f.mu.Lock()
		defer f.mu.Unlock()
		clear(f.errors[:])
		return
	}
	began := time.Now()
	if f.do(ctx, m, topicsStep, f.topics(false)) == nil && f.do(ctx, m, groupsStep, f.copyGroups) == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.synced = began.UTC()
	}
}

// AddTopics creates the topics and partitions that are missing, also if all others are promoted. It returns those that
// are left out.
func (f *Follower) AddTopics(ctx context.Context, m *site.Mirror) ([]mirrorjob.LeftOut, error) {
	err := f.do(ctx, m, topicsStep, f.topics(true))
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.leftOut[topicsStep], err
}

// Sync copies all but records and groups' offsets, once.
func (f *Follower) Sync(ctx context.Context, m *site.Mirror) error {
	if err := f.do(ctx, m, topicsStep, f.topics(false)); err != nil {
		return err
	}
	return f.copyConfiguration(ctx, m)
}

func (f *Follower) copyConfiguration(ctx context.Context, m *site.Mirror) error {
	if _, err := m.DescribeOwn(ctx); err != nil { // nothing is taken from another cluster
		return err
	}
	return cmp.Or(f.do(ctx, m, settingsStep, copySettings), f.do(ctx, m, aclsStep, copyACLs), f.do(ctx, m, quotasStep, copyQuotas))
}

// do runs a step in its turn, and keeps its findings. It logs when a step begins to fail, and when it works again.
func (f *Follower) do(ctx context.Context, m *site.Mirror, s step, run func(context.Context, *site.Mirror) (leftOut, error)) error {
	select {
	case f.turns[s] <- struct{}{}:
		defer func() { <-f.turns[s] }()
	case <-ctx.Done():
		return ctx.Err()
	}
	limited, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	left, err := run(limited, m)
	if ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	slices.SortFunc(left, func(a, b mirrorjob.LeftOut) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Reason, b.Reason))
	})
	if more := len(left) - leftOutMax; more > 0 {
		left = append(left[:leftOutMax:leftOutMax], mirrorjob.LeftOut{Kind: left[0].Kind, Name: fmt.Sprint(more, " more"), Reason: "too many to list"})
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	failed := f.errors[s] != ""
	if err != nil {
		f.errors[s] = err.Error()
		if !failed {
			m.Logger.Warn("A mirror cannot follow its source, and keeps trying", "what", s.String(), "error", err)
		}
		return err
	}
	if failed {
		m.Logger.Info("A mirror follows its source again", "what", s.String())
	}
	f.errors[s], f.leftOut[s] = "", left
	return nil
}

// refusal turns the error of an optional request into a finding, if the source refuses the request.
func refusal(kind string, err error) (leftOut, error) {
	if site.Refused(err) {
		return leftOut{{Kind: kind, Name: "all", Reason: "the source does not tell them: " + err.Error()}}, nil
	}
	return nil, err
}

// watch compares the source's ends with those at the promotion. A source that is gone by then is no error.
func (f *Follower) watch(ctx context.Context, m *site.Mirror) {
	promoted, written := m.Topics(model.MirrorPromoted), make(map[model.TopicPartition]int64)
	f.mu.Lock()
	before := f.written
	f.mu.Unlock()
	var ends site.Offsets
	if len(promoted) > 0 {
		if d, err := m.DescribeOwn(ctx); err == nil {
			known := slices.DeleteFunc(site.Partitions(promoted), func(p model.TopicPartition) bool {
				return int(p.Partition) >= d.Topics[p.Topic].Partitions
			})
			ends, _ = m.Offsets(ctx, known, site.End) // those that are missing keep their counts
		}
	}
	for _, t := range promoted {
		var was, is int64
		for p := range model.Partition(len(t.Partitions)) {
			name := model.TopicPartition{Topic: t.Name, Partition: p}
			n := before[name]
			was += n
			if end, ok := ends[name]; ok {
				n = max(int64(end-t.MirroredOf(p).End), 0)
			}
			written[name], is = n, is+n
		}
		if was == 0 && is > 0 {
			m.Logger.Warn("The source has records beyond the promotion of a topic, which are not copied", "topic", t.Name, "offsets", is,
				"advice", "stop the topic's writers at the source, and point them to this cluster")
		}
	}
	maps.DeleteFunc(written, func(_ model.TopicPartition, n int64) bool { return n == 0 })
	f.mu.Lock()
	defer f.mu.Unlock()
	f.written = written
}
