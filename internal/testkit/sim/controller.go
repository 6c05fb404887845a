package sim

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// toController runs do on the node that this one believes to lead the metadata quorum.
func (p *process) toController(do func(*process)) {
	if leader := p.machine.Leader(); leader != model.NoNode {
		p.sendControl(int(leader), do)
	}
}

// sendControl is sendTo for a message to or from the controller.
func (p *process) sendControl(node int, do func(*process)) {
	if p.c.net.carriesControl(p.node.index, node) {
		p.sendTo(node, do)
	}
}

// sendTo runs do on a node's process: in the next event if it is this one, otherwise when a datagram arrives.
func (p *process) sendTo(node int, do func(*process)) {
	if node == p.node.index {
		p.w.schedule(0, p, func() { do(p) })
		return
	}
	p.c.net.datagram(p.node.index, node, do)
}

// maybeRegister sends the broker's registration unless the image already has it.
func (p *process) maybeRegister() {
	if p.registered {
		return
	}
	d := p.node.disk
	command := controller.RegisterBroker{
		Node: p.node.id(), Incarnation: p.incarnation, Directory: d.directory, Rack: p.node.rack,
		Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "simulated", Port: 9092, Protocol: "PLAINTEXT"}},
		Fenced:    true, Unclean: d.unclean, Supports: meta.Supported,
	}
	if b := p.image.Brokers.ByID(p.node.id()); b != nil {
		command.Previous = b.Epoch
	}
	p.toController(func(dst *process) { dst.submit(command) })
}

// heartbeat sends a broker heartbeat. The controller answers after a check of its leadership that began after the
// heartbeat arrived, and the answer renews the lease from the time of sending.
func (p *process) heartbeat() {
	if !p.registered {
		return
	}
	sent := p.clock()
	from := p.node.index
	beat := controller.Heartbeat{Node: p.node.id(), BrokerEpoch: p.brokerEpoch, Leave: p.leaving}
	beat.Fitness = p.fitness()
	if p.recovered {
		beat.Applied = p.image.Index
	}
	p.toController(func(dst *process) {
		dst.handleHeartbeat(beat, func(answer controller.HeartbeatAnswer) {
			dst.sendControl(from, func(now *process) {
				if now == p {
					p.heartbeatAnswered(sent, answer)
				}
			})
		})
	})
}

// fitness returns the node's report. It knows at once that its disk is slow and whom it cannot reach, which real nodes have to find out.
func (p *process) fitness() *controller.Fitness {
	report, self := new(controller.Fitness), p.node.index
	if p.node.disk.slow > 0 {
		report.Grade = controller.Slow
	}
	for _, i := range p.node.unreadable {
		if topic := p.image.Topics.ByName(p.c.topics[i]); topic != nil {
			report.Add(controller.PartitionRef{Topic: topic.ID}, controller.Unreadable)
		}
	}
	for i, n := range p.c.nodes {
		if i != self && (p.c.net.blocked[self][i] || p.c.net.blocked[i][self]) {
			report.Unreached = append(report.Unreached, n.id())
		}
	}
	return report
}

// verdicts returns Env.Verdicts.
func (p *process) verdicts() controller.Verdicts {
	if p.supervisor == nil {
		return nil
	}
	return p.supervisor.Verdicts()
}

func (p *process) heartbeatAnswered(sent time.Time, answer controller.HeartbeatAnswer) {
	if sent.After(p.answered) {
		p.answered = sent
	}
	switch {
	case !answer.Known:
	case answer.Fenced:
		p.lease.Revoke()
	default:
		p.lease.Renew(sent)
	}
	if p.stop == handingOver && answer.MayStop {
		p.stop = handedOver
	}
	if p.stop == running && p.leaving && answer.MayStop {
		p.c.stats.CleanStops++
		p.node.crash(stopped, "stopped in order")
	}
}

// handleHeartbeat is the active controller's side of a heartbeat.
func (p *process) handleHeartbeat(beat controller.Heartbeat, answer func(controller.HeartbeatAnswer)) {
	if p.supervisor == nil {
		return
	}
	arrived := p.clock()
	p.supervisor.HeartbeatArrived(arrived, beat)
	done := func(r quorum.Reply) {
		if r.Err != nil || p.supervisor == nil {
			return
		}
		a := p.supervisor.Heartbeat(arrived, p.clock(), beat)
		p.runSupervisor()
		answer(a)
	}
	if err := p.machine.Confirm(done); err != nil {
		return
	}
	p.processReady()
}

// updateActiveController starts or stops the supervisor as the node gains or loses Raft leadership.
func (p *process) updateActiveController() {
	leads := p.machine.Leads()
	if leads {
		p.c.checkers.ElectionSafety.check(p.c.checkers, p.node.index, p.machine.Term())
	}
	switch {
	case !leads && p.supervisor != nil:
		p.supervisor = nil
		p.w.note(p.node.index, "no longer controller")
	case leads && (p.supervisor == nil || p.term != p.machine.Term()) && p.machine.CanDecide() && p.image.Index == p.machine.Applied():
		p.term = p.machine.Term()
		p.supervisor = controller.NewSupervisor(p.image, p.clock(), p.c.timing.supervisor, controller.Local{})
		p.c.stats.Controllers++
		p.w.note(p.node.index, "controller, term %d", int64(p.term))
		p.runSupervisor()
	}
}

// runSupervisor performs the supervisor's effects and arms its timer.
func (p *process) runSupervisor() {
	s := p.supervisor
	effects := s.Effects()
	for _, command := range effects.Commands {
		if _, yields := command.(controller.YieldLeaders); yields {
			p.c.stats.Yields++
		}
		p.proposals = append(p.proposals, quorum.Proposal{Command: command, Term: p.term})
	}
	for _, q := range effects.Questions {
		p.sendQuestion(q)
	}
	for _, node := range effects.Probes {
		p.probe(node)
	}
	if len(effects.Commands) > 0 {
		p.w.schedule(0, p, p.processReady)
	}
	if next, ok := s.NextTick(); ok {
		p.arm(&p.tick, next, func() {
			if p.supervisor != nil {
				p.supervisor.Tick(p.clock())
				p.runSupervisor()
			}
		})
	}
}

// sendQuestion asks a broker for the state of its replicas, for an election.
func (p *process) sendQuestion(q controller.Question) {
	from := p.node.index
	p.sendControl(int(q.Node), func(dst *process) {
		if dst.registered && dst.brokerEpoch == q.BrokerEpoch {
			dst.handleQuestions(from, q.Items)
		}
	})
}

func (p *process) handleQuestions(from int, items []controller.QuestionItem) {
	for _, item := range items {
		topic := p.image.Topics.ByID(item.Topic)
		if topic == nil {
			continue // the controller asks again
		}
		i := p.c.partitionOf(topic.Name)
		h := p.replicas[i]
		if h == nil {
			continue
		}
		h.asker = from
		if item.CatchUp {
			p.c.stats.CatchUps++
			h.machine.CatchUp(item.LeaderEpoch, item.Successor, p.clock())
		} else {
			h.machine.Ask(item.LeaderEpoch)
		}
		p.performEffects(i)
		if p.dead {
			return
		}
	}
}

// sendAnswer sends a replica's answer in an election to the controller that asked.
func (p *process) sendAnswer(i int, h *hostedReplica, a replica.Answer) {
	topic := p.image.Topics.ByName(p.c.topics[i])
	answer := controller.Answer{Node: p.node.id(), BrokerEpoch: p.brokerEpoch, Items: []controller.AnswerItem{{
		Topic: topic.ID, LeaderEpoch: a.LeaderEpoch, NormalEpoch: a.NormalEpoch, LogEnd: a.End,
		HighWatermark: a.HighWatermark, LastEpoch: a.LastEpoch, LedEpoch: a.LedEpoch, Acknowledged: a.Acknowledged,
	}}}
	p.w.note(p.node.index, "partition %d: answers epoch %d with normal %d, end %d",
		int64(i), int64(a.LeaderEpoch), int64(a.NormalEpoch), int64(a.End))
	p.c.ambush(onAnswer, p.node, i)
	p.heldAnswers = append(p.heldAnswers, heldAnswer{answer, h.asker})
	p.sendHeldAnswers()
}

// connectionLost is called when the connection to a node has ended, which suggests that its process has died.
func (p *process) connectionLost(node model.NodeID) {
	if p.c.plan.detectsDeadLeader && p.machine.Leader() == node {
		p.replaceLeader(node)
	}
	if p.supervisor != nil {
		p.supervisor.ConnectionLost(p.clock(), node)
		p.runSupervisor()
	}
}

// replaceLeader probes the metadata quorum's leader. If its process is gone, the node forgets it, and the remaining
// voter with the lowest id calls an election.
func (p *process) replaceLeader(gone model.NodeID) {
	n := p.c.nodes[gone]
	if p.c.net.blocked[p.node.index][n.index] || p.c.net.blocked[n.index][p.node.index] {
		return // no answer
	}
	p.w.schedule(p.c.net.latency()*2, p, func() {
		if n.process != nil {
			return
		}
		p.machine.LeaderGone(gone)
		left := slices.DeleteFunc(slices.Sorted(slices.Values(p.machine.Members().Voters)), func(v model.NodeID) bool { return v == gone })
		if len(left) > 0 && left[0] == p.node.id() {
			_ = p.machine.Campaign() // fails on a learner
		}
		p.processReady()
	})
}

// probe opens a new connection to a node, to see whether a process still listens there.
func (p *process) probe(node model.NodeID) {
	b := p.image.Brokers.ByID(node)
	if b == nil {
		return
	}
	brokerEpoch := b.Epoch
	n := p.c.nodes[node]
	from := p.node.index
	if p.c.net.blocked[from][n.index] || p.c.net.blocked[n.index][from] {
		return // no answer
	}
	p.w.schedule(p.c.net.latency()*2, p, func() {
		switch {
		case p.supervisor == nil:
			return
		case n.process == nil:
			p.supervisor.ProbeRefused(p.clock(), node, brokerEpoch)
		case n.paused:
			return // the kernel accepts, and nobody answers
		default:
			p.supervisor.ProbeAnswered(p.clock(), node)
		}
		p.runSupervisor()
	})
}
