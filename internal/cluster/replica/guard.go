package replica

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// Followers guard committed records against a leader whose disk has lost some without its node noticing (ADR 39). With
// disks that keep what they have synced, nothing in this file has an effect except after an unclean or doubtful election.

// Keep says what becomes of the records that a Truncate or StartOver removes from the log.
type Keep uint8

// The values of Keep.
const (
	// Discard is for records that were never committed, or that a recorded decision has voided or deleted.
	Discard Keep = iota
	// KeepForAWhile is for records that an unclean election gives up, or that a doubtful one may have missed.
	KeepForAWhile
	// KeepForEver is for committed records that the leader lacks although no decision to give them up is recorded.
	KeepForEver
)

// Decisions are the recorded decisions that allow a replica to drop committed records, besides View.Cut.
type Decisions struct {
	// Start is the offset below which no disk needs to have records.
	Start model.Offset
	// Unclean is the epoch that the last recorded unclean election began, or 0. None is recorded below metadata.version 33.
	Unclean model.LeaderEpoch
	// Doubtful is the epoch that the last doubtful election began, or 0. It allows nothing, but the leader may lack committed records.
	Doubtful model.LeaderEpoch
}

// Committed returns the offset below which this replica has durable records that it knows to be committed. Unlike the high
// watermark it includes what an earlier process knew (Options.Committed).
func (r *Replica) Committed() model.Offset { return min(max(r.hw, r.committedBefore), r.durable) }

// trusted reports whether member i is in the ISR and not lost.
func (r *Replica) trusted(i int) bool {
	return i >= 0 && r.view.Members[i].InSync && !r.view.Members[i].Lost
}

// dropsCommitted reports whether obeying the leader would lose a committed record. A follower that starts over copies the log again,
// so it loses only what the leader lacked at its election.
func (r *Replica) dropsCommitted(to model.Offset, startOver bool) bool {
	committed := min(max(r.hw, r.committedBefore), r.log.EndOffset())
	if startOver {
		epoch, end := r.log.EpochEnd(r.follow.epoch - 1)
		if epoch == model.NoLeaderEpoch {
			return false
		}
		to, committed = r.follow.electedEnd, min(committed, end)
	}
	return committed > max(to, r.log.StartOffset())
}

// guardCut decides about a truncation that the leader demands. A decision counts if it was made after the replica was last normal.
//
// No decision can have been made against a trusted member: an unclean election leaves only the leader in the ISR. So such a member
// refuses. Any other has to follow, since the leader may have committed new records at the same offsets. Without a recorded
// decision, that replica keeps a copy of its committed records for ever: an unrecorded unclean election looks like a damaged leader.
func (r *Replica) guardCut(to model.Offset, startOver bool) (keep Keep, refuse bool) {
	d := &r.view.Decisions
	drops := r.dropsCommitted(to, startOver)
	diverges := drops || !startOver || r.divergesFromElected()
	switch {
	case diverges && d.Unclean > max(r.normal, 0), diverges && !drops && d.Doubtful > max(r.normal, 0):
		return KeepForAWhile, false // also what it does not know to be committed: a restart forgets much of that
	case !drops, r.view.Cut.Epoch > max(r.normal, 0):
		return Discard, false
	case r.trusted(r.self):
		return Discard, true
	}
	return KeepForEver, false
}

// divergesFromElected reports whether the log has records beyond the leader's end at its election.
func (r *Replica) divergesFromElected() bool {
	return r.log.EndOffset() > max(r.follow.electedEnd, r.log.StartOffset())
}

// refuse stops following, and has the leader reported as lost.
func (r *Replica) refuse() {
	r.role = refusing
	r.emit(Effect{Kind: ReportLoss, Node: r.follow.leader, Epoch: r.follow.epoch, Offset: max(r.hw, r.committedBefore)})
}

// reconsider handles new metadata in the epoch that a follower refuses. Once it has left the ISR, the leader commits without it.
func (r *Replica) reconsider(now time.Time) {
	if !r.trusted(r.self) {
		r.sendPosition(now)
	}
}

// AllowStart gives the replica the next view's Decisions.Start, before the caller moves the log's start there. A message that
// arrives between that move and Apply would otherwise show a log that begins later than any decision allows.
func (r *Replica) AllowStart(start model.Offset) {
	r.view.Decisions.Start = max(r.view.Decisions.Start, start)
}

// checkOwnStart reports this replica's log if it begins later than that of a trusted member, and than any decision allows. The
// decision alone is not enough: starts from before metadata.version 32 are not recorded. A follower checks too, since clients
// would see its start as soon as it is elected.
func (r *Replica) checkOwnStart(other model.NodeID, itsStart, itsEnd model.Offset) {
	start := r.log.StartOffset()
	if itsStart < min(start, itsEnd) && r.view.Decisions.Start < start && r.trusted(r.view.index(other)) {
		r.emit(Effect{Kind: ReportLoss, Node: r.node, Epoch: r.view.LeaderEpoch, Offset: start})
	}
}

// Unreadable tells a leader that its log is damaged where a follower has to go on. Nothing is sent to that follower until ReadAgain.
//
// A lost follower leaves the ISR at once, since it cannot catch up. With the ISR {leader, whole, lost}, an election without the
// leader lacks an answer; with {leader, whole} it does not, so the whole replica can take over and repair both.
func (r *Replica) Unreadable(follower model.NodeID, now time.Time) {
	p := r.progressOf(follower)
	if p == nil {
		return
	}
	p.ready = false
	if !r.trusted(r.view.index(follower)) {
		r.setLagging(p, now)
		r.checkISR(now)
	}
}

// ReadAgain ends Unreadable, if the follower still has the stream that it had then.
func (r *Replica) ReadAgain(follower model.NodeID, stream Stream) {
	if p := r.progressOf(follower); p != nil && p.stream == stream {
		p.ready = true
	}
}
