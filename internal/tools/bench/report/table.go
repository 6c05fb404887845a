package report

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/chronik/chronik/internal/platform/printable"
)

// WriteTable writes a comparison as a Markdown table, followed by its circumstances.
func WriteTable(w io.Writer, c Comparison) error {
	if err := c.check(); err != nil {
		return fmt.Errorf("write table: %w", err)
	}
	if _, err := io.WriteString(w, newComparisonView(c).markdown()); err != nil {
		return fmt.Errorf("write table: %w", err)
	}
	return nil
}

func (v comparisonView) markdown() string {
	var b strings.Builder
	heads := []string{"what"}
	for _, s := range v.Others() {
		heads = append(heads, s.Name+" ÷ "+v.Systems[0].Name)
	}
	for _, s := range v.Systems {
		heads = append(heads, strings.TrimSpace(s.Name+" "+s.Version))
	}
	rows := [][]string{append(heads, "goal")}
	for _, r := range v.Compared {
		rows = append(rows, r.cells())
	}
	for _, cells := range rows {
		for i := range cells {
			cells[i] = escapeMarkdown(cells[i])
		}
	}
	b.WriteString(Markdown(rows, func(column int) bool { return column > 0 && column < len(heads) }, false))
	b.WriteString("\n")
	for _, paragraph := range v.circumstances() {
		b.WriteString(escapeMarkdown(paragraph) + "\n")
	}
	if v.LimitsInBrief != "" {
		b.WriteString(escapeMarkdown(v.LimitsInBrief) + "\n")
	}
	return printable.Lines(b.String())
}

// cells returns a row's cells. Ratios come first, because they depend less on the machine.
func (r compared) cells() []string {
	cells := []string{r.What + ", " + r.Unit}
	for _, s := range r.Ratios {
		cells = append(cells, s.text(" ×"))
	}
	for i := range r.Spans {
		cell := r.Cell(i)
		if r.Shares[i] != "" {
			cell += ", " + r.Shares[i]
		}
		cells = append(cells, cell)
	}
	return append(cells, r.goals())
}

// goals lists the row's goals with their outcomes.
func (r compared) goals() string {
	var goals []string
	for _, j := range r.GoalResults {
		goals = append(goals, j.text())
	}
	return strings.Join(goals, "; ")
}

// text is such as "chronik, goal: ≥ 2 × Kafka: reached".
func (j goalResult) text() string {
	text := j.Goal + ": " + string(j.Outcome)
	if j.System != "" {
		text = j.System + ", " + text
	}
	return text
}

// text is such as "95,000 (88,000 to 104,000)".
func (s span) text(unit string) string {
	switch {
	case !s.Known():
		return none
	case !s.Wide():
		return Number(s.Median) + unit
	default:
		return fmt.Sprintf("%s%s (%s to %s)", Number(s.Median), unit, Number(s.Least), Number(s.Most))
	}
}

// circumstances returns sentences on the method, the machine and the systems.
func (v comparisonView) circumstances() []string {
	m := v.Machine
	parts := []string{
		"Medians, and in brackets the range of the runs; of a ratio, the least over the most to the most over the least.",
		fmt.Sprintf("%s, %s with %d cores, %s, load average %s before and %s after.", formatTime(v.Date),
			m.CPU, m.Cores, m.Kernel, m.LoadStart, m.LoadEnd),
	}
	if v.Unfinished != "" {
		parts = append([]string{"NOT FINISHED: " + v.Unfinished + "."}, parts...)
	}
	for i, s := range v.Systems {
		parts = append(parts, fmt.Sprintf("%s: %s; records: %s.", s.Name, s.About, v.Wholes[i].Text))
	}
	return append(parts, v.Remarks...)
}

// Markdown returns a table whose first row is its head. Numeric columns are aligned right. With pad, the columns line up in a terminal.
func Markdown(rows [][]string, numeric func(column int) bool, pad bool) string {
	lines := make([]string, len(rows)+1)
	for column := range rows[0] {
		width := 0
		for _, cells := range rows {
			if pad {
				width = max(width, utf8.RuneCountInString(cells[column]))
			}
		}
		format, ruleEnd := "| %-*s ", "-"
		if numeric(column) {
			format, ruleEnd = "| %*s ", ":"
		}
		lines[1] += "|" + strings.Repeat("-", max(width, 1)+1) + ruleEnd
		for i, cells := range rows {
			lines[i+min(i, 1)] += fmt.Sprintf(format, width, cells[column])
		}
	}
	return strings.Join(lines, "|\n") + "|\n"
}

// escapeMarkdown escapes Markdown's special characters, and joins the text into one line.
func escapeMarkdown(text string) string {
	var b strings.Builder
	for _, r := range strings.Join(strings.Fields(text), " ") {
		if strings.ContainsRune("\\`*_{}[]<>#|!~$&", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
