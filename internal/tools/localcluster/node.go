package localcluster

import (
	"bytes"
	"fmt"
	"log/slog"
	"regexp"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/tools/nodes"
)

const (
	// readyText is part of the line that a node logs when it is ready.
	readyText = "chronik is ready"
	// errorPrefix begins the error with which a node exits.
	errorPrefix = "chronik-server: "
	// lastLinesMax is how many log lines of a node that exited are repeated.
	lastLinesMax = 10
)

// event reports that a node has become ready, which happens once, or that it has exited.
type event struct {
	node  *node
	ended bool
}

// urlOf returns the URL of a key in a node's ready line, in text or JSON, or "" if there is none.
func urlOf(key string, ready []byte) string {
	if found := regexp.MustCompile(key + `(?:=|":")(https?://[^\s"]+)`).FindSubmatch(ready); found != nil {
		return string(found[1])
	}
	return ""
}

// levelOfLine matches the start of an info line or a warning, in text or JSON, and captures the level's first letter.
var levelOfLine = regexp.MustCompile(`^(?:\S+ \S+ |\{"time":"[^"]*","level":")([IW])(?:NF|RN|ARN)`)

// isHidden reports whether a log line is below a level. Debug lines are not, since a node logs them only on request.
func isHidden(line []byte, level slog.Level) bool {
	found := levelOfLine.FindSubmatch(line)
	return found != nil && (level > slog.LevelWarn || level > slog.LevelInfo && found[1][0] == 'I')
}

// node is one process.
type node struct {
	id      int
	program nodes.Program
	process *nodes.Process // once it was started
	events  chan<- event
	// The URLs of the console and of http.addr are set before the ready event.
	console, http string
	// failure has the lines of the error with which the node exits. They are held back, and may be read after the exit event.
	failure []string
}

// newNode prepares a node without starting it.
func newNode(id int, o *Options, screen *screen, events chan<- event) *node {
	n := &node{id: id, events: events}
	ready := false
	n.program = nodes.Program{
		Name: fmt.Sprint("node ", id), Args: append([]string{o.Program}, o.Plan.arguments(id)...), Argv0: o.Name,
		Env: []string{nodeinfo.StarterVariable + "=" + string(nodeinfo.ByDev)},
		Line: func(text []byte) {
			switch {
			case bytes.HasPrefix(text, []byte(errorPrefix)), n.failure != nil && !levelOfLine.Match(text):
				n.failure = append(n.failure, string(text))
			case !isHidden(text, screen.level.Level()):
				screen.line(id, text)
			}
			if !ready && bytes.Contains(text, []byte(readyText)) {
				ready, n.console, n.http = true, urlOf("console", text), urlOf("http", text)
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

// watch sends an event when the process has exited and all its output has been copied.
func (n *node) watch() {
	<-n.process.Ended()
	n.events <- event{node: n, ended: true}
}

// explanation returns the lines that can explain why the node has exited: its error, or else the end of a crash report.
// A node that was killed or asked to stop has none.
func (n *node) explanation() []string {
	if n.failure != nil || n.process.State().ExitCode() <= 0 {
		return n.failure
	}
	var lines []string
	for line := range strings.SplitSeq(n.process.Last(lastLinesMax), "\n") {
		if line != "" && !levelOfLine.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}
