package harness

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// Toolbox is one JVM that runs Kafka's tools and our Java programs in turn. A JVM for each
// would spend two seconds on its start and its first TLS handshake.
type Toolbox struct{ *clientproc.Process }

// StartToolbox starts a JVM, which logs to a file in dir. Its caller kills it.
func StartToolbox(c *Check, dir string, javaArgs ...string) *Toolbox {
	args := slices.Concat(c.Tools.Kafka.Java("256m", c.Tools.Built.Toolbox), javaArgs, []string{"Toolbox"})
	process, err := clientproc.Start(c.Ctx, "toolbox", command.Line{Args: args}, filepath.Join(dir, "toolbox.log"))
	c.NoError(err)
	return &Toolbox{process}
}

// stackFrames matches the lines of Java stack traces, which would fill the report of a failed check.
var stackFrames = regexp.MustCompile(`(?m)^\tat .*\n`)

// Run runs a class. All that it prints counts as standard output.
func (b *Toolbox) Run(c *Check, class string, args ...string) ToolResult {
	answer, err := b.Ask("%s\t%s", class, strings.Join(args, "\t"))
	if err != nil {
		b.Kill() // or the next program would get this one's answer
	}
	c.NoError(err)
	code, encoded, _ := strings.Cut(answer, " ")
	printed, err := base64.StdEncoding.DecodeString(encoded)
	c.NoError(err)
	out := command.Output{Code: c.Number(code), Stdout: stackFrames.ReplaceAllString(string(printed), "")}
	c.Note(fmt.Sprintf("$ %s %s → %d\n%s", class, strings.Join(args, " "), out.Code, out.Stdout))
	return ToolResult{c, out}
}

// Tool runs one of Kafka's tools. The command line has no quotes.
func (b *Toolbox) Tool(c *Check, commandLine string, more ...string) ToolResult {
	words := strings.Fields(commandLine)
	return b.Run(c, c.Tools.Kafka.Class(words[0]), append(words[1:], more...)...)
}

// ToolResult is a program's exit code and output.
type ToolResult struct {
	C *Check
	command.Output
}

// Succeeds checks exit code 0 and a match of each pattern. It returns the standard output.
func (o ToolResult) Succeeds(patterns ...string) string {
	o.C.Equal("exit code", o.Code, 0)
	o.C.Matches(o.Stdout, patterns...)
	return o.Stdout
}

// Fails checks for a nonzero exit code, and for output that matches the pattern.
func (o ToolResult) Fails(pattern string) {
	if o.Code == 0 {
		o.C.Failf("exit code 0, want a failure with %s", pattern)
	}
	o.C.Matches(o.All(), pattern)
}
