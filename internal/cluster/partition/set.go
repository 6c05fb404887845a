package partition

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// openParallelism is how many logs are opened or created at the same time. Creating one waits for
// a few syncs, of which a disk takes several at once; recovery is limited by reading.
const openParallelism = 16

// Options has what a Set needs.
type Options struct {
	Node model.NodeID
	FS   vfs.FS
	// Dir is the data directory, which has the file of normal epochs, and Disk is its disk.
	Dir  string
	Disk *storage.Disk
	// Directories has the directories for partitions, at least one. Each has a Disk of its own;
	// if one is the data directory, that is its disk.
	Directories []Directory
	Logger      *slog.Logger
	// HeldBytesMax is record.Limits.HeldBytesMax for all topics.
	HeldBytesMax int64
	// Static has the broker settings from startup, which are the defaults for topics.
	Static      map[string]string
	Maintenance Maintenance
	// LagMax is replica.lag.time.max.ms.
	LagMax time.Duration
	// Peers carries messages to other replicas; nil if this node is alone.
	Peers Peers
	// Controller takes proposals and answers; nil if this node is alone.
	Controller Controller
	// Metadata commits the starts of logs, and confirms that settings are current. Without it the Set
	// decides alone.
	Metadata Metadata
	// Bucket reads the records below the local starts; nil if this node has no object store.
	Bucket *tier.Bucket
	// StoredTails reads an image's newest restore point, within a few seconds, or returns nil. If it is set, somebody has to carry out
	// the Set's Refills.
	StoredTails func(*meta.Image) StoredTails
	// Lease is this node's permission to serve; nil if it always has it.
	Lease Lease
	// Shrunk and Expanded, if not nil, are called when the ISR of a partition that this
	// node leads has lost or gained members.
	Shrunk, Expanded func()
	// Incomplete has to record durably that any replica may lack its newest records. Load calls it if the normal epochs are
	// damaged, and fails if it is nil.
	Incomplete func(why error) error
	// DiskLost is set if an operator has declared a log directory lost. Partitions without a directory then begin anew.
	DiskLost bool
	// Damaged, if not nil, is called for a log that other replicas can replace, if the controller is too old to have that done.
	Damaged func(model.TopicPartition, error)
	// RoleChanged, if not nil, is called after a partition has become leader, ceased to be
	// leader, or was deleted. It is called on the goroutine that applies metadata, and must not
	// block.
	RoleChanged func(RoleChange)
}

// RoleChange says that this node leads a partition from now on, in Epoch, or no longer does.
type RoleChange struct {
	Name    model.TopicPartition
	Leading bool
	Epoch   model.LeaderEpoch
}

// Set has the partitions on this node. Get, Offline and All may be called concurrently with
// everything; Apply and Close by one goroutine at a time.
type Set struct {
	options      Options
	node         model.NodeID
	logger       *slog.Logger
	normalEpochs *normalEpochs
	checkpoint   replicaCheckpoint
	losses       losses
	asides       asides
	waiters      waiterPool
	recent       recentBuffer
	// startOvers has the partitions whose followers wait for producers.
	startOvers *workQueue[*Partition]
	// refillBegun is set from when a Refill begins until Apply signals refillsDue, which has capacity 1.
	refillBegun atomic.Bool
	refillsDue  chan struct{}
	// startsInMetadata is set once the metadata version has log start offsets.
	startsInMetadata atomic.Bool
	// image is the newest that Apply has begun with.
	image atomic.Pointer[meta.Image]
	// debug is set if each append and acknowledgement is logged.
	debug  bool
	rescan chan struct{} // capacity 1: settings or partitions changed; wakes compactLoop

	altered atomic.Pointer[Maintenance] // see SetCleaner

	// catchUpTraffic is when batches last went to a follower out of sync, or arrived there, in Unix nanoseconds.
	catchUpTraffic atomic.Int64

	started bool // the first Apply is done; only Apply uses it

	directories []*directory // never changed
	ignoresCase atomic.Bool  // one of them does

	mu      sync.RWMutex
	open    map[model.TopicPartition]*Partition
	byTopic map[partitionID]*Partition // the same, by topic id
	offline map[model.TopicPartition]error
	checked recovery // since the last report of it
	// locations has the directories of partitions, open or not: one for each, or several, of which
	// all but one belong to earlier topics of that name.
	locations map[model.TopicPartition][]*directory
	// softDeleted has the soft-deleted logs. Only Load and Apply change it, and they read it without mu.
	softDeleted map[model.TopicID]map[model.Partition]softDeletedLog
	// moves has the logs that are being moved to another directory.
	moves map[*Partition]*move
	// takingOver has the partitions whose copy is about to take over, with its directory. That cannot
	// be cancelled any more, whatever moves says by then.
	takingOver map[*Partition]*directory
	// preferred has the log directories that were requested for partitions which are not on this node yet.
	preferred   map[model.TopicPartition]*directory
	moveLimiter *RateLimiter

	uncleanable uncleanable // has a lock of its own
	gate        Gate        // likewise
}

// recovery counts what was checked when logs were opened that had not been closed.
type recovery struct {
	logs                   int
	bytesChecked, bytesCut int64
}

// NewSet returns a set without partitions. It starts nothing.
func NewSet(o Options) *Set {
	if o.Peers == nil {
		o.Peers = singleNode{}
	}
	if o.Controller == nil {
		o.Controller = singleNode{}
	}
	if o.Lease == nil {
		o.Lease = permanentLease{}
	}
	s := &Set{
		options: o, debug: o.Logger.Enabled(context.Background(), slog.LevelDebug), node: o.Node, logger: o.Logger,
		normalEpochs: newNormalEpochs(o), rescan: make(chan struct{}, 1), refillsDue: make(chan struct{}, 1),
		open:        make(map[model.TopicPartition]*Partition),
		byTopic:     make(map[partitionID]*Partition),
		offline:     make(map[model.TopicPartition]error),
		softDeleted: make(map[model.TopicID]map[model.Partition]softDeletedLog),
		locations:   make(map[model.TopicPartition][]*directory),
	}
	for _, d := range o.Directories {
		s.directories = append(s.directories, &directory{Directory: d, wake: make(chan struct{}, 1)})
	}
	s.moves, s.takingOver = make(map[*Partition]*move), make(map[*Partition]*directory)
	s.preferred = make(map[model.TopicPartition]*directory)
	s.startOvers = newWorkQueue[*Partition]()
	s.image.Store(new(meta.Image))
	s.checkpoint.wake = make(chan struct{}, 1)
	s.losses.wake, s.losses.all = make(chan struct{}, 1), make(map[model.TopicPartition]loss)
	s.moveLimiter = NewRateLimiter()
	return s
}

// Load finds the partitions in the directories, and reads their normal epochs. It is called once,
// before Apply.
func (s *Set) Load() error {
	if err := s.scanDirectories(); err != nil {
		return err
	}
	return s.loadNormalEpochs()
}

// Get returns an open partition, or nil.
func (s *Set) Get(name model.TopicPartition) *Partition {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.open[name]
}

// Find returns an open partition by its topic's id, or nil.
func (s *Set) Find(topic model.TopicID, number model.Partition) *Partition {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byTopic[partitionID{topic, number}]
}

// Offline returns why a partition that this node should hold is not open. It returns nil if it is
// open, or not this node's.
func (s *Set) Offline(name model.TopicPartition) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if why := s.offline[name]; why != nil {
		return fmt.Errorf("%w: %w", ErrOffline, why)
	}
	return nil
}

// All yields every open partition, in no particular order.
func (s *Set) All() func(yield func(*Partition) bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Values(slices.AppendSeq(make([]*Partition, 0, len(s.open)), maps.Values(s.open)))
}

// Apply brings the partitions in line with a new image, in which this node is registered. It
// returns once the logs of new partitions are open and every role is applied. A log that cannot
// be opened is offline: that is logged, and Offline returns why.
func (s *Set) Apply(delta meta.Delta, image *meta.Image) {
	if len(delta.Brokers) > 0 {
		delta.Changed = s.changedWithBrokers(delta, image)
	}
	s.startsInMetadata.Store(s.options.Metadata != nil && image.Version.HasLogStarts())
	s.image.Store(image)
	s.forgetLosses(image)
	s.softDelete(delta.SoftDeleted)
	s.remove(s.removedPartitions(delta))
	s.purgeSoftDeleted(image)
	s.forgetPurged(image)
	if !s.started {
		if err := s.setStraysAside(image); err != nil {
			s.logger.Warn("Logs of partitions that were moved away may be left", "error", err)
		}
	} else if err := s.setEarlierCopiesAside(delta.Created); err != nil {
		s.logger.Error("A new copy of a topic may have records of an earlier one; delete the topic here", "error", err)
	}
	s.setMoveRate(image)
	placements := s.handleLosses(s.undelete(s.withoutEarlierCopies(s.placements(delta, image))))
	s.makeDirs(placements)
	if !s.started {
		s.addStoredTails(image, placements)
	}
	began := time.Now()
	s.applyPlacements(placements)
	s.started = true
	s.reportRecovery(time.Since(began))
	s.reconfigure(delta, image)
	if delta.Mirrors && s.options.Bucket != nil {
		s.notifyTieredMirrors()
	}
	if s.refillBegun.Swap(false) {
		signal(s.refillsDue)
	}
	signal(s.rescan)
}

func partitionNumbers(topic *meta.Topic) []model.Partition {
	numbers := make([]model.Partition, len(topic.Partitions))
	for i := range numbers {
		numbers[i] = model.Partition(i)
	}
	return numbers
}

// placements returns this node's partitions in a delta, with their new roles.
func (s *Set) placements(delta meta.Delta, image *meta.Image) []placement {
	var all []placement
	for _, topic := range delta.Created {
		all = s.appendPlacements(all, image, topic, partitionNumbers(topic))
	}
	for _, change := range delta.Changed {
		all = s.appendPlacements(all, image, change.Topic, change.Partitions)
	}
	return all
}

// appendPlacements adds those of a topic's partitions that are on this node.
func (s *Set) appendPlacements(all []placement, image *meta.Image, topic *meta.Topic, partitions []model.Partition) []placement {
	values, err := s.valuesOf(image, topic)
	brokerEpoch := model.BrokerEpoch(-1)
	if self := image.Brokers.ByID(s.node); self != nil {
		brokerEpoch = self.Epoch
	}
	incarnation := image.IncarnationOf(topic)
	for _, number := range partitions {
		if !slices.Contains(topic.Partitions[number].Replicas, s.node) {
			continue
		}
		placed := placementOf(image, topic, number, &values)
		placed.brokerEpoch, placed.incarnation = brokerEpoch, incarnation
		if err != nil {
			s.setOffline(placed.name, err)
			continue
		}
		all = append(all, placed)
	}
	return all
}

// placementOf returns what an image says about a partition.
func placementOf(image *meta.Image, topic *meta.Topic, number model.Partition, values *settings.TopicValues) placement {
	next := &topic.Partitions[number]
	to := placement{
		name: model.TopicPartition{Topic: topic.Name, Partition: number}, topic: topic.ID,
		next: next, start: topic.StartOf(number), remote: topic.RemoteOf(number), mirror: topic.Mirror, mirrored: topic.MirroredOf(number),
		view: replica.ViewOf(next, image.Brokers, values.MinInsyncReplicas), values: values, undeleted: topic.UndeletedIn(number),
		activeISR: next.ActiveISR(image.Brokers), tiered: values.Remote.Enable || topic.Internal || topic.RemoteOf(number).Exists(),
	}
	to.view.Cut = to.mirrored.Cut
	elections := topic.UncleanIn(number)
	if !image.Version.RecordsUncleanElections() { // so any election may have been doubtful
		elections.Doubtful = next.LeaderEpoch
	}
	to.view.Decisions = replica.Decisions{
		HasStart: image.Version.HasLogStarts(), Start: max(to.start, to.remote.LocalStart),
		Unclean: elections.Unclean, Doubtful: elections.Doubtful,
	}
	return to
}

// placement is a partition of this node with the state that the metadata image gives it.
type placement struct {
	name     model.TopicPartition
	topic    model.TopicID
	next     *meta.Partition  // the image's
	start    model.Offset     // the image's
	remote   *model.RemoteLog // the image's
	mirror   *meta.TopicMirror
	mirrored *model.MirroredLog
	view     replica.View
	values   *settings.TopicValues // all of a topic's have the same
	// activeISR is the ISR that State shows (meta.Partition.ActiveISR).
	activeISR []model.NodeID
	// brokerEpoch is of this run's registration.
	brokerEpoch model.BrokerEpoch
	// incarnation is the topic's; see earlier_copies.go.
	incarnation uint64
	// undeleted is the leader epoch in which the partition was last undeleted, or 0.
	undeleted model.LeaderEpoch
	// tiered is set if restore points may have its records. Only addStoredTails sets tail, or else tailUnknown.
	tiered      bool
	tailUnknown bool
	tail        replica.StoredTail
	// made is where makeDirs has made the directory; nil: it has not.
	made *directory
}

func (to *placement) id() partitionID { return partitionID{to.topic, to.name.Partition} }

// applyPlacement opens a partition's log if necessary, and applies its role.
func (s *Set) applyPlacement(to *placement) {
	p := s.Get(to.name)
	opened := p == nil
	if opened {
		fresh, err := s.openLog(to)
		if isDamage(err) && s.noteUnusable(to, err) {
			fresh, err = s.openLog(to)
		}
		if errors.Is(err, errEndsEarly) {
			s.noteLoss(to.name, loss{kind: incomplete, topic: to.topic, cause: err})
		}
		if _, noted := s.losses.of(to.name); noted && err != nil {
			s.keepOffline(to.name, err)
			return
		}
		if err != nil {
			s.setOffline(to.name, err)
			return
		}
		p = fresh
	}
	before := p.State()
	if before.Mirror == nil && to.mirror != nil {
		p.markIncarnation(p.path())
	}
	if err := p.applyRole(to); err != nil {
		p.fail(ErrOffline)
		s.stopMove(p)
		p.moving.Lock()
		defer p.moving.Unlock()
		s.setOffline(to.name, errors.Join(err, p.log().Close()))
		return
	}
	s.mu.Lock()
	s.open[to.name], s.byTopic[p.id()] = p, p
	delete(s.offline, to.name)
	s.mu.Unlock()
	if opened {
		s.options.Peers.Opened(p)
		s.resumeMove(p)
	}
	after := p.State()
	if before.Leading != after.Leading || after.Leading && before.LeaderEpoch != after.LeaderEpoch {
		s.notifyRoleChange(RoleChange{Name: to.name, Leading: after.Leading, Epoch: after.LeaderEpoch})
	}
}

// notifyRoleChange logs a role change and calls Options.RoleChanged.
func (s *Set) notifyRoleChange(change RoleChange) {
	s.logger.Debug("partition role changed", "partition", change.Name, "leading", change.Leading, "epoch", change.Epoch)
	if s.options.RoleChanged != nil {
		s.options.RoleChanged(change)
	}
}

func (s *Set) setOffline(name model.TopicPartition, why error) {
	s.logger.Error("Partition is offline", "partition", name, "error", why)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeOpenLocked(name)
	s.offline[name] = why
}

// removeOpenLocked removes a partition from the open ones.
func (s *Set) removeOpenLocked(name model.TopicPartition) *Partition {
	p := s.open[name]
	if p != nil {
		delete(s.open, name)
		delete(s.byTopic, p.id())
	}
	return p
}

// openLog opens or creates a partition's log.
func (s *Set) openLog(to *placement) (*Partition, error) {
	at := to.made
	if at == nil {
		var err error
		if at, err = s.locate(to); err != nil {
			return nil, err
		}
	}
	p := newPartition(s, to.name, to.topic)
	p.incarnation = to.incarnation
	if s.options.StoredTails != nil {
		holes, err := storage.ReadHoles(s.options.FS, at.dir(to.name))
		if err != nil {
			return nil, err
		}
		p.holes.Store(holes)
	}
	undeleted := s.justUndeleted(to) // a soft-deleted log was closed without a checkpoint
	log, recovered, err := storage.Open(storage.Options{
		FS: s.options.FS, Disk: at.Disk, Dir: at.dir(to.name), TopicPartition: to.name,
		Config: logConfig(*to.values), Logger: s.logger, CleanShutdown: at.CleanShutdown && !undeleted,
		Durable: p.durableTo, Reported: p.pushAck,
	})
	if err != nil {
		return nil, err
	}
	committed := s.committedBefore(to.id())
	if err := s.checkEnd(to, log.EndOffset(), committed); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	if recovered.BytesCut > 0 || recovered.SegmentsCut > 0 {
		s.logger.Warn("Recovered a log and truncated its torn end", "partition", to.name,
			"bytes_cut", recovered.BytesCut, "segments_cut", recovered.SegmentsCut, "end", log.EndOffset())
	}
	if !recovered.Clean && !undeleted {
		s.mu.Lock()
		s.checked.logs++
		s.checked.bytesChecked += recovered.BytesChecked
		s.checked.bytesCut += recovered.BytesCut
		s.mu.Unlock()
	}
	p.dir.Store(at)
	p.current.Store(log)
	p.mu.Lock() // a sync may be reported already
	defer p.mu.Unlock()
	p.mu.durableEnd = log.DurableEnd()
	p.mu.replica = replica.New(replica.Options{
		Node: s.node, BrokerEpoch: to.brokerEpoch, Log: replicaLog{p}, DurableEnd: log.DurableEnd(),
		NormalEpoch: s.normalEpochs.of(p.id()), Committed: committed, LagMax: s.options.LagMax,
		Crashed: !at.CleanShutdown && !s.started,
	})
	return p, nil
}

// reportRecovery logs how much a start after a crash had to check.
func (s *Set) reportRecovery(took time.Duration) {
	s.mu.Lock()
	r := s.checked
	s.checked = recovery{}
	s.mu.Unlock()
	if r.logs > 0 {
		s.logger.Info("Recovered after an unclean shutdown", "partitions", r.logs,
			"bytes_checked", r.bytesChecked, "bytes_cut", r.bytesCut, "took", took.Round(time.Millisecond))
	}
}

// setAside renames a partition directory that this node no longer uses to *-stray. Its records stay for an operator
// to inspect.
func (s *Set) setAside(dir, why string) error {
	to := fmt.Sprintf("%s.%s-stray", dir, model.NewUUID())
	if err := s.options.FS.Rename(dir, to); err != nil {
		return fmt.Errorf("set %s aside: %w", dir, err)
	}
	s.logger.Warn("Set a partition's directory aside", "reason", why, "dir", dir, "to", to)
	if err := s.options.FS.SyncDir(filepath.Dir(dir)); err != nil {
		return fmt.Errorf("sync %s: %w", filepath.Dir(dir), err)
	}
	return nil
}

// reconfigure gives the logs their changed settings. Those of brokers are the defaults of every
// topic.
func (s *Set) reconfigure(delta meta.Delta, image *meta.Image) {
	topics := make(map[string]bool)
	everything := false
	for _, resource := range delta.Configs {
		switch resource.Type {
		case meta.TopicResource:
			topics[resource.Name] = true
		case meta.BrokerResource:
			everything = true
		default:
		}
	}
	if len(topics) == 0 && !everything {
		return
	}
	for p := range s.All() {
		topic := image.Topics.ByID(p.topic)
		if topic == nil || !everything && !topics[topic.Name] {
			continue
		}
		values, err := s.valuesOf(image, topic)
		if err != nil {
			s.logger.Error("Settings of a topic cannot be used; the old ones stay in force", "topic", topic.Name, "error", err)
			continue
		}
		to := placementOf(image, topic, p.name.Partition, &values)
		if err := p.applyRole(&to); err != nil {
			s.logger.Error("Settings of a topic cannot be used; the old ones stay in force", "topic", topic.Name, "error", err)
		}
	}
}

// Fail ends all waits, because the data directory's disk has failed. It may be called from any
// goroutine.
func (s *Set) Fail(err error) {
	for p := range s.All() {
		p.fail(err)
	}
}

// Close syncs and closes every log. After an error the disk's content is unknown, and the next
// start has to check it.
func (s *Set) Close() error {
	var group errgroup.Group
	group.SetLimit(openParallelism)
	start := time.Now()
	for p := range s.All() {
		group.Go(func() error {
			p.fail(ErrClosed)
			p.moving.Lock()
			defer p.moving.Unlock()
			if err := p.log().Close(); err != nil {
				return fmt.Errorf("close %s: %w", p.name, err)
			}
			return nil
		})
	}
	err := group.Wait()
	if err == nil && s.options.Disk.Err() == nil {
		err = s.writeCheckpoint()
	}
	s.logger.Debug("closed the logs", "took", time.Since(start))
	return err
}
