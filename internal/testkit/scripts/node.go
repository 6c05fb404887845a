package scripts

import (
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// node is a broker with one replica: a disk and, while it is up, a process.
type node struct {
	c  *cluster
	id model.NodeID

	log    diskLog
	normal model.LeaderEpoch
	// stalled keeps the verb run from syncing the disk.
	stalled bool
	// runs counts the node's starts, and crashed is set if the run before this one did not stop cleanly.
	runs    byte
	crashed bool

	up bool
	process
}

// process is what a node forgets when it ends.
type process struct {
	// replica is nil until the node has applied its registration, whose broker epoch is epoch.
	replica *replica.Replica
	epoch   model.BrokerEpoch
	// image is the newest metadata that the node has applied.
	image *meta.Image
	// tickAt is when the replica's timer is due, or zero.
	tickAt time.Time
	// diskWork has the effects that wait for the disk, in order.
	diskWork []replica.Effect
	// waiting has the batches whose producer has no answer yet.
	waiting []batch
	// stopping is when the node was told to stop, or zero. leaves is set once it has asked the controller to take over.
	stopping time.Time
	leaves   bool

	leases
}

func (n *node) registration() controller.RegisterBroker {
	r := controller.RegisterBroker{
		Node: n.id, Incarnation: model.Incarnation{byte(n.id), n.runs}, Directory: model.DirectoryID{1, byte(n.id)},
		Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "scripted", Port: 9092, Protocol: "PLAINTEXT"}},
		Fenced:    true, Unclean: n.crashed, Supports: meta.Supported,
	}
	if b := n.c.image.Brokers.ByID(n.id); b != nil {
		r.Previous = b.Epoch
	}
	return r
}

func (n *node) start() {
	n.up, n.leases = true, newLeases(n.id, n.c.now)
	n.runs++
	n.heartbeat()
}

// end ends the node's process. A crash is a loss of power: it takes the records that are not synced.
func (n *node) end(crash bool) {
	if !crash {
		n.log.synced = n.log.EndOffset()
		n.say(outcomes, "has stopped")
	}
	if n.log.synced < n.log.EndOffset() {
		n.say(outcomes, "loses %s, for want of an fsync", describeOffsets(n.log.synced, n.log.EndOffset()))
	}
	n.log.truncate(n.log.synced)
	n.refuseWaiting()
	n.up, n.crashed, n.process = false, crash, process{}
	c := n.c
	c.discardMessagesOf(n.id)
	for _, other := range c.nodes {
		if !c.cuts[linkOf(n.id, other.id)] {
			other.disconnected(n.id)
		}
	}
	if c.supervisor != nil {
		c.supervisor.ConnectionLost(c.now, n.id)
		c.afterSupervisorEvent()
	}
}

// heartbeat sends the controller a heartbeat or, before that, the node's registration.
func (n *node) heartbeat() {
	c := n.c
	if !c.reaches(n.id, controllerID) {
		return
	}
	if n.replica == nil {
		c.commit(n.registration())
		return
	}
	n.leaves = n.leaves || n.mayLeave()
	beat := controller.Heartbeat{Node: n.id, BrokerEpoch: n.epoch, Applied: n.image.Index, Leave: n.leaves}
	answer := c.supervisor.Heartbeat(c.now, c.now, beat)
	c.afterSupervisorEvent()
	n.heartbeatAnswered(answer)
	n.acknowledge()
	if answer.MayStop {
		n.end(false)
	}
}

// mayLeave reports whether a node that stops has passed on what it has acknowledged, or has waited long enough for that.
func (n *node) mayLeave() bool {
	return !n.stopping.IsZero() && (n.replica.Settled() || n.c.now.Sub(n.stopping) >= settleTimeout)
}

// apply applies the metadata. A node that has no lease yet, or stops, then sends a heartbeat at once, since it waits for the controller.
func (n *node) apply(image *meta.Image) {
	b := image.Brokers.ByID(n.id)
	if b.Incarnation != n.registration().Incarnation || n.image != nil && image.Index <= n.image.Index {
		return
	}
	n.image = image
	if n.replica == nil {
		n.epoch = b.Epoch
		n.replica = replica.New(replica.Options{
			Node: n.id, BrokerEpoch: b.Epoch, Log: &n.log, DurableEnd: n.log.synced, NormalEpoch: n.normal, Crashed: n.crashed, LagMax: lagMax,
		})
	}
	topic := image.Topics.ByName(topicName)
	minInsync, err := controller.MinInsync(image, topic)
	if err != nil {
		n.c.fail("read min.insync.replicas: %w", err)
	}
	view, elections := replica.ViewOf(&topic.Partitions[0], image.Brokers, minInsync), topic.UncleanIn(0)
	view.Decisions = replica.Decisions{Unclean: elections.Unclean, Doubtful: elections.Doubtful}
	if view.LeaderEpoch != n.replica.View().LeaderEpoch {
		n.say(everything, "learns of epoch %d", view.LeaderEpoch)
		n.refuseWaiting()
	}
	n.replica.Apply(view, n.c.now)
	n.afterEvent(nil)
	n.releaseAnswer()
	if b.Fenced || n.lease.Revoked() || n.leaves {
		n.heartbeat()
	}
}

func (n *node) asked(epoch model.BrokerEpoch, q controller.QuestionItem) {
	switch {
	case n.replica == nil || epoch != n.epoch:
		return
	case q.CatchUp:
		n.replica.CatchUp(q.LeaderEpoch, q.Successor, n.c.now)
	default:
		n.replica.Ask(q.LeaderEpoch)
	}
	n.afterEvent(nil)
}

func (n *node) tick() {
	n.replica.Tick(n.c.now)
	n.afterEvent(nil)
}

func (n *node) disconnected(follower model.NodeID) {
	if n.replica != nil {
		n.replica.Disconnected(follower, n.c.now)
		n.afterEvent(nil)
	}
}

func (n *node) reconnected(leader model.NodeID) {
	if n.replica != nil && n.replica.View().Leader == leader {
		n.replica.Reconnect(n.c.now)
		n.afterEvent(nil)
	}
}

// afterEvent carries out the replica's effects, answers the producer, and sends the followers what they lack. incoming has the records
// of the message that was the event.
func (n *node) afterEvent(incoming []model.LeaderEpoch) {
	for effects := n.replica.Take(); len(effects) > 0; effects = n.replica.Take() {
		for _, e := range slices.Clone(effects) {
			n.perform(e, incoming)
		}
	}
	if err := n.replica.Check(); err != nil {
		n.c.fail("node %d: %w", n.id, err)
	}
	n.notePermission()
	n.acknowledge()
	for _, follower := range n.c.nodes {
		if m, ok := n.replica.Next(follower.id); ok && n.replica.Sent(follower.id, m, n.log.EndOffset()) {
			n.sendToReplica(follower, m, slices.Clone(n.log.records[m.End:]))
		}
	}
	n.tickAt, _ = n.replica.NextTick(n.c.now)
}

func (n *node) perform(e replica.Effect, incoming []model.LeaderEpoch) {
	c, epoch := n.c, n.epoch
	switch e.Kind {
	case replica.StartEpoch:
		n.log.epochs.Begin(e.Epoch, n.log.EndOffset())
		n.say(outcomes, "leads epoch %d, from offset %d", e.Epoch, n.log.EndOffset())
		n.checkAcknowledged()
	case replica.SaveNormal, replica.Truncate, replica.StartOver:
		n.diskWork = append(n.diskWork, e)
	case replica.Append:
		n.append(incoming, everything)
	case replica.Send:
		n.sendToReplica(c.node(e.Node), e.Message, nil)
	case replica.Committed:
		if _, leads := n.replica.Leads(); leads {
			n.say(outcomes, "commits: high watermark %d", e.Offset)
		} else {
			n.say(everything, "learns of the high watermark %d", e.Offset)
		}
	case replica.Propose:
		change := *e.Change
		c.printMessage(outcomes, n.id, controllerID, describeProposal(change))
		c.send(n.id, controllerID, func() { c.proposed(n.id, epoch, change) })
	case replica.Reply:
		n.answer(e.Answer)
	default:
		c.fail("node %d has the effect %+v, although no log is trimmed or damaged", n.id, e)
	}
}

func (n *node) append(records []model.LeaderEpoch, level detail) {
	from := n.log.EndOffset()
	n.log.append(records)
	n.say(level, "appends %s", describeOffsets(from, n.log.EndOffset()))
	n.replica.Appended(n.c.now)
}

func (n *node) sendToReplica(to *node, m replica.Message, records []model.LeaderEpoch) {
	if len(records) > 0 {
		m.NewestEpoch = slices.Max(records)
	}
	n.c.printMessage(everything, n.id, to.id, describeMessage(m, len(records)))
	n.c.send(n.id, to.id, func() {
		if to.replica == nil {
			return
		}
		if epoch := to.replica.View().LeaderEpoch; m.Epoch < epoch {
			to.say(everything, "is in epoch %d, and gets a message of epoch %d", epoch, m.Epoch)
		}
		to.replica.Receive(n.id, m, n.c.now)
		to.afterEvent(records)
	})
}
