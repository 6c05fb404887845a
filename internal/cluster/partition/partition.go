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
	// current is the log, and dir the log directory that it is in. An operator can move a log to another directory while it is in
	// use (moves.go). Both then change, with role held exclusively, and the old log is closed; see onLog.
	current atomic.Pointer[storage.Log]
	dir     atomic.Pointer[directory]
	// values are the topic's settings in force.
	values atomic.Pointer[settings.TopicValues]

	// These parts have state of their own.
	Streams      Streams  // exchanges messages and batches with the other replicas
	catchUps     catchUps // notices followers that are out of sync and make no progress
	featureParts          // see features.go

	// moving is held while the log moves to another directory, and while it is closed.
	moving sync.Mutex

	// role keeps appends and changes of role apart. An append holds it shared, also while it writes to the log, and applyRole holds
	// it exclusively. Otherwise a record could be written in a leader epoch that has ended, after this replica has told an election
	// where its log ends. state changes with role held exclusively, and may be read without it.
	role  sync.RWMutex
	state atomic.Pointer[State]
	// recentLeaderUntil is the model.Timestamp until which the last leader change counts as recent; see
	// noteLeaderChange.
	recentLeaderUntil atomic.Int64

	// ackDue is set on a follower from when durableTo has queued an acknowledgement until pushAck sends it.
	ackDue atomic.Bool

	// detached is set once the Set has taken this partition out of service. From then on the effect SaveNormal is ignored, since the
	// log that it would vouch for may be gone.
	detached atomic.Bool

	// deferredEffects has the effects that wait while an earlier one is at the disk; see applyLocked. It needs no lock of its own,
	// since only one event at a time can have such effects (needsDisk).
	deferredEffects []replica.Effect

	// mu guards the replica, and those who wait for its decisions. It is not held while the disk is at work, so a slow disk does not
	// hold up acknowledgements and fetches.
	mu struct {
		sync.Mutex
		replica *replica.Replica
		// committed has the appends with acks=all, which wait for the high watermark. durable has those with acks=1, which wait for
		// this node's fsync, and during a planned change of leader for the followers too (replica.Acknowledgeable).
		committed, durable waiters
		// watches has the fetches that wait for more records.
		watches map[*Watch]struct{}
		// failed is why the partition is out of service for good: its disk has failed, or it is closed.
		failed error
		// tick is the replica's timer, and tickAt when it expires; zero if it is not set.
		tick   *time.Timer
		tickAt time.Time
	}
}

// State is a partition's role on this node, as the metadata gives it. It is immutable: a change of role publishes a new one.
type State struct {
	// Partition has the replicas, the ISR, the leader and the leader epoch. Its ISR is the one that producers see: without a last
	// follower that is down, and that the metadata keeps only so that it can be elected (meta.Partition.ActiveISR).
	meta.Partition
	// Start is the log start offset that the metadata has.
	Start model.Offset
	// Leading is set if this node is the leader.
	Leading bool
	// MinInsync is min.insync.replicas, but at most the number of replicas: a setting for topics
	// with three replicas must not make those with one unwritable.
	MinInsync int
	// LacksSecondRack is set if commits need two racks, and the ISR is in one.
	LacksSecondRack bool
	// EpochStart is the log end at which this node became leader. Until the high watermark has reached it, the previous leader may have
	// shown clients a higher one (KIP-207).
	EpochStart model.Offset

	// Features has what the metadata says about the optional features. rules follows from it, and says who may write and which records
	// may go. An ordinary topic's rules forbid nothing.
	Features
	rules rules
}

func newPartition(s *Set, name model.TopicPartition, topic model.TopicID) *Partition {
	p := &Partition{name: name, topic: topic, set: s}
	p.Streams.p, p.catchUps.p = p, p
	p.setState(&State{Leader: model.NoNode, LeaderEpoch: model.NoLeaderEpoch, Features: noFeatures()})
	return p
}

// setState gives a new state its rules, and publishes it.
func (p *Partition) setState(state *State) {
	state.rules = p.rulesFor(&state.Features)
	p.state.Store(state)
}

// log returns the log in use.
func (p *Partition) log() *storage.Log { return p.current.Load() }

// onLog reads from the log. If a move to another directory has closed that log meanwhile, it reads from the new one.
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

// transition is a change of a partition's role that is under way. Its placement is what the new metadata says about the partition. That
// is a copy, which the logSteps may change.
type transition struct {
	placement
	// prev is the state that ends. beforeElection is the last state before this node's election. It is prev, unless a step has
	// made the node wait before it leads.
	prev, beforeElection *State
	// leaderChanged is set if this node, should it lead now, takes over from an earlier leader epoch.
	leaderChanged bool
	// startedOver is set if a step has emptied the log, and begun it again at a later offset.
	startedOver bool
}

// applyRole gives the partition the role and the settings that the metadata has for it. It is called for every change of them: a new
// leader, but also a new ISR or log start. An error leaves the partition offline.
//
// It holds role exclusively, so no append is under way. First the log is made ready, which may wait for the disk; then the replica
// takes the role.
func (p *Partition) applyRole(to *placement) error {
	p.set.inherited.allow(to)
	p.role.Lock()
	defer p.role.Unlock()
	// The log gets its settings first, so that its cleaner has stopped by the time that anybody sees the topic as not compacted.
	p.log().SetConfig(logConfig(*to.values))
	p.values.Store(to.values)
	prev := p.state.Load()
	t := &transition{placement: *to, prev: prev, beforeElection: prev, leaderChanged: to.next.LeaderEpoch > max(prev.LeaderEpoch, 0)}
	// For an ordinary topic the steps move the log's start to the metadata's. And if an only replica may have lost its newest records,
	// they skip some offsets, so that new records do not get offsets that consumers have already passed (possible_loss.go).
	for _, step := range logSteps {
		if err := step(p, t); err != nil {
			return err
		}
	}
	return p.takeRole(t)
}

// takeRole has the replica take the new role, publishes the new State, and carries out the replica's effects: a new leader records
// where its epoch starts, and a new follower tells the leader where its log ends.
func (p *Partition) takeRole(to *transition) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil {
		return p.mu.failed
	}
	prev, now := to.prev, time.Now()
	sameEpoch := to.next.LeaderEpoch == prev.LeaderEpoch
	if to.startedOver {
		p.mu.replica.StartedOver()
		if prev.Leading && sameEpoch { // all below the new start counts as committed, and no Committed effect will say so
			p.mu.committed.reached(p.log().DurableEnd())
		}
	}
	p.mu.replica.Apply(to.view, now)
	_, leads := p.mu.replica.Leads()
	state := &State{
		Partition: *to.next, Start: to.start, Leading: leads, MinInsync: to.view.MinInsync,
		LacksSecondRack: to.view.LacksSecondRack(), EpochStart: p.mu.replica.ElectedEnd(), Features: to.Features,
	}
	state.ISR = to.activeISR
	p.setState(state)
	if leads {
		p.noteLeadingLocked(to)
	}
	resigned := prev.Leading && !(leads && sameEpoch)
	p.catchUps.trackCatchUpsLocked(resigned, now)
	if resigned {
		p.set.options.Peers.Resigned(p) // before the effects, which send the messages of the new role
	}
	err := p.applyLocked(nil, StreamSends, now)
	if resigned {
		// The next leader may not have the records that producers still wait for, so they have to send them again.
		p.mu.committed.fail(ErrNotLeader)
		p.mu.durable.fail(ErrNotLeader)
	}
	p.notifyLocked() // waiting fetches look at the new role
	return err
}

// noteLeadingLocked notes what is new for a leader: that it has taken over, that its election was unclean, or that its ISR has changed.
func (p *Partition) noteLeadingLocked(to *transition) {
	if to.leaderChanged {
		p.noteLeaderChange()
	}
	if electedUncleanly(&to.beforeElection.Partition, to.next) {
		p.logUncleanElectionLocked(to.beforeElection, to.next.LeaderEpoch)
	}
	if !slices.Equal(to.prev.ISR, to.activeISR) {
		p.set.isrChanged(to.prev, to.activeISR)
	}
}

// durableTo tells the replica that an fsync has made more of the log durable. On a leader that may commit records; a follower
// acknowledges them. The log calls it, and then pushAck.
//
// It ignores the offset that it is given and asks the log again, since the log may have been truncated between the fsync and this call.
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
	// A follower's acknowledgement leaves soonest if this goroutine sends it, in pushAck. But this is the goroutine that fsyncs, and
	// if more has been appended meanwhile, it should begin the next fsync at once and leave the sending to the stream. With 128
	// producers, pushing in that case too costs the nodes a tenth more CPU time.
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

// fail takes the partition out of service for good, and ends all waits with err.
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

// CheckLeader returns nil if this node may answer as the partition's leader. known is the leader epoch that the caller expects, or
// NoLeaderEpoch.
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
