package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
	"github.com/chronik/chronik/internal/tools/bench"
)

// The examples in the help texts are only parsed, because running them would take too long.
func TestExamplesParse(t *testing.T) {
	t.Chdir(t.TempDir())
	certtest.Write(t, ".", "broker.pem", certtest.NewAuthority(t, "broker").PEM)
	root := newCommand()
	for _, c := range append([]*cobra.Command{root}, root.Commands()...) {
		for line := range strings.Lines(c.Example) {
			line = strings.TrimSpace(line)
			words, ours := strings.CutPrefix(line, "chronik-bench")
			switch {
			case line == "" || strings.HasPrefix(line, "#"):
			case !ours:
				if out, err := exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput(); err != nil {
					t.Errorf("%s: %v\n%s", line, err, out)
				}
			default:
				if err := checkArgs(strings.Fields(strings.ReplaceAll(words, `"`, ""))); err != nil {
					t.Errorf("%s: %v", line, err)
				}
			}
		}
	}
}

// checkArgs parses a command line without running it.
func checkArgs(args []string) error {
	root := newCommand()
	c, rest, err := root.Find(args)
	if err != nil || c != root {
		if err == nil {
			err = c.ParseFlags(rest)
		}
		return err
	}
	var f bench.Flags
	c.ResetFlags()
	f.Add(c.Flags())
	if err := c.ParseFlags(rest); err != nil {
		return err
	}
	_, _, err = f.Parse()
	return err
}
