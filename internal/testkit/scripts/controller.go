package scripts

import (
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file is the shell of the controller.

func (c *cluster) partitionRef() controller.PartitionRef {
	return controller.PartitionRef{Topic: c.image.Topics.ByName(topicName).ID}
}

// startController starts a controller that knows only the metadata. It holds preferred leader elections only on request.
func (c *cluster) startController() {
	c.supervisor = controller.NewSupervisor(c.image, c.now, controller.Timing{
		Session: sessionTimeout, First: sessionTimeout - heartbeatInterval*3/4, Retry: 500 * time.Millisecond,
		Unclean: 3 * time.Second, Restart: 3 * time.Second, Recovery: 10 * time.Second,
	}, controller.Local{Node: controllerID})
	for _, n := range c.nodes {
		c.sendImage(n)
	}
	c.afterSupervisorEvent()
}

func (c *cluster) tickSupervisor() {
	c.supervisor.Tick(c.now)
	c.afterSupervisorEvent()
}

// afterSupervisorEvent prints the rules that have decided, and carries out the supervisor's effects.
func (c *cluster) afterSupervisorEvent() {
	effects := c.supervisor.Effects()
	for _, q := range effects.Questions {
		for _, item := range q.Items {
			c.printMessage(outcomes, controllerID, q.Node, describeQuestion(item))
			c.send(controllerID, q.Node, func() { c.node(q.Node).asked(q.BrokerEpoch, item) })
		}
	}
	c.printRuling(c.supervisor.Ruling(c.partitionRef()), effects.Commands)
	for _, command := range effects.Commands {
		c.commit(command)
	}
	for _, id := range effects.Probes {
		c.probe(id)
	}
}

// probe finds out whether a node's process runs. Across a cut, it gets no answer.
func (c *cluster) probe(id model.NodeID) {
	switch {
	case c.cuts[linkOf(controllerID, id)]:
		return
	case c.isUp(id):
		c.supervisor.ProbeAnswered(c.now, id)
	default:
		c.supervisor.ProbeRefused(c.now, id, c.image.Brokers.ByID(id).Epoch)
	}
	c.afterSupervisorEvent()
}

// commit carries out a command, and sends the new metadata to the nodes.
func (c *cluster) commit(command controller.Command) {
	old := c.image
	c.decide(command)
	if c.image == old {
		return
	}
	c.printChanges(old, c.image)
	for _, n := range c.nodes {
		c.sendImage(n)
	}
	c.supervisor.Apply(meta.Diff(old, c.image), c.image, c.now)
	c.afterSupervisorEvent()
}

func (c *cluster) sendImage(n *node) {
	image := c.image
	c.send(controllerID, n.id, func() { n.apply(image) })
}

// decide changes the image by a command, and tells nobody.
func (c *cluster) decide(command controller.Command) {
	env := controller.Env{Node: controllerID, Now: c.now, Index: c.image.Index + 1, NewID: func() model.UUID { return model.UUID{7} }}
	if c.supervisor != nil {
		env.Verdicts = c.supervisor.Verdicts()
	}
	records, _, err := command.Decide(c.image, env)
	if err != nil {
		c.fail("%s is refused: %w", command.Name(), err)
	}
	if len(records) > 0 {
		c.write(records)
	}
}

func (c *cluster) write(records []meta.Record) {
	next, err := c.image.After(records, c.image.Index+1)
	if err == nil {
		err = next.Check()
	}
	if err != nil {
		c.fail("the records do not fit the metadata: %w", err)
		return
	}
	c.image = next
}

// answered handles a replica's answer to a question.
func (c *cluster) answered(from model.NodeID, epoch model.BrokerEpoch, a replica.Answer) {
	c.supervisor.Answer(c.now, controller.Answer{Node: from, BrokerEpoch: epoch, Items: []controller.AnswerItem{{
		Topic: c.partitionRef().Topic, LeaderEpoch: a.LeaderEpoch, NormalEpoch: a.NormalEpoch, LogEnd: a.End, HighWatermark: a.HighWatermark,
		LastEpoch: a.LastEpoch, Unconfirmed: a.Unconfirmed, LedEpoch: a.LedEpoch, Acknowledged: a.Acknowledged,
	}}})
	c.afterSupervisorEvent()
}

// proposed handles a leader's proposal of an ISR.
func (c *cluster) proposed(from model.NodeID, epoch model.BrokerEpoch, p replica.Change) {
	change := controller.ISRChange{Topic: c.partitionRef().Topic, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, Lost: p.Lost}
	for _, m := range p.ISR {
		change.ISR = append(change.ISR, controller.ISRMember{Node: m.Node, BrokerEpoch: m.BrokerEpoch})
	}
	c.commit(controller.AlterISR{Node: from, BrokerEpoch: epoch, Changes: []controller.ISRChange{change}})
}
