package main

import (
	"os"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

// The programs are listed without arguments, for --help, and after an unknown name.
func TestNamesAreListed(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
	}{{"", 0}, {"--help", 0}, {"-h", 0}, {"interopp -suite kcat", 2}} {
		var out, complaints strings.Builder
		if code := run(t.Context(), strings.Fields(c.args), &out, &complaints); code != c.code {
			t.Errorf("%q: exit code %d, want %d", c.args, code, c.code)
		}
		if (out.Len() > 0) == (complaints.Len() > 0) {
			t.Errorf("%q: %d bytes of output, and %d of complaints", c.args, out.Len(), complaints.Len())
		}
		for _, p := range programs() {
			if text := out.String() + complaints.String(); !strings.Contains(text, "  "+p.name+" ") {
				t.Errorf("%q: no %s in\n%s", c.args, p.name, text)
			}
		}
	}
}

// Every program is run by a target of the Makefile.
func TestMakeKnowsAll(t *testing.T) {
	makefile, err := os.ReadFile("../Makefile")
	require.NoError(t, err)
	included, err := os.ReadFile("measure/measure.mk")
	require.NoError(t, err)
	for _, p := range programs() {
		if !strings.Contains(string(makefile)+string(included), "test "+p.name) {
			t.Errorf("no target runs %s", p.name)
		}
	}
}

// The scenario, and not the list of names, rejects the flag.
func TestAScenarioRunsWithoutTheWordMeasure(t *testing.T) {
	var out strings.Builder
	if code := run(t.Context(), []string{"failover", "-trials", "0"}, &out, &out); code != 2 || out.Len() > 0 {
		t.Errorf("exit code %d:\n%s", code, &out)
	}
}
