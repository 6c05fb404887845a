package metrics

import (
	"bufio"
	"bytes"
	"fmt"
	"strings"
	"time"
)

// The lists of metrics, for the tests in package metrics_test. Those tests are outside this package because
// metricstest imports it.
var (
	Families       = families
	MirrorFamilies = mirrorFamilies
	RemoteFamilies = remoteFamilies
)

// Header returns the HELP and TYPE lines that a scrape must have for the family.
func (f family) Header() string {
	return fmt.Sprintf("# HELP %s %s\n# TYPE %[1]s %[3]s\n", f.name, f.help, f.kind)
}

// RaftTraffic scrapes the rates of the metadata quorum at a time after the start, and returns their lines without the
// common prefix.
func (m *Metrics) RaftTraffic(after time.Duration) (lines []string) {
	var text bytes.Buffer
	out := &output{w: bufio.NewWriter(&text)}
	gathered := m.gather(m.started.Add(after))
	for _, row := range raftTrafficFamilies() {
		out.write(&row, gathered)
	}
	out.w.Flush()
	for line := range strings.SplitSeq(text.String(), "\n") {
		if rest, ok := strings.CutPrefix(line, raftPrefix); ok {
			lines = append(lines, rest)
		}
	}
	return lines
}
