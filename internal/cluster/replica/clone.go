package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// Package explore searches all interleavings. For that it has to copy a replica, encode its state, and let time pass
// for a single member.

// Clone returns a replica in the same state over another log, which must hold
// what this one's holds. The two share nothing that either changes.
func (r *Replica) Clone(log Log) *Replica {
	c := *r
	c.log = log
	c.lead.progress = slices.Clone(r.lead.progress)
	c.early = slices.Clone(r.early)
	c.out = slices.Clone(r.out)
	return &c
}

// Lapse makes a leader believe that a follower has lagged for LagMax longer than it has. The consequences follow with
// the next event.
func (r *Replica) Lapse(node model.NodeID) {
	if p := r.progressOf(node); p != nil {
		p.caughtUp, p.lag = p.caughtUp.Add(-r.lagMax), timeout.Timeout{}
	}
}

// AppendState appends a canonical encoding of the replica's state. Two replicas with equal logs, no pending effects
// and the same encoding behave the same from then on, provided that all events occur at the time now. So times are
// encoded as ages of at most LagMax, and fields that the current role does not read are left out.
func (r *Replica) AppendState(b []byte, now time.Time) []byte {
	w := stateWriter{b: b, now: now, lagMax: r.lagMax}
	w.num(int64(r.node), int64(r.brokerEpoch), int64(r.lagMax))
	w.view(&r.view)
	w.num(int64(r.role), int64(r.self), int64(r.durable), int64(r.hw), int64(r.normal), int64(r.committedBefore))
	removedTo, _ := r.log.RemovedTombstones()
	w.leading(&r.lead, removedTo > 0)
	w.following(&r.follow, r.role)
	w.num(int64(len(r.early)))
	for i := range r.early {
		w.num(int64(r.early[i].from))
		w.message(&r.early[i].m)
	}
	w.num(int64(r.question), int64(r.acks.requested), int64(r.acks.granted), int64(r.acks.epoch), int64(r.acks.inherited))
	w.deadline(r.stopBy)
	w.flags(r.hasQuestion, r.unconfirmed)
	if r.unconfirmed {
		w.num(int64(r.follow.confirmAt))
	}
	return w.b
}

// AppendState appends an encoding that is unique to the message.
func (m *Message) AppendState(b []byte) []byte {
	w := stateWriter{b: b}
	w.message(m)
	return w.b
}

// AppendState appends an encoding that is unique to the change.
func (c *Change) AppendState(b []byte) []byte {
	w := stateWriter{b: b}
	w.change(c)
	return w.b
}

type stateWriter struct {
	b      []byte
	now    time.Time
	lagMax time.Duration
}

func (w *stateWriter) num(values ...int64) {
	for _, v := range values {
		w.b = binary.AppendVarint(w.b, v)
	}
}

func (w *stateWriter) flags(values ...bool) {
	for _, v := range values {
		if v {
			w.b = append(w.b, 1)
		} else {
			w.b = append(w.b, 0)
		}
	}
}

func (w *stateWriter) age(t time.Time) { w.num(int64(min(max(w.now.Sub(t), 0), w.lagMax))) }

func (w *stateWriter) deadline(t time.Time) {
	w.flags(t.IsZero())
	if !t.IsZero() {
		w.num(int64(max(t.Sub(w.now), 0)))
	}
}

func (w *stateWriter) stream(s Stream) { w.num(int64(s.BrokerEpoch), int64(s.Number)) }

func (w *stateWriter) view(v *View) {
	w.num(int64(v.Leader), int64(v.LeaderEpoch), int64(v.PartitionEpoch), int64(v.MinInsync), int64(len(v.Members)))
	w.num(int64(v.Cut.Offset), int64(v.Cut.Epoch), int64(v.Decisions.Start), int64(v.Decisions.Unclean), int64(v.Decisions.Doubtful))
	w.num(int64(v.otherRacks))
	w.flags(v.Replaced, v.Refilling)
	for i := range v.Members {
		m := &v.Members[i]
		w.num(int64(m.Node), int64(m.BrokerEpoch))
		w.flags(m.InSync, m.Lost, m.Down, m.Removing)
	}
}

func (w *stateWriter) message(m *Message) {
	w.num(int64(m.Kind), int64(m.Epoch), int64(m.Start), int64(m.End), int64(m.LastEpoch),
		int64(m.ElectedEnd), int64(m.HighWatermark), int64(m.NewestEpoch))
	w.stream(m.Stream)
	w.flags(m.StartOver, m.Normal)
}

func (w *stateWriter) change(c *Change) {
	w.num(int64(c.LeaderEpoch), int64(c.PartitionEpoch), int64(len(c.ISR)))
	for _, m := range c.ISR {
		w.num(int64(m.Node), int64(m.BrokerEpoch))
	}
	w.flags(c.Urgent)
	w.num(int64(len(c.Lost)))
	for _, n := range c.Lost {
		w.num(int64(n))
	}
}

func (w *stateWriter) leading(l *leaderState, compacted bool) {
	w.num(int64(l.electedEnd), int64(l.end), int64(len(l.progress)))
	w.flags(l.saving, l.catchUp.asked, l.catchUp.reported)
	w.num(int64(l.catchUp.successor))
	w.deadline(l.catchUp.until)
	for i := range l.progress {
		p := &l.progress[i]
		w.stream(p.stream)
		w.flags(p.agreed, p.ready, p.normal, p.measured, p.stops)
		w.num(p.removals)
		if compacted { // otherwise it decides nothing
			w.flags(p.continues)
		}
		w.num(int64(p.next), int64(p.acked), int64(p.hwSent), int64(p.startSent), int64(p.markEnd))
		w.age(p.caughtUp)
		w.deadline(p.lag.Due())
		rest, spare := p.lag.Rest()
		w.num(int64(rest))
		w.num(int64(spare))
		w.age(p.mark)
	}
	w.flags(l.pending.open)
	w.change(&l.pending.change)
	w.num(int64(l.pending.members))
	w.age(l.pending.proposed)
}

func (w *stateWriter) following(f *followerState, now role) {
	w.num(int64(f.leader), int64(f.epoch), int64(f.leaderHighWatermark), int64(f.electedEnd))
	w.stream(f.stream)
	w.flags(f.saving, f.compactedBeyond)
	switch now {
	case asking:
		w.age(f.asked)
	case truncating:
		w.num(int64(f.nextRole), int64(f.truncateTo))
		w.flags(f.startOver)
	case idle, replicating, leader, refusing:
	}
}
