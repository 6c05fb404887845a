package tiering

import (
	"context"
	"errors"
	"hash/crc32"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/cluster/tiering/policy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// After it has looked at partitions with new records, the copier pauses for watchPause, and watchPausePerPartition for each
// of them. A partition reports only one change meanwhile, so an append costs next to nothing.
const (
	watchPause             = 50 * time.Millisecond
	watchPausePerPartition = 200 * time.Microsecond
)

// Options has what a Copier needs.
type Options struct {
	Node       model.NodeID
	Partitions *partition.Set
	Bucket     *tier.Bucket
	Folder     *Folder
	Metadata   partition.Metadata
	// Static has the broker settings from startup.
	Static map[string]string
	// RetentionInterval is log.retention.check.interval.ms.
	RetentionInterval time.Duration
	// MemoryBytes limits the objects that are held at once, but one always is. 0 is no limit.
	MemoryBytes int64
	Logger      *slog.Logger
}

// Copier keeps the remote logs of a node's partitions up to date. Its methods may be called concurrently.
type Copier struct {
	options Options
	image   atomic.Pointer[meta.Image] // the newest that the partitions have applied
	values  atomic.Pointer[settings.RemoteValues]

	watch   *partition.Watch
	changed *partitionQueue // to be looked at now
	copied  *partitionQueue // whose remote log has changed
	turns   *semaphore.Weighted
	quota   *partition.RateLimiter
	commits chan *commit
	working atomic.Int64 // plans under way

	mu struct {
		sync.Mutex
		led map[*partition.Partition]*leadership
		health
	}
}

// leadership is a partition that is copied or has a remote log, during one leader epoch on this node.
type leadership struct {
	partition *partition.Partition
	epoch     model.LeaderEpoch
	internal  bool
	phase     uint32

	due atomic.Int64 // policy.Log.Due
	// uploaded is the generation for which this node has last begun to write objects.
	uploaded atomic.Int64
	// unreadable is the generation whose manifest the store has lost or damaged, or 0.
	unreadable atomic.Int64
	busy       atomic.Bool // a plan is under way

	// timer is used only by the goroutine that looks at partitions.
	timer *time.Timer

	progress // Copier.mu guards it
}

// lost reports whether the store has lost or damaged the manifest of a remote log.
func (l *leadership) lost(remote *model.RemoteLog) bool {
	return remote.Exists() && l.unreadable.Load() == remote.Generation
}

// New returns a copier. It starts nothing.
func New(o Options) *Copier {
	c := &Copier{
		options: o, watch: partition.NewWatch(), changed: newPartitionQueue(), copied: newPartitionQueue(),
		turns: semaphore.NewWeighted(turnUnits), quota: partition.NewRateLimiter(), commits: make(chan *commit),
	}
	c.mu.led = make(map[*partition.Partition]*leadership)
	return c
}

// Apply tells the copier of metadata that the partitions have applied. It does not block.
func (c *Copier) Apply(delta meta.Delta, image *meta.Image) {
	previous := c.image.Load()
	all := previous == nil || previous.Version != image.Version || len(delta.Brokers) > 0 ||
		slices.ContainsFunc(delta.Configs, func(r meta.Resource) bool { return r.Type == meta.BrokerResource })
	if all {
		values := image.TopicLayers(new(meta.Topic), c.options.Node, c.options.Static).RemoteValues()
		c.values.Store(&values)
		c.quota.Set(values.CopyRate)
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

// enqueue has a partition looked at. p is nil if it is not on this node.
func (c *Copier) enqueue(p *partition.Partition) {
	if p == nil {
		return
	}
	state := p.State()
	if state.Leading {
		c.changed.add(p)
	}
	if state.Remote.Exists() {
		c.copied.add(p)
	}
}

// Run copies until ctx ends. Apply has been called before.
func (c *Copier) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { c.commitLoop(ctx) })
	running.Go(func() { c.localRetentionLoop(ctx) })
	running.Go(func() { c.totalRetentionLoop(ctx) })
	var reported []*partition.Partition
	var paused <-chan time.Time
	for watched := c.watch.C(); ; {
		select {
		case <-c.changed.wake:
			for _, p := range c.changed.take() {
				c.look(ctx, p, &running)
			}
		case <-watched:
			reported = c.watch.Changed(reported)
			for _, p := range reported {
				c.look(ctx, p, &running)
			}
			watched, paused = nil, time.After(watchPause+time.Duration(len(reported))*watchPausePerPartition)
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

// look starts the plan that a partition's state calls for, unless one is under way.
func (c *Copier) look(ctx context.Context, p *partition.Partition, running *sync.WaitGroup) {
	l := c.track(p)
	if l == nil || l.busy.Load() || ctx.Err() != nil {
		return
	}
	p.Watch(c.watch)
	removed := p.RemovedTombstones()
	s, log, err := c.state(l)
	if err != nil {
		if !ended(err) {
			c.noteFailure(l, err) // the next check of retention looks again
		}
		return
	}
	plan := policy.Decide(&s, &log, model.TimestampOf(time.Now()))
	c.notePlan(l, &log, &plan)
	if plan.Action == policy.Wait {
		c.setTimer(l, plan.Again)
		return
	}
	l.busy.Store(true)
	c.working.Add(1)
	running.Go(func() {
		c.carryOut(ctx, &job{leadership: l, plan: plan, base: log.Remote, at: plan.From, removed: removed})
		c.working.Add(-1)
		l.busy.Store(false)
		c.changed.add(p)
	})
}

// track returns the current leadership of a partition, or nil if the copier has nothing to do with it.
func (c *Copier) track(p *partition.Partition) *leadership {
	image, state := c.image.Load(), p.State()
	topic := image.Topics.ByID(p.TopicID())
	tracked := state.Leading && topic != nil && image.Version.HasRemoteLogs() && c.isOpen(p)
	l := c.leadershipOf(p)
	if l != nil && (!tracked || l.epoch != state.LeaderEpoch) {
		c.forget(l)
		l = nil
	}
	if !tracked {
		return nil
	}
	needed := state.Remote.Exists() || policy.Copies(p.Values(), topic.Internal)
	switch {
	case l == nil && needed:
		id := p.TopicID()
		const spread = 2654435761 // Knuth's multiplier, so that a topic's partitions are far apart
		l = &leadership{
			partition: p, epoch: state.LeaderEpoch, internal: topic.Internal,
			phase: crc32.ChecksumIEEE(id[:]) + uint32(p.Name().Partition)*spread,
		}
		c.mu.Lock()
		c.mu.led[p] = l
		c.mu.Unlock()
	case l != nil && !needed && !l.busy.Load() && l.uploaded.Load() <= state.Remote.Generation:
		c.forget(l)
		return nil
	}
	return l
}

func (c *Copier) isOpen(p *partition.Partition) bool {
	return c.options.Partitions.Find(p.TopicID(), p.Name().Partition) == p
}

func (c *Copier) forget(l *leadership) {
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
	all := make([]*leadership, 0, len(c.mu.led))
	for _, l := range c.mu.led {
		all = append(all, l)
	}
	return all
}

// setTimer has a partition looked at again at a time; 0 is never.
func (c *Copier) setTimer(l *leadership, at model.Timestamp) {
	wait := time.Until(at.Time())
	if l.timer != nil {
		l.timer.Stop()
	}
	switch {
	case at == 0:
	case l.timer == nil:
		l.timer = time.AfterFunc(wait, func() { c.changed.add(l.partition) })
	default:
		l.timer.Reset(wait)
	}
}

func (c *Copier) settingsOf(l *leadership) policy.Settings {
	return policy.SettingsOf(l.partition.Values(), l.internal, c.values.Load())
}

// state returns the arguments of policy.Decide.
func (c *Copier) state(l *leadership) (policy.Settings, policy.Log, error) {
	s := c.settingsOf(l)
	if !c.isOpen(l.partition) {
		return s, policy.Log{}, partition.ErrClosed
	}
	log, err := l.partition.CopyState(l.epoch, s.ObjectBytes)
	if err == nil {
		log.Due, log.Uploaded, log.Phase = model.Offset(l.due.Load()), l.uploaded.Load() > log.Remote.Generation, l.phase
		log.Unreadable = l.lost(log.Remote)
	}
	return s, log, err
}

// ended reports whether an error means that this node no longer leads the partition, or is about to stop.
func ended(err error) bool {
	return errors.Is(err, partition.ErrNotLeader) || errors.Is(err, partition.ErrClosed) || errors.Is(err, storage.ErrClosed) ||
		errors.Is(err, storage.ErrFenced) || errors.Is(err, partition.ErrOffline)
}
