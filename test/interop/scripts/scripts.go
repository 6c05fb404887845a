// Package scripts compares chronik's stand-ins for Kafka's scripts with the scripts themselves. Both run the same command lines
// against the same nodes, and must agree on the exit code and the standard output.
package scripts

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
)

// The two sides name what they create after themselves.
const original, standIn = "original0", "standin0"

// Run runs the suite.
func Run(s *harness.Suite) {
	flags := []string{"-o", "authorizer.class.name=" + harness.StandardAuthorizer, "-o", "super.users=User:ANONYMOUS", "-o", harness.NoRebalanceDelay,
		"-o", harness.ClusterSecret}
	s.OnOwnNodes(func(int) []string { return flags }, func(own *harness.OwnCluster) {
		for _, l := range lines() {
			own.Check(l.text, l.compare)
		}
	})
}

// line is a command line that both sides run.
type line struct {
	// text is a script's name and its arguments, without quotes. BROKERS stands for the bootstrap servers. OWN stands for the side's
	// name and OTHER for the other's, so that each side reads what the other has written.
	text  string
	stdin string
	// varies matches the parts of the output that may differ.
	varies string
	// unordered is set if Kafka prints the lines in the order of a hash table.
	unordered bool
	// fails is set if both must fail, so that two different failures do not pass for a success.
	fails bool
	// sameError is like fails, and the standard error must begin with the same line. Elsewhere, Kafka's is a log or a stack trace.
	sameError bool
}

// onlyKafka matches what the stand-ins leave out: notices about old flags, and APIs that the node lacks.
var onlyKafka = regexp.MustCompile(`(?m)^.* is deprecated and will be removed in a future version\..*\n|,\n\t\w+\(\d+\): UNSUPPORTED`)

func (l line) compare(c *harness.Check) {
	name, args := l.words(c, original, standIn)
	want, err := command.Run(c.Ctx, c.Tools.Kafka.Line("", kafka.Tool{Name: name, Args: args, Stdin: l.stdin, Local: true}))
	c.NoError(err)
	want.Stdout = onlyKafka.ReplaceAllString(want.Stdout, "")

	dir, err := os.MkdirTemp("", "scripts")
	c.NoError(err)
	defer os.RemoveAll(dir)
	program, err := filepath.Abs(filepath.Join(filepath.Dir(c.ServerPath()), "chronik"))
	c.NoError(err)
	link := filepath.Join(dir, "kafka-"+name+".sh")
	c.NoError(os.Symlink(program, link))
	_, args = l.words(c, standIn, original)
	got, err := command.Run(c.Ctx, command.Line{Args: append([]string{link}, args...), Stdin: l.stdin})
	c.NoError(err)

	c.Note("Kafka's:\n" + command.Tail(want.All()) + "\nThe stand-in's:\n" + command.Tail(got.All()))
	c.Equal("Kafka's has failed", want.Code != 0, l.fails || l.sameError)
	c.Equal("exit code", got.Code, want.Code)
	c.Equal("output", l.normalize(got.Stdout), l.normalize(want.Stdout))
	if l.sameError {
		c.Equal("error", l.normalize(firstLine(got.Stderr)), l.normalize(firstLine(want.Stderr)))
	}
}

func (l line) words(c *harness.Check, own, other string) (script string, args []string) {
	words := strings.Fields(strings.NewReplacer("BROKERS", c.Broker.Addr, "OWN", own, "OTHER", other).Replace(l.text))
	return words[0], words[1:]
}

// normalize removes from an output what the sides need not agree on.
func (l line) normalize(output string) string {
	output = strings.NewReplacer(original, "SIDE", standIn, "SIDE").Replace(output)
	if l.varies != "" {
		output = regexp.MustCompile(l.varies).ReplaceAllString(output, "")
	}
	lines := strings.Split(output, "\n")
	if l.unordered {
		slices.Sort(lines)
	}
	return strings.Join(lines, "\n")
}

func firstLine(text string) string {
	first, _, _ := strings.Cut(text, "\n")
	return first
}
