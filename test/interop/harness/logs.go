package harness

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// ReadLog returns what a process has logged so far.
func (c *Check) ReadLog(n *cluster.Node) string { return c.ReadFile(n.LogPath) }

// errorsInLog returns an error that quotes the first ERROR and panic lines of a log file, or nil if there are none. It
// ignores lines that contain an expected text.
func errorsInLog(logPath string, expected ...string) error {
	data, err := os.ReadFile(logPath)
	if err != nil {
		return err
	}
	errorLine := regexp.MustCompile(`(?m)^.*("level":"ERROR"|level=ERROR|\bERR(OR)?\b|^panic: |^goroutine \d+ ).*$`)
	lines := slices.DeleteFunc(errorLine.FindAllString(string(data), -1), func(line string) bool {
		return slices.ContainsFunc(expected, func(text string) bool { return strings.Contains(line, text) })
	})
	if len(lines) > 0 {
		return errors.New(strings.Join(lines[:min(len(lines), 20)], "\n"))
	}
	return nil
}
