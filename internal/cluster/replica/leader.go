package replica

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/timeout"
)

// leaderState is the state of a leader. It is discarded when the leader epoch ends.
type leaderState struct {
	// electedEnd is the log end offset at the election. Earlier leaders may have committed up to there.
	electedEnd model.Offset
	// saving is set while the normal epoch is being written.
	saving bool
	// end is the log end as of the newest event: a follower that holds all below it has caught up.
	end model.Offset
	// progress has an entry for each of View.Members, in the same order.
	progress []progress
	pending  pendingISR
	catchUp  catchUp
}

// earlyPosition is a Position for a leader epoch that this node has not applied yet.
type earlyPosition struct {
	from model.NodeID
	m    Message
}

// progress is what a leader knows about one follower from its current stream.
type progress struct {
	stream Stream
	// agreed is set from when the logs are known to match below next, until the stream ends. ready is set once the follower has
	// truncated the rest and acknowledged that; before then it would drop batches.
	agreed, ready bool
	// next is the offset to send next. acked is the follower's durable end.
	// Invariant while agreed: acked ≤ next ≤ log end.
	next, acked model.Offset
	// normal is set once the follower has reported that it is normal in this epoch.
	normal bool
	// hwSent and startSent are the high watermark and the log start offset that it was last sent.
	hwSent, startSent model.Offset

	// removals is the counter of Log.RemovedTombstones when the stream began. continues is set if an earlier stream
	// of the same broker epoch has found the follower's log complete at the same count, so that it lacks no tombstone
	// that it needs.
	removals  int64
	continues bool
	// advanced is when its durable end last grew, or it was told to copy the log again.
	advanced time.Time

	// caughtUp is the last time that it had all of the leader's records. markEnd was the leader's log end at the time
	// mark: once the follower acknowledges markEnd, it counts as caught up as of mark.
	caughtUp, mark time.Time
	markEnd        model.Offset
	// lag is replica.lag.time.max.ms from caughtUp on; see Replica.lags.
	lag timeout.Timeout
	// measured is set once caughtUp comes from this stream: the follower has reached a mark.
	measured bool
	// stops is set by FollowerStops, until the follower's next run begins a stream.
	stops bool
	// caughtUpBeforeDown is caughtUp as of when the follower's broker went down; zero while the broker is up. It is only reported
	// to operators.
	caughtUpBeforeDown time.Time
}

// counted returns the offset up to which the follower counts for the high watermark.
func (p *progress) counted() model.Offset {
	if p.normal {
		return p.acked
	}
	return 0
}

// has reports whether the follower is known to have all records below end.
func (p *progress) has(end model.Offset) bool { return p.normal && p.acked >= end }

// setCaughtUp notes a time at which a follower had all of the leader's records. Its lag counts from then.
func (r *Replica) setCaughtUp(p *progress, at time.Time) {
	p.caughtUp, p.lag = at, timeout.Start(at, r.lagMax)
}

// setLagging makes a follower that lacks records count as lagging at once.
func (r *Replica) setLagging(p *progress, now time.Time) {
	p.caughtUp, p.lag = now.Add(-r.lagMax), timeout.Timeout{}
}

func (r *Replica) becomeLeader(now time.Time) {
	r.role, r.unconfirmed = leader, false
	r.lead = leaderState{
		electedEnd: r.log.EndOffset(),
		end:        r.log.EndOffset(),
		progress:   make([]progress, len(r.view.Members)),
	}
	for i := range r.lead.progress {
		r.lead.progress[i].mark = now
		r.setCaughtUp(&r.lead.progress[i], now)
	}
	epoch := r.view.LeaderEpoch
	granted := min(r.acks.granted, r.lead.electedEnd) // not 0 if this replica succeeds itself
	r.acks = leaderAcks{requested: granted, granted: granted, epoch: epoch, inherited: r.lead.electedEnd}
	r.emit(Effect{Kind: StartEpoch, Epoch: epoch})
	r.maybeSaveNormal()
	early := r.early
	r.early = nil
	for _, e := range early {
		if e.m.Epoch >= epoch {
			r.receivePosition(e.from, e.m, now)
		}
	}
}

// maybeSaveNormal makes the leader normal in its epoch once everything that it had at its election is durable. It may
// have been elected for records that were not synced yet. If it became normal and then lost them in a power loss, it
// would beat replicas that still have them in the next election.
func (r *Replica) maybeSaveNormal() {
	epoch := r.view.LeaderEpoch
	synced := r.durable >= r.lead.electedEnd
	if r.lead.saving || r.normal >= epoch || !synced {
		return
	}
	r.lead.saving = true
	r.emit(Effect{Kind: SaveNormal, Epoch: epoch})
}

// ElectedEnd returns the log end offset at this leader's election. While the high watermark is below it, consumers
// are told to retry rather than that an offset is out of range (KIP-207).
func (r *Replica) ElectedEnd() model.Offset { return r.lead.electedEnd }

// returnWait is how long a last follower, which has stayed in the ISR while its broker was down, has for a new stream once the broker
// is back. It is short, since producers see the follower as in sync meanwhile, and their writes wait instead of being refused.
const returnWait = 2 * time.Second

// viewChanged handles new metadata within the same leader epoch: a changed ISR, replicas or brokers.
func (r *Replica) viewChanged(old View, now time.Time) {
	if !slices.EqualFunc(r.view.Members, old.Members, func(a, b Member) bool { return a.Node == b.Node }) {
		r.reorderProgress(old)
	}
	for i := range r.lead.progress {
		m, p := &r.view.Members[i], &r.lead.progress[i]
		r.noteBrokerDown(i, now)
		was := old.index(m.Node)
		joined := was < 0 || !old.Members[was].InSync
		switch {
		case !m.InSync:
		case joined:
			r.setCaughtUp(p, now)
		case old.Members[was].Down && !m.Down && !p.agreed && p.has(r.log.EndOffset()):
			p.lag = timeout.Start(now, min(r.lagMax, returnWait))
		}
	}
	if r.lead.pending.change.PartitionEpoch < r.view.PartitionEpoch {
		r.lead.pending = pendingISR{} // accepted, refused or outdated
	}
	r.advanceHighWatermark()
	r.checkISR(now)
}

// noteBrokerDown records when a follower had last caught up, at the moment that its broker goes down.
func (r *Replica) noteBrokerDown(i int, now time.Time) {
	switch p := &r.lead.progress[i]; {
	case !r.view.Members[i].Down:
		p.caughtUpBeforeDown = time.Time{}
	case p.caughtUpBeforeDown.IsZero():
		p.caughtUpBeforeDown = r.caughtUp(i, now)
	}
}

// reorderProgress rearranges the followers' progress after View.Members has changed.
func (r *Replica) reorderProgress(old View) {
	next := make([]progress, len(r.view.Members))
	for i, m := range r.view.Members {
		if was := old.index(m.Node); was >= 0 {
			next[i] = r.lead.progress[was]
		}
	}
	r.lead.progress = next
	r.lead.pending.members = 0
	for _, m := range r.lead.pending.change.ISR {
		if i := r.view.index(m.Node); i >= 0 {
			r.lead.pending.members.add(i)
		}
	}
}

// Appended reports that records were appended: a producer's on a leader, or those of an Append effect on a follower.
func (r *Replica) Appended(now time.Time) {
	switch r.role {
	case leader:
		r.noteCaughtUp(now)
		r.checkISR(now)
	case replicating:
		r.followHighWatermark()
	case idle, asking, truncating, refusing:
	}
}

// noteCaughtUp is called after an append, and marks the followers that had everything before it as caught up now.
// Otherwise the first record after an idle hour would make all of them lag.
func (r *Replica) noteCaughtUp(now time.Time) {
	end := r.log.EndOffset()
	for i := range r.lead.progress {
		if p := &r.lead.progress[i]; p.agreed && p.has(r.lead.end) {
			r.setCaughtUp(p, now)
			p.mark, p.markEnd = now, end
		}
	}
	r.lead.end = end
}

// progressOf returns the progress of a follower, or nil if this replica is not its leader.
func (r *Replica) progressOf(node model.NodeID) *progress {
	if r.role != leader || node == r.node {
		return nil
	}
	i := r.view.index(node)
	if i < 0 {
		return nil
	}
	return &r.lead.progress[i]
}

func (r *Replica) receiveAck(from model.NodeID, m Message, now time.Time) {
	p := r.progressOf(from)
	if p == nil || m.Epoch != r.view.LeaderEpoch || !p.agreed || m.Stream != p.stream {
		return
	}
	if m.End > r.log.EndOffset() {
		return // no follower that agreed has more than its leader
	}
	if p.ready && m.End > p.acked {
		p.advanced = now
	}
	p.acked, p.normal, p.ready = max(p.acked, m.End), p.normal || m.Normal, true
	end := r.log.EndOffset()
	p.measured = p.measured || p.acked >= p.markEnd
	switch {
	case p.acked >= end:
		r.setCaughtUp(p, now)
		p.mark, p.markEnd = now, end
	case p.acked >= p.markEnd:
		r.setCaughtUp(p, p.mark)
		p.mark, p.markEnd = now, end
	}
	r.advanceHighWatermark()
	r.checkISR(now)
}

// Disconnected reports that the connection of a follower's stream has ended. The follower lags from now on at the latest, even if it
// has every record: on an idle partition nothing else would show that it is silent. Its next Position is passed on only after this.
func (r *Replica) Disconnected(node model.NodeID, now time.Time) {
	p := r.progressOf(node)
	if p == nil || !p.agreed {
		return
	}
	if p.has(r.log.EndOffset()) {
		r.setCaughtUp(p, now)
	}
	p.agreed = false
}

// Next returns the next Data message for a follower, with the high watermark and the log start offset. The caller
// adds the batches from End on, unless End is the log's end or below its start. ok is false if the follower is up to
// date, or has not agreed yet.
func (r *Replica) Next(node model.NodeID) (m Message, ok bool) {
	p := r.progressOf(node)
	if p == nil || !p.agreed || !p.ready ||
		p.next >= r.log.EndOffset() && p.hwSent >= r.hw && p.startSent >= r.log.StartOffset() {
		return Message{}, false
	}
	m = Message{
		Kind: Data, Stream: p.stream, Epoch: r.view.LeaderEpoch, Start: r.log.StartOffset(), End: p.next,
		HighWatermark: r.hw, NewestEpoch: model.NoLeaderEpoch,
	}
	if r.missesTombstones(p, p.next) {
		m.End = r.log.EndOffset() // the follower sees a gap, and begins a new stream
	}
	return m, true
}

// Known returns a follower's durable log end, and the last time that it had all of the leader's records; if its
// broker is down, the last time before that. ok is false until the follower has acknowledged anything in its current
// stream.
func (r *Replica) Known(node model.NodeID, now time.Time) (end model.Offset, caughtUp time.Time, ok bool) {
	p := r.progressOf(node)
	if p == nil || !p.ready {
		return 0, time.Time{}, false
	}
	if !p.caughtUpBeforeDown.IsZero() {
		return p.acked, p.caughtUpBeforeDown, true
	}
	return p.acked, r.caughtUp(r.view.index(node), now), true
}

// Unacknowledged returns how many offsets a follower has been sent beyond its durable log end.
func (r *Replica) Unacknowledged(node model.NodeID) model.Offset {
	p := r.progressOf(node)
	if p == nil {
		return 0
	}
	return p.next - p.acked
}

// Sent reports that the message of Next is about to go out, with batches up to end. It must not be sent if Sent
// returns false: the batches may lack a tombstone that was removed while they were read.
func (r *Replica) Sent(node model.NodeID, m Message, end model.Offset) bool {
	p := r.progressOf(node)
	switch {
	case p == nil || p.stream != m.Stream:
		return true // the follower drops it
	case m.End > p.next: // see Next
		p.agreed = false
		return true
	case r.missesTombstones(p, m.End):
		return false
	}
	p.next, p.hwSent, p.startSent = max(p.next, end), m.HighWatermark, m.Start
	// The records that the follower needs next may be deleted. It sees that in Start, and
	// begins a new stream.
	p.agreed = m.Start <= m.End
	return true
}
