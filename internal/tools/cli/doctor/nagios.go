package doctor

import (
	"fmt"
	"io"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/doctor"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
)

// printNagios prints the report as a Nagios plugin, and returns the plugin's exit code. A failure of doctor itself is UNKNOWN.
func printNagios(w io.Writer, r *doctor.Report, failure error) error {
	status, text := r.Status, nagiosText(r)
	if failure != nil {
		status, text = doctor.Unchecked, nagiosLine(failure.Error())
	}
	state := [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[status.ExitCode()]
	if _, err := fmt.Fprintf(w, "CHRONIK %s - %s\n", state, text); err != nil {
		return err
	}
	return cli.Exit(status.ExitCode())
}

// nagiosText puts the first finding and the performance data on the first line, which is all that a pager shows,
// followed by one line for each finding.
func nagiosText(r *doctor.Report) string {
	all, first := r.Ordered(), summary(r)
	if r.Status > doctor.Note {
		first = all[0].Headline() + " (" + first + ")"
	}
	lines := []string{nagiosLine(first) + " |"}
	for _, s := range worstFirst() {
		lines[0] += fmt.Sprintf(" %s=%d", s, r.Count(s))
	}
	for _, e := range all {
		var line strings.Builder
		line.WriteString(fmt.Sprintf("%s %s: %s. %s %s", e.Status, strings.Join(e.Checks, ", "),
			strings.Join(append([]string{strings.TrimRight(e.Headline(), ".?")}, e.Effects...), "; "), e.Meaning, e.Remedy))
		for _, command := range e.Commands {
			line.WriteString(" [" + command + "]")
		}
		lines = append(lines, nagiosLine(line.String()))
	}
	return strings.Join(lines, "\n")
}

// nagiosLine escapes text and replaces "|", after which Nagios would read performance data.
func nagiosLine(text string) string { return strings.ReplaceAll(printable.Text(text), "|", "/") }
