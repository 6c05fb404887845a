package localcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Options is what Run needs besides the plan.
type Options struct {
	Plan Plan
	// Program is the path of chronik-server, and Name is its argv[0].
	Program, Name string
	// Lines receives the nodes' logs, and Notes the messages about the nodes.
	Lines, Notes io.Writer
	// Level hides the nodes' info lines and warnings that are below it.
	Level slog.Level
	// Colors gives each node's prefix its own colour.
	Colors bool
}

// Run runs the nodes until ctx ends, then stops them, and returns nil if all shut down cleanly. It also fails if a port
// is in use, the directory belongs to another cluster, a node cannot be started, or all nodes have exited.
func Run(ctx context.Context, o Options) error {
	if err := o.Plan.check(); err != nil {
		return err
	}
	if err := o.Plan.checkPorts(); err != nil {
		return err
	}
	if err := o.Plan.chooseHTTPPorts(); err != nil {
		return err
	}
	if err := o.Plan.prepare(); err != nil {
		return err
	}
	c := &cluster{Options: o, screen: &screen{lines: o.Lines, notes: o.Notes, colors: o.Colors},
		events: make(chan event, 2*o.Plan.Nodes), ready: map[int]bool{}, explained: map[string]int{}}
	c.screen.level.Set(o.Level)
	return c.run(ctx)
}

// cluster is the state of Run. Only Run's goroutine uses it, except for screen and events.
type cluster struct {
	Options
	screen *screen
	nodes  []*node
	events chan event // has room for all events of all nodes, so that no node waits for Run

	ready     map[int]bool   // by node id; exited nodes are removed
	explained map[string]int // the errors that were shown, each with its node
	ended     int
	announced bool
	stopping  bool
	failed    error // the errors of nodes that did not shut down cleanly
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
			c.handle(e)
		case <-stop:
			stop, c.stopping = nil, true
			if c.Level > slog.LevelInfo { // each node would warn that the others are down
				c.screen.level.Set(slog.LevelError)
			}
			for _, n := range c.nodes {
				_ = n.process.Interrupt() // it may have ended already
			}
		}
	}
	if !c.stopping {
		return errors.New("none of the nodes that dev started is left")
	}
	return c.failed
}

// start starts every node. If one cannot be started, it kills those that were.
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

// handle updates the state after an event, and announces the cluster once all running nodes are ready.
func (c *cluster) handle(e event) {
	switch {
	case !e.ended:
		c.ready[e.node.id] = true
	case c.stopping:
		c.ended++
		for _, line := range e.node.failure {
			c.screen.line(e.node.id, []byte(line))
		}
		if state := e.node.process.State(); !state.Success() {
			c.failed = errors.Join(c.failed, fmt.Errorf("node %d did not shut down cleanly: %s", e.node.id, state))
		}
	default:
		c.ended++
		wasReady := c.ready[e.node.id]
		delete(c.ready, e.node.id)
		c.reportExit(e.node, wasReady)
	}
	if !c.stopping && !c.announced && len(c.ready) > 0 && len(c.ready) == len(c.nodes)-c.ended {
		c.announced = true
		c.announce()
	}
}

// announce prints the bootstrap servers, and the address and pid of each node.
func (c *cluster) announce() {
	var b strings.Builder
	var consoles, registries []string
	for _, n := range c.nodes {
		if c.ready[n.id] {
			fmt.Fprintf(&b, "  node %d  %s  pid %d  %s\n", n.id, c.Plan.kafkaAddress(n.id), n.process.PID(), c.Plan.dataDir(n.id))
			if n.console != "" {
				consoles = append(consoles, n.console)
			}
			if n.http != "" {
				registries = append(registries, n.http)
			}
		}
	}
	if added := c.Plan.addedByHand(); added != "" {
		fmt.Fprintln(&b, added)
	}
	if registries != nil {
		fmt.Fprintf(&b, "The Schema Registry and records over HTTP are at %s\n", strings.Join(registries, ","))
		if h := c.Plan.HTTP; h != nil && h.Port > 0 && c.Plan.httpPorts[0] == 0 {
			fmt.Fprintf(&b, "  (port %d is taken; --http-port chooses another)\n", h.Port)
		}
	}
	if len(consoles) > 0 {
		fmt.Fprintf(&b, "The console is at %s\n", consoles[0])
	}
	if len(consoles) > 1 {
		fmt.Fprintf(&b, "  and on the other nodes at %s\n", strings.Join(consoles[1:], " "))
	}
	c.screen.note("%d of %d nodes are ready; clients connect to %s\n%sCtrl+C stops them all; "+
		"kill -9 with a pid shows how the others go on without.",
		len(c.ready), len(c.nodes), c.Plan.bootstrap(), b.String())
}

// reportExit prints how and why a node exited, and how to reach another node. It adds the command that restarts the node,
// unless the node was removed, or was never ready and would only fail again.
func (c *cluster) reportExit(n *node, wasReady bool) {
	why := strings.Join(n.explanation(), "\n  ")
	if strings.Contains(why, membership.ErrRemoved.Error()) {
		c.screen.note("node %d has ended, because it was removed from the cluster. "+
			"The next chronik-server dev lets it join again, empty.%s", n.id, c.survivor())
		return
	}
	text := fmt.Sprintf("node %d has ended (%s)", n.id, n.process.State())
	if !wasReady {
		text += " before it was ready"
	}
	switch first, shown := c.explained[why]; {
	case why == "":
		text += "."
	case shown:
		text += fmt.Sprintf(", with the same error as node %d.", first)
	default:
		c.explained[why] = n.id
		text += ":\n  " + why
	}
	if wasReady {
		command := printable.Command("%s", append([]string{c.Name}, c.Plan.arguments(n.id)...))
		// The program, the data directory and any path in a setting may be relative.
		if here, err := os.Getwd(); err == nil {
			command = printable.Command("cd %s", here) + " && " + command
		}
		text += "\nStart it again in another terminal:\n  " + command
	}
	c.screen.note("%s%s", text, c.survivor())
}

// survivor returns a further line with the addresses of the first node that is ready, or "" if there is none.
func (c *cluster) survivor() string {
	for _, n := range c.nodes {
		if !c.ready[n.id] {
			continue
		}
		line := fmt.Sprintf("\nNode %d still runs: reach it with %s", n.id, printable.Command("chronik -b %s", c.Plan.kafkaAddress(n.id)))
		if n.console != "" {
			line += ", and its console at " + n.console
		}
		return line
	}
	return ""
}
