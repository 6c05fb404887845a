package interop

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
)

// toolbox is one JVM that runs Kafka's tools and our Java programs in turn. A JVM for each
// would spend two seconds on its start and its first TLS handshake.
type toolbox struct{ *clientProcess }

// startToolbox starts a JVM, which logs to a file in dir. Its caller kills it.
func startToolbox(c *check, dir string, javaArgs ...string) *toolbox {
	args := slices.Concat(c.tools.kafka.Java("256m", c.tools.built.toolbox), javaArgs, []string{"Toolbox"})
	process, err := startClientProcess(c.Ctx, "toolbox", line{Args: args}, filepath.Join(dir, "toolbox.log"))
	c.NoError(err)
	return &toolbox{process}
}

// stackFrames would push all else out of the report of a failed check.
var stackFrames = regexp.MustCompile(`(?m)^\tat .*\n`)

// run runs a class. All that it prints counts as standard output.
func (b *toolbox) run(c *check, class string, args ...string) toolResult {
	answer, err := b.ask("%s\t%s", class, strings.Join(args, "\t"))
	if err != nil {
		b.kill() // or the next program would get this one's answer
	}
	c.NoError(err)
	code, encoded, _ := strings.Cut(answer, " ")
	printed, err := base64.StdEncoding.DecodeString(encoded)
	c.NoError(err)
	out := command.Output{Code: c.Number(code), Stdout: stackFrames.ReplaceAllString(string(printed), "")}
	c.Note(fmt.Sprintf("$ %s %s → %d\n%s", class, strings.Join(args, " "), out.Code, out.Stdout))
	return toolResult{c, out}
}

// tool runs one of Kafka's tools. The command line has no quotes.
func (b *toolbox) tool(c *check, commandLine string, more ...string) toolResult {
	words := strings.Fields(commandLine)
	return b.run(c, c.tools.kafka.Class(words[0]), append(words[1:], more...)...)
}

// toolResult is a program's exit code and output.
type toolResult struct {
	c *check
	command.Output
}

// succeeds checks exit code 0 and a match of each pattern. It returns the standard output.
func (o toolResult) succeeds(patterns ...string) string {
	o.c.Equal("exit code", o.Code, 0)
	o.c.Matches(o.Stdout, patterns...)
	return o.Stdout
}

// fails checks for a nonzero exit code, and for output that matches the pattern.
func (o toolResult) fails(pattern string) {
	if o.Code == 0 {
		o.c.Failf("exit code 0, want a failure with %s", pattern)
	}
	o.c.Matches(o.All(), pattern)
}
