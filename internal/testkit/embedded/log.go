package embedded

import (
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
