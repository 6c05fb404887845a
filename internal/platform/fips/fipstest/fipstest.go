// Package fipstest runs tests with GODEBUG=fips140=only, which a process cannot turn on once it runs.
package fipstest

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/platform/fips"
)

// Run calls f in a new process that has the mode, by running t there again. t must be a top-level test.
func Run(t *testing.T, f func()) {
	t.Helper()
	if fips.Only() {
		f()
		return
	}
	again := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	again.Env = append(os.Environ(), "GODEBUG=fips140=only")
	if out, err := again.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("%v\n%s", err, out)
	}
}
