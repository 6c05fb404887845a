package report

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/chronik/chronik/internal/platform/printable"
)

// WriteText writes a comparison's figures for a terminal: a few lines for each row, and the
// circumstances below all.
func WriteText(w io.Writer, c Comparison) error {
	if err := c.check(); err != nil {
		return fmt.Errorf("write table: %w", err)
	}
	if _, err := io.WriteString(w, newComparisonView(c).text()); err != nil {
		return fmt.Errorf("write table: %w", err)
	}
	return nil
}

func (v comparisonView) text() string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	put := func(format string, args ...any) { _, _ = fmt.Fprintf(t, format+"\n", args...) } // writing to a strings.Builder cannot fail
	for _, r := range v.Compared {
		put("%s, %s", r.What, r.Unit)
		for i, s := range v.Systems {
			ratio := ""
			if i > 0 && r.Ratios[i-1].Known() {
				ratio = r.Ratios[i-1].text(" ×") + " " + v.Systems[0].Name
			}
			cells := []string{s.Name, r.Cell(i), ratio, r.Shares[i]}
			put("  %s", strings.TrimRight(strings.Join(cells, "\t"), "\t"))
		}
		for _, j := range r.GoalResults {
			put("  %s", j.text())
		}
	}
	if len(v.WarmUps) > 0 {
		put("\nwarm-ups, with the rate of each round")
	}
	for _, w := range v.WarmUps {
		var rates []string
		for _, p := range w.Curve.Points {
			rates = append(rates, Number(p.Rate))
		}
		put("  %s, %s\t%s\t%s", w.System, w.Load, w.Curve, strings.Join(rates, " "))
	}
	if len(v.Limits) > 0 {
		put("\nthe machine itself")
		for _, l := range v.Limits {
			put("  %s\t%s", l.What, l.Value)
		}
	}
	put("")
	for _, paragraph := range v.circumstances() {
		put("%s", paragraph)
	}
	_ = t.Flush() // as above
	return printable.Lines(b.String())
}
