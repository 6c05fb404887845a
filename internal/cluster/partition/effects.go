package partition

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// The replica only decides. Whoever gives it an event, such as Appended, Synced or Receive, holds Partition.mu, and then calls
// applyLocked, which takes the replica's effects and carries them out in order. These are the effects on a batch's way:
//
//	on a follower  Receive (the leader's batches)              → Append: write them to the log
//	on a follower  Synced                                      → Send: acknowledge them to the leader
//	on the leader  Synced, or Receive (an acknowledgement)     → Committed, once a quorum has them: wake fetches and producers
//
// The leader sends batches without an effect. wakeFollowersLocked only tells a follower's stream that there is something, and the
// stream takes it from the log when it has room (Streams.Next). So no batches queue up in memory for a slow follower.
//
// Most effects are done at once, in memory. Those that change the log wait for the disk, and mu is released meanwhile.

// needsDisk reports whether an effect has to wait for the disk. Only two events have such effects: a change of role, which holds role
// exclusively, and a leader's message, which holds Streams.receiving and shares role. So while mu is released for the disk, no other
// event can change the log.
func needsDisk(e replica.Effect) bool {
	switch e.Kind {
	case replica.StartEpoch, replica.Truncate, replica.StartOver, replica.Append, replica.AdvanceStart:
		return true
	case replica.SaveNormal, replica.Send, replica.Committed, replica.Propose, replica.Reply, replica.ReportLoss:
	}
	return false
}

// withReplica gives a partition's replica an event that needs no disk I/O, unless the partition has failed.
func withReplica(p *Partition, event func(r *replica.Replica, now time.Time)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil {
		return
	}
	now := time.Now()
	event(p.mu.replica, now)
	p.applyInMemoryLocked(StreamSends, now)
}

// applyInMemoryLocked applies the effects of an event that needs no disk I/O. With CallerSends, the caller has to
// call Peers.PushToFollower or PushToLeader afterwards, with mu released.
func (p *Partition) applyInMemoryLocked(sender Sender, now time.Time) {
	if err := p.applyLocked(nil, sender, now); err != nil {
		panic(fmt.Sprintf("partition %s: an event without disk effects failed: %v", p.name, err))
	}
}

// applyLocked applies the replica's effects in order, and the effects that follow from them. It is called with mu held, releases it
// while the disk is at work, and returns with it held.
//
// payload came with the leader's message, if that is the event: the batches to append, or the producers to start over with. sender says
// who puts the resulting messages on the network: the stream's goroutine, or the caller, which saves waking that goroutine.
func (p *Partition) applyLocked(payload []byte, sender Sender, now time.Time) error {
	effects := p.mu.replica.Take()
	for len(effects) > 0 {
		// Each round applies the effects before the first that needs the disk, and then that one.
		disk := slices.IndexFunc(effects, needsDisk)
		if disk < 0 {
			disk = len(effects)
		}
		for i := range effects[:disk] {
			p.applyOneInMemoryLocked(&effects[i], sender)
		}
		if disk == len(effects) {
			effects = p.mu.replica.Take()
			continue
		}
		// The rest is copied: once mu is released other events may occur, and the replica reuses the slice that Take has returned.
		e := effects[disk]
		p.deferredEffects = append(p.deferredEffects[:0], effects[disk+1:]...)
		sender = StreamSends // the caller cannot push while it waits for the disk
		if err := p.applyOneToDiskLocked(e, payload); err != nil {
			return err
		}
		p.deferredEffects = append(p.deferredEffects, p.mu.replica.Take()...)
		effects = p.deferredEffects
	}
	// No effect acknowledges the producers with acks=1, so that is checked after every event. It follows Committed, which has woken the
	// fetches first.
	p.mu.durable.reached(p.mu.replica.Acknowledgeable())
	p.wakeFollowersLocked(sender)
	p.scheduleTickLocked(now)
	return nil
}

// applyOneInMemoryLocked applies an effect that does not wait for the disk.
func (p *Partition) applyOneInMemoryLocked(e *replica.Effect, sender Sender) {
	switch e.Kind {
	case replica.Committed: // the high watermark has advanced to e.Offset
		p.notifyLocked() // first, so that a fetch that follows an acknowledgement finds the records
		if state := p.state.Load(); state.Leading {
			if p.set.debug {
				p.set.logger.Debug("ISR quorum reached", "partition", p.name, "offset", e.Offset, "isr", state.ISR,
					"quorum", isr.CommitQuorum(len(state.ISR), state.MinInsync))
			}
			p.mu.committed.reached(e.Offset) // acknowledges the producers with acks=all
		}
	case replica.Send:
		if p.set.debug && e.Message.Kind == replica.Ack {
			p.set.logger.Debug("ACK sent to leader", "partition", p.name, "offset", e.Message.End, "leader", e.Node)
		}
		// A reply that has a follower start over is sent later, with the producers' state; see start_over.go.
		if !p.Streams.awaitsProducersLocked(e.Node, &e.Message) {
			p.set.options.Peers.Send(e.Node, p, e.Message, sender)
		}
	case replica.SaveNormal:
		// The replica has all that the leader of e.Epoch had at its election: it is "normal" in that epoch. Elections rank replicas by
		// this, so the replica counts for no commit until the fact is on disk. That happens in the background, and ends in normalSaved.
		p.set.normalEpochs.save(p, e.Epoch)
	case replica.Propose: // another ISR; the controller's decision comes back as metadata, through applyRole
		p.set.options.Controller.Propose(p.topic, p.name.Partition, *e.Change)
	case replica.Reply: // to an election; see Ask
		p.set.options.Controller.Answer(p.topic, p.name.Partition, e.Answer)
	case replica.ReportLoss: // this replica or its leader lacks committed records
		p.reportLoss(e)
	case replica.StartEpoch, replica.Truncate, replica.StartOver, replica.Append, replica.AdvanceStart:
		panic("partition: an effect for the disk")
	}
}

// applyOneToDiskLocked applies an effect with mu released, and then tells the replica that it is done. An appended batch is only written
// by then; durableTo reports its fsync.
func (p *Partition) applyOneToDiskLocked(e replica.Effect, payload []byte) error {
	p.mu.Unlock()
	err := p.applyToLog(e, payload)
	p.mu.Lock()
	if err != nil {
		if e.Kind == replica.Truncate || e.Kind == replica.StartOver {
			p.goOfflineLocked(err) // a log that may be half truncated must not follow a leader
		}
		return err
	}
	now := time.Now()
	switch e.Kind {
	case replica.Truncate, replica.StartOver:
		p.mu.replica.Truncated(now)
		p.notifyLocked()
	case replica.Append:
		p.mu.replica.Appended(now)
	case replica.AdvanceStart:
		p.notifyLocked()
	case replica.StartEpoch, replica.SaveNormal, replica.Send, replica.Committed, replica.Propose, replica.Reply, replica.ReportLoss:
	}
	return nil
}

// applyToLog applies an effect to the log, and waits for the disk.
func (p *Partition) applyToLog(e replica.Effect, payload []byte) error {
	if err := p.keepCut(e); err != nil { // records that may have been acknowledged are copied aside before they are removed
		return err
	}
	switch e.Kind {
	case replica.StartEpoch:
		// The epoch starts before its first record is written: a follower that asks where it
		// starts gets an answer even while it is empty (KIP-101).
		return p.log().StartEpoch(e.Epoch)
	case replica.Truncate: // a follower drops what an earlier leader has sent, and the present one lacks
		before := p.log().EndOffset()
		if err := p.log().TruncateTo(e.Offset); err != nil {
			return err
		}
		p.set.logger.Info("Truncated to where the log agrees with the leader's",
			"partition", p.name, "from", before, "to", p.log().EndOffset())
	case replica.StartOver: // a follower's log cannot be continued, for example since the leader has deleted the next records
		before := p.log().EndOffset()
		changed, err := p.log().StartOver(e.Offset, payload)
		if changed {
			p.set.logger.Info("Starting over where the leader's log begins", "partition", p.name, "from", before, "to", e.Offset)
		}
		return err
	case replica.Append:
		return p.Streams.appendFollower(payload)
	case replica.AdvanceStart: // the leader has deleted old records
		return p.log().FollowStart(e.Offset)
	case replica.SaveNormal, replica.Send, replica.Committed, replica.Propose, replica.Reply, replica.ReportLoss:
	}
	return nil
}

// wakeFollowersLocked wakes the streams of the followers that have something to get: batches, a high watermark or a log start.
func (p *Partition) wakeFollowersLocked(sender Sender) {
	if _, leads := p.mu.replica.Leads(); !leads || p.mu.failed != nil {
		return
	}
	end := p.log().EndOffset()
	members := p.mu.replica.View().Members
	for i := range members {
		if m, ok := p.mu.replica.Next(members[i].Node); ok {
			due := Due{Batches: m.End < end, Outside: p.mu.replica.Outside(members[i].Node)}
			p.set.options.Peers.Wake(members[i].Node, p, due, sender)
		}
	}
}

// scheduleTickLocked sets the timer for the replica's next Tick. The replica has no clock, and needs the tick to notice, for example,
// a follower that has been silent for too long. A timer that is set for an earlier time stays, which spares most events a reset.
// When it expires, scheduleTickLocked is called again.
func (p *Partition) scheduleTickLocked(now time.Time) {
	at, ok := p.mu.replica.NextTick(now)
	if !ok || p.mu.failed != nil || !p.mu.tickAt.IsZero() && !at.Before(p.mu.tickAt) {
		return
	}
	wait := max(at.Sub(now), 0)
	p.mu.tickAt = at
	if p.mu.tick == nil {
		p.mu.tick = time.AfterFunc(wait, p.tick)
		return
	}
	p.mu.tick.Reset(wait)
}

// tick runs when the replica's timer expires.
func (p *Partition) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.tickAt = time.Time{}
	if p.mu.failed != nil {
		return
	}
	now := time.Now()
	p.mu.replica.Tick(now)
	p.applyInMemoryLocked(StreamSends, now)
}

// normalSaved tells the replica that the effect SaveNormal is done. From now on it counts for commits in that epoch.
func (p *Partition) normalSaved(epoch model.LeaderEpoch) {
	withReplica(p, func(r *replica.Replica, now time.Time) { r.NormalSaved(epoch, now) })
}

// Ask passes on the controller's question in an election: how complete is this replica's log? The answer goes to Options.Controller
// once this node has applied the election's leader epoch, and so takes no more batches of the old leader.
func (p *Partition) Ask(epoch model.LeaderEpoch) {
	withReplica(p, func(r *replica.Replica, _ time.Time) { r.Ask(epoch) })
}
