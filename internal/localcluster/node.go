package localcluster

import (
	"bytes"
	"fmt"
	"regexp"

	"github.com/chronik/chronik/internal/nodes"
)

const (
	// readyText is in the line by which a node says that it serves.
	readyText = "chronik is ready"
	// lastLinesMax is how many lines of a node that died are told again.
	lastLinesMax = 10
)

// event is what has become of a node: it serves, which comes once, or has ended.
type event struct {
	node  *node
	ended bool
}

// consoleOf finds the console's address in the line of readyText, in text or JSON; "": it has none.
func consoleOf(ready []byte) string {
	if found := regexp.MustCompile(`console(?:=|":")(https?://[^\s"]+)`).FindSubmatch(ready); found != nil {
		return string(found[1])
	}
	return ""
}

// node is one process.
type node struct {
	id      int
	program nodes.Program
	process *nodes.Process // once it was started
	events  chan<- event
	console string // its address; set before the event that says it serves
}

// newNode makes what runs a node, and does not start it.
func newNode(id int, o *Options, screen *screen, events chan<- event) *node {
	n := &node{id: id, events: events}
	ready := false
	n.program = nodes.Program{
		Name: fmt.Sprint("node ", id), Args: append([]string{o.Program}, o.Plan.arguments(id)...), Called: o.Name,
		Line: func(text []byte) {
			screen.line(id, text)
			if !ready && bytes.Contains(text, []byte(readyText)) {
				ready, n.console = true, consoleOf(text)
				events <- event{node: n}
			}
		},
	}
	return n
}

func (n *node) start() (err error) {
	n.process, err = n.program.Start()
	return err
}

// watch tells that the process has ended, once all that it wrote was passed on.
func (n *node) watch() {
	<-n.process.Ended()
	n.events <- event{node: n, ended: true}
}
