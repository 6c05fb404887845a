package partition

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/lifecycle"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/log/tier"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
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
	// HeldBytesMax is what the node's memory allows as record.Limits.HeldBytesMax. The node's settings may raise it.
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
	// Metadata commits the starts of logs, and confirms that settings are current. Without it no start can move,
	// and the settings count as current.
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
	// PossibleLosses has the only replicas that may lack records; see possible_loss.go. It may be nil.
	PossibleLosses *datadir.PossibleLosses
	// DiskLost is set if an operator has declared a log directory lost. Partitions without a directory then begin anew.
	DiskLost bool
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

// host is what all parts of a Set share.
type host struct {
	options Options
	node    model.NodeID
	logger  *slog.Logger
	// debug is set if each append and acknowledgement is logged.
	debug bool
	// image is the newest that Apply has begun with.
	image     atomic.Pointer[meta.Image]
	table     table
	inherited inheritedStarts
}

// Set has the partitions on this node, and owns the parts that work on them. Apply and Close may be called by one goroutine at a
// time, and all else concurrently.
type Set struct {
	*host

	Dirs      *LogDirs
	Moves     *Mover
	Cleaner   *Cleaner
	Retention *Retention
	Asides    *Asides
	Losses    *LossReporter
	Refills   *Refills

	reconciler   reconciler
	normalEpochs *normalEpochs
	gate         Gate

	// The rest is shared by the partitions.
	waiters waiterPool
	// startOvers has the partitions whose followers wait for producers.
	startOvers *workQueue[*Partition]
	// catchUpTraffic is when batches last went to a follower out of sync, or arrived there, in Unix nanoseconds.
	catchUpTraffic atomic.Int64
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
	h := &host{options: o, node: o.Node, logger: o.Logger, debug: o.Logger.Enabled(context.Background(), slog.LevelDebug), table: newTable()}
	h.image.Store(new(meta.Image))
	h.inherited.applied = make(chan struct{}, 1)
	epochs := newNormalEpochs(h)
	dirs := newLogDirs(h, epochs)
	s := &Set{
		host: h, Dirs: dirs, Moves: newMover(dirs), Cleaner: &Cleaner{host: h, rescan: make(chan struct{}, 1)},
		Retention: &Retention{h, dirs}, Asides: &Asides{h, dirs}, Losses: &LossReporter{h, dirs},
		Refills: &Refills{host: h, due: make(chan struct{}, 1)}, normalEpochs: epochs, startOvers: newWorkQueue[*Partition](),
	}
	s.reconciler.Set = s
	return s
}

// Load finds the partitions in the directories, and reads their normal epochs. It is called once,
// before Apply.
func (s *Set) Load() error {
	if err := s.Dirs.scan(); err != nil {
		return err
	}
	if err := s.Dirs.findInheritedStarts(); err != nil {
		return err
	}
	s.options.Disk.RegisterAside(storage.MirroredAsideDir) // a mirror may make it at any time
	return s.normalEpochs.load(s.Dirs.heldPartitions)
}

// Gate returns the gate that the node's coordinators pass for each append; nil if it has no object store.
func (s *Set) Gate() *Gate {
	if s == nil || s.options.Bucket == nil {
		return nil
	}
	return &s.gate
}

// Get returns a partition that is in service, or nil.
func (s *Set) Get(name model.TopicPartition) *Partition { return s.table.get(name) }

// Find is Get by the topic's id.
func (s *Set) Find(topic model.TopicID, number model.Partition) *Partition {
	return s.table.find(partitionID{topic, number})
}

// All yields every partition that is in service, in no particular order.
func (s *Set) All() func(yield func(*Partition) bool) { return s.table.all() }

// Offline returns why a partition that this node should hold is not in service. It returns nil if it is, or is not this node's.
func (s *Set) Offline(name model.TopicPartition) error {
	if why := s.table.entry(name).offline; why != nil {
		return fmt.Errorf("%w: %w", ErrOffline, why)
	}
	return nil
}

// EachOffline yields the partitions that this node should hold and cannot serve.
func (s *Set) EachOffline(yield func(model.TopicPartition, error) bool) {
	for name, e := range s.table.troubled() {
		if e.offline != nil && !yield(name, e.offline) {
			return
		}
	}
}

// Alarms returns the replicas that lack records, and the records that were set aside, in a fixed order.
func (s *Set) Alarms() []nodeinfo.Alarm {
	all := possibleLossAlarms(s.options.PossibleLosses, s.image.Load())
	for name, e := range s.table.troubled() {
		if e.loss.kind != lifecycle.NoLoss {
			all = append(all, s.Losses.alarm(name, e.loss))
		}
	}
	for _, r := range s.Refills.All() {
		all = append(all, r.alarm())
	}
	for _, a := range s.Asides.all() {
		all = append(all, a.Alarm())
	}
	slices.SortFunc(all, func(a, b nodeinfo.Alarm) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Path, b.Path))
	})
	return all
}

// Apply brings the partitions in line with a new image, in which this node is registered. It
// returns once the logs of new partitions are open and every role is applied. A log that cannot
// be opened is offline: that is logged, and Offline returns why.
func (s *Set) Apply(delta meta.Delta, image *meta.Image) {
	s.image.Store(image)
	s.Moves.setRate(image)
	listPossibleLosses(s.host, image)
	s.reconciler.apply(delta, image)
	if image.Mirrors != nil { // a mirror may bring a topic's id back, and an old epoch would make the new partition count as lost
		s.normalEpochs.saveDrops()
	}
	listPossibleLosses(s.host, image) // those that opening the logs has shown
	if delta.Mirrors && s.options.Bucket != nil {
		s.notifyTieredMirrors()
	}
	s.Refills.announce()
	signal(s.Cleaner.rescan)
	signal(s.inherited.applied)
}

// RetryOffline calls apply with the partitions whose logs could not be made or opened, for as long as there are any, until ctx
// ends. apply has to pass them to Apply as changed. The cause may pass by itself, like a full disk or a lack of file descriptors.
func (s *Set) RetryOffline(ctx context.Context, apply func([]model.TopicPartition)) {
	pauses := retry.Backoff{Min: time.Second, Max: 10 * time.Second}
	for {
		select {
		case <-s.table.wentOffline:
		case <-ctx.Done():
			return
		}
		for attempt := 0; retry.Sleep(ctx, pauses.Delay(attempt)) == nil; attempt++ {
			var names []model.TopicPartition
			for name, e := range s.table.troubled() {
				if e.offline != nil && e.partition == nil && e.loss.kind == lifecycle.NoLoss {
					names = append(names, name)
				}
			}
			if len(names) == 0 {
				break
			}
			apply(names)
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
	start := time.Now()
	var logs []*storage.Log
	for _, p := range s.table.opened() {
		p.fail(ErrClosed)
		p.moving.Lock()
		defer p.moving.Unlock()
		logs = append(logs, p.log())
	}
	err := storage.CloseLogs(logs)
	if err == nil && s.options.Disk.Err() == nil {
		err = s.normalEpochs.writeReplicaState()
	}
	s.logger.Debug("closed the logs", "took", time.Since(start))
	return err
}
