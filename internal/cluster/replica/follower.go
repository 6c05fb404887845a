package replica

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// How a follower joins a leader
//
// A follower's log may end in records of an earlier leader that were never committed. So each connection begins by finding where
// the two logs part. An example: the follower has the offsets 0 to 11, all of epoch 4. The new leader, of epoch 6, was elected with
// 0 to 9 of epoch 4, and has since appended 10 to 14.
//
//  1. The follower sends its Position: last epoch 4, end 12 (sendPosition).
//  2. In the leader's log, epoch 4 ends at 10. It answers Agreed at 10, and that its log ended at 10 when it was elected.
//  3. The follower truncates 10 and 11 (receiveAgreed). They were not committed, or the leader would have them.
//  4. It now durably has all that the leader had when elected. It stores 6 as its normal epoch, and says so (acknowledge).
//  5. The leader sends Data from 10 on. The follower appends it, and acknowledges after each fsync.
//
// If the leader's log does not have the follower's last epoch, it answers Diverged in step 2. The follower then truncates that
// epoch, and begins again at step 1. testkit/scripts/testdata/follower.txt runs both cases.

// followerState is the state of a follower.
type followerState struct {
	leader     model.NodeID
	epoch      model.LeaderEpoch
	stream     Stream
	electedEnd model.Offset // of the leader
	// confirmAt is the leader's high watermark when the stream began. All that earlier streams have helped to commit lies below it.
	confirmAt model.Offset
	// nextRole is the role to take once the truncation is done.
	nextRole role
	// truncateTo and startOver describe the truncation in progress.
	truncateTo model.Offset
	startOver  bool
	// compactedBeyond is set once a truncation has removed records that may have been committed, and have replaced earlier ones.
	compactedBeyond bool
	// saving is set while the normal epoch is being written.
	saving bool
	// asked is the time from which positionTimeout counts.
	asked time.Time
	// leaderHighWatermark is the highest high watermark that the leader has sent.
	leaderHighWatermark model.Offset
}

func (r *Replica) becomeFollower(now time.Time) {
	r.lead, r.acks = leaderState{}, leaderAcks{}
	r.follow.leader, r.follow.epoch = r.view.Leader, r.view.LeaderEpoch
	r.follow.saving, r.follow.leaderHighWatermark = false, 0
	if r.role == truncating {
		r.follow.nextRole = asking // once the truncation is done
		return
	}
	r.sendPosition(now)
}

// Reconnect tells a follower that its connection to the leader is a new one.
func (r *Replica) Reconnect(now time.Time) {
	switch r.role {
	case asking, replicating:
		r.sendPosition(now)
	case truncating:
		if r.follow.nextRole == replicating {
			r.follow.nextRole = asking
		}
	case idle, leader, refusing:
	}
}

// positionTimeout is the timeout after which an unanswered Position is sent again: the leader may not have had the
// partition yet.
const positionTimeout = 500 * time.Millisecond

// sendPosition begins a new stream by sending the log's position to the leader.
func (r *Replica) sendPosition(now time.Time) {
	r.role, r.follow.asked = asking, now
	r.follow.stream = Stream{BrokerEpoch: r.brokerEpoch, Number: r.follow.stream.Number + 1}
	r.emit(Effect{Kind: Send, Node: r.follow.leader, Message: Message{
		Kind: Position, Stream: r.follow.stream, Epoch: r.follow.epoch,
		Start: r.log.StartOffset(), End: r.log.EndOffset(), LastEpoch: r.log.LastEpoch(), HighWatermark: r.hw,
	}})
}

func (r *Replica) receiveFromLeader(from model.NodeID, m Message, now time.Time) {
	f := &r.follow
	if from == f.leader && m.Epoch == f.epoch && m.Stream.before(f.stream) && m.Kind != Data && r.role == asking {
		// The leader answers, but late. Asking again at the same pace would outdate each of its answers in turn.
		f.asked = now.Add(positionTimeout)
	}
	if from != f.leader || m.Epoch != f.epoch || m.Stream != f.stream {
		return
	}
	switch {
	case m.Kind == Diverged && r.role == asking:
		r.receiveDiverged(m)
	case m.Kind == Agreed && r.role == asking:
		r.receiveAgreed(m)
	case m.Kind == Data && r.role == replicating:
		r.receiveData(m, now)
	}
}

// receiveDiverged truncates everything after the last epoch that both logs may share, and then sends a new Position.
// The truncated records are not in the leader's log, so they are not committed. The message's high watermark is
// ignored.
func (r *Replica) receiveDiverged(m Message) {
	epoch, end := r.log.EpochEnd(m.LastEpoch)
	switch {
	case epoch == model.NoLeaderEpoch:
		end = r.log.StartOffset()
	case epoch == m.LastEpoch:
		end = min(end, m.End)
	}
	r.truncate(end, false, asking)
}

func (r *Replica) receiveAgreed(m Message) {
	r.follow.electedEnd, r.follow.confirmAt = m.ElectedEnd, m.HighWatermark
	if m.StartOver || m.End < r.log.EndOffset() {
		r.truncate(m.End, m.StartOver, replicating)
		return
	}
	r.becomeReplicating()
}

func (r *Replica) truncate(to model.Offset, startOver bool, then role) {
	keep, refuse := r.guardCut(to, startOver)
	if refuse {
		r.refuse()
		return
	}
	r.follow.compactedBeyond = r.follow.compactedBeyond || !startOver && keep != Discard && to < r.log.CompactedTo()
	r.beginTruncation(to, startOver, keep, then)
}

func (r *Replica) beginTruncation(to model.Offset, startOver bool, keep Keep, then role) {
	r.role = truncating
	r.follow.nextRole, r.follow.truncateTo, r.follow.startOver = then, to, startOver
	kind := Truncate
	if startOver {
		kind = StartOver
	}
	r.emit(Effect{Kind: kind, Offset: to, Keep: keep})
}

// Truncated reports that a Truncate or StartOver is durable.
func (r *Replica) Truncated(now time.Time) {
	if r.role != truncating {
		return
	}
	end := r.log.EndOffset()
	r.durable = min(r.durable, end)
	r.hw, r.committedBefore = min(r.hw, end), min(r.committedBefore, end)
	if r.follow.startOver {
		r.durable, r.hw = end, end
	}
	r.role = r.follow.nextRole
	switch r.role {
	case asking:
		r.sendPosition(now)
	case replicating:
		r.becomeReplicating()
	case idle, truncating, leader, refusing:
	}
	r.maybeReply()
}

// becomeReplicating follows the leader from where the logs agree. After an unclean election, a compacted log may lack values and
// markers that it has removed for the sake of records which are now cut. It is emptied and copied again, unless the ISR counts on it.
func (r *Replica) becomeReplicating() {
	incomplete := r.follow.compactedBeyond && !r.trusted(r.self)
	r.follow.compactedBeyond = false
	if start := r.log.StartOffset(); incomplete && start < r.log.EndOffset() {
		r.beginTruncation(start, false, Discard, asking)
		return
	}
	r.role = replicating
	r.acknowledge()
}

// receiveData appends what follows the log's end.
func (r *Replica) receiveData(m Message, now time.Time) {
	if m.NewestEpoch > m.Epoch {
		return // no leader has batches of an epoch after its own
	}
	if m.Start > r.log.EndOffset() {
		r.sendPosition(now) // the leader has deleted what would come next
		return
	}
	end, batches := r.log.EndOffset(), m.NewestEpoch != model.NoLeaderEpoch
	switch {
	case m.End > end:
		r.sendPosition(now) // something is missing between
		return
	case m.End < end && batches:
		return // it has that already
	case batches:
		r.emit(Effect{Kind: Append})
	}
	if own, start := r.log.StartOffset(), min(m.Start, r.view.Decisions.Start); start > own {
		r.emit(Effect{Kind: AdvanceStart, Offset: start})
	} else if m.Start < own {
		r.checkOwnStart(r.follow.leader, m.Start, m.End)
	}
	r.follow.leaderHighWatermark = max(r.follow.leaderHighWatermark, m.HighWatermark)
	r.followHighWatermark()
}

// followHighWatermark raises the high watermark to the leader's, but not beyond the log's end.
func (r *Replica) followHighWatermark() {
	if hw := min(r.follow.leaderHighWatermark, r.log.EndOffset()); hw > r.hw {
		r.hw = hw
		r.emit(Effect{Kind: Committed, Offset: hw})
	}
}

// acknowledge sends the durable log end to the leader. A follower becomes normal in the epoch only once that covers
// everything the leader had when it was elected. If truncating were enough, an empty log could beat a complete one of
// an older epoch in an election.
func (r *Replica) acknowledge() {
	epoch := r.follow.epoch
	complete := r.durable >= r.follow.electedEnd
	if complete && r.durable >= r.follow.confirmAt {
		r.unconfirmed = false // whatever its disk may have lost in a crash, it has now got back
	}
	if complete && r.normal < epoch && !r.follow.saving {
		r.follow.saving = true
		r.emit(Effect{Kind: SaveNormal, Epoch: epoch})
	}
	r.emit(Effect{Kind: Send, Node: r.follow.leader, Message: Message{
		Kind: Ack, Stream: r.follow.stream, Epoch: epoch, End: r.durable, Normal: r.normal == epoch,
	}})
}
