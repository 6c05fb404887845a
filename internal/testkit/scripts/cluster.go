package scripts

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The times are a broker's defaults.
const (
	heartbeatInterval = 400 * time.Millisecond
	sessionTimeout    = 1800 * time.Millisecond
	lagMax            = 30 * time.Second
	// A stopping leader waits stopCatchUpMax for its followers, and settleTimeout in all, before it asks to hand over.
	stopCatchUpMax = 3 * time.Second
	settleTimeout  = stopCatchUpMax + time.Second
)

const (
	// controllerID stands for the controller where a party to a message is named. The nodes count from 1.
	controllerID model.NodeID = 0
	// firstEpoch is the leader epoch in which every example begins, as in the comments that the scripts follow.
	firstEpoch = 4
	topicName  = "example"
	// stepsMax ends a verb that would never come to rest.
	stepsMax = 1_000_000
)

// cluster is the state of one example.
type cluster struct {
	now, began time.Time
	// heartbeatAt is when the nodes send their next heartbeats.
	heartbeatAt time.Time
	nodes       []*node

	// image is the committed metadata, which outlasts a crash of the controller. supervisor is nil while the controller is down.
	image      *meta.Image
	supervisor *controller.Supervisor
	ruling     controller.Ruling // the last that was printed

	// messages are on their way, oldest first.
	messages []*message
	cuts     map[link]bool

	// acknowledged has the batches that the producer was told are written, unless their loss has been printed.
	acknowledged []batch

	output    []string
	shown     detail
	printedAt time.Time
	// broken is the first invariant that did not hold.
	broken error
}

// setup has the arguments of the verb cluster.
type setup struct{ brokers, replicas, minInsync, leader, records int }

// begin makes a new cluster. All its replicas are in sync, normal in firstEpoch, and have the same committed records.
func (c *cluster) begin(s setup) {
	start := time.Unix(1_900_000_000, 0)
	*c = cluster{
		now: start, began: start, printedAt: start, heartbeatAt: start.Add(heartbeatInterval),
		image: new(meta.Image), cuts: make(map[link]bool), shown: nothing,
	}
	c.decide(controller.InitCluster{ID: "scripted"})
	var ids []model.NodeID
	for i := range max(s.brokers, s.replicas) {
		n := &node{c: c, id: model.NodeID(i + 1), normal: model.NoLeaderEpoch, runs: 1, up: true}
		n.leases = newLeases(n.id, start.Add(-time.Hour))
		registration := n.registration()
		registration.Fenced = false
		c.decide(registration)
		c.nodes, ids = append(c.nodes, n), append(ids, n.id)
	}
	c.decide(controller.CreateTopics{Topics: []controller.CreateTopic{{
		Name: topicName, Partitions: -1, ReplicationFactor: -1, Assignments: map[model.Partition][]model.NodeID{0: ids[:s.replicas]},
		Configs: map[string]*string{"min.insync.replicas": new(strconv.Itoa(s.minInsync))},
	}}})
	if c.image.Topics.ByName(topicName) == nil {
		c.fail("the controller refuses to create such a topic")
		return
	}
	for range firstEpoch {
		c.write([]meta.Record{&meta.PartitionChangeRecord{Topic: c.partitionRef().Topic, Elect: true, Leader: model.NodeID(s.leader)}})
	}
	c.startController()
	c.settle()
	c.heartbeats()
	if s.records > 0 {
		c.node(model.NodeID(s.leader)).produce(s.records, true)
		c.settle()
	}
	c.shown = everything
	c.printState()
}

func (c *cluster) node(id model.NodeID) *node { return c.nodes[id-1] }

func (c *cluster) isUp(party model.NodeID) bool {
	if party == controllerID {
		return c.supervisor != nil
	}
	return c.node(party).up
}

func (c *cluster) fail(format string, args ...any) {
	if c.broken == nil {
		c.broken = fmt.Errorf(format, args...)
	}
}

// settle delivers messages and syncs disks until all that is left waits for a timer, a cut or a stalled disk.
func (c *cluster) settle() {
	for range stepsMax {
		if m := c.takeNextMessage(); m != nil {
			m.arrive()
			continue
		}
		i := slices.IndexFunc(c.nodes, func(n *node) bool { return !n.stalled && n.hasDiskWork() })
		if i < 0 {
			return
		}
		c.nodes[i].sync()
	}
	c.fail("the messages never end")
}

// pass lets time pass, and fires each timer when it is due. If the cluster is running, it settles after each.
func (c *cluster) pass(length time.Duration, running bool) {
	end := c.now.Add(length)
	for range stepsMax {
		at, fire := c.nextTimer()
		if at.After(end) {
			c.now = end
			return
		}
		if at.After(c.now) {
			c.now = at
		}
		fire()
		if running {
			c.settle()
		}
	}
	c.fail("the timers never end")
}

// nextTimer returns the timer that is due first.
func (c *cluster) nextTimer() (at time.Time, fire func()) {
	at, fire = c.heartbeatAt, c.heartbeats
	consider := func(due time.Time, do func()) {
		if !due.IsZero() && due.Before(at) {
			at, fire = due, do
		}
	}
	for _, n := range c.nodes {
		consider(n.tickAt, n.tick)
		consider(n.roundAt, n.askRound)
		consider(n.permittedUntil, n.notePermission)
		consider(n.heldUntil, n.releaseAnswer)
	}
	if c.supervisor != nil {
		due, _ := c.supervisor.NextTick()
		consider(due, c.tickSupervisor)
	}
	return at, fire
}

func (c *cluster) heartbeats() {
	c.heartbeatAt = c.now.Add(heartbeatInterval)
	for _, n := range c.nodes {
		n.heartbeat()
	}
}
