package scripts

import (
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
)

// message is something on its way between two parties. arrive is what the receiver does with it.
type message struct {
	from, to model.NodeID
	arrive   func()
}

// link is the connection between two parties, in both directions.
type link struct{ low, high model.NodeID }

func linkOf(a, b model.NodeID) link { return link{min(a, b), max(a, b)} }

// send puts a message on its way. One to a party that is down is lost.
func (c *cluster) send(from, to model.NodeID, arrive func()) {
	if c.isUp(to) {
		c.messages = append(c.messages, &message{from, to, arrive})
	}
}

// reaches reports whether a heartbeat or a probe gets from one party to another, and its answer back.
func (c *cluster) reaches(from, to model.NodeID) bool {
	return c.isUp(from) && c.isUp(to) && !c.cuts[linkOf(from, to)]
}

// takeMessages removes some of the messages that are on their way, and returns them in order.
func (c *cluster) takeMessages(matches func(*message) bool) (taken []*message) {
	c.messages = slices.DeleteFunc(c.messages, func(m *message) bool {
		if !matches(m) {
			return false
		}
		taken = append(taken, m)
		return true
	})
	return taken
}

// takeNextMessage removes the oldest message that no cut holds up, and returns it or nil. Messages to the controller go first, so that
// the output has each answer next to the rule that follows from it.
func (c *cluster) takeNextMessage() *message {
	free := func(m *message) bool { return !c.cuts[linkOf(m.from, m.to)] }
	i := slices.IndexFunc(c.messages, func(m *message) bool { return free(m) && m.to == controllerID })
	if i < 0 {
		i = slices.IndexFunc(c.messages, free)
	}
	if i < 0 {
		return nil
	}
	m := c.messages[i]
	c.messages = slices.Delete(c.messages, i, i+1)
	return m
}

func (c *cluster) discardMessagesOf(party model.NodeID) {
	c.takeMessages(func(m *message) bool { return m.from == party || m.to == party })
}
