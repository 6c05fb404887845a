package fetch

import (
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/retry"
)

// The pause before a task is tried again doubles with each failure in a row.
const (
	backoffMin = 10 * time.Millisecond
	backoffMax = time.Second
)

// task is the copying of one partition. It belongs to its link while it waits, and to one lane while it is fetched; only the
// owner uses the fields that are neither constant nor guarded.
type task struct {
	mirror string
	p      *partition.Partition
	// ended is set once this node no longer leads the partition, or that no longer follows. The owner drops the task.
	ended atomic.Bool

	// replacedBelow bounds the records for whose sake the source has compacted away some that the copy lacks.
	// What an earlier leader has seen is not known, so in a compacted topic the first probe sets it to the source's end.
	replacedBelow atomic.Int64
	probed        bool

	failures int
	retryAt  time.Time
	// missing is since when the source says that the partition does not exist; zero if it does not.
	missing time.Time
	attempt

	progress progress // guarded by Service.mu
}

// attempt is what holds from a task's assignment to a lane until the first failure.
type attempt struct {
	epoch       model.LeaderEpoch // ours
	sourceEpoch model.LeaderEpoch
	sourceID    model.TopicID // zero if the source has no topic ids
	stage       stage
	// next is the offset to fetch. Before stage copying, common is where the logs may still agree.
	next, common model.Offset
	// sent is the offset that the fetch session has.
	sent model.Offset
	// problem ends the attempt.
	problem error
}

type stage int8

const (
	assigned stage = iota // nothing is checked
	probing               // the batch before common is being fetched
	copying
)

// progress is what a task tells about itself.
type progress struct {
	sourceStart, sourceStable, sourceEnd model.Offset
	// settled is set in stage copying. epoch and sourceEpoch are those of the attempt.
	settled            bool
	epoch, sourceEpoch model.LeaderEpoch
	// heard is when the source last answered. At caughtUp it had nothing that is missing here; before the first such moment,
	// that is estimated by the records' timestamps. markEnd is the source's end at markTime, and makes that the next caughtUp.
	heard, caughtUp, markTime time.Time
	markEnd                   model.Offset
	measured                  bool
	bytes                     int64
	problem                   string
}

func newTask(mirror string, p *partition.Partition) *task {
	const none = model.NoOffset
	return &task{mirror: mirror, p: p, progress: progress{
		sourceStart: none, sourceStable: none, sourceEnd: none, markEnd: none, sourceEpoch: model.NoLeaderEpoch, caughtUp: time.Now(),
	}}
}

// change returns an empty change of the task's partition, in the attempt's epochs.
func (t *task) change() controller.MirroredLogChange {
	return controller.MirroredLogChange{Topic: t.p.TopicID(), Partition: t.p.Name().Partition, LeaderEpoch: t.epoch, SourceEpoch: t.sourceEpoch}
}

// heardAt notes an answer of the source, after which the copy ends at end.
func (g *progress) heardAt(now time.Time, end model.Offset) {
	g.heard = now
	switch {
	case end >= g.sourceEnd:
		g.caughtUp, g.measured, g.markEnd = now, true, model.NoOffset
	case g.markEnd == model.NoOffset:
		g.markEnd, g.markTime = g.sourceEnd, now
	case end >= g.markEnd:
		g.caughtUp, g.measured, g.markEnd, g.markTime = g.markTime, true, g.sourceEnd, now
	}
}

// addProgress completes the state of a partition that this node leads in an epoch.
func (s *Service) addProgress(state *State, p *partition.Partition, epoch model.LeaderEpoch, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.mu.tasks[p]
	if t == nil {
		return
	}
	g := &t.progress
	state.CutMin = max(state.CutMin, model.Offset(t.replacedBelow.Load()))
	state.SourceEnd, state.SourceStable, state.SourceEpoch = g.sourceEnd, g.sourceStable, g.sourceEpoch
	state.Settled, state.Bytes, state.Error = g.settled && g.epoch == epoch, g.bytes, g.problem
	if !state.Settled || state.End < g.sourceEnd || now.Sub(g.heard) > 4*longPoll {
		state.Lag = max(now.Sub(g.caughtUp), 0)
	}
}

// fail ends a task's attempt, and sets the time of the next. The error is shown from the second failure in a row on, since
// one is the normal result of a change of leader.
func (s *Service) fail(t *task, err error) {
	t.retryAt = time.Now().Add(retry.Backoff{Min: backoffMin, Max: backoffMax}.Delay(t.failures))
	t.failures++
	s.mu.Lock()
	defer s.mu.Unlock()
	t.progress.settled = false
	if t.failures > 1 {
		t.progress.problem = err.Error()
	}
}

// unsettle notes that a mirror's tasks are not fetched any more.
func (s *Service) unsettle(mirror string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.mu.tasks {
		if t.mirror == mirror {
			t.progress.settled, t.progress.problem = false, ""
		}
	}
}
