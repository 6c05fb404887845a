package embedded

import (
	"context"
	"log/slog"
	"strings"
	"sync"
)

// tailLinesMax is how many lines a Tail keeps.
const tailLinesMax = 200

// Tail keeps the last lines of a log. Each Write is one line.
type Tail struct {
	mu    sync.Mutex
	lines []string
}

func (l *Tail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(0, len(l.lines)+1-tailLinesMax):], strings.TrimSuffix(string(line), "\n"))
	return len(line), nil
}

// Take returns the lines without their line ends, and forgets them.
func (l *Tail) Take() (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines, l.lines = l.lines, nil
	return lines
}

// untilKilled is a handler that drops what a killed process logs while it ends, such as advice to check its disk.
type untilKilled struct {
	slog.Handler
	killed func() bool
}

func (h untilKilled) Enabled(ctx context.Context, level slog.Level) bool {
	return !h.killed() && h.Handler.Enabled(ctx, level)
}

func (h untilKilled) WithAttrs(attrs []slog.Attr) slog.Handler {
	return untilKilled{h.Handler.WithAttrs(attrs), h.killed}
}

func (h untilKilled) WithGroup(name string) slog.Handler {
	return untilKilled{h.Handler.WithGroup(name), h.killed}
}
