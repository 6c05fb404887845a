package sim

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/controller"
)

const (
	// windowOffsets bounds what a follower is sent beyond what it has synced.
	windowOffsets = 64
	// messageBatches is how many batches one message carries at most.
	messageBatches = 4
)

// performEffects performs a replica's effects, checks its invariants, and sends its followers what they lack.
func (p *process) performEffects(i int) {
	h := p.replicas[i]
	if h == nil || h.performing {
		return // the replica was removed, or the loop below is running and will take the new effects
	}
	h.performing = true
	for !p.dead && !p.w.halted {
		h.effects = append(h.effects[:0], h.machine.Take()...)
		if len(h.effects) == 0 {
			break
		}
		for k := range h.effects {
			p.performEffect(i, h, &h.effects[k])
			if p.dead || p.w.halted {
				return
			}
		}
	}
	h.performing = false
	if p.dead || p.w.halted || p.replicas[i] != h {
		return
	}
	if err := h.machine.Check(); err != nil {
		p.c.checkers.fail("ReplicaInvariants", "node %d partition %d: %v", p.node.index, i, err)
		return
	}
	p.acknowledgeAlone(h)
	p.push(i)
	if next, ok := h.machine.NextTick(p.clock()); ok {
		p.arm(&h.tick, next, func() {
			h.machine.Tick(p.clock())
			p.performEffects(i)
		})
	}
}

func (p *process) performEffect(i int, h *hostedReplica, e *replica.Effect) {
	d := p.node.disk
	now := p.clock
	switch e.Kind {
	case replica.StartEpoch:
		h.log.epochs.Begin(e.Epoch, h.log.EndOffset())
	case replica.SaveNormal:
		epoch := e.Epoch
		d.submit(operation{process: p, lane: onFiles, change: func() {
			if p.replicas[i] == h {
				d.normal[i] = epoch
			}
		}, done: func() {
			h.machine.NormalSaved(epoch, now())
			p.performEffects(i)
			if p.replicas[i] == h {
				p.c.ambush(onNormal, p.node, i)
				p.c.maybeCutSuccessorPower(p.node, i)
			}
		}})
	case replica.Truncate, replica.StartOver:
		p.truncate(i, h, e)
	case replica.Append:
		p.appendIncoming(i, h)
	case replica.Send:
		var producers []record.Batch
		if e.Message.StartOver {
			producers = h.log.removed
		}
		p.send(i, e.Node, e.Message, producers)
	case replica.Committed:
		p.committed(i, h)
	case replica.Propose:
		p.propose(i, e.Change)
	case replica.AdvanceStart:
		h.log.advanceStart(e.Offset)
	case replica.Reply:
		p.sendAnswer(i, h, e.Answer)
	case replica.ReportLoss: // disks here keep what they have synced, so Replica.Check fails
	}
}

func (p *process) truncate(i int, h *hostedReplica, e *replica.Effect) {
	now := p.clock
	to, over, producers := e.Offset, e.Kind == replica.StartOver, h.incoming
	lost := len(h.log.batches) - h.log.at(to)
	p.w.note(p.node.index, "partition %d: truncates to %d, %d batches", int64(i), int64(to), int64(lost))
	if lost > 0 {
		p.c.stats.Truncations++
	}
	p.node.disk.submit(operation{process: p, change: func() {
		if over {
			h.log.startOver(to, producers)
		} else {
			h.log.truncate(to)
		}
	}, done: func() {
		h.hw = min(h.hw, h.log.EndOffset())
		p.node.disk.highWatermarks[i] = min(p.node.disk.highWatermarks[i], h.hw)
		h.machine.Truncated(now())
		p.performEffects(i)
	}})
}

// sync queues one sync of all logs, which covers everything written before it begins.
func (p *process) sync() {
	if p.syncQueued {
		return
	}
	p.syncQueued = true
	d := p.node.disk
	logs := make([]*partitionLog, len(d.logs)) // as of the start of the sync
	ends := make([]model.Offset, len(d.logs))
	before := make([]model.Offset, len(d.logs))
	d.submit(operation{
		process: p,
		begin: func() {
			p.syncQueued = false
			copy(logs, d.logs)
			for i, l := range logs {
				if l != nil {
					ends[i] = l.EndOffset()
				}
			}
		},
		change: func() {
			for i, l := range logs {
				if l != nil {
					before[i] = l.synced
					l.synced = max(l.synced, min(ends[i], l.EndOffset()))
				}
			}
		},
		done: func() {
			for i, h := range p.replicas {
				if h != nil && !p.dead && h.log == logs[i] && h.log.synced > before[i] {
					h.machine.Synced(h.log.synced, p.clock())
					p.performEffects(i)
				}
			}
		},
	})
}

// appended tells a replica that its log has grown. With flush.messages the records count as durable at once.
func (p *process) appended(i int, h *hostedReplica) {
	h.machine.Appended(p.clock())
	if p.c.relaxed[i] {
		h.machine.Synced(h.log.EndOffset(), p.clock())
		return
	}
	p.sync()
}

func (p *process) appendIncoming(i int, h *hostedReplica) {
	if p.node.disk.full {
		p.failDisk("disk full")
		return
	}
	p.crashPoint()
	if p.dead {
		return
	}
	for _, b := range h.incoming {
		h.log.appendFollower(b)
	}
	h.incoming = nil
	p.appended(i, h)
}

// committed passes a new high watermark to the checkers and to the requests that wait for it.
func (p *process) committed(i int, h *hostedReplica) {
	from, to := h.hw, h.machine.HighWatermark()
	h.hw = to
	p.node.disk.highWatermarks[i] = to
	if _, leads := h.machine.Leads(); !leads {
		p.c.checkers.followerCommitted(p, i, from, to)
		return
	}
	p.c.checkers.leaderCommitted(p, i, from, to)
	if epoch, _ := h.machine.Leads(); epoch != h.committedIn {
		h.committedIn = epoch
		p.c.ambush(onCommit, p.node, i)
	}
	keep := h.waiters[:0]
	var done []waiter
	for _, w := range h.waiters {
		if w.end <= to {
			done = append(done, w)
		} else {
			keep = append(keep, w)
		}
	}
	h.waiters = keep
	for _, w := range done {
		w.done(true)
	}
}

// await calls done once everything below end is committed. It passes false if the node loses the leadership first, or
// may not serve by then.
func (p *process) await(h *hostedReplica, end model.Offset, done func(committed bool)) {
	tell := func(committed bool) { done(committed && p.mayServe(h, "acknowledges a batch")) }
	if h.machine.HighWatermark() >= end {
		tell(true)
		return
	}
	h.waiters = append(h.waiters, waiter{end: end, done: tell})
}

// send sends a message to another replica over the follower's stream.
func (p *process) send(i int, to model.NodeID, m replica.Message, batches []record.Batch) {
	follower, leader, toLeader := p.node.index, int(to), true
	if m.Kind != replica.Position && m.Kind != replica.Ack {
		follower, leader, toLeader = int(to), p.node.index, false
	}
	from := p.node.id()
	p.c.net.onStream(follower, leader, toLeader, func(dst *process) { dst.receive(i, from, m, batches) })
}

// receive handles a message from another replica.
func (p *process) receive(i int, from model.NodeID, m replica.Message, batches []record.Batch) {
	h := p.replicas[i]
	if h == nil {
		return
	}
	if m.Kind == replica.Data && len(batches) > 0 {
		if !intact(batches, m.End) {
			h.machine.Reconnect(p.clock()) // in production, refused data closes the connection
			p.performEffects(i)
			return
		}
		m.NewestEpoch = model.NoLeaderEpoch
		for _, b := range batches {
			m.NewestEpoch = max(m.NewestEpoch, b.LeaderEpoch())
		}
	}
	if m.Kind == replica.Agreed {
		p.c.ambush(onAgreed, p.node, i)
	}
	h.incoming = batches
	h.machine.Receive(from, m, p.clock())
	p.performEffects(i)
	h.incoming = nil
}

// intact reports whether batches begin at start and have valid checksums.
func intact(batches []record.Batch, start model.Offset) bool {
	unreadable := func(b record.Batch) bool { return b.CheckCRC() != nil }
	return batches[0].BaseOffset() == start && !slices.ContainsFunc(batches, unreadable)
}

// push sends followers what they lack, within the window.
func (p *process) push(i int) {
	h := p.replicas[i]
	if _, leads := h.machine.Leads(); !leads {
		return
	}
	for _, member := range h.machine.View().Members {
		if !p.pushTo(i, h, member.Node) {
			return
		}
	}
}

// pushTo sends one follower what it lacks, unless a disk read for it is in progress. It returns false if it has found a
// corrupt batch, which ends the process.
func (p *process) pushTo(i int, h *hostedReplica, to model.NodeID) bool {
	for !h.reading[to] {
		m, ok := h.machine.Next(to)
		if !ok {
			break
		}
		batches := h.log.from(m.End, messageBatches)
		if m.End < m.Start || h.machine.Unacknowledged(to) >= windowOffsets {
			batches = nil
		}
		if len(batches) > 0 && p.throttled(i, h, to, batches) {
			break
		}
		end := m.End
		for _, b := range batches {
			if b.CheckCRC() != nil {
				p.corruptionFound()
				return false
			}
			end = b.NextOffset()
		}
		h.machine.Sent(to, m, end)
		p.sendData(i, to, m, batches)
		if len(batches) == 0 {
			break
		}
	}
	return true
}

// sendData sends batches to a follower. Sometimes the disk read is slow, and the node's role may change meanwhile.
func (p *process) sendData(i int, to model.NodeID, m replica.Message, batches []record.Batch) {
	h := p.replicas[i]
	var takes time.Duration
	switch ambushed := int(to) == h.slowTo && h.slowFrom > 0 && p.w.now >= h.slowFrom && p.w.now < h.slowUntil; {
	case len(batches) == 0:
	case ambushed:
		takes = h.slowUntil - p.w.now
	case p.w.chance(p.c.slowReads):
		takes = p.w.skewed(time.Millisecond, time.Second)
	default:
		p.c.ambushRead(p, int(to), h)
	}
	if takes == 0 {
		p.send(i, to, m, batches)
		return
	}
	h.reading[to] = true
	p.w.schedule(takes, p, func() {
		h.reading[to] = false
		p.send(i, to, m, h.log.from(m.End, len(batches)))
		if p.replicas[i] == h {
			p.push(i)
		}
	})
}

// corruptionFound stops the node because a batch is unreadable. It comes back with an empty disk.
func (p *process) corruptionFound() {
	p.c.stats.CorruptFound++
	n := p.node
	n.crash(killed, "a batch cannot be read")
	p.c.emptyWhenSafe(n)
}

// streamOpened tells the followers of a leader that they have a new connection to it.
func (p *process) streamOpened(leader int) {
	for i, h := range p.replicas {
		if h != nil && h.machine.View().Leader == model.NodeID(leader) {
			h.machine.Reconnect(p.clock())
			p.performEffects(i)
			if p.dead {
				return
			}
		}
	}
}

// streamEnded tells the replicas that a follower's stream has broken.
func (p *process) streamEnded(follower int) {
	for i, h := range p.replicas {
		if h != nil && !p.dead {
			h.machine.Disconnected(model.NodeID(follower), p.clock())
			p.performEffects(i)
		}
	}
}

// propose sends a leader's ISR change to the controller.
func (p *process) propose(i int, change *replica.Change) {
	topic := p.image.Topics.ByName(p.c.topics[i])
	if topic == nil {
		return
	}
	command := controller.AlterISR{Node: p.node.id(), BrokerEpoch: p.brokerEpoch, Changes: []controller.ISRChange{{
		Topic: topic.ID, LeaderEpoch: change.LeaderEpoch, PartitionEpoch: change.PartitionEpoch, Lost: change.Lost,
	}}}
	for _, m := range change.ISR {
		command.Changes[0].ISR = append(command.Changes[0].ISR, controller.ISRMember{Node: m.Node, BrokerEpoch: m.BrokerEpoch})
	}
	p.c.stats.Proposals++
	h := p.replicas[i]
	if delay := p.recordProposal(i, change); delay > 0 {
		h.proposalsFrom = p.w.now + delay
	}
	send := func() { p.toController(func(dst *process) { dst.submit(command) }) }
	p.w.schedule(h.proposalsFrom-p.w.now, p, send)
	if p.w.chance(p.c.net.copies) {
		// A duplicate reaches the controller late, when its sender may be gone.
		change := *change
		p.w.after(p.w.between(100*time.Millisecond, 4*time.Second), func() {
			for leader := range p.c.controllers() {
				leader.submit(command)
				p.c.ambushLateProposal(i, len(change.ISR))
			}
		})
	}
}

// recordProposal remembers an ISR that may come into force, so that faults do not destroy its last replica, and runs
// the proposal's ambushes. It returns how long they delay the proposal.
func (p *process) recordProposal(i int, change *replica.Change) (delay time.Duration) {
	recent := p.c.proposed[i]
	for len(recent) > 0 && recent[0].partitionEpoch < change.PartitionEpoch {
		recent = recent[1:]
	}
	isr := make([]model.NodeID, len(change.ISR))
	view := p.replicas[i].machine.View()
	for k, m := range change.ISR {
		isr[k] = m.Node
		for _, member := range view.Members {
			if member.Node == m.Node && (!member.InSync || member.Lost) {
				delay = p.c.ambushJoiner(p.node, p.c.nodes[m.Node], i)
			}
		}
	}
	if len(recent) == 0 { // a repeated proposal may be from before min.insync.replicas was raised
		p.c.checkers.partitions[i].Racks.checkProposal(p.c.checkers, p, i, isr)
	}
	p.c.proposed[i] = append(recent, proposal{change.PartitionEpoch, isr})
	p.c.ambush(onPropose, p.node, i)
	return delay
}
