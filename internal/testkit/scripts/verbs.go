package scripts

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// do carries out one verb. README.md has the table of verbs.
func (c *cluster) do(verb string, args []string) error {
	if verb == "cluster" {
		return c.doCluster(args)
	}
	if c.nodes == nil {
		return errors.New("a script begins with the verb cluster")
	}
	c.shown = everything
	switch verb {
	case "append":
		return c.doAppend(args)
	case "sync":
		return c.withNodes(args, (*node).doSync)
	case "stall", "resume":
		return c.withNodes(args, func(n *node) error { return n.doStall(verb == "stall") })
	case "stop":
		return c.withNodes(args, (*node).doStop)
	case "crash":
		return c.withParties(args, c.doCrash)
	case "start":
		return c.withParties(args, c.doStart)
	case "deliver":
		return c.withPairs(args, c.doDeliver)
	case "drop":
		return c.withPairs(args, c.doDrop)
	case "cut", "heal":
		return c.withPairs(args, func(a, b model.NodeID) error { return c.doCut(a, b, verb == "cut") })
	case "tick", "run":
		return c.doTime(args, verb == "run")
	case "elect":
		return c.doElect(args)
	case "state":
		return c.doState(args)
	}
	return fmt.Errorf("there is no verb %q", verb)
}

// doCluster begins a new example, as in "cluster replicas=3 leader=2".
func (c *cluster) doCluster(args []string) error {
	s := setup{replicas: 3, minInsync: 1, leader: 1}
	fields := map[string]*int{
		"brokers": &s.brokers, "replicas": &s.replicas, "min.insync.replicas": &s.minInsync, "leader": &s.leader, "records": &s.records,
	}
	for _, arg := range args {
		name, text, _ := strings.Cut(arg, "=")
		value, err := strconv.Atoi(text)
		if fields[name] == nil || err != nil || value < 0 {
			return fmt.Errorf("%q is no setting of a cluster", arg)
		}
		*fields[name] = value
	}
	if s.leader < 1 || s.leader > s.replicas {
		return fmt.Errorf("the leader %d is none of the %d replicas", s.leader, s.replicas)
	}
	c.begin(s)
	return nil
}

// doAppend is "append 1 records=2 acks=all".
func (c *cluster) doAppend(args []string) error {
	usage := errors.New("write it like append 1 records=2 acks=all, or with acks=1")
	if len(args) != 3 || args[2] != "acks=all" && args[2] != "acks=1" {
		return usage
	}
	text, named := strings.CutPrefix(args[1], "records=")
	count, err := strconv.Atoi(text)
	if !named || err != nil || count < 1 {
		return usage
	}
	return c.withNodes(args[:1], func(n *node) error {
		n.produce(count, args[2] == "acks=all")
		return nil
	})
}

func (n *node) doSync() error {
	if !n.hasDiskWork() {
		return fmt.Errorf("node %d has nothing to sync", n.id)
	}
	n.sync()
	return nil
}

func (n *node) doStall(stalled bool) error {
	if n.stalled == stalled {
		return fmt.Errorf("that changes nothing for the disk of node %d", n.id)
	}
	n.stalled = stalled
	return nil
}

func (n *node) doStop() error {
	n.stopping = n.c.now
	n.replica.Stop(n.c.now.Add(stopCatchUpMax), n.c.now)
	n.afterEvent(nil)
	n.heartbeat()
	return nil
}

func (c *cluster) doCrash(party model.NodeID) error {
	switch {
	case !c.isUp(party):
		return fmt.Errorf("%s is down already", nameOf(party))
	case party == controllerID:
		c.supervisor = nil
		c.discardMessagesOf(party)
	default:
		c.node(party).end(true)
	}
	return nil
}

func (c *cluster) doStart(party model.NodeID) error {
	switch {
	case c.isUp(party):
		return fmt.Errorf("%s is up already", nameOf(party))
	case party == controllerID:
		c.startController()
	default:
		c.node(party).start()
	}
	return nil
}

// doDeliver delivers the messages that are on their way from one party to another, even across a cut.
func (c *cluster) doDeliver(from, to model.NodeID) error {
	messages := c.takeMessages(func(m *message) bool { return m.from == from && m.to == to })
	if len(messages) == 0 {
		return fmt.Errorf("no message is on its way from %s to %s", nameOf(from), nameOf(to))
	}
	for _, m := range messages {
		m.arrive()
	}
	return nil
}

// doDrop breaks the connection between two parties, which loses the messages in both directions, and makes a new one.
func (c *cluster) doDrop(a, b model.NodeID) error {
	if len(c.takeMessages(func(m *message) bool { return linkOf(m.from, m.to) == linkOf(a, b) })) == 0 {
		return fmt.Errorf("no message is on its way between %s and %s", nameOf(a), nameOf(b))
	}
	switch l := linkOf(a, b); {
	case l.low == controllerID:
		c.sendImage(c.node(l.high))
	default:
		c.node(a).disconnected(b)
		c.node(b).disconnected(a)
		c.node(a).reconnected(b)
		c.node(b).reconnected(a)
	}
	return nil
}

func (c *cluster) doCut(a, b model.NodeID, cut bool) error {
	if c.cuts[linkOf(a, b)] == cut {
		return fmt.Errorf("that changes nothing between %s and %s", nameOf(a), nameOf(b))
	}
	c.cuts[linkOf(a, b)] = cut
	return nil
}

// doTime is "tick 30ms", "run 2s" or "run".
func (c *cluster) doTime(args []string, running bool) error {
	if running {
		c.shown = outcomes
		c.settle()
		if len(args) == 0 {
			return nil
		}
	}
	length, err := time.ParseDuration(strings.Join(args, " "))
	if err != nil || length <= 0 {
		return errors.New("give a duration, such as 30ms")
	}
	c.pass(length, running)
	return nil
}

// doElect is an operator's "elect preferred" or "elect unclean".
func (c *cluster) doElect(args []string) error {
	if c.supervisor == nil {
		return errors.New("the controller is down")
	}
	switch strings.Join(args, " ") {
	case "preferred":
		c.commit(controller.PreferLeaders{All: true})
	case "unclean":
		c.supervisor.ElectUncleanly(c.now, []controller.PartitionRef{c.partitionRef()})
		c.afterSupervisorEvent()
	default:
		return errors.New("write elect preferred, or elect unclean")
	}
	return nil
}

func (c *cluster) doState(args []string) error {
	if len(args) > 0 {
		return errors.New("it takes no argument")
	}
	c.printState()
	return nil
}

// withParties calls do for each party that args name: a node's id, or "controller".
func (c *cluster) withParties(args []string, do func(model.NodeID) error) error {
	if len(args) == 0 {
		return errors.New("name a node")
	}
	for _, arg := range args {
		party := controllerID
		if arg != nameOf(controllerID) {
			i := slices.IndexFunc(c.nodes, func(n *node) bool { return strconv.Itoa(int(n.id)) == arg })
			if i < 0 {
				return fmt.Errorf("there is no node %q", arg)
			}
			party = c.nodes[i].id
		}
		if err := do(party); err != nil {
			return err
		}
	}
	return nil
}

// withNodes is withParties for nodes that have opened their replica.
func (c *cluster) withNodes(args []string, do func(*node) error) error {
	return c.withParties(args, func(party model.NodeID) error {
		if party == controllerID || c.node(party).replica == nil {
			return fmt.Errorf("%s runs no replica", nameOf(party))
		}
		return do(c.node(party))
	})
}

// withPairs calls do with the first party that args name, and each of the others.
func (c *cluster) withPairs(args []string, do func(first, other model.NodeID) error) error {
	if len(args) < 2 || slices.Contains(args[1:], args[0]) {
		return errors.New("name two different parties")
	}
	return c.withParties(args[:1], func(first model.NodeID) error {
		return c.withParties(args[1:], func(other model.NodeID) error { return do(first, other) })
	})
}
