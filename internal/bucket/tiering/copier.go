package tiering

import (
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// After checking the partitions with new records, the copier ignores appends for watchPause, plus
// watchPausePerPartition for each checked partition. A partition signals only its first change during the pause, which
// keeps appends cheap.
const (
	watchPause             = 50 * time.Millisecond
	watchPausePerPartition = 200 * time.Microsecond
)

// Options configures a Copier.
type Options struct {
	Node       model.NodeID
	Partitions *partition.Set
	Bucket     *tier.Bucket
	Folder     *Folder
	Metadata   partition.Metadata
	Relay      *relay.Relay
	// Static has the broker settings from startup.
	Static map[string]string
	// RetentionInterval is log.retention.check.interval.ms.
	RetentionInterval time.Duration
	// MemoryBytes limits the memory of concurrent uploads; one upload is always allowed. 0 means unlimited.
	MemoryBytes int64
	Logger      *slog.Logger
}

// Copier keeps the remote logs of a node's partitions up to date. Its methods may be called concurrently.
type Copier struct {
	options Options
	image   atomic.Pointer[meta.Image] // the newest image that the partitions have applied
	values  atomic.Pointer[settings.RemoteValues]

	watch          *partition.Watch
	checkQueue     *partitionQueue     // partitions that are due for a tiering check
	retentionQueue *partitionQueue     // partitions that are due for local retention, because their remote log may have changed
	uploadSlots    *semaphore.Weighted // limits concurrent uploads; see slotUnits
	commits        chan *commitRequest
	runningJobs    atomic.Int64 // the number of running jobs
	evictions      evictions
	newAside       chan struct{} // wakes asideLoop

	repairQueue         *partitionQueue // partitions that have a new suspicion
	repairSlots         *semaphore.Weighted
	scrubNow, scrubSoon atomic.Bool   // a scrub is due at once, or after scrubDelay
	notesDue            chan struct{} // wakes notesLoop
	sourceFailure       atomic.Pointer[sourceFailure]

	mu struct {
		sync.Mutex
		led        map[*partition.Partition]*leadership
		suspicions map[*partition.Partition]*suspicion
		health
	}
}

// leadership is the copier's state for one partition during one leader epoch on this node. It exists for partitions
// that are copied or have a remote log.
type leadership struct {
	partition *partition.Partition
	epoch     model.LeaderEpoch
	internal  bool   // the topic belongs to a coordinator
	phase     uint32 // see tierpolicy.Log.Phase

	// due is what local retention asks for, and ahead what Copier.CopyAhead does; see tierpolicy.Log.Due.
	due, ahead atomic.Int64
	// uploadGeneration is the generation of the remote log for which this leader last started to upload. While it is
	// above the committed generation, the store may hold uncommitted objects.
	uploadGeneration atomic.Int64
	// gaps counts the uploads in a row that have ended at a gap.
	gaps atomic.Int64
	// unreadableGeneration is the generation that has to be rewritten because of damage, or 0.
	unreadableGeneration atomic.Int64
	busy                 atomic.Bool // a job is running; a leadership has at most one
	// rootRead is when Copier.ReadBack last found the root intact, or nil.
	rootRead atomic.Pointer[time.Time]

	// editing is held by whoever makes the next generation: a job during one attempt, or a repair. It is taken before an
	// upload slot.
	editing *semaphore.Weighted
	// damage is what is known to be unreadable, ascending. It changes only while editing is held.
	damage   atomic.Pointer[[]tier.Damage]
	scrubbed scrubbed
	// notes has the notes of the last listing, which were all suspected. Only the goroutine of notesLoop uses it.
	notes map[Note]bool

	// timer schedules the next tiering check. Only the goroutine of Copier.Run uses it.
	timer *time.Timer

	progress // guarded by Copier.mu
}

// New returns a copier. It starts nothing.
func New(o Options) *Copier {
	c := &Copier{
		options: o, watch: partition.NewWatch(), checkQueue: newPartitionQueue(), retentionQueue: newPartitionQueue(),
		uploadSlots: semaphore.NewWeighted(slotUnits), commits: make(chan *commitRequest),
		repairQueue: newPartitionQueue(), repairSlots: semaphore.NewWeighted(repairsMax),
		newAside: make(chan struct{}, 1), notesDue: make(chan struct{}, 1),
	}
	c.mu.led = make(map[*partition.Partition]*leadership)
	c.mu.suspicions = make(map[*partition.Partition]*suspicion)
	return c
}

// Apply schedules a check of the partitions that a metadata change affects. It must be called after the partitions have
// applied the image. It does not block.
func (c *Copier) Apply(delta meta.Delta, image *meta.Image) {
	previous := c.image.Load()
	all := previous == nil || len(delta.Brokers) > 0 ||
		slices.ContainsFunc(delta.Configs, func(r meta.Resource) bool { return r.Type == meta.BrokerResource })
	if all {
		values := image.TopicLayers(new(meta.Topic), c.options.Node, c.options.Static).RemoteValues()
		c.values.Store(&values)
	}
	c.image.Store(image)
	if all {
		for p := range c.options.Partitions.All() {
			c.enqueue(p)
		}
		return
	}
	topics := slices.Clone(delta.Created)
	for _, resource := range delta.Configs {
		if topic := image.Topics.ByName(resource.Name); topic != nil && resource.Type == meta.TopicResource {
			topics = append(topics, topic)
		}
	}
	for _, topic := range topics {
		for number := range model.Partition(len(topic.Partitions)) {
			c.enqueue(c.options.Partitions.Find(topic.ID, number))
		}
	}
	for _, change := range delta.Changed {
		for _, number := range change.Partitions {
			c.enqueue(c.options.Partitions.Find(change.Topic.ID, number))
		}
	}
}

// enqueue schedules a partition for the next tiering check and for local retention. p is nil if this node has no replica.
func (c *Copier) enqueue(p *partition.Partition) {
	if p == nil {
		return
	}
	state := p.State()
	if state.Leading {
		c.checkQueue.add(p)
	}
	if state.Remote.Exists() {
		c.retentionQueue.add(p)
	}
}

// Run copies partitions and applies retention until ctx ends. Apply must have been called at least once.
func (c *Copier) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.commitLoop(ctx) })
	running.Go(func() { c.localRetentionLoop(ctx) })
	running.Go(func() { c.asideLoop(ctx) })
	running.Go(func() { c.totalRetentionLoop(ctx) })
	running.Go(func() { c.repairLoop(ctx) })
	running.Go(func() { c.scrubLoop(ctx) })
	running.Go(func() { c.notesLoop(ctx) })
	c.options.Bucket.OnDamage(c.noteFailedRead)
	var reported []*partition.Partition
	var paused <-chan time.Time
	for watched := c.watch.C(); ; {
		select {
		case <-c.checkQueue.wake:
			for _, p := range c.checkQueue.take() {
				c.checkPartition(ctx, p, &running)
			}
		case <-watched:
			reported = c.watch.Changed(reported)
			for _, p := range reported {
				c.checkPartition(ctx, p, &running)
			}
			watched = nil
			paused = time.After(watchPause + time.Duration(len(reported))*watchPausePerPartition)
		case <-paused:
			watched = c.watch.C()
		case <-ctx.Done():
			for _, l := range c.leaderships() {
				c.setTimer(l, 0)
			}
			return nil
		}
	}
}

// checkPartition is the tiering check: it asks tierpolicy.Decide what a partition needs, and starts a job or sets a timer.
// It does nothing while the partition has a running job.
func (c *Copier) checkPartition(ctx context.Context, p *partition.Partition, running *sync.WaitGroup) {
	l := c.track(p)
	if l == nil || l.busy.Load() || ctx.Err() != nil {
		return
	}
	p.Watch(c.watch)
	removed := p.Source().RemovedTombstones()
	s, log, err := c.policyInputs(l)
	if err != nil {
		if !leadershipEnded(err) {
			c.noteFailure(l, err) // localRetentionLoop schedules another check
		}
		return
	}
	plan := tierpolicy.Decide(&s, &log, model.TimestampOf(time.Now()))
	c.notePlan(l, &log, &plan)
	if plan.Action == tierpolicy.Wait {
		c.setTimer(l, plan.Again)
		return
	}
	l.busy.Store(true)
	c.runningJobs.Add(1)
	running.Go(func() {
		c.runJob(ctx, &job{leadership: l, plan: plan, base: log.Remote, uploadedTo: plan.From, removed: removed})
		c.runningJobs.Add(-1)
		l.busy.Store(false)
		c.checkQueue.add(p)
	})
}

// track creates, replaces or removes a partition's leadership to match the partition's state, and returns the
// leadership. It returns nil if this node does not lead the partition, or the partition needs no tiering.
func (c *Copier) track(p *partition.Partition) *leadership {
	image := c.image.Load()
	state := p.State()
	topic := image.Topics.ByID(p.TopicID())
	tracked := state.Leading && topic != nil && c.isOpen(p)
	l := c.leadershipOf(p)
	current := l != nil && tracked && l.epoch == state.LeaderEpoch
	if l != nil && !current {
		c.untrack(l)
		l = nil
	}
	if !tracked {
		return nil
	}
	needed := state.Remote.Exists() || tierpolicy.Copies(p.Values(), topic.Internal)
	switch {
	case l == nil && needed:
		id := p.TopicID()
		const spread = 2654435761 // Knuth's multiplier, so that a topic's partitions are far apart
		l = &leadership{
			partition: p, epoch: state.LeaderEpoch, internal: topic.Internal, editing: semaphore.NewWeighted(1),
			phase: crc32.ChecksumIEEE(id[:]) + uint32(p.Name().Partition)*spread,
		}
		c.mu.Lock()
		c.mu.led[p] = l
		c.mu.Unlock()
		if state.Remote.Exists() {
			c.scrubSoon.Store(true)
			signal(c.notesDue)
		}
	case l != nil && !needed && !l.busy.Load() && l.uploadGeneration.Load() <= state.Remote.Generation:
		c.untrack(l)
		return nil
	}
	return l
}

func (c *Copier) isOpen(p *partition.Partition) bool {
	return c.options.Partitions.Find(p.TopicID(), p.Name().Partition) == p
}

func (c *Copier) untrack(l *leadership) {
	c.setTimer(l, 0)
	l.partition.Unwatch(c.watch)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.mu.led, l.partition)
	c.clearFailureLocked(l)
}

func (c *Copier) leadershipOf(p *partition.Partition) *leadership {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.led[p]
}

func (c *Copier) leaderships() []*leadership {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.AppendSeq(make([]*leadership, 0, len(c.mu.led)), maps.Values(c.mu.led))
}

// setTimer schedules a partition's next tiering check for the time at. 0 cancels the timer.
func (c *Copier) setTimer(l *leadership, at model.Timestamp) {
	wait := time.Until(at.Time())
	if l.timer != nil {
		l.timer.Stop()
	}
	switch {
	case at == 0:
	case l.timer == nil:
		l.timer = time.AfterFunc(wait, func() { c.checkQueue.add(l.partition) })
	default:
		l.timer.Reset(wait)
	}
}

func (c *Copier) settingsOf(l *leadership) tierpolicy.Settings {
	return tierpolicy.SettingsOf(l.partition.Values(), l.internal, c.values.Load())
}

// policyInputs returns a partition's current settings and log state, for tierpolicy.Decide.
func (c *Copier) policyInputs(l *leadership) (tierpolicy.Settings, tierpolicy.Log, error) {
	s := c.settingsOf(l)
	if !c.isOpen(l.partition) {
		return s, tierpolicy.Log{}, partition.ErrClosed
	}
	log, err := l.partition.Source().CopyState(l.epoch, s.ObjectBytes)
	if err == nil {
		log.Due = model.Offset(max(l.due.Load(), l.ahead.Load()))
		log.Uploaded = l.uploadGeneration.Load() > log.Remote.Generation
		log.Phase = l.phase
		log.Unreadable = log.Remote.Exists() && l.unreadableGeneration.Load() == log.Remote.Generation
	}
	return s, log, err
}

// leadershipEnded reports whether an error means that this node no longer leads the partition, or is shutting down.
func leadershipEnded(err error) bool {
	return errors.Is(err, partition.ErrNotLeader) || errors.Is(err, partition.ErrClosed) || errors.Is(err, storage.ErrClosed) ||
		errors.Is(err, storage.ErrFenced) || errors.Is(err, partition.ErrOffline)
}
