package archtest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// The workflow names the nightly steps, so a step that it forgets would never run.
func TestTheWorkflowRunsEveryNightlyStep(t *testing.T) {
	names := func(path, pattern string) (all []string) {
		text, err := os.ReadFile("../../../" + path)
		require.NoError(t, err)
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			all = append(all, strings.Fields(match[1])...)
		}
		slices.Sort(all)
		return all
	}
	steps := names(".ci/nightly", `(?m)^step (\S+)`)
	started := names(".github/workflows/ci.yml", `(?m)^ +- ([a-z -]+)$`)
	if len(steps) == 0 || !slices.Equal(steps, started) {
		t.Errorf(".ci/nightly has the steps %v, and the workflow starts %v", steps, started)
	}
}
