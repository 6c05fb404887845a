package nodetest_test

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/mirror"
)

// guide runs the commands of the manual's page.
type guide struct {
	t         *testing.T
	text      string
	variables map[string]string
	ran       int
}

var command = regexp.MustCompile(`(?m)^chronik .*$`)

// run runs the commands under a heading, and returns their output.
func (g *guide) run(heading string) string {
	g.t.Helper()
	_, section, _ := strings.Cut(g.text, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var out bytes.Buffer
	for _, line := range command.FindAllString(section, -1) {
		out.WriteString("$ " + line + "\n")
		args := strings.Fields(line)[1:]
		for i := range args {
			args[i] = os.Expand(args[i], func(name string) string { return g.variables[name] })
		}
		env, root := &cli.Env{Out: &out, Err: &out}, &cobra.Command{Use: "chronik"}
		env.AddFlags(root)
		root.AddCommand(mirror.Command(env))
		if code := env.Run(brokertest.Context(g.t), root, args); code != 0 {
			g.t.Fatalf("exit code %d:\n%s", code, &out)
		}
		g.ran++
	}
	g.t.Log(&out)
	return out.String()
}

func TestTheGuide(t *testing.T) {
	text, err := os.ReadFile("../../../docs/operate/disaster-recovery.md")
	require.NoError(t, err)
	t.Chdir(t.TempDir()) // reverse leaves a copy of the saved records there
	eastDir, eastSettings := t.TempDir(), small("listeners=PLAINTEXT://127.0.0.1:"+brokertest.FreePort(t))
	eastNode, westNode := brokertest.Start(t, eastDir, eastSettings...), brokertest.Start(t, t.TempDir(), small()...)
	east, west := sideOf(t, at(eastNode.Addr)), sideOf(t, at(westNode.Addr))
	g := guide{t: t, text: string(text), variables: map[string]string{"EAST": eastNode.Addr, "WEST": westNode.Addr}}
	has := func(s *side, offset int64, want ...string) {
		t.Helper()
		s.awaitEnd("t", 0, int64(len(want)))
		require.Eventually(s.t, func() error { return unless(s.committed("g", "t", 0).At == offset, "the group's offset is not copied") })
		if got := valuesOf(s.read("t")[0]); !slices.Equal(got, want) {
			t.Fatalf("t has %q", got)
		}
	}

	east.kafka.CreateTopic("t", 1, 1)
	east.kafka.Write("t", "a")
	east.commit("g", "t", 1)
	east.kafka.CreateTopic("invoices", 1, 1)
	east.kafka.Write("invoices", "i")
	g.run("Create the mirror")
	west.awaitCheckpoint(westNode, "t", 1)
	g.run("Watch it")
	_, err = east.DeleteTopic(east.ctx, "invoices")
	require.NoError(t, err)
	west.awaitUncovered(westNode, "invoices")
	g.run("Fail over one topic")
	if got := valuesOf(west.read("invoices")[0]); !slices.Equal(got, []string{"i"}) {
		t.Errorf("invoices has %q", got)
	}
	_, err = west.DeleteTopic(west.ctx, "invoices")
	require.NoError(t, err)
	eastNode.Stop()
	g.run("Fail over")
	west.kafka.Write("t", "b")
	west.commit("g", "t", 2)

	eastNode = brokertest.Start(t, eastDir, eastSettings...)
	east = sideOf(t, at(eastNode.Addr))
	east.kafka.Write("t", "lost")
	g.run("Reverse the mirror")
	has(east, 2, "a", "b")
	g.run("Fail back")
	east.kafka.Write("t", "c")
	east.commit("g", "t", 3)
	has(west, 3, "a", "b", "c")
	drills := g.text[strings.Index(g.text, "\n## Start a drill\n"):strings.Index(g.text, "\n## Fail over\n")] // package drill runs these
	if all := len(command.FindAllString(strings.Replace(g.text, drills, "", 1), -1)); g.ran != all {
		t.Errorf("%d of %d commands have run", g.ran, all)
	}
}
