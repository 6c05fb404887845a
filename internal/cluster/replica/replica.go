package replica

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Log is what a replica needs to know about its log. The answers come from memory, and include records that are not
// synced yet.
type Log interface {
	StartOffset() model.Offset
	EndOffset() model.Offset
	// EpochEnd returns the greatest epoch in the log's history that does not exceed e, and its end offset
	// (exclusive); NoLeaderEpoch if there is none.
	EpochEnd(e model.LeaderEpoch) (model.LeaderEpoch, model.Offset)
	// LastEpoch returns the last epoch in the log's history, or NoLeaderEpoch if that is empty.
	LastEpoch() model.LeaderEpoch
	// RemovedTombstones is the offset below which compaction may have removed tombstones and
	// transaction markers, all of them committed, and a number that changes with every such removal.
	RemovedTombstones() (end model.Offset, count int64)
	// CompactedTo is the offset below which records may have replaced earlier ones.
	CompactedTo() model.Offset
}

// Options is the state that a Replica starts with when its log is opened.
type Options struct {
	Node model.NodeID
	// BrokerEpoch is that of this process's registration, which is already applied.
	BrokerEpoch model.BrokerEpoch
	Log         Log
	// DurableEnd is the part of the log that is known to be synced.
	DurableEnd model.Offset
	// NormalEpoch is the durable normal epoch, or NoLeaderEpoch.
	NormalEpoch model.LeaderEpoch
	// HighWatermark is the last known high watermark, or 0.
	HighWatermark model.Offset
	// Committed is how far an earlier process knew the log to be committed, or 0. It only guards against truncation.
	Committed model.Offset
	// Crashed is set if the log is that of an earlier process which did not stop cleanly.
	Crashed bool
	// LagMax is replica.lag.time.max.ms.
	LagMax time.Duration
}

// Replica is one replica of one partition.
//
//	            ┌──────────── View: another leads ───────────┐
//	            ▼                                            │
//	idle ──▶ asking ──Agreed──▶ truncating ─Truncated─▶ following
//	 ▲          ▲ Reconnect, gap  │ Diverged: then asking     │
//	 │          └─────────────────┴───────────────────────────┘
//	 └─ View: nobody leads ── any ── View: this node leads ──▶ leading
//
// Invariants (check):
//   - HighWatermark ≤ log end; within a process it decreases only if the log is truncated below it. That happens only
//     to a replica outside the ISR, after an unclean election, and by View.Cut.
//   - NormalEpoch ≤ view.LeaderEpoch; it never decreases.
//   - durable ≤ log end.
type Replica struct {
	node        model.NodeID
	brokerEpoch model.BrokerEpoch
	log         Log
	lagMax      time.Duration

	view View
	role role
	// self is this node's index in view.Members, or -1 if it is not a replica.
	self int

	durable model.Offset
	// hw is the offset below which everything is committed, as far as this
	// replica knows.
	hw model.Offset
	// committedBefore is Options.Committed, lowered by truncations.
	committedBefore model.Offset
	// normal is the last leader epoch in which this replica held, durably, all
	// that the epoch's leader held when it was elected, and nothing else.
	normal model.LeaderEpoch
	// unconfirmed is set from a crash until the replica leads, or has all that a leader has committed. Until then nothing shows that
	// the disk has kept what the earlier process acknowledged.
	unconfirmed bool

	acks leaderAcks
	// stopBy is the deadline of Stop, or zero.
	stopBy time.Time

	lead   leaderState
	follow followerState
	// early has the positions of followers that have applied a leader epoch before this node.
	early []earlyPosition
	// question is the leader epoch of an election that cannot be answered yet, because the epoch is not applied or
	// the log is being truncated.
	question    model.LeaderEpoch
	hasQuestion bool

	out []Effect
}

type role uint8

const (
	idle role = iota
	asking
	truncating
	replicating // agreed with the leader
	leader
	refusing // the leader lacks committed records: see guardCut
)

// New returns a replica without a role; the first View gives it one.
func New(o Options) *Replica {
	return &Replica{
		node: o.Node, brokerEpoch: o.BrokerEpoch, log: o.Log, lagMax: o.LagMax,
		view: View{Leader: model.NoNode, LeaderEpoch: model.NoLeaderEpoch}, self: -1,
		durable: o.DurableEnd, normal: o.NormalEpoch, committedBefore: min(o.Committed, o.Log.EndOffset()),
		hw: min(max(o.HighWatermark, o.Log.StartOffset()), o.Log.EndOffset()), unconfirmed: o.Crashed,
	}
}

// Take returns the effects of the events since the last Take, in order. The slice
// is good until the next event.
func (r *Replica) Take() []Effect {
	out := r.out
	r.out = r.out[:0]
	return out
}

func (r *Replica) emit(e Effect) { r.out = append(r.out, e) }

// Apply applies a newer version of the metadata. Versions may be skipped.
func (r *Replica) Apply(v View, now time.Time) {
	newEpoch := v.LeaderEpoch != r.view.LeaderEpoch || v.Refilling != r.view.Refilling
	old := r.view
	r.view, r.self = v, v.index(r.node)
	switch {
	case r.self < 0:
		r.becomeIdle()
	case newEpoch && v.Leader == r.node:
		r.becomeLeader(now)
	case newEpoch && v.Leader == model.NoNode:
		r.becomeIdle()
	case newEpoch:
		r.becomeFollower(now)
	case r.role == leader:
		r.viewChanged(old, now)
	case r.role == refusing:
		r.reconsider(now)
	case r.role == idle && old.index(r.node) < 0 && v.Leader != model.NoNode && v.Leader != r.node:
		r.becomeFollower(now) // it has become a replica within the epoch
	}
	r.maybeReply()
}

func (r *Replica) becomeIdle() {
	r.lead = leaderState{}
	if r.role == truncating { // finish truncating first, so that no election is told a log end that still changes
		r.follow.nextRole = idle
		return
	}
	r.role = idle
}

// Synced reports that the log is durable below end.
func (r *Replica) Synced(end model.Offset, now time.Time) {
	r.durable = max(r.durable, min(end, r.log.EndOffset()))
	switch r.role {
	case leader:
		r.maybeSaveNormal()
		r.advanceHighWatermark()
		r.checkISR(now)
	case replicating:
		r.acknowledge()
	case idle, asking, truncating, refusing:
	}
}

// NormalSaved reports that the normal epoch is durable.
func (r *Replica) NormalSaved(epoch model.LeaderEpoch, now time.Time) {
	r.normal = max(r.normal, epoch)
	switch r.role {
	case leader:
		r.advanceHighWatermark()
		r.checkISR(now)
	case replicating:
		if epoch == r.follow.epoch {
			r.follow.saving = false
			r.acknowledge()
		}
	case idle, asking, truncating, refusing:
	}
}

// Receive handles a message from another replica. It drops messages of older epochs, of replaced streams, and from
// nodes that are not replicas.
func (r *Replica) Receive(from model.NodeID, m Message, now time.Time) {
	if m.Epoch < r.view.LeaderEpoch {
		return // this is the promise that an election relies on
	}
	switch m.Kind {
	case Position:
		r.receivePosition(from, m, now)
	case Ack:
		r.receiveAck(from, m, now)
	case Diverged, Agreed, Data:
		r.receiveFromLeader(from, m, now)
	}
}

// Ask requests this replica's answer for an election. The replica answers once it has applied the election's epoch,
// after which it accepts nothing from older epochs, and once its log end no longer changes.
func (r *Replica) Ask(epoch model.LeaderEpoch) {
	if epoch < r.view.LeaderEpoch {
		return
	}
	r.question, r.hasQuestion = epoch, true
	r.maybeReply()
}

func (r *Replica) maybeReply() {
	if !r.hasQuestion {
		return
	}
	switch applied := r.view.LeaderEpoch; {
	case applied > r.question:
		r.hasQuestion = false
		return
	case applied < r.question, r.role == truncating:
		return
	}
	r.hasQuestion = false
	r.reply(r.question)
}

func (r *Replica) reply(epoch model.LeaderEpoch) {
	r.emit(Effect{Kind: Reply, Answer: Answer{
		LeaderEpoch: epoch, NormalEpoch: r.normal, End: r.log.EndOffset(), HighWatermark: r.hw, LastEpoch: r.log.LastEpoch(),
		Unconfirmed: r.unconfirmed, LedEpoch: r.acks.epoch, Acknowledged: min(r.acks.end(), r.log.EndOffset()),
	}})
}

// HighWatermark is the offset below which everything is committed, as far as this
// replica knows; its consumers read below it.
func (r *Replica) HighWatermark() model.Offset { return r.hw }

// Leads reports whether this replica leads, and in which epoch.
func (r *Replica) Leads() (model.LeaderEpoch, bool) { return r.view.LeaderEpoch, r.role == leader }

// NormalEpoch returns the last epoch in which this replica was durably normal.
func (r *Replica) NormalEpoch() model.LeaderEpoch { return r.normal }

// View is the metadata that the replica acts on.
func (r *Replica) View() *View { return &r.view }
