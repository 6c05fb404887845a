package interop

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// log returns what a process has logged so far.
func (c *check) log(n *cluster.Node) string { return c.readFile(n.LogPath) }

func errorsInLog(logPath string, expected ...string) error {
	data, err := os.ReadFile(logPath)
	if err != nil {
		return err
	}
	loud := regexp.MustCompile(`(?m)^.*("level":"ERROR"|level=ERROR|\bERR(OR)?\b|^panic: |^goroutine \d+ ).*$`)
	lines := slices.DeleteFunc(loud.FindAllString(string(data), -1), func(line string) bool {
		return slices.ContainsFunc(expected, func(text string) bool { return strings.Contains(line, text) })
	})
	if len(lines) > 0 {
		return errors.New(strings.Join(lines[:min(len(lines), 20)], "\n"))
	}
	return nil
}
