package measure

import (
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/require"
)

func parseLine(line string) (*commandLine, error) {
	args := strings.Fields(line)
	s, _ := find(args[0])
	set := flag.NewFlagSet(s.name, flag.ContinueOnError)
	set.SetOutput(io.Discard)
	return s.parse(set, args[1:])
}

// An empty want means that the command line is valid.
func TestCommandLinesAreChecked(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{"figures", ""},
		{"figures -runs 0", "-runs and -connections"},
		{"figures-schemas -validated 1", "-validated at least 8"},
		{"figures-many -topics 0", "-topics and -partitions"},
		{"first-record -runs 0", "-runs must be"},
		{"metadata -per-topic 0", "-per-topic must be"},
		{"large -phases rack,fire", "there is no phase"},
		{"large -nodes 3", "-nodes must be"},
		{"distant -round-trips 40", "not a time"},
		{"catchup -gib 0", "-gib 0"},
		{"operator -records 0", "-records and -partitions"},
		{"failover -kinds=", ""},
		{"failover -kinds nothing,fire", "no kind"},
		{"outages -target pulsar", "-target pulsar"},
		{"failover -client sarama", "-client sarama"},
		{"mirroring -nodes 1 -record-bytes 8", ""},
		{"mirroring -jvm-warm-up-max 1m", "-jvm-warm-up must be"},
		{"mirroring -nodes 2", "-nodes 2"},

		{"stress -only cold,slow -seconds 3", ""},
		{"stress -only colt", "-only colt: it is one of partitions, producers"},
		{"stress -target redpanda", "-target redpanda"},
		{"stress -seconds 0", "-seconds 0"},
		{"stress -gib 0", "-gib 0"},
		{"stress -share -1", "-share -1"},
		{"stress -tiering -only read -columns kafka,far", ""},
		{"stress -tiering -only cold", "-only cold: it is one of produce, read"},
		{"stress -tiering -columns s3", "-columns s3"},
		{"stress -tiering -turns 0", "-turns 0"},

		{"profile -recovery -rate 5 -shape one", ""},
		{"profile -recovery -rate 5", "name the one to vary with -shape"},
		{"profile -recovery -counts", "-recovery takes no profiles"},
		{"profile -shape round", "-shape round: there is no such shape"},
		{"profile -seconds 0", "-seconds 0: it is 1 or more"},
		{"profile -partitions 0", "it is 1 or more"},
		{"profile -rate -1", "-rate"},
		{"profile -set flush.ms", "it is name=value"},
		{"profile -shape consume -follow", "-follow needs a shape that produces"},

		{"guard", "-base: give a commit"},
		{"guard -base a -runs 3", "-runs 3: fewer than 4"},
		{"guard -base a -bench [", "-bench: "},
		{"guard -base a -bench Next", ""},
	} {
		_, err := parseLine(c.line)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %q", c.line, err, c.want)
		}
	}
}

func TestMakeRunsEveryScenario(t *testing.T) {
	makefile, err := os.ReadFile("measure.mk")
	require.NoError(t, err)
	for _, s := range scenarios() {
		if !regexp.MustCompile(`(test measure|PART_\S+ :=) ` + s.name + `\s`).Match(makefile) {
			t.Errorf("no target runs %s", s.name)
		}
	}
}

func TestResultsArePrintedAndSavedWithTheirHeading(t *testing.T) {
	c, err := parseLine("metadata -partitions 10 -brokers 3")
	require.NoError(t, err)
	c.tableFile = filepath.Join(t.TempDir(), "results.md")
	c.env.Heading = heading(t.Context(), []string{"metadata", "-cache", ""})
	var out strings.Builder
	require.NoError(t, c.run(t.Context(), &out, io.Discard))
	for _, want := range []string{"measure metadata -cache ''`\n\nCommit ", " cores, ", "| snapshot: encode ", "Finished"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in\n%s", want, &out)
		}
	}
	if saved, err := os.ReadFile(c.tableFile); err != nil || string(saved) != out.String() {
		t.Errorf("the file has %q, %v", saved, err)
	}
}
