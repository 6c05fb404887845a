package partition

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Partition is a partition of which this node has a replica. It carries out the decisions of a replica.Replica on a
// storage.Log. All methods may be called concurrently.
type Partition struct {
	name  model.TopicPartition
	topic model.TopicID
	set   *Set
	// copyIndex is the topic's when the log was opened; see mirror_copy_index.go.
	copyIndex uint64
	// current is the log, in the log directory dir. Both change with role held exclusively, when the log has moved to
	// another directory. A reader may find the old log closed then (onLog).
	current atomic.Pointer[storage.Log]
	dir     atomic.Pointer[directory]
	// values are the topic's settings in force.
	values atomic.Pointer[settings.TopicValues]

	// These parts have state of their own. Lookup, Mirror and Source return the others.
	Streams  Streams
	Eviction Eviction
	refiller refiller
	catchUps catchUps

	// moving is held while the log moves to another directory, and while it is closed.
	moving sync.Mutex

	// role keeps appends and changes of leadership apart. state is changed with it held
	// exclusively, and may be read without it.
	role  sync.RWMutex
	state atomic.Pointer[State]
	// recentLeaderUntil is the model.Timestamp until which the last leader change counts as recent; see
	// noteLeaderChange.
	recentLeaderUntil atomic.Int64

	// ackDue is set from when durableTo has queued an acknowledgement without waking the stream, until pushAck.
	ackDue atomic.Bool

	// detached is set once the Set has taken this partition out of service. From then on no normal epoch is saved for it.
	detached atomic.Bool

	// deferredEffects has the effects that are queued behind a disk effect in progress. Only one event at a time can
	// have disk effects (needsDisk), and it owns this slice.
	deferredEffects []replica.Effect

	mu struct {
		sync.Mutex
		// replica decides; its events are called with mu held.
		replica   *replica.Replica
		committed waiters // wait for the high watermark
		durable   waiters // wait for replica.Acknowledgeable
		watches   map[*Watch]struct{}
		failed    error // final: the disk failed or the partition is closed
		// tick is the replica's timer, and tickAt when it expires; zero if it is not set.
		tick   *time.Timer
		tickAt time.Time
	}
}

// State is a partition's role on this node, as the metadata image gives it.
// Immutable.
type State struct {
	meta.Partition
	// Start is the log start offset that the metadata has.
	Start model.Offset
	// Remote is the part of the log that is in the object store. It is never nil.
	Remote *model.RemoteLog
	// Mirror is nil unless the topic is or was mirrored. Mirrored relates the log to its source's, and is never nil.
	Mirror   *meta.TopicMirror
	Mirrored *model.MirroredLog
	// Leading is set if this node is the leader.
	Leading bool
	// Refilling is set while this node is elected, but has a Refill to finish. The state has no leader meanwhile.
	Refilling bool
	// RefilledIn is the last epoch, as far as known, whose leader began with a Refill; or 0. Transactions from before may
	// have lost records or their markers.
	RefilledIn model.LeaderEpoch
	// MinInsync is min.insync.replicas, but at most the number of replicas: a setting for topics
	// with three replicas must not make those with one unwritable.
	MinInsync int
	// LacksSecondRack is set if commits need two racks, and the ISR is in one.
	LacksSecondRack bool
	// EpochStart is the log end at which this node became leader. The high watermark may be below
	// it for a moment (KIP-207).
	EpochStart model.Offset
}

func newPartition(s *Set, name model.TopicPartition, topic model.TopicID) *Partition {
	p := &Partition{name: name, topic: topic, set: s}
	p.Streams.p, p.Eviction.p, p.refiller.p, p.catchUps.p = p, p, p, p
	p.state.Store(&State{
		Partition: meta.Partition{Leader: model.NoNode, LeaderEpoch: model.NoLeaderEpoch},
		Remote:    new(model.RemoteLog), Mirrored: new(model.MirroredLog),
	})
	return p
}

// log returns the log in use.
func (p *Partition) log() *storage.Log { return p.current.Load() }

// onLog reads from the log, and tries again if the log has moved meanwhile.
func onLog[T any](p *Partition, read func(*storage.Log) (T, error)) (T, error) {
	for {
		log := p.log()
		result, err := read(log)
		if log == p.log() || !errors.Is(err, storage.ErrClosed) {
			return result, err
		}
	}
}

// Name is the topic and partition.
func (p *Partition) Name() model.TopicPartition { return p.name }

// TopicID is the identity of the topic.
func (p *Partition) TopicID() model.TopicID { return p.topic }

// State is the partition's role at this moment.
func (p *Partition) State() *State { return p.state.Load() }

// applyRole applies the role that the image gives. It returns after the epoch's start is recorded.
// An error leaves the partition offline.
func (p *Partition) applyRole(to *placement) error {
	p.role.Lock()
	defer p.role.Unlock()
	prev := p.state.Load()
	// First the log, so that the cleaner has stopped when the copier sees a topic as not compacted. A moved copy inherits
	// the log's settings when it takes over.
	p.log().SetConfig(logConfig(*to.values))
	p.values.Store(to.values)
	to, refilled, err := p.refiller.holdForRefill(to)
	if err != nil {
		return err
	}
	if err := p.Mirror().applyTruncation(to); err != nil {
		return err
	}
	startedOver, err := p.followStart(to)
	if err != nil {
		return err
	}
	if err := skipLostOffsets(p, to); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil {
		return p.mu.failed
	}
	now := time.Now()
	if startedOver {
		p.mu.replica.StartedOver()
		if prev.Leading && to.next.LeaderEpoch == prev.LeaderEpoch { // a mirror has passed a gap
			p.mu.committed.reached(p.log().DurableEnd())
		}
	}
	p.mu.replica.Apply(to.view, now)
	_, leads := p.mu.replica.Leads()
	state := &State{
		Partition: *to.next, Start: to.start, Remote: to.remote, Leading: leads, MinInsync: to.view.MinInsync,
		EpochStart: p.mu.replica.ElectedEnd(), Mirror: to.mirror, Mirrored: to.mirrored,
		Refilling: p.refiller.current.Load() != nil, RefilledIn: prev.RefilledIn, LacksSecondRack: to.view.LacksSecondRack(),
	}
	beforeElection := prev
	if refilled != nil {
		state.RefilledIn, beforeElection = refilled.Epoch, refilled.before
	} else if to.remote.Exists() {
		state.RefilledIn = max(state.RefilledIn, to.view.Decisions.Unclean)
	}
	state.ISR = to.activeISR
	p.state.Store(state)
	if leads && (to.next.LeaderEpoch > max(prev.LeaderEpoch, 0) || prev.Refilling) {
		p.noteLeaderChange()
	}
	if leads && electedUncleanly(&beforeElection.Partition, to.next) {
		p.logUncleanElectionLocked(beforeElection, to.next.LeaderEpoch)
	}
	if leads && !slices.Equal(prev.ISR, state.ISR) {
		p.set.isrChanged(prev, state.ISR)
	}
	ended := prev.Leading && (!leads || to.next.LeaderEpoch != prev.LeaderEpoch)
	p.catchUps.trackCatchUpsLocked(ended, now)
	if ended {
		p.set.options.Peers.Resigned(p) // before messages of its new role
	}
	err = p.applyLocked(nil, StreamSends, now)
	if ended {
		// Producers wait for the quorum of an epoch that has ended.
		p.mu.committed.fail(ErrNotLeader)
		p.mu.durable.fail(ErrNotLeader)
	}
	p.notifyLocked()
	return err
}

// durableTo is called by the log when more of it has become durable. pushAck has to follow.
//
// It asks the log again, since the log may have been truncated between the sync and this call.
func (p *Partition) durableTo(model.Offset) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil || p.mu.replica == nil { // still being opened
		return
	}
	end := p.log().DurableEnd()
	now := time.Now()
	p.mu.replica.Synced(end, now)
	_, leads := p.mu.replica.Leads()
	// If more has been appended meanwhile, its sync should begin at once, and on this goroutine. With 128 producers,
	// pushing the acknowledgement in that case too costs the nodes a tenth more CPU time.
	if leads || p.log().EndOffset() > end {
		p.applyInMemoryLocked(StreamSends, now)
		return
	}
	p.applyInMemoryLocked(CallerSends, now)
	p.ackDue.Store(true)
}

// pushAck sends the acknowledgement that durableTo has queued, together with those of the leader's other partitions.
// If the leader has changed meanwhile, the acknowledgement is of an epoch that has ended, and nobody waits for it.
func (p *Partition) pushAck() {
	if !p.ackDue.Swap(false) {
		return
	}
	if state := p.state.Load(); !state.Leading && state.Leader != model.NoNode {
		p.set.options.Peers.PushToLeader(state.Leader)
	}
}

// fail ends all waits with err, now and later.
func (p *Partition) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failLocked(err)
}

func (p *Partition) failLocked(err error) {
	if p.mu.failed != nil {
		return
	}
	p.mu.failed = err
	if p.mu.tick != nil {
		p.mu.tick.Stop()
	}
	p.mu.committed.fail(err)
	p.mu.durable.fail(err)
	p.notifyLocked()
}

// CheckLeader returns nil if this node leads the partition, in the epoch that the caller knows,
// if any.
func (p *Partition) CheckLeader(known model.LeaderEpoch) error { return p.check(known) }

// checkEpoch compares the epoch that a client knows, if any, with ours (KIP-320).
func (s *State) checkEpoch(known model.LeaderEpoch) error {
	switch {
	case known != model.NoLeaderEpoch && known < s.LeaderEpoch:
		return ErrFencedLeaderEpoch
	case known != model.NoLeaderEpoch && known > s.LeaderEpoch:
		return ErrUnknownLeaderEpoch
	}
	return nil
}

// checkLeader is the check for every request of a client: this node leads, in the epoch that the
// client knows.
func (s *State) checkLeader(known model.LeaderEpoch) error {
	if err := s.checkEpoch(known); err != nil {
		return err
	}
	if !s.Leading {
		return ErrNotLeader
	}
	return nil
}

// Values returns the topic's settings in force. They must not be changed.
func (p *Partition) Values() *settings.TopicValues { return p.values.Load() }
