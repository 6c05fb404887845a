package sim

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/cluster/throttle"
	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/coordinator/sharestate"
	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// process is one run of a node. It drives the state machines, and holds everything that a crash loses.
type process struct {
	node *node
	w    *world
	c    *cluster
	dead bool

	incarnation model.Incarnation
	machine     *quorum.Machine
	ready       *quorum.Ready
	saving      bool
	proposals   []quorum.Proposal

	image       *meta.Image // as published
	brokerEpoch model.BrokerEpoch
	registered  bool
	recovered   bool // the logs found on disk have been synced
	lease       replica.Lease
	leaving     bool
	stop        stopPhase

	answered       time.Time // when the last heartbeat that was answered was sent
	backing        replica.Backing
	asksForBacking bool
	promises       replica.Promises
	heldAnswers    []heldAnswer
	promiseAlarm   alarm

	replicas   []*hostedReplica // by partition; nil if the node has no replica
	syncQueued bool

	ticker raftTicker

	supervisor *controller.Supervisor
	term       uint64 // of the supervisor
	tick       alarm  // of the supervisor

	// The coordinators; each is nil unless the node leads its partition.
	transactions *shard[*transaction.Transactions]
	groups       *shard[*group.Groups]
	shareStates  *shard[*sharestate.States]
	// withInputs is the image that the group state machine saw last.
	withInputs *meta.Image
	// connections counts accepted client connections.
	connections       int64
	offsetConnections transaction.Connections

	gate          *throttle.Gate[throttleKey]
	throttleAlarm alarm

	sweptAt *meta.Image // when the last sweep was due
}

// hostedReplica is a replica's state machine with its log and the requests that wait on it.
type hostedReplica struct {
	machine  *replica.Replica
	log      *partitionLog
	values   settings.TopicValues
	waiters  []waiter
	alone    []waiter       // requests with acks=1, in order
	incoming []record.Batch // batches of the message that is being received
	hw       model.Offset   // the high watermark last passed to the checkers
	tick     alarm
	asker    int // the controller that has last sent an election question
	// committedIn is the last epoch in which it has committed as leader.
	committedIn model.LeaderEpoch
	effects     []replica.Effect
	performing  bool
	reading     []bool // by node: a read for it is under way
	// Reads for slowTo that begin after slowFrom take until slowUntil.
	slowTo              int
	slowFrom, slowUntil time.Duration
	// proposalsFrom is the time until which ISR proposals are delayed.
	proposalsFrom time.Duration
	// shares is the share partition of the last epoch in which it led, in runs with a share group.
	shares *sharePartition
	copier copier
}

// waiter waits until everything below end is committed.
type waiter struct {
	end model.Offset
	// done gets false if the node loses the leadership first.
	done func(committed bool)
}

func newProcess(n *node) *process {
	c := n.c
	return &process{
		node: n, w: c.w, c: c,
		incarnation: c.newID(),
		image:       new(meta.Image),
		lease:       replica.NewLease(c.timing.lease),
		backing:     replica.NewBacking(c.timing.lease),
		promises:    replica.NewPromises(n.id(), c.w.clock().Add(n.clockAhead), c.timing.lease),
		replicas:    make([]*hostedReplica, len(c.topics)),
		gate:        throttle.NewGate[throttleKey](),
	}
}

// begin starts the machines and the timers.
func (p *process) begin() {
	d := p.node.disk
	d.raft.reopened()
	image, err := meta.DecodeSnapshot(d.raft.snap.GetData())
	if err != nil {
		panic(err) // the simulator wrote it
	}
	p.machine, err = quorum.NewMachine(quorum.MachineOptions{
		Node: p.node.id(), Storage: &d.raft, Image: image, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		panic(err)
	}
	if p.machine.Alone() {
		if err := p.machine.Campaign(); err != nil {
			panic(err)
		}
	}
	p.ticker.began = p.w.now - p.w.between(0, quorum.TickInterval)
	p.every(p.w.between(0, p.c.timing.heartbeat), p.c.timing.heartbeat, p.heartbeat)
	p.every(0, p.c.timing.lease/4, p.keepBacking)
	p.every(0, 300*time.Millisecond, p.maybeRegister)
	if p.c.store != nil {
		p.beginTiering()
	}
	p.sync() // recovery syncs what it found
	d.submit(operation{process: p, change: func() {}, done: func() { p.recovered = true }})
	p.processReady()
}

// every has the process do something at an interval, first after a delay.
func (p *process) every(first, interval time.Duration, do func()) {
	var again func()
	again = func() {
		do()
		if !p.dead {
			p.w.schedule(interval, p, again)
		}
	}
	p.w.schedule(first, p, again)
}

// clock returns the time on this node's clock.
func (p *process) clock() time.Time { return p.w.clock().Add(p.node.clockAhead) }

// until returns the time left until at on this node's clock, at least a millisecond.
func (p *process) until(at time.Time) time.Duration { return max(at.Sub(p.clock()), time.Millisecond) }

// alarm is when a state machine wants to be called next.
type alarm struct{ at time.Duration } // 0: never

// arm schedules do for a time on the node's clock, unless the alarm is already set to an earlier time.
func (p *process) arm(a *alarm, next time.Time, do func()) {
	at := p.w.now + p.until(next)
	if a.at > p.w.now && a.at <= at {
		return
	}
	a.at = at
	p.w.schedule(at-p.w.now, p, func() {
		if a.at == at {
			a.at = 0
			do()
		}
	})
}

// crashPoint is called between two effects. A crash planned by killAtBoundary happens here.
func (p *process) crashPoint() {
	n := p.node
	if p.c.crashAfter[n.index] > 0 {
		p.c.crashAfter[n.index]--
		if p.c.crashAfter[n.index] == 0 {
			p.c.crashNow(n)
		}
	}
}

// failDisk stops the process after a failed write or sync, which is never retried.
func (p *process) failDisk(why string) {
	p.c.stats.DiskErrors++
	how := diskError
	if !p.c.mayLosePower(p.node) {
		how = killed // this time the page cache can still be read
	}
	p.node.crash(how, why)
	p.c.restartLater(p.node)
}

// processReady performs Raft's pending steps one by one, until there are none.
func (p *process) processReady() {
	if p.ready != nil || p.dead {
		return
	}
	rd, err := p.machine.Ready()
	if err != nil {
		panic(err)
	}
	if rd == nil {
		p.raftIdle()
		return
	}
	p.ready = rd
	p.step(0)
}

func (p *process) step(i int) {
	if p.dead {
		return
	}
	if i == len(p.ready.Steps) {
		p.advance()
		return
	}
	s := &p.ready.Steps[i]
	d := p.node.disk
	if s.Kind == quorum.SendMessages {
		p.crashPoint()
		if p.dead {
			return
		}
		p.sendRaft(s.Messages)
		p.step(i + 1)
		return
	}
	d.submit(operation{
		process: p,
		lane:    onMetadata,
		change:  func() { _ = s.Perform(context.Background(), &d.raft, nil) }, // cannot fail
		partial: func() { d.raft.halfDone(s, p.w.rng) },
		done:    func() { p.step(i + 1) },
	})
}

func (p *process) sendRaft(messages []*quorum.Message) {
	for _, m := range messages {
		if m.GetType().String() == "MsgVoteResp" {
			p.c.ambush(onVote, p.node, -1)
		}
		to := int(quorum.NodeOf(m.GetTo()))
		p.c.net.raftMessage(p.node.index, to, func(dst *process) {
			// Raft tolerates dropped messages. But disks here keep what they have synced, so no node has a reason to withdraw.
			if err := dst.machine.Step(m); errors.Is(err, quorum.ErrForgotten) {
				p.c.checkers.fail("RaftDurability", "node %d: %v", to, err)
			}
			dst.processReady()
		})
		if quorum.IsSnapshot(m) {
			// The sender learns later whether the snapshot has arrived, and not always correctly.
			p.w.schedule(p.w.between(10*time.Millisecond, time.Second), p, func() {
				p.machine.ReportSnapshot(quorum.NodeOf(m.GetTo()), p.w.chance(0.8))
				p.processReady()
			})
		}
	}
}

func (p *process) advance() {
	rd := p.ready
	p.ready = nil
	replies, err := p.machine.Advance(rd)
	if err != nil {
		p.c.checkers.fail("StateMachineSafety", "node %d cannot apply what is committed: %v", p.node.index, err)
		return
	}
	p.publish()
	if p.dead || p.w.halted {
		return
	}
	p.deliverReplies(replies)
	if !p.dead {
		p.processReady()
	}
}

// deliverReplies calls back the proposals and leadership checks that wait for a reply.
func (p *process) deliverReplies(replies []quorum.Reply) {
	for _, r := range replies {
		if done, ok := r.Token.(func(quorum.Reply)); ok && !p.dead {
			done(r)
		}
	}
}

// raftIdle runs when Raft has no pending steps. It sets timers, takes snapshots, and on the leader decides queued
// commands.
func (p *process) raftIdle() {
	p.scheduleTicks()
	p.updateActiveController()
	if !p.saving && p.machine.WantsSnapshot(p.c.snapshots) {
		p.saveSnapshot()
	}
	if p.machine.HasOtherLeader() {
		p.proposals = nil // their senders retry at another node
		return
	}
	if !p.machine.CanDecide() {
		return
	}
	if p.image.ClusterID == "" {
		p.proposals = append([]quorum.Proposal{{Command: controller.InitCluster{ID: "simulated"}}}, p.proposals...)
	}
	if len(p.proposals) == 0 {
		return
	}
	// Most commands ignore their reply: their senders watch the image.
	var ready []quorum.Reply
	ready, p.proposals = p.machine.Decide(p.proposals, controller.Env{
		Now: p.clock(), NewID: p.c.newID,
		Verdicts: p.verdicts(),
	})
	p.deliverReplies(ready)
	p.processReady()
}

func (p *process) saveSnapshot() {
	snap, image := p.machine.TakeSnapshot()
	snap.Data = meta.EncodeSnapshot(image)
	p.saving = true
	d := p.node.disk
	d.submit(operation{process: p, lane: onMetadata, change: func() { _ = d.raft.SaveSnapshot(snap) }, done: func() {
		compact := func() { _ = d.raft.Compact(snap, p.machine.Keep(p.c.snapshots)) }
		d.submit(operation{process: p, lane: onMetadata, change: compact, done: func() { p.saving = false }})
	}})
}

// submit queues a command if this node leads the metadata quorum or may be about to. The result shows in the image.
func (p *process) submit(command controller.Command) {
	if p.machine.HasOtherLeader() {
		return // the sender retries at another node
	}
	p.proposals = append(p.proposals, quorum.Proposal{Command: command})
	p.processReady()
}

// publish passes a new metadata image to the checkers, coordinators, supervisor and replicas.
func (p *process) publish() {
	if !p.machine.CaughtUp() {
		return
	}
	image := p.machine.Image()
	if image.Index == p.image.Index {
		return
	}
	old := p.image
	p.image = image
	p.c.observe(p.node.index, image)
	if p.groups.unavailable() == nil {
		p.observeImage(p.groups.machine)
	}
	if !p.registered {
		self := image.Brokers.ByID(p.node.id())
		if self == nil || self.Incarnation != p.incarnation {
			return // any role in this image belongs to an earlier process
		}
		p.registered, p.brokerEpoch = true, self.Epoch
		p.node.disk.unclean = false
		p.c.ambush(onRegister, p.node, -1)
		old = nil
	}
	delta := meta.Diff(old, image)
	if p.supervisor != nil {
		p.supervisor.Apply(delta, image, p.clock())
		p.runSupervisor()
	}
	if len(delta.Created)+len(delta.Changed)+len(delta.Brokers)+len(delta.Configs) > 0 {
		p.applyPartitions(image)
		if !p.dead && !p.w.halted {
			p.applyThrottles(delta, image)
		}
	}
}

// applyPartitions gives every replica its view.
func (p *process) applyPartitions(image *meta.Image) {
	for i := range p.c.topics {
		topic := image.Topics.ByName(p.c.topics[i])
		if topic == nil {
			continue
		}
		part := &topic.Partitions[0]
		if !p.reconcile(i, part) {
			continue
		}
		minInsync, err := controller.MinInsync(image, topic)
		if err != nil {
			panic(err) // what AlterConfigs accepts is valid
		}
		view := replica.ViewOf(part, image.Brokers, minInsync)
		h := p.replicas[i]
		p.c.checkers.EpochsForward.check(p.c.checkers, p.node.index, i, view.LeaderEpoch)
		if p.c.store != nil {
			p.followStart(i, topic, &view)
		}
		before, led := h.machine.Leads()
		h.machine.Apply(view, p.clock())
		epoch, leads := h.machine.Leads()
		if led && (!leads || epoch != before) {
			p.resigned(i)
			h.failWaiters()
			p.w.note(p.node.index, "partition %d: gives up epoch %d", int64(i), int64(before))
		}
		if leads && (!led || epoch != before) {
			p.c.stats.Elections++
			p.w.note(p.node.index, "partition %d: leads epoch %d from %d", int64(i), int64(epoch), int64(h.log.EndOffset()))
			p.c.checkers.leaderElected(p.node.index, i, epoch, h.log, h.machine.HighWatermark())
			p.elected(i, epoch)
			p.c.ambush(onElected, p.node, i)
		}
		p.performEffects(i)
		if p.dead || p.w.halted {
			return
		}
	}
}

func (h *hostedReplica) failWaiters() {
	waiters := slices.Concat(h.waiters, h.alone)
	h.waiters, h.alone = nil, nil
	for _, w := range waiters {
		w.done(false)
	}
}
