package fetch

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Options configure a Service.
type Options struct {
	// Relay has the node's id, metadata, partitions and connections.
	Relay *relay.Relay
	// Submit runs a command on the controller, and returns when this node has applied the result.
	Submit func(ctx context.Context, command controller.Command) (any, error)
	// Connect returns the client options for a mirror's source. Only Servers, TLS, SASL, ID and Dial are used.
	Connect func(*meta.Mirror) (client.Options, error)
	// Dir is the data directory. Truncated records are saved in its folder SavedDir.
	Dir    string
	FS     vfs.FS
	Logger *slog.Logger
}

// Service runs a node's fetchers. It also sends and serves the controller's requests to the leaders of mirrored
// partitions. Its methods may be called concurrently.
type Service struct {
	Options
	buffers bufferPool
	// image is the newest metadata image that the partitions have applied. applied wakes Run when image changes.
	image   atomic.Pointer[meta.Image]
	applied chan struct{}
	// changed is closed and replaced when a task passes its divergence check or the metadata changes.
	changed atomic.Pointer[chan struct{}]
	// led has the tasks of the following partitions that this node leads. Run replaces the map, and nobody changes it.
	led atomic.Pointer[map[*partition.Partition]*task]
	// limiters has the rate limiter of each mirror that this node fetches for, by the mirror's name.
	limiters sync.Map

	mu struct {
		sync.Mutex
		// copied counts the bytes that this node has appended, by topic.
		copied map[string]int64
	}
}

// New returns a service. It starts nothing.
func New(o Options) *Service {
	s := &Service{Options: o, applied: make(chan struct{}, 1)}
	s.buffers.budget = semaphore.NewWeighted(bufferedBytesMax)
	s.mu.copied = make(map[string]int64)
	s.led.Store(new(map[*partition.Partition]*task))
	s.changed.Store(new(make(chan struct{})))
	return s
}

// Apply passes a new metadata image to the service. The partitions must have applied the image already. Apply does not
// block.
func (s *Service) Apply(_ meta.Delta, image *meta.Image) {
	old := s.image.Swap(image)
	if image.Mirrors.Len() > 0 || old != nil && old.Mirrors.Len() > 0 {
		signal(s.applied)
	}
}

// Run fetches for the following partitions that this node leads, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	managers := make(map[string]*manager)
	for {
		select {
		case <-s.applied:
			s.reconcile(ctx, s.image.Load(), managers)
		case <-ctx.Done():
			for _, m := range managers {
				m.stop()
			}
			return nil
		}
	}
}

// reconcile updates the tasks to match an image. It runs one manager for each mirror that has tasks on this node and is
// not paused, and replaces a manager whose settings have changed.
func (s *Service) reconcile(ctx context.Context, image *meta.Image, managers map[string]*manager) {
	all, added, following := s.updateTasks(image)
	for name, m := range managers {
		if mirror := image.Mirrors.ByName(name); mirror == nil || len(all[name]) == 0 || !sameFetchSettings(m.mirror, mirror) {
			m.stop()
			delete(managers, name)
		}
	}
	for _, mirror := range image.Mirrors.All() {
		m := managers[mirror.Name]
		tasks := added[mirror.Name]
		if m == nil {
			if tasks = all[mirror.Name]; mirror.Spec.Paused || len(tasks) == 0 {
				continue
			}
			m = s.startManager(ctx, mirror)
			managers[mirror.Name] = m
		}
		if mirror.Spec.Rate > 0 {
			m.limiter.setRate(mirror.Spec.Rate, len(all[mirror.Name]), following[mirror.Name])
		}
		m.enqueue(tasks...)
	}
	s.broadcast()
}

// updateTasks creates a task for each following partition that this node has begun to lead, and marks obsolete tasks as
// ended. It returns all current tasks, the added ones, and the whole cluster's number of following partitions, by mirror name.
func (s *Service) updateTasks(image *meta.Image) (all, added map[string][]*task, following map[string]int) {
	all, added, following = map[string][]*task{}, map[string][]*task{}, map[string]int{}
	old := *s.led.Load()
	next := make(map[*partition.Partition]*task, len(old))
	for topic := range image.Topics.All() {
		if topic.Mirror == nil || topic.Mirror.Phase != model.MirrorFollowing {
			continue
		}
		name := topic.Mirror.Name
		following[name] += len(topic.Partitions)
		for n := range topic.Partitions {
			p := s.Relay.Partitions.Find(topic.ID, model.Partition(n))
			if p == nil || topic.Partitions[n].Leader != s.Relay.Node {
				continue
			}
			t := old[p]
			if t == nil || t.Mirror != name {
				t = newTask(name, p)
				t.following = topic.Mirror.Since.Time()
				if mirror := image.Mirrors.ByName(name); mirror != nil { // the lag goes on from where the last leader has left it
					t.progress.catchUp.at = t.checkpointed(mirror)
				}
				added[name] = append(added[name], t)
			}
			next[p] = t
			all[name] = append(all[name], t)
		}
	}
	for p, t := range old {
		t.ended.Store(next[p] != t)
	}
	s.led.Store(&next)
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.mu.copied, func(topic string, _ int64) bool { return image.Topics.ByName(topic) == nil })
	return all, added, following
}

// sameFetchSettings reports whether two versions of a mirror agree in the settings that a manager reads only at its
// start.
func sameFetchSettings(a, b *meta.Mirror) bool {
	return slices.Equal(a.Spec.Source, b.Spec.Source) && bytes.Equal(a.Login, b.Login) && a.SourceID == b.SourceID &&
		a.Spec.Paused == b.Spec.Paused && a.Spec.Rate == b.Spec.Rate
}

func (s *Service) broadcast() { close(*s.changed.Swap(new(make(chan struct{})))) }

// signal sends a wake-up on a channel of capacity 1, unless one is pending already.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// The backoff before a task's next attempt doubles with each consecutive failure.
const (
	backoffMin = 10 * time.Millisecond
	backoffMax = time.Second
)

// task is the state of copying one partition. It has one owner at a time: the manager while the task is queued, and a
// fetcher while the task is assigned. Only the owner may use fields that are not constant, atomic or guarded by a lock.
type task struct {
	rules.Names
	partition *partition.Partition
	// following is when the topic began to follow its source.
	following time.Time
	// ended is set when this node stops leading the partition, or the topic leaves the following phase. The owner then
	// drops the task.
	ended atomic.Bool

	// compactionHorizon is the lowest offset to which the local log can be truncated without losing a key because of
	// the source's compaction. It is 0 if no such compaction is known or assumed.
	//
	// Invariant: if the source compacted a record away before it was copied, the newer record with the same key has an
	// offset below compactionHorizon. The fetcher does not know that offset. So whenever fetched batches have gaps, it
	// stores an upper bound: the source's high watermark.
	//
	// Example: a key is written at offsets 10 and 50, and the source removes offset 10 before it is copied. The fetcher
	// sees the gap in a response with the high watermark 60, and stores 60. Truncating the local log to 30 would leave
	// no value for the key, although the source had one when its log ended at 30. So no new checkpoint may end below
	// 60; see State.TruncationFloor.
	//
	// The value is not persisted, and a new task does not know which gaps earlier leaders saw. If the topic is
	// compacted and the log is not new, the task's first probe therefore stores the source's high watermark too.
	compactionHorizon atomic.Int64
	// probed is true once the source has answered a probe of this task without an error, in any attempt.
	probed bool

	// completeAt is the newest value of attempt.catchUp.at in any attempt, or zero.
	completeAt time.Time
	// These are the topic's settings from when the log last had all records. The copied settings may change before the records
	// from a time apart are fetched.
	wasCompacted                  bool
	deleteRetention, retentionAge time.Duration
	retentionBytes                int64
	// suspectGaps counts the appends that may have lacked tombstones. audit is the comparison with the source's log that
	// is under way or has failed last, or nil; see gaps.go.
	suspectGaps int
	audit       *audit
	// auditProblem is the State.Error of the last audit that has ended, or "".
	auditProblem string

	failures int // the number of consecutive failed attempts
	attempt

	progress progress // guarded by Service.mu
}

// attempt is the part of a task that is reset for each retry. An attempt lasts from the lookup of the source's leader
// until the first error, and is bound to one leader epoch in each cluster.
type attempt struct {
	epoch       model.LeaderEpoch // the local leader epoch
	sourceEpoch model.LeaderEpoch
	address     string        // of the source's leader
	sourceID    model.TopicID // zero if the source has no topic ids
	stage       stage
	// common is the offset below which the local log may equal the source's. It starts at the local log end, and only
	// the divergence check lowers it. It is not used in the stage copying.
	common model.Offset
	// next is the offset to fetch. In the stage probing it is common-1, or common if the local disk has no record below
	// common. In the stage copying it is the offset after the last fetched batch, which may not be appended yet.
	next model.Offset
	// sent is the fetch offset that the source's fetch session remembers. An incremental request omits the partition
	// while sent equals next.
	sent model.Offset
	// comparison and outOfRange are the probe's result; see rules.Findings. uncommitted is set together with outOfRange if the
	// source's high watermark was below the probed offset. A new leader's may still rise.
	comparison              rules.Comparison
	outOfRange, uncommitted bool
	// windowStart is the log end when the fetcher's current commitWindow began, or 0.
	windowStart model.Offset
	// backlogEnd is the source's high watermark at the probe.
	backlogEnd model.Offset
	// catchUp says when the source last had no record that the log lacks now. It only counts what this attempt has seen,
	// and times at which requests were sent, so it is never too late.
	catchUp catchUp
	// epochEnd is where the source's first leader epoch after that of the last copied record begins.
	epochEnd model.Offset
	// lacksEpochs is set until the next append if the source has compacted away whole epochs of the copied records.
	lacksEpochs bool
	// err is the reason why the attempt has ended, or nil while it continues.
	err error
}

// stage says how far an attempt has got.
type stage int8

const (
	assigned stage = iota // the divergence check has not begun
	probing               // the batch below common is being fetched for comparison
	copying               // the check has passed, and fetched batches are appended
)

// progress is the part of a task that other goroutines read, for the status, for metrics and in Await.
type progress struct {
	// State has the source's offsets and epoch, and the Error. Verified is true while an attempt is in the stage copying, and
	// epoch is that attempt's local leader epoch.
	State
	epoch model.LeaderEpoch
	// lastResponse is when the source last responded in the stage copying.
	lastResponse time.Time
	// catchUp gives the lag, which is the time since catchUp.at. Until that is measured, it is estimated from the
	// timestamp of the last copied batch, or else from the checkpoint. It is zero without either.
	catchUp catchUp
}

func newTask(mirror string, p *partition.Partition) *task {
	t := &task{Mirror: mirror, Topic: p.Name().Topic, partition: p, progress: progress{State: unknownState("")}}
	t.rememberSettings()
	return t
}

// checkpointed returns the time of the checkpoint if the log has all of it, or else zero.
func (t *task) checkpointed(mirror *meta.Mirror) time.Time {
	c := mirror.Checkpoint
	_, end, covered := c.Bounds(t.partition.TopicID(), t.partition.Name().Partition)
	covered = covered && note.LatePartitions.Of(mirror) == "" // the partition may be held back at an earlier cut
	// A checkpoint from the time when the topic was held, or in a drill, has only its earlier state.
	if phase := t.partition.State().Mirror; covered && end <= t.partition.Offsets().End && phase != nil && c.Time > phase.Since {
		return c.Time.Time()
	}
	return time.Time{}
}

// catchUp tracks the latest known time at which the source had only records that are copied by now.
type catchUp struct {
	at       time.Time
	measured bool
	// sampleEnd is the source's high watermark at sampleTime, or 0 while the log is caught up. The sample lets at advance
	// although the log never reaches the source's moving end. For example, if the source ended at 500 at 12:00:00, and
	// the local log reaches 500 at 12:00:03, then at becomes 12:00:00.
	sampleEnd  model.Offset
	sampleTime time.Time
}

// record takes the source's high watermark at a time, and the local log end after the append of that response.
func (c *catchUp) record(now time.Time, end, sourceEnd model.Offset) {
	switch {
	case end >= sourceEnd:
		*c = catchUp{at: now, measured: true}
	case c.sampleEnd == 0:
		c.sampleEnd = sourceEnd
		c.sampleTime = now
	case end >= c.sampleEnd:
		*c = catchUp{at: c.sampleTime, measured: true, sampleEnd: sourceEnd, sampleTime: now}
	}
}

// markStopped reports that a task is not copying, and why.
func (s *Service) markStopped(t *task, problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.progress.Verified, t.progress.Error = false, problem
}

func (s *Service) progressOf(t *task) progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	return t.progress
}
