package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Options is what Run needs besides the plan.
type Options struct {
	Plan Plan
	// Program is the file of chronik-server, and Name what it is called by.
	Program, Name string
	// Lines takes what the nodes say, and Notes what is said about them.
	Lines, Notes io.Writer
	// Colors tells nodes apart by colour.
	Colors bool
}

// Run starts the nodes and keeps them until ctx ends; then it stops them and returns
// nil where each has stopped in order. It returns an error where a port is taken, the
// directory is another cluster's, a node cannot be started, or none is left.
func Run(ctx context.Context, o Options) error {
	if err := o.Plan.check(); err != nil {
		return err
	}
	if err := o.Plan.checkPorts(); err != nil {
		return err
	}
	if err := o.Plan.prepare(); err != nil {
		return err
	}
	c := &cluster{Options: o, screen: &screen{lines: o.Lines, notes: o.Notes, colors: o.Colors},
		events: make(chan event, 2*o.Plan.Nodes), ready: map[int]bool{}}
	return c.run(ctx)
}

// cluster is of Run's goroutine, but for screen and events.
type cluster struct {
	Options
	screen *screen
	nodes  []*node
	events chan event // has room for all events of all nodes, so that no node waits for Run

	ready     map[int]bool // by id; of those that have not ended
	ended     int
	announced bool
	stopping  bool
	failed    error // of the nodes that ended while they were to stop
}

func (c *cluster) run(ctx context.Context) error {
	for id := 1; id <= c.Plan.Nodes; id++ {
		c.nodes = append(c.nodes, newNode(id, &c.Options, c.screen, c.events))
	}
	if err := c.start(); err != nil {
		return err
	}
	stop := ctx.Done()
	for c.ended < len(c.nodes) {
		select {
		case e := <-c.events:
			c.happened(e)
		case <-stop:
			stop, c.stopping = nil, true
			for _, n := range c.nodes {
				_ = n.process.Interrupt() // it may have ended already
			}
		}
	}
	if !c.stopping {
		return errors.New("no node is left")
	}
	return c.failed
}

// start starts every node. Where one cannot be started, those that were are killed.
func (c *cluster) start() error {
	for i, n := range c.nodes {
		if err := n.start(); err != nil {
			for _, started := range c.nodes[:i] {
				_ = started.process.Kill() // it may have ended already
			}
			return err
		}
	}
	for _, n := range c.nodes {
		go n.watch()
	}
	return nil
}

// happened follows what becomes of the nodes.
func (c *cluster) happened(e event) {
	switch {
	case !e.ended:
		c.ready[e.node.id] = true
	case c.stopping:
		c.ended++
		if state := e.node.process.State(); !state.Success() {
			c.failed = errors.Join(c.failed, fmt.Errorf("node %d did not stop in order: %s", e.node.id, state))
		}
	default:
		c.ended++
		delete(c.ready, e.node.id)
		c.tellEnd(e)
	}
	if !c.stopping && !c.announced && len(c.ready) > 0 && len(c.ready) == len(c.nodes)-c.ended {
		c.announced = true
		c.announce()
	}
}

// announce says where clients connect to, and whom to kill.
func (c *cluster) announce() {
	var b strings.Builder
	console := ""
	for _, n := range c.nodes {
		if c.ready[n.id] {
			fmt.Fprintf(&b, "  node %d  %s  pid %d  %s\n", n.id, c.Plan.kafkaAddress(n.id), n.process.PID(), c.Plan.dataDir(n.id))
			console = cmp.Or(console, n.console)
		}
	}
	if console != "" {
		fmt.Fprintf(&b, "The console is at %s\n", console)
	}
	c.screen.note("%d of %d nodes are ready; clients connect to %s\n%sCtrl+C stops them all; kill -9 with a pid shows how the others go on without.",
		len(c.ready), len(c.nodes), c.Plan.bootstrap(), b.String())
}

// tellEnd says how a node ended, what it said last, and how to have it back.
func (c *cluster) tellEnd(e event) {
	last := ""
	for line := range strings.Lines(e.node.process.Last(lastLinesMax) + "\n") {
		last += "  " + line
	}
	c.screen.note("node %d has ended (%s), after these lines:\n%sStart it again in another terminal:\n  %s",
		e.node.id, e.node.process.State(), last, commandLine(c.Name, c.Plan.arguments(e.node.id)))
}
