package replica

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// receivePosition answers a follower that begins a stream.
func (r *Replica) receivePosition(from model.NodeID, m Message, now time.Time) {
	if m.Epoch > r.view.LeaderEpoch || r.view.Refilling {
		r.noteEarly(from, m)
		return
	}
	p := r.progressOf(from)
	if p == nil || !p.stream.before(m.Stream) {
		return // also for a duplicate of the newest Position: the follower has moved on since
	}
	removedTo, removals := r.log.RemovedTombstones()
	// A follower that has restarted may have an old copy of its disk, of which the earlier stream has shown nothing.
	sameLog := p.stream.BrokerEpoch == m.Stream.BrokerEpoch
	wasComplete := p.ready || p.continues
	if p.has(r.log.EndOffset()) {
		r.setCaughtUp(p, now)
	}
	*p = progress{
		stream: m.Stream, caughtUp: p.caughtUp, lag: p.lag, mark: now, markEnd: r.log.EndOffset(),
		hwSent: -1, startSent: -1, stops: p.stops && sameLog,
		removals: removals, continues: sameLog && wasComplete && p.removals == removals, advanced: p.advanced,
	}
	reply := Message{
		Stream: m.Stream, Epoch: r.view.LeaderEpoch, ElectedEnd: r.lead.electedEnd, HighWatermark: r.hw,
	}
	r.checkOwnStart(from, m.Start, m.End)
	r.compareLogs(&m, &reply)
	if reply.Kind == Agreed && 0 < reply.End && reply.End < removedTo && !p.continues {
		// It may hold records whose tombstone or marker it will never get.
		reply.End, reply.StartOver = r.log.StartOffset(), true
		p.advanced = now
	}
	if reply.Kind == Agreed {
		p.agreed, p.next = true, reply.End
		p.continues = p.continues && !reply.StartOver
	}
	r.emit(Effect{Kind: Send, Node: from, Message: reply})
}

// compareLogs fills in the reply to a Position with where the logs diverge (KIP-101). As in KIP-279, finding that may
// take several rounds.
func (r *Replica) compareLogs(m, reply *Message) {
	start, end := r.log.StartOffset(), r.log.EndOffset()
	epoch, epochEnd := r.log.EpochEnd(m.LastEpoch)
	empty := m.Start == m.End && start <= m.End && m.End <= end
	sameEpoch := epoch != model.NoLeaderEpoch && epoch == m.LastEpoch
	switch {
	case empty && m.End == start && start > 0 && !sameEpoch:
		// It has no record to lose, and may not know the producers of the deleted ones.
		reply.Kind, reply.End, reply.StartOver = Agreed, start, true
	case empty && (m.LastEpoch == model.NoLeaderEpoch || m.End == 0): // nothing that could diverge
		reply.Kind, reply.End = Agreed, m.End
	case m.End < start, epoch == model.NoLeaderEpoch:
		// What it has lies below all that this log knows of.
		reply.Kind, reply.End, reply.StartOver = Agreed, start, true
	case sameEpoch && epochEnd < m.Start:
		// It has deleted records that were not the leader's, and cannot tell its producers from them.
		reply.Kind, reply.End, reply.StartOver = Agreed, start, true
	case sameEpoch:
		reply.Kind, reply.End = Agreed, min(m.End, epochEnd)
	default:
		reply.Kind, reply.LastEpoch, reply.End = Diverged, epoch, epochEnd
	}
}

// noteEarly holds the newest Position of a follower that has applied a newer leader epoch than this node.
func (r *Replica) noteEarly(from model.NodeID, m Message) {
	for i := range r.early {
		if e := &r.early[i]; e.from == from {
			if !m.Stream.before(e.m.Stream) {
				e.m = m
			}
			return
		}
	}
	if len(r.early) < earlyPositionsMax {
		r.early = append(r.early, earlyPosition{from, m})
	}
}

// earlyPositionsMax bounds what is kept for an epoch that may never come. Beyond it a follower has to ask again.
const earlyPositionsMax = 32

// missesTombstones reports whether compaction has removed a tombstone or marker since the follower's
// stream began, and it may be one from an offset on.
func (r *Replica) missesTombstones(p *progress, from model.Offset) bool {
	removedTo, removals := r.log.RemovedTombstones()
	return removals != p.removals && from < removedTo
}

// Copied returns the durable log end of the slowest follower that is up and has made progress within
// replica.lag.time.max.ms; ok is false if there is none. Compaction keeps tombstones for such followers, since one
// that copies a large log might otherwise have to start over for ever.
func (r *Replica) Copied(now time.Time) (end model.Offset, ok bool) {
	for i := range r.lead.progress {
		p := &r.lead.progress[i]
		if i != r.self && !r.view.Members[i].Down && now.Sub(p.advanced) < r.lagMax && (!ok || p.acked < end) {
			end, ok = p.acked, true
		}
	}
	return end, ok
}
