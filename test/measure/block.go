package measure

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/machine"
	"github.com/chronik/chronik/internal/tools/bench/publish"
	"github.com/chronik/chronik/internal/tools/bench/result"
)

const performancePage = "docs/reference/performance.md"

// commitPattern matches the commit in the output of chronik-server version.
var commitPattern = regexp.MustCompile(`commit ([0-9a-f]{12}|unknown)(, modified)?`)

// block is the place in the manual for a run's results, and the circumstances that are written below them.
type block struct {
	page, name string
	args       []string
	commit     string
	machine    result.Machine
}

// prepare finds out before a run what would keep its results out of the manual. The commit is the server's own, so a change
// of the checkout, such as an earlier block, does not affect it.
func (b *block) prepare(ctx context.Context, server string) error {
	page, err := os.ReadFile(b.page)
	if err != nil {
		return err
	}
	if _, err := publish.ReplaceBlock(string(page), b.name, ""); err != nil {
		return fmt.Errorf("%s: %w", b.page, err)
	}
	version, err := exec.CommandContext(ctx, server, "version").Output()
	if err != nil {
		return fmt.Errorf("%s version: %w", server, err)
	}
	b.commit, b.machine = string(commitPattern.Find(version)), machine.Describe()
	if !isExact(b.commit) {
		return fmt.Errorf("%s is not the build of a commit: use make performance, or build a clean checkout with -buildvcs=true", server)
	}
	return nil
}

// isExact reports whether a match of commitPattern identifies the sources.
func isExact(commit string) bool {
	return commit != "" && !strings.Contains(commit, "unknown") && !strings.Contains(commit, "modified")
}

func (b *block) write(tables string, took time.Duration) error {
	return publish.WriteBlock(b.page, b.name, fmt.Sprintf("%s`%s`\ntook %.0f s with %s, on %s: %s with %d cores, load average %s before.",
		tables, shellLine(withoutPlaces(b.args)), took.Seconds(), b.commit, time.Now().Format(time.DateOnly),
		b.machine.CPU, b.machine.Cores, b.machine.LoadStart))
}

// withoutPlaces leaves out the flags that only say where programs and results are.
func withoutPlaces(args []string) (kept []string) {
	places := []string{"server", "bench", "chronik", "cache", "table", "block"}
	for i := 0; i < len(args); i++ {
		name, _, hasValue := strings.Cut(args[i], "=")
		if !strings.HasPrefix(name, "-") || !slices.Contains(places, strings.TrimLeft(name, "-")) {
			kept = append(kept, args[i])
		} else if !hasValue {
			i++
		}
	}
	return kept
}
