package partition

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
)

// needsDisk reports whether an effect has to wait for the disk. Only two events have such effects: Apply, which holds
// role exclusively, and a leader's message, which holds receiving and shares role. So no conflicting event can occur
// while mu is released for the disk.
func needsDisk(e replica.Effect) bool {
	switch e.Kind {
	case replica.StartEpoch, replica.Truncate, replica.StartOver, replica.Append, replica.AdvanceStart:
		return true
	case replica.SaveNormal, replica.Send, replica.Committed, replica.Propose, replica.Reply, replica.ReportLoss:
	}
	return false
}

// applyInMemoryLocked applies the effects of an event that needs no disk I/O. With CallerSends, the caller has to
// call Peers.PushToFollower or PushToLeader afterwards, with mu released.
func (p *Partition) applyInMemoryLocked(sender Sender, now time.Time) {
	if err := p.applyLocked(nil, sender, now); err != nil {
		panic(fmt.Sprintf("partition %s: an event without disk effects failed: %v", p.name, err))
	}
}

// applyLocked applies the replica's effects in order, and the effects that follow from them.
// payload came with the message that is being received. It is called with mu held, releases it
// while the disk is at work, and returns with it held.
func (p *Partition) applyLocked(payload []byte, sender Sender, now time.Time) error {
	effects := p.mu.replica.Take()
	for len(effects) > 0 {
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
		// What Take has returned is valid until the next event.
		e := effects[disk]
		p.deferredEffects = append(p.deferredEffects[:0], effects[disk+1:]...)
		sender = StreamSends // while the disk is at work nobody pushes
		if err := p.applyOneToDiskLocked(e, payload); err != nil {
			return err
		}
		p.deferredEffects = append(p.deferredEffects, p.mu.replica.Take()...)
		effects = p.deferredEffects
	}
	p.mu.durable.reached(p.mu.replica.Acknowledgeable()) // after the watches, if the high watermark has moved too
	p.wakeFollowersLocked(sender)
	p.scheduleTickLocked(now)
	return nil
}

// applyOneInMemoryLocked applies an effect that does not wait for the disk.
func (p *Partition) applyOneInMemoryLocked(e *replica.Effect, sender Sender) {
	switch e.Kind {
	case replica.Committed:
		p.notifyLocked() // first, so that a fetch that follows an acknowledgement finds the records
		if state := p.state.Load(); state.Leading {
			if p.set.debug {
				p.set.logger.Debug("ISR quorum reached", "partition", p.name, "offset", e.Offset, "isr", state.ISR,
					"quorum", isr.CommitQuorum(len(state.ISR), state.MinInsync))
			}
			p.mu.committed.reached(e.Offset)
		}
	case replica.Send:
		if p.set.debug && e.Message.Kind == replica.Ack {
			p.set.logger.Debug("ACK sent to leader", "partition", p.name, "offset", e.Message.End, "leader", e.Node)
		}
		if !p.Streams.awaitsProducersLocked(e.Node, &e.Message) {
			p.set.options.Peers.Send(e.Node, p, e.Message, sender)
		}
	case replica.SaveNormal:
		p.set.normalEpochs.save(p, e.Epoch)
	case replica.Propose:
		p.set.options.Controller.Propose(p.topic, p.name.Partition, *e.Change)
	case replica.Reply:
		p.set.options.Controller.Answer(p.topic, p.name.Partition, e.Answer)
	case replica.ReportLoss:
		p.reportLoss(e)
	case replica.StartEpoch, replica.Truncate, replica.StartOver, replica.Append, replica.AdvanceStart:
		panic("partition: an effect for the disk")
	}
}

// applyOneToDiskLocked applies an effect with mu released, and reports it to the replica.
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
	if err := p.keepCut(e); err != nil {
		return err
	}
	switch e.Kind {
	case replica.StartEpoch:
		// The epoch starts before its first record is written: a follower that asks where it
		// starts gets an answer even while it is empty (KIP-101).
		return p.log().StartEpoch(e.Epoch)
	case replica.Truncate:
		before := p.log().EndOffset()
		if err := p.log().TruncateTo(e.Offset); err != nil {
			return err
		}
		p.set.logger.Info("Truncated to where the log agrees with the leader's",
			"partition", p.name, "from", before, "to", p.log().EndOffset())
	case replica.StartOver:
		before := p.log().EndOffset()
		changed, err := p.log().StartOver(e.Offset, payload)
		if changed {
			p.set.logger.Info("Starting over where the leader's log begins", "partition", p.name, "from", before, "to", e.Offset)
		}
		return err
	case replica.Append:
		return p.Streams.appendFollower(payload)
	case replica.AdvanceStart:
		return p.log().FollowStart(e.Offset)
	case replica.SaveNormal, replica.Send, replica.Committed, replica.Propose, replica.Reply, replica.ReportLoss:
	}
	return nil
}

// wakeFollowersLocked wakes the streams of followers that have something to get.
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

// scheduleTickLocked sets the timer for the replica's next Tick. A timer that is set for an earlier time stays:
// when it expires, scheduleTickLocked is called again.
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

// normalSaved is called when the normal epoch is durable.
func (p *Partition) normalSaved(epoch model.LeaderEpoch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil {
		return
	}
	now := time.Now()
	p.mu.replica.NormalSaved(epoch, now)
	p.applyInMemoryLocked(StreamSends, now)
}

// Ask asks the replica for its answer to an election. The answer goes to Options.Controller, at once
// or when the epoch has been applied.
func (p *Partition) Ask(epoch model.LeaderEpoch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.failed != nil {
		return
	}
	p.mu.replica.Ask(epoch)
	p.applyInMemoryLocked(StreamSends, time.Now())
}
