package localcluster

import (
	"fmt"
	"io"
	"log/slog"
	"sync"
)

// screen is the shared output of all nodes. It keeps their lines whole.
type screen struct {
	mu     sync.Mutex
	lines  io.Writer // the nodes' logs
	notes  io.Writer // messages about the nodes
	colors bool
	level  slog.LevelVar // see Options.Level
}

// line writes one line of a node's log.
func (s *screen) line(node int, text []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.lines, "%s%s\n", s.prefix(node), text) //nolint:errcheck // whoever does not read misses it
}

// note writes a message for the user.
func (s *screen) note(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(s.notes, format+"\n", args...) //nolint:errcheck // as above
}

// prefix names the node; on a terminal in a colour of its own: cyan, yellow,
// magenta, green, blue, in turn.
func (s *screen) prefix(node int) string {
	name := fmt.Sprintf("node %d | ", node)
	if !s.colors {
		return name
	}
	colors := [...]int{36, 33, 35, 32, 34}
	return fmt.Sprintf("\x1b[%dm%s\x1b[0m", colors[(node-1)%len(colors)], name)
}
