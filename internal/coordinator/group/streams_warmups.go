package group

import (
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/settings"
)

// recovery is how far a member's copies of state are. It is in memory only: a member tells a new
// coordinator again.
//
// Kafka Streams 4.4 reports when it joins, when its tasks change, every task offset interval, and
// with each heartbeat while a warm-up is within the acceptable lag. It learns a changelog's end
// from a record of it, so it never does for one that is empty or quiet. Older ones report nothing.
type recovery struct {
	// offsets are sums over a task's changelogs, of all state that its process has but for the
	// tasks that it runs. ends are those of the tasks that it restores.
	offsets, ends map[tasks.Task]int64
	// warming has warm-ups of the member's target.
	warming map[tasks.Task]warming
}

// warming is how a warm-up gets on.
type warming struct {
	// lag is the least that was reported, at since.
	lag   int64
	since time.Time
	// offset is where it was at strideAt, after the last stride of more than the acceptable lag.
	// They count only while the member says that it does not know the end.
	offset   int64
	strideAt time.Time
	// over says why its move waits no longer; empty: it waits.
	over string
}

// unknownSum is what a client reports for a sum that it does not know.
const unknownSum = math.MaxInt64

// strideTimeMin leaves a warm-up time for its first fetch, however short heartbeats are.
const strideTimeMin = 10 * time.Second

// reportInterval has a member with warm-ups report with every heartbeat. One that does not know
// the end of a changelog does not notice by itself that it has caught up.
func (a *application) reportInterval(m *thread) time.Duration {
	v := a.settings()
	if len(m.assigned[tasks.Warmup]) > 0 {
		return min(v.TaskOffsetInterval, v.HeartbeatInterval/2)
	}
	return v.TaskOffsetInterval
}

// takeOffsets keeps what a member reports of tasks that exist.
func (a *application) takeOffsets(m *thread, r *streamsRequest) {
	read := func(list []kmsg.TaskOffset, before map[tasks.Task]int64) map[tasks.Task]int64 {
		if list == nil {
			return before
		}
		sums := make(map[tasks.Task]int64)
		for _, o := range list {
			if t := (tasks.Task{Subtopology: o.SubtopologyID, Partition: o.Partition}); a.has(t) {
				sums[t] = o.Offset
			}
		}
		return sums
	}
	m.offsets, m.ends = read(r.TaskOffsets, m.offsets), read(r.TaskEndOffsets, m.ends)
}

// lag is how many offsets a member's copy is behind, or unknownSum.
func (m *thread) lag(t tasks.Task) int64 {
	end, known := m.ends[t]
	if !known || end < 0 || end == unknownSum || m.offsets[t] == unknownSum || !m.assigned.Has(t) {
		return unknownSum
	}
	return max(end-max(m.offsets[t], 0), 0)
}

// ready are the copies of a member's target that can become active without waiting.
func (m *thread) ready(acceptable int64) (list tasks.Set) {
	for role, t := range m.target.All {
		if role != tasks.Active && (m.lag(t) <= acceptable || m.warming[t].over != "") {
			list = append(list, t)
		}
	}
	return tasks.NewSet(list)
}

func (m *thread) setTarget(target tasks.Assignment) {
	m.target = target
	maps.DeleteFunc(m.warming, func(t tasks.Task, _ warming) bool { return !target[tasks.Warmup].Has(t) })
}

// watch follows a warm-up. It is over when it has caught up, has little left to read, or has come
// no nearer in two offset intervals. So no move waits for ever, whatever the member says.
func (m *thread) watch(now time.Time, t tasks.Task, v *settings.StreamsValues) warming {
	w, begun := m.warming[t]
	if lag := m.lag(t); !begun || lag < w.lag {
		w.lag, w.since = lag, now
	}
	if offset := max(m.offsets[t], 0); !begun || m.ends[t] != unknownSum || offset-w.offset > v.AcceptableRecoveryLag {
		w.offset, w.strideAt = offset, now
	}
	switch patience := 2 * (v.TaskOffsetInterval + v.HeartbeatInterval); {
	case w.lag <= v.AcceptableRecoveryLag:
		w.over = fmt.Sprintf("is %d offsets behind", w.lag)
	case now.Sub(w.strideAt) >= max(2*v.HeartbeatInterval, strideTimeMin):
		w.over = "finds little to restore"
	case now.Sub(w.since) >= patience:
		w.over = fmt.Sprintf("has come no nearer for %s, and moves as it is", patience)
	}
	return w
}

// promote asks for another assignment when a member's warm-up is over.
func (a *application) promote(now time.Time, m *thread) outcome {
	var detail string
	for _, t := range m.target[tasks.Warmup] {
		if m.warming[t] = m.watch(now, t, a.settings()); m.warming[t].over != "" {
			detail = fmt.Sprintf("task %s_%d %s", t.Subtopology, t.Partition, m.warming[t].over)
		}
	}
	if detail == "" || a.assigning() {
		return outcome{}
	}
	return a.noting(now, m.causes(history.WarmedUp, detail), a.nextEpoch())
}
